package rollcall

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/schedule"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// RegisterOption changes how [Client.Register] works.
type RegisterOption interface{ applyRegister(*registerConfig) }

type registerConfig struct {
	async    bool
	metadata map[string]string
	entries  []Instance
	faults   []error
}

// AsyncOption is the type of [WithAsync], which works for registrations and watches.
type AsyncOption struct{}

// WithAsync makes Register, Watch and WatchServices return at once. The client goes on in the
// background until it succeeds.
func WithAsync() AsyncOption { return AsyncOption{} }

func (AsyncOption) applyRegister(c *registerConfig) { c.async = true }

type registerFunc func(*registerConfig)

func (f registerFunc) applyRegister(c *registerConfig) { f(c) }

// WithHeartbeat sets the interval of heartbeats over HTTP, and the time without heartbeats
// after which the server marks the instance as unhealthy (timeout) or removes it
// (deletion). The defaults are 5, 15 and 30 s. The values are sent as metadata in whole
// milliseconds; timeout and deletion must not be less than interval. The client sends
// heartbeats at least every minute and at most every 200 ms.
func WithHeartbeat(interval, timeout, deletion time.Duration) RegisterOption {
	return registerFunc(func(c *registerConfig) {
		if interval < time.Millisecond || timeout < interval || deletion < interval || max(timeout, deletion) > maxDuration {
			c.faults = append(c.faults, invalid(
				"WithHeartbeat(%v, %v, %v): give an interval of %v or more, and a timeout and deletion from the interval to %v",
				interval, timeout, deletion, time.Millisecond, maxDuration))
		}
		millis := func(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
		c.metadata = map[string]string{
			"preserved.heart.beat.interval": millis(interval),
			"preserved.heart.beat.timeout":  millis(timeout),
			"preserved.ip.delete.timeout":   millis(deletion),
		}
	})
}

// Phase is the state of a registration.
type Phase uint8

// The phases.
const (
	// Pending: the first attempt has not finished.
	Pending Phase = iota
	// Registered: a server has accepted the current version.
	Registered
	// Retrying: the last attempt failed and will be repeated. With [WithAsync], this
	// includes refusals by the server, which are retried every 30 s.
	Retrying
	// Removed: the instance was deregistered or replaced ([ErrReplaced]), the client was
	// closed ([ErrClosed]), or the server refused a registration without [WithAsync].
	Removed
)

// String returns the name of the phase, such as registered.
func (p Phase) String() string {
	return [...]string{"pending", "registered", "retrying", "removed"}[min(p, Removed)]
}

// RegState is the state of a registration with its last error.
type RegState struct {
	Phase Phase
	Err   error // why it is Retrying, or why it was Removed other than by Deregister
}

// Registration is an instance that the client keeps registered. [Client.Register] creates it,
// and [Registration.Deregister] or [Registration.Drain] ends it.
type Registration struct {
	client  *Client
	service wire.Service
	key     wire.Key
	entries []wire.Instance // see WithEntries
	async   bool
	stays   bool          // persistent instance
	job     *schedule.Job // of the publication for ephemeral instances, of the instance for persistent ones
	changed broadcast
	state   atomic.Pointer[RegState]

	// guarded by Client.mu
	want        wire.Instance // the instance as it should be registered
	version     uint64        // version of want, from 1
	versions    uint64        // the highest version so far; numbers are never reused
	good        wire.Instance // the version that a server accepted last
	goodVersion uint64        // its number; 0 if none was accepted
	session     string        // the session on which it was accepted
	tried       string        // the last session on which a server may have received it, or empty
	refused     bool          // a server refused it; it is not published until refusedPause is over
	refusedAt   time.Time
	refusal     refusal // the last refusal, for callers that wait for a refused version
	removed     bool    // it is to be deregistered
	gone        bool    // removed, and no server lists it
	lastError   error   // the last error of deregistering
	failures    int     // consecutive failures; for persistent instances only
}

// Register registers an instance and keeps it registered until it is deregistered or the client
// is closed, through restarts of servers and broken networks. It returns when a server has
// accepted the instance. If ctx ends first or the server refuses, for example with
// [ErrForbidden] or [ErrConflict], the instance is not registered; with [WithAsync], the client
// keeps trying instead.
//
// Registering the same address, port and cluster of a service again replaces the earlier
// registration. Operations that wait for the earlier one return [ErrReplaced].
func (c *Client) Register(ctx context.Context, s Service, in Instance, options ...RegisterOption) (*Registration, error) {
	r, err := c.newRegistration(s, in, options)
	if err != nil {
		return nil, err
	}
	if err = c.add(r); err == nil && !r.async {
		if err = r.wait(ctx, r.reached(1)); err != nil {
			c.remove(r)
		}
	}
	if err != nil {
		return nil, opError("register", r.Service(), err)
	}
	return r, nil
}

// CheckRegister checks arguments for [Client.Register] without registering anything. The error
// is [ErrInvalidArgument] and names everything that is wrong.
func (c *Client) CheckRegister(s Service, in Instance, options ...RegisterOption) error {
	_, err := c.newRegistration(s, in, options)
	return err
}

// newRegistration checks the arguments and creates a registration, without adding it to the
// client.
func (c *Client) newRegistration(s Service, in Instance, options []RegisterOption) (*Registration, error) {
	var cfg registerConfig
	faults := applyEach(options, func(o RegisterOption) { o.applyRegister(&cfg) })
	s, named := c.complete(s)
	want, fit := in.normal()
	if err := errors.Join(append(cfg.faults, faults, named, fit)...); err != nil {
		return nil, opError("register", s, err)
	}
	entries, err := normalEntries(&want, cfg.entries)
	if err != nil {
		return nil, opError("register", s, err)
	}
	if len(cfg.metadata) > 0 {
		if want.Metadata == nil {
			want.Metadata = make(map[string]string)
		}
		maps.Copy(want.Metadata, cfg.metadata)
	}
	r := &Registration{client: c, service: s.wire(), key: want.Key(), async: cfg.async, stays: !want.Ephemeral, want: want, version: 1, versions: 1}
	r.entries = entries
	r.state.Store(&RegState{Phase: Removed})
	return r, nil
}

// add adds a registration to the desired state and starts to work on it.
func (c *Client) add(r *Registration) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed() {
		return ErrClosed
	}
	r.set(RegState{Phase: Pending})
	if r.stays {
		c.addPersistent(r)
	} else {
		c.publication(r.service).add(r)
	}
	r.job.Wake()
	return nil
}

// replace ends an earlier registration of the same instance. Servers that may know the earlier
// one may know this one, too. The caller holds mu.
func (r *Registration) replace(before *Registration) {
	before.end(ErrReplaced)
	before.gone = true
	r.tried = before.tried
}

// remove removes registrations from the desired state.
func (c *Client) remove(regs ...*Registration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range regs {
		if !r.removed {
			c.leave(r)
		}
	}
}

// leave removes a registration from the desired state. The caller holds mu.
func (c *Client) leave(r *Registration) {
	r.removed = true
	r.set(RegState{Phase: Removed})
	defer r.changed.send()
	if r.stays {
		r.job.Wake()
		return
	}
	p := c.publications[r.service]
	if p == nil || p.wanted[r.key] != r {
		r.gone = true // replaced or refused
		return
	}
	p.leave(r)
}

// current reports whether the server of the current session has accepted a version.
func (r *Registration) current(version uint64) bool {
	l := r.client.link.Load()
	return r.goodVersion >= version && (r.stays || l != nil && r.session == l.session.ID)
}

// reached returns a condition for wait: the server of the current session has accepted a
// version. It fails if that will never happen.
func (r *Registration) reached(version uint64) func() (bool, error) {
	return func() (bool, error) {
		switch {
		case r.refusal.covers(version):
			return false, r.refusal.err
		case r.current(version):
			return true, nil
		case r.removed:
			return false, cmp.Or(r.state.Load().Err, ErrClosed)
		}
		return false, nil
	}
}

// refusal records that a server has refused a range of versions.
type refusal struct {
	after, last uint64 // from after+1 to last
	err         error
}

func (f *refusal) covers(version uint64) bool { return f.after < version && version <= f.last }

// wait waits until done returns true or an error. done is called with mu held.
func (r *Registration) wait(ctx context.Context, done func() (bool, error)) error {
	c := r.client
	for {
		changed := r.changed.next()
		c.mu.Lock()
		ok, err := done()
		last := r.lastFailure()
		closed := c.isClosed()
		c.mu.Unlock()
		switch {
		case ok || err != nil:
			return err
		case closed:
			return ErrClosed
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return contextError(ctx, last)
		}
	}
}

// lastFailure returns why no server has accepted the wanted state yet; nil if no reason is
// known. The caller holds mu.
func (r *Registration) lastFailure() error {
	if err := cmp.Or(r.state.Load().Err, r.lastError); err != nil || r.client.link.Load() != nil {
		return err
	}
	return *r.client.lastError.Load()
}

// contextError returns the error of an operation whose context has ended, together with the
// reason why it had not succeeded until then.
func contextError(ctx context.Context, last error) error {
	if last == nil {
		return context.Cause(ctx)
	}
	if e, ok := errors.AsType[*OpError](last); ok {
		last = e.Err
	}
	return &interrupted{context.Cause(ctx), last}
}

// interrupted is the error of a context with the failure that preceded it.
type interrupted struct{ ended, last error }

func (e *interrupted) Error() string   { return e.ended.Error() + ", after: " + e.last.Error() }
func (e *interrupted) Unwrap() []error { return []error{e.ended, e.last} }

// The following are called with Client.mu held.

// accepted reports whether a server has accepted the current version at some time.
func (r *Registration) accepted() bool { return r.goodVersion == r.version }

// markAccepted records that a server has accepted a version of the instance. While an update is
// pending, this is not the current version.
func (r *Registration) markAccepted(version uint64, i wire.Instance, session string) {
	if r.accepted() && version == r.version && r.session == session && r.state.Load().Phase == Registered {
		return // common: another instance of the service was added
	}
	r.good = i
	r.goodVersion = version
	r.session = session
	if !r.removed && version == r.version {
		r.set(RegState{Phase: Registered})
	}
	r.changed.send()
}

// failed records why the last attempt to register or deregister failed.
func (r *Registration) failed(err error) {
	switch {
	case err == nil:
	case r.removed:
		r.lastError = opError("deregister", Service(r.service), err)
	default:
		r.set(RegState{Phase: Retrying, Err: opError("register", Service(r.service), err)})
	}
	r.changed.send()
}

// refuse records that a server refuses the current version. The last version that was accepted,
// if there is one, becomes the wanted one again.
func (r *Registration) refuse(err error) {
	r.refusal = refusal{r.goodVersion, r.version, err}
	if r.goodVersion > 0 {
		r.want = r.good
		r.version = r.goodVersion
	}
}

// end ends a registration that was replaced or whose client is closed.
func (r *Registration) end(err error) {
	if !r.removed {
		r.removed = true
		r.set(RegState{Phase: Removed, Err: err})
	}
	r.changed.send()
}

// set changes the public state, updates the counters of Status and wakes its readers.
func (r *Registration) set(s RegState) {
	before := r.state.Swap(&s)
	counts := &r.client.counts
	counts.registered.Add(boolToInt(s.Phase == Registered) - boolToInt(before.Phase == Registered))
	counts.registrations.Add(boolToInt(s.Phase != Removed) - boolToInt(before.Phase != Removed))
	if s.Phase != before.Phase {
		r.client.changes.send()
	}
}

func boolToInt(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// Service returns the service, with the defaults of the client filled in.
func (r *Registration) Service() Service { return Service(r.service) }

// Instance returns a copy of the instance as it was last registered or updated.
func (r *Registration) Instance() Instance {
	r.client.mu.Lock()
	defer r.client.mu.Unlock()
	i := Instance(r.want)
	i.Metadata = maps.Clone(i.Metadata)
	return i
}

// State returns the state of the registration. It does not block.
func (r *Registration) State() RegState { return *r.state.Load() }

// Update changes the instance with f and waits until a server has accepted the change or ctx
// ends. f must not change address, port, cluster or kind, and may be called more than once. If
// ctx ends, the client goes on trying; if the server refuses, the change is undone. Updates
// that come faster than the server answers are merged. The error is [ErrReplaced] or [ErrClosed]
// if the registration has ended.
func (r *Registration) Update(ctx context.Context, f func(*Instance)) error {
	version, err := r.edit(f)
	if err == nil {
		err = r.wait(ctx, r.reached(version))
	}
	if err != nil {
		return opError("update", r.Service(), err)
	}
	return nil
}

// edit applies f to the wanted instance and returns the new version. It calls f without
// holding a lock, on the caller's goroutine, and again if another update was faster.
func (r *Registration) edit(f func(*Instance)) (version uint64, err error) {
	c := r.client
	for {
		c.mu.Lock()
		before := r.version
		in := Instance(r.want)
		c.mu.Unlock()
		in.Metadata = maps.Clone(in.Metadata)
		f(&in)
		want, err := in.normal()
		if err != nil {
			return 0, err
		}
		if want.Key() != r.key || want.Ephemeral == r.stays {
			return 0, invalid("an update cannot change address, port, cluster or kind")
		}
		c.mu.Lock()
		switch {
		case c.isClosed(), r.removed:
			err := cmp.Or(r.state.Load().Err, ErrClosed)
			c.mu.Unlock()
			return 0, err
		case r.version != before:
			c.mu.Unlock()
			continue
		}
		r.versions++
		r.want = want
		r.version = r.versions
		r.refused = false
		if p := c.publications[r.service]; p != nil && !r.stays {
			p.generation++
		}
		version = r.version
		c.mu.Unlock()
		r.job.Wake()
		return version, nil
	}
}

// Deregister removes the instance and waits until the server has confirmed it. Without a
// connection it waits for one, because a restarted server may still list instances of the
// earlier connection.
//
// If ctx ends first, the error matches [ErrMayRemain] and the client goes on trying until it is
// closed. Deregistering again does nothing, or waits again.
func (r *Registration) Deregister(ctx context.Context) error {
	r.client.remove(r)
	err := r.wait(ctx, func() (bool, error) { return r.gone, nil })
	if err == nil {
		err = r.client.awaitMove(ctx)
	}
	if err != nil {
		return opError("deregister", r.Service(), &remaining{err})
	}
	return nil
}
