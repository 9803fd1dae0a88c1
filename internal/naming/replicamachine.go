package naming

import (
	"io"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Apply applies one committed command. at is the time on the log's clock, in milliseconds.
func (r *Replica) Apply(data []byte, _ uint64, at int64) command.Result {
	cmd, err := registry.DecodeCommand(data)
	if err != nil {
		return command.Result{Err: err, Unreadable: true}
	}
	registry.Restamp(cmd, r.clock.Now())
	r.mu.Lock()
	defer r.mu.Unlock()
	res, err := r.apply(cmd, at)
	return command.Result{Value: res, Err: err}
}

func (r *Replica) apply(cmd registry.Command, at int64) (registry.Result, error) {
	switch c := cmd.(type) {
	case *registry.Register:
		if c.Owner.Kind != registry.OwnerDurable {
			return registry.Result{}, r.register(c, at)
		}
	case *registry.Deregister:
		if c.Owner.Kind != registry.OwnerDurable {
			return r.deregister(c, at)
		}
	case *registry.ExpireLease:
		return r.lapse(c, at)
	case *registry.SetHealth:
		r.setHealth(c)
	case *registry.CloseClient:
		r.forget(c)
	case *registry.MemberLost:
		if c.Run == r.self {
			r.keepOwnInstances(c)
			return registry.Result{}, nil
		}
		r.memberLost = c.At.Wall
	}
	return r.store.Apply(cmd)
}

// register applies a committed registration of an ephemeral instance. If this member has
// a provisional change of it, only the committed state changes; see [Replica.finishProposal].
//
// The revision of the service grows even if nothing changes for clients. A member that was cut
// off may have removed the instance and told its clients, with a revision of its own. When they
// move to this member, they accept only a list with a higher one.
func (r *Replica) register(c *registry.Register, at int64) error {
	part := c.RegistrationKey()
	p := r.pending[part]
	if part.Kind == registry.OwnerHTTP {
		if c.Changed == 0 {
			c.Changed = registry.TickOf(at - c.Age)
		}
		if c.Changed.Before(r.lastChange(part, p, at)) {
			return nil // the command was delayed, and the instance has changed since
		}
		delete(r.left, endedRegistration{part.Service, part.Instance})
		c.At.Lease = max(c.At.Lease-r.lateness(at), 0) // a member that catches up has not heard from the client
	}
	if p == nil && c.Owner.Run == r.self && part.Kind == registry.OwnerConnection && !r.isOpen(part.Client) {
		p = &pending{meta: c.Meta, asked: time.Now()} // the connection has closed: deregister it
		r.pending[part] = p
	}
	if p == nil {
		err := r.store.Register(c)
		if part.Kind == registry.OwnerConnection {
			r.store.Advance(part.Service, c.At.Wall)
		}
		return err
	}
	r.store.Advance(part.Service, c.At.Wall)
	if err := r.store.Check(c); err != nil {
		return err
	}
	p.committed = committed(c, p.committed)
	if p.repeats && !c.Changed.Before(p.wanted.Changed) {
		delete(r.pending, part)
		r.revert(part, p)
		return nil
	}
	r.proposeNow(p)
	return nil
}

// lateness returns the age of an entry with a time on the log's clock; 0 if it is not known.
func (r *Replica) lateness(at int64) time.Duration {
	if r.log == nil || at == 0 {
		return 0
	}
	return time.Duration(max(r.log.LogTime()-at, 0)) * time.Millisecond
}

func (r *Replica) isOpen(id registry.ClientID) bool {
	_, ok := r.open[id]
	return ok
}

// proposeNow proposes a provisional change at once, because the log has another change of the
// same registration. The proposal shows which of the two is newer.
func (r *Replica) proposeNow(p *pending) {
	p.proposed = time.Time{}
	r.notify()
}

// committed returns the state in the log after a registration is applied to the state
// before.
func committed(c *registry.Register, before *registry.Registration) *registry.Registration {
	now := &registry.Registration{Owner: c.Owner, Instance: c.Instance, Changed: c.Changed}
	if before != nil && !c.TakeHealth {
		now.Instance.Healthy = before.Instance.Healthy
	}
	return now
}

// lastChange returns when the log last changed the registration of an HTTP client.
func (r *Replica) lastChange(part registry.RegistrationKey, p *pending, at int64) registry.Tick {
	have := r.shown(part)
	if p != nil {
		have = p.committed
	}
	if have != nil {
		return have.Changed
	}
	left := r.left[endedRegistration{part.Service, part.Instance}]
	if registry.TickOf(at).Since(left) > leftMemory {
		return 0
	}
	return left
}

// revert shows the state of the log for a registration. The caller has removed it from
// pending.
func (r *Replica) revert(part registry.RegistrationKey, p *pending) {
	m := p.meta
	m.Provisional = true // other members do not make this change
	if p.committed != nil {
		_ = r.store.Register(registerOf(part, p.committed, m)) // it was accepted before
		return
	}
	if r.shown(part) != nil {
		_, _ = r.store.Apply(&registry.Deregister{Meta: m, Service: part.Service, Instance: part.Instance, Owner: r.ownerOf(part)}) // never fails
	}
}

// deregister applies a committed deregistration of an ephemeral instance.
func (r *Replica) deregister(c *registry.Deregister, at int64) (registry.Result, error) {
	part := c.RegistrationKey()
	p := r.pending[part]
	if part.Kind == registry.OwnerHTTP {
		changed := registry.TickOf(at - c.Age)
		if changed.Before(r.lastChange(part, p, at)) {
			return registry.Result{}, nil
		}
		r.rememberEnd(endedRegistration{part.Service, part.Instance}, changed, at)
	}
	switch {
	case r.keepIfConnected(c):
		return registry.Result{}, nil
	case p == nil:
	case p.repeats && part.Kind == registry.OwnerConnection:
		delete(r.pending, part)
	default:
		r.store.Advance(part.Service, c.At.Wall)
		p.committed = nil
		r.proposeNow(p)
		return registry.Result{}, nil
	}
	return r.store.Apply(c)
}

// rememberEnd records when an ended registration last changed. From time to time it deletes what
// is older than leftMemory at the time at on the log's clock.
func (r *Replica) rememberEnd(part endedRegistration, changed registry.Tick, at int64) {
	r.left[part] = changed
	if len(r.left)%1024 != 0 {
		return
	}
	for other, left := range r.left {
		if registry.TickOf(at).Since(left) > leftMemory {
			delete(r.left, other)
		}
	}
}

// lapse applies the leader's decision that an HTTP client has expired. If this member
// has received a heartbeat within the timeout, it keeps the instance and proposes its
// registration again.
func (r *Replica) lapse(c *registry.ExpireLease, at int64) (registry.Result, error) {
	part := registry.RegistrationKey{Service: c.Service, Instance: c.Instance.Identity(), Kind: registry.OwnerHTTP}
	p := r.pending[part]
	have := r.shown(part)
	if p != nil {
		have = p.committed
	}
	if have == nil || have.Changed != c.Changed {
		return registry.Result{}, nil
	}
	if c.Remove {
		r.rememberEnd(endedRegistration{part.Service, part.Instance}, have.Changed, at) // earlier registrations stay outdated
	}
	if p == nil && !r.isAlive(part, &have.Instance) {
		return r.store.Apply(c)
	}
	if p == nil {
		p = keepRegistration(part, have, c.Meta)
	}
	r.store.Advance(part.Service, c.At.Wall)
	p = r.proposeAnew(part, p)
	p.committed = nil
	if !c.Remove {
		ill := *have
		ill.Instance.Healthy = false
		p.committed = &ill
	}
	return registry.Result{}, nil
}

// proposeAnew replaces a provisional change by a copy that is proposed at once. It is used when
// the leader has declared a client or this member lost. An earlier proposal of the change may
// have been applied before that, and must not end the copy; see [Replica.finishProposal].
func (r *Replica) proposeAnew(part registry.RegistrationKey, p *pending) *pending {
	next := *p
	next.proposed = time.Time{}
	r.pending[part] = &next
	r.notify()
	return &next
}

// isAlive reports whether this member has received a heartbeat of an instance within its
// timeout.
func (r *Replica) isAlive(part registry.RegistrationKey, i *registry.Instance) bool {
	state, ok := r.store.LeaseState(registry.Lease{Service: part.Service, Instance: part.Instance})
	timeout, _ := i.Lease()
	return ok && r.log != nil && state.Heard > r.restored && r.clock.Age(state.Heard) < timeout
}

// setHealth updates the health in the committed state of registrations that have
// provisional changes.
func (r *Replica) setHealth(c *registry.SetHealth) {
	identity := c.Instance.Identity()
	for part, p := range r.pending {
		if part.Service == c.Service && part.Instance == identity && p.committed != nil && (c.All || part.Kind == c.Kind) {
			r.store.Advance(c.Service, c.At.Wall)
			next := *p.committed
			next.Instance.Healthy = c.Healthy
			p.committed = &next
		}
	}
}

// forget deletes the provisional changes of a connection whose end is committed.
func (r *Replica) forget(c *registry.CloseClient) {
	for part := range r.pending {
		if part.Client == c.Client {
			r.store.Advance(part.Service, c.At.Wall)
			delete(r.pending, part)
		}
	}
}

// keepOwnInstances keeps the instances of open connections when the leader has declared this
// member lost, and registers them again.
func (r *Replica) keepOwnInstances(lost *registry.MemberLost) {
	for id, c := range r.open {
		_, present := slices.BinarySearch(lost.Present, id)
		if !c.registered || present && lost.State == registry.RunSilent {
			continue
		}
		for service, instances := range r.store.ClientInstances(id) {
			for _, instance := range instances {
				part := registry.RegistrationKey{Service: service, Instance: instance, Kind: registry.OwnerConnection, Client: id}
				r.keepOwnInstance(part, lost)
			}
		}
	}
	r.notify()
}

// keepOwnInstance keeps one registration of an open connection.
func (r *Replica) keepOwnInstance(part registry.RegistrationKey, c *registry.MemberLost) {
	p := r.pending[part]
	if p == nil {
		have := r.shown(part)
		if have == nil {
			return
		}
		p = keepRegistration(part, have, c.Meta)
		p.committed = have
	}
	if c.State != registry.RunAway { // which changes nothing for clients
		r.store.Advance(part.Service, c.At.Wall)
	}
	p = r.proposeAnew(part, p)
	switch {
	case p.committed == nil:
	case c.State == registry.RunLost:
		p.committed = nil
	case c.State == registry.RunSilent:
		ill := *p.committed
		ill.Instance.Healthy = false
		p.committed = &ill
	}
}

// Snapshot returns a function that writes the committed state, without provisional
// changes.
func (r *Replica) Snapshot() func(io.Writer) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	committed := make(map[registry.RegistrationKey]*registry.Registration, len(r.pending))
	for part, p := range r.pending {
		committed[part] = p.committed
	}
	var left []registry.Left
	for part, at := range r.left {
		left = append(left, registry.Left{Service: part.service, Instance: part.instance, At: at})
	}
	return r.store.Replicated(committed, left)
}

// Backup returns a function that writes the durable state. It leaves out ephemeral instances,
// because their clients register them again.
func (r *Replica) Backup() func(io.Writer) error { return r.store.Durable() }

// Comparable returns a function that writes what must be the same on all members.
func (r *Replica) Comparable() func(io.Writer) error { return r.store.Comparable() }

// Restore decodes a snapshot and returns a function that installs it. Provisional
// changes of this member are kept.
func (r *Replica) Restore(in io.Reader) (install func(), err error) {
	snap, err := ReadSnapshot(in)
	if err != nil {
		return nil, err
	}
	return func() { r.install(snap) }, nil
}

func (r *Replica) install(snap *registry.Snapshot) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.clock.Now()
	parts := snap.Registrations()
	for part, p := range r.pending {
		p.committed = parts[part]
	}
	clear(r.left)
	for _, l := range snap.Left() {
		r.left[endedRegistration{l.Service, l.Instance}] = l.At
	}
	m := registry.Meta{At: now, Cause: command.Cause{Kind: command.CauseRestore}, Provisional: true}
	r.keepLive(parts, m)
	r.store.Reconcile(snap, func(part registry.RegistrationKey) bool { return r.pending[part] != nil }, m)
	r.restored = now.Lease
}

// keepLive keeps registrations that have expired in the snapshot parts, if their clients are
// connected to this member or send heartbeats to it. The caller holds mu and has replaced left.
func (r *Replica) keepLive(parts map[registry.RegistrationKey]*registry.Registration, m registry.Meta) {
	for _, part := range r.parts() {
		have, next := r.shown(part), parts[part]
		if r.pending[part] != nil || have == nil || next != nil && (next.Instance.Healthy || !have.Instance.Healthy) {
			continue
		}
		if r.open[part.Client].registered || part.Kind == registry.OwnerHTTP && r.isLatest(part, have, next) && r.isAlive(part, &have.Instance) {
			p := keepRegistration(part, have, m)
			p.committed = next
			r.pending[part] = p
		}
	}
	r.notify()
}

// isLatest reports whether the log knows no later registration of an HTTP client than have.
// Heartbeats do not show that: the client may have registered another one at another member.
// next is the state in the log; nil if the registration has ended.
func (r *Replica) isLatest(part registry.RegistrationKey, have, next *registry.Registration) bool {
	if next != nil {
		return next.Changed == have.Changed
	}
	return r.left[endedRegistration{part.Service, part.Instance}] == have.Changed
}

// Adopt converts the data of a standalone server. recall must load the ephemeral
// instances and the health of the persistent ones that the server has saved into the store;
// Adopt then proposes them. They are in the log when [Replica.Pending] returns 0.
func (r *Replica) Adopt(recall func() error) error {
	before := map[registry.RegistrationKey]bool{}
	for _, part := range r.parts() {
		before[part] = true
	}
	logged := r.durableHealth()
	if err := recall(); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.store.AssignRun(registry.MemberRun{Member: r.self.Member})
	m := registry.Meta{At: r.clock.Now(), Cause: command.Cause{Kind: command.CauseRestart}}
	for _, part := range r.parts() {
		if have := r.shown(part); have != nil && !before[part] {
			r.pending[part] = keepRegistration(part, have, m)
		}
	}
	for part, healthy := range r.durableHealth() {
		if healthy != logged[part] {
			r.duties = append(r.duties, &registry.SetHealth{
				Meta: m, Service: part.Service, Instance: part.Instance, Healthy: healthy, Kind: registry.OwnerDurable,
			})
		}
	}
	r.notify()
	return nil
}

// durableHealth returns the health of all persistent registrations in the store.
func (r *Replica) durableHealth() map[registry.RegistrationKey]bool {
	health := map[registry.RegistrationKey]bool{}
	r.store.EachOwnership(func(h registry.Ownership) {
		if h.Owner.Kind == registry.OwnerDurable {
			health[registry.RegistrationKey{Service: h.Service, Instance: h.Instance.Key().Identity(), Kind: h.Owner.Kind}] = false
		}
	})
	for part := range health {
		have := r.shown(part)
		health[part] = have != nil && have.Instance.Healthy
	}
	return health
}

// parts returns the keys of all ephemeral registrations in the store.
func (r *Replica) parts() (list []registry.RegistrationKey) {
	r.store.EachOwnership(func(h registry.Ownership) {
		if h.Owner.Kind != registry.OwnerDurable {
			list = append(list, registry.RegistrationKey{
				Service: h.Service, Instance: h.Instance.Key().Identity(), Kind: h.Owner.Kind, Client: h.Owner.Client,
			})
		}
	})
	return list
}
