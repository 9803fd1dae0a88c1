package naming

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Apply applies one committed command. at is the time on the log's clock, in milliseconds.
func (r *ReplicaState) Apply(data []byte, _ uint64, at int64) command.Result {
	cmd, err := registry.DecodeCommand(data)
	if err != nil {
		return command.Result{Err: err, Unreadable: true}
	}
	now := r.clock.Now()
	registry.Restamp(cmd, now)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isReplaying() {
		r.restored = now.Lease
	}
	res, err := r.apply(cmd, at)
	return command.Result{Value: res, Err: err}
}

func (r *ReplicaState) apply(cmd registry.Command, at int64) (registry.Result, error) {
	switch c := cmd.(type) {
	case *registry.Register:
		if c.Owner.Kind != registry.OwnerDurable {
			earlier := r.otherProvisional(c.RegistrationKey()) // before the registration takes their instance
			err := r.register(c, at)
			if err == nil {
				r.supersede(earlier, registeredLater, at-c.Age)
			}
			return registry.Result{}, err
		}
	case *registry.Deregister:
		if c.Owner.Kind != registry.OwnerDurable {
			if c.Cause.Kind == command.CauseRequest {
				r.supersede(r.otherProvisional(c.RegistrationKey()), deregisteredLater, at-c.Age)
			}
			return r.deregister(c, at)
		}
	case *registry.ExpireLease:
		return r.expireLease(c, at)
	case *registry.SetHealth:
		r.setHealth(c)
	case *registry.CloseClient:
		r.dropPending(c)
	case *registry.DetachClient:
		r.applyDetach(c)
		return registry.Result{}, nil
	case *registry.MemberLost:
		if c.Run == r.self() {
			r.keepOwnInstances(c)
			return registry.Result{}, nil
		}
		r.memberLost = c.At.Wall
		for _, id := range r.store.ClientsOf(c.Run) {
			r.loseConnection(c, id)
		}
		return registry.Result{}, nil
	}
	return r.store.Apply(cmd)
}

// register applies a committed registration of an ephemeral instance. If this member has
// a provisional change of it, only the committed state changes; see [Replica.finishProposal].
//
// The revision of the service grows even if nothing changes for clients. A member that was cut
// off may have removed the instance and told its clients, with a revision of its own. When they
// move to this member, they accept only a list with a higher one.
func (r *ReplicaState) register(c *registry.Register, at int64) error {
	key := c.RegistrationKey()
	p := r.pending[key]
	if key.Kind == registry.OwnerHTTP {
		if c.Changed == 0 {
			c.Changed = registry.TickOf(at - c.Age)
		}
		if c.Changed.Before(r.lastChange(key, p, at)) {
			return nil // the command was delayed, and the instance has changed since
		}
		delete(r.ended, endedRegistration{key.Service, key.Instance})
		c.At.Lease = max(c.At.Lease-r.lateness(at), 0) // a member that catches up has not heard from the client
	}
	if p == nil && c.Owner.Run == r.self() && key.Kind == registry.OwnerConnection && r.isClosed(key.Client) {
		closed := registry.Meta{At: r.clock.Now(), Cause: command.Cause{Kind: command.CauseDisconnect, API: "grpc"}}
		p = &pending{meta: closed, asked: time.Now()} // deregister it
		r.pending[key] = p
	}
	if p == nil {
		err := r.store.Register(c)
		if key.Kind == registry.OwnerConnection {
			r.store.Advance(key.Service, c.At.Wall)
		}
		return err
	}
	r.store.Advance(key.Service, c.At.Wall)
	if err := r.store.Check(c); err != nil {
		return err
	}
	p.committed = committed(c, p.committed)
	if key.Kind == registry.OwnerConnection {
		r.takeOver(key, p, c.Meta)
	}
	if p.repeats && !c.Changed.Before(p.wanted.Changed) {
		delete(r.pending, key)
		r.revert(key, p)
		return nil
	}
	r.proposeNow(p)
	return nil
}

// takeOver removes the detached owners of an instance, because the log has got a registration of
// which this member has a provisional change. The instance goes only if that change ends the
// registration, and then for the cause of that change.
func (r *ReplicaState) takeOver(key registry.RegistrationKey, p *pending, m registry.Meta) {
	if p.wanted == nil {
		m.Cause = p.meta.Cause
	} else if r.shown(key) == nil { // another connection has taken the instance meanwhile
		r.show(p.wanted)
	}
	r.store.TakeOver(key, m)
}

// lateness returns the age of an entry with a time on the log's clock; 0 if it is not known.
func (r *ReplicaState) lateness(at int64) time.Duration {
	if r.isReplaying() || at == 0 {
		return 0
	}
	return time.Duration(max(r.position.LogTime()-at, 0)) * time.Millisecond
}

// proposeNow proposes a provisional change at once, because the log has another change of the
// same registration. The proposal shows which of the two is newer.
func (r *ReplicaState) proposeNow(p *pending) {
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
func (r *ReplicaState) lastChange(key registry.RegistrationKey, p *pending, at int64) registry.Tick {
	have := r.shown(key)
	if p != nil {
		have = p.committed
	}
	if have != nil {
		return have.Changed
	}
	left := r.ended[endedRegistration{key.Service, key.Instance}]
	if registry.TickOf(at).Since(left) > endedMemory {
		return 0
	}
	return left
}

// revert shows the state of the log for a registration. The caller has removed it from
// pending.
func (r *ReplicaState) revert(key registry.RegistrationKey, p *pending) {
	m := p.meta
	m.Provisional = true // other members do not make this change
	if (p.wanted == nil) != (p.committed == nil) {
		// The instance comes or goes, and the request that made the change is not the cause of that.
		m.At.Wall = r.clock.Now().Wall
		m.Cause = command.Cause{Kind: command.CauseOverruled}.Because(
			phrase.New("overruled", "this member had made a change alone, and the cluster has decided otherwise"))
	}
	if p.committed != nil {
		_ = r.store.Register(registerOf(key, p.committed, m)) // it was accepted before
		return
	}
	if r.shown(key) != nil {
		_, _ = r.store.Apply(&registry.Deregister{Meta: m, Service: key.Service, Instance: key.Instance, Owner: r.ownerOf(key)}) // never fails
	}
}

// deregister applies a committed deregistration of an ephemeral instance.
func (r *ReplicaState) deregister(c *registry.Deregister, at int64) (registry.Result, error) {
	key := c.RegistrationKey()
	p := r.pending[key]
	if key.Kind == registry.OwnerHTTP {
		changed := registry.TickOf(at - c.Age)
		if changed.Before(r.lastChange(key, p, at)) {
			return registry.Result{}, nil
		}
		r.rememberEnd(endedRegistration{key.Service, key.Instance}, changed, at)
	}
	switch {
	case r.keepIfConnected(c):
		return registry.Result{}, nil
	case p == nil:
	case p.repeats && key.Kind == registry.OwnerConnection:
		delete(r.pending, key)
	default:
		r.store.Advance(key.Service, c.At.Wall)
		p.committed = nil
		r.proposeNow(p)
		return registry.Result{}, nil
	}
	return r.store.Apply(c)
}

// rememberEnd records when an ended registration last changed. From time to time it deletes what
// is older than endedMemory at the time at on the log's clock.
func (r *ReplicaState) rememberEnd(key endedRegistration, changed registry.Tick, at int64) {
	r.ended[key] = changed
	if len(r.ended)%1024 != 0 {
		return
	}
	for other, left := range r.ended {
		if registry.TickOf(at).Since(left) > endedMemory {
			delete(r.ended, other)
		}
	}
}

// expireLease applies the leader's decision that an HTTP client has expired. If this member
// has received a heartbeat within the timeout, it keeps the instance and proposes its
// registration again.
func (r *ReplicaState) expireLease(c *registry.ExpireLease, at int64) (registry.Result, error) {
	key := registry.RegistrationKey{Service: c.Service, Instance: c.Instance.Identity(), Kind: registry.OwnerHTTP}
	p := r.pending[key]
	have := r.shown(key)
	if p != nil {
		have = p.committed
	}
	if have == nil || have.Changed != c.Changed {
		return registry.Result{}, nil
	}
	if c.Remove {
		r.rememberEnd(endedRegistration{key.Service, key.Instance}, have.Changed, at) // earlier registrations stay outdated
	}
	if p == nil && !r.isAlive(key, &have.Instance) {
		return r.store.Apply(c)
	}
	if p == nil {
		p = keepRegistration(key, have, c.Meta)
	}
	r.store.Advance(key.Service, c.At.Wall)
	p = r.proposeAnew(key, p)
	p.committed = nil
	if !c.Remove {
		unhealthy := *have
		unhealthy.Instance.Healthy = false
		p.committed = &unhealthy
	}
	return registry.Result{}, nil
}

// proposeAnew replaces a provisional change by a copy that is proposed at once. It is used when
// the leader has declared a client or this member lost. An earlier proposal of the change may
// have been applied before that, and must not end the copy; see [Replica.finishProposal].
func (r *ReplicaState) proposeAnew(key registry.RegistrationKey, p *pending) *pending {
	next := *p
	next.proposed = time.Time{}
	r.pending[key] = &next
	r.notify()
	return &next
}

// isAlive reports whether this member has received a heartbeat of an instance within its
// timeout.
func (r *ReplicaState) isAlive(key registry.RegistrationKey, i *registry.Instance) bool {
	state, ok := r.store.LeaseState(registry.Lease{Service: key.Service, Instance: key.Instance})
	timeout, _ := i.Lease()
	return ok && state.Heard > r.restored && r.clock.Age(state.Heard) < timeout
}

// setHealth updates the health in the committed state of registrations that have
// provisional changes.
func (r *ReplicaState) setHealth(c *registry.SetHealth) {
	identity := c.Instance.Identity()
	for key, p := range r.pending {
		if key.Service == c.Service && key.Instance == identity && p.committed != nil && (c.All || key.Kind == c.Kind) {
			r.store.Advance(c.Service, c.At.Wall)
			next := *p.committed
			next.Instance.Healthy = c.Healthy
			p.committed = &next
		}
	}
}

// dropPending deletes the provisional changes of a connection whose end is committed.
func (r *ReplicaState) dropPending(c *registry.CloseClient) {
	for key := range r.pending {
		if key.Client == c.Client {
			r.store.Advance(key.Service, c.At.Wall)
			delete(r.pending, key)
		}
	}
}

// keepOwnInstances keeps the instances of open connections when the leader has declared this
// member lost, and registers them again. Connections that have ended are treated as on all other
// members, as far as the log knows them: their clients may have deregistered elsewhere.
func (r *ReplicaState) keepOwnInstances(lost *registry.MemberLost) {
	for _, id := range r.store.ClientsOf(r.self()) {
		if !r.hasClient(id) {
			r.loseConnection(lost, id)
		}
	}
	for id, c := range r.open {
		_, present := slices.BinarySearch(lost.Present, id)
		if !c.registered || c.moved || present && lost.State == registry.RunSilent {
			continue
		}
		for service, instances := range r.store.ClientInstances(id) {
			for _, instance := range instances {
				key := registry.RegistrationKey{Service: service, Instance: instance, Kind: registry.OwnerConnection, Client: id}
				r.keepOwnInstance(key, lost)
			}
		}
	}
	r.notify()
}

// keepOwnInstance keeps one registration of an open connection.
func (r *ReplicaState) keepOwnInstance(key registry.RegistrationKey, c *registry.MemberLost) {
	p := r.pending[key]
	if p == nil {
		have := r.shown(key)
		if have == nil {
			return
		}
		p = keepRegistration(key, have, c.Meta)
		p.committed = have
	}
	if c.State != registry.RunAway { // which changes nothing for clients
		r.store.Advance(key.Service, c.At.Wall)
	}
	p = r.proposeAnew(key, p)
	switch {
	case p.committed == nil:
	case c.State == registry.RunLost:
		p.committed = nil
	case c.State == registry.RunSilent:
		unhealthy := *p.committed
		unhealthy.Instance.Healthy = false
		p.committed = &unhealthy
	}
}
