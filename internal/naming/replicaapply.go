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
		r.restoredAt = now.Lease
	}
	res, err := r.apply(cmd, at)
	return command.Result{Value: res, Err: err}
}

func (r *ReplicaState) apply(cmd registry.Command, at int64) (registry.Result, error) {
	switch c := cmd.(type) {
	case *registry.Register:
		if c.Owner.Kind != registry.OwnerDurable {
			earlier := r.competingChanges(c.RegistrationKey()) // before the registration takes their instance
			err := r.applyRegister(c, at)
			if err == nil {
				r.supersede(earlier, registeredLater, at-c.Age)
			}
			return registry.Result{}, err
		}
	case *registry.Deregister:
		if c.Owner.Kind != registry.OwnerDurable {
			if c.Cause.Kind == command.CauseRequest {
				r.supersede(r.competingChanges(c.RegistrationKey()), deregisteredLater, at-c.Age)
			}
			return r.applyDeregister(c, at)
		}
	case *registry.ExpireLease:
		return r.applyExpireLease(c, at)
	case *registry.SetHealth:
		r.setHealth(c)
	case *registry.CloseClient:
		r.dropProvisional(c)
	case *registry.DetachClient:
		r.applyDetach(c)
		return registry.Result{}, nil
	case *registry.MemberLost:
		if c.Run == r.self() {
			r.keepOwnInstances(c)
			return registry.Result{}, nil
		}
		r.memberLostAt = c.At.Wall
		for _, id := range r.store.ClientsOf(c.Run) {
			r.applyMemberLostTo(c, id)
		}
		return registry.Result{}, nil
	}
	return r.store.Apply(cmd)
}

// applyRegister applies a committed registration of an ephemeral instance. If this member has
// a provisional change of it, only the committed state changes; see [Replica.finishProposal].
//
// The revision of the service grows even if nothing changes for clients. A member that was cut
// off may have removed the instance and told its clients, with a revision of its own. When they
// move to this member, they accept only a list with a higher one.
func (r *ReplicaState) applyRegister(c *registry.Register, at int64) error {
	key := c.RegistrationKey()
	p := r.provisional[key]
	if key.Kind == registry.OwnerHTTP {
		if c.Changed == 0 {
			c.Changed = registry.TickOf(at - c.Age)
		}
		if c.Changed.Before(r.lastChange(key, p, at)) {
			return nil // the command was delayed, and the instance has changed since
		}
		delete(r.tombstones, tombstoneKey{key.Service, key.Instance})
		c.At.Lease = max(c.At.Lease-r.logAge(at), 0) // a member that catches up has not heard from the client
	}
	if p == nil && c.Owner.Run == r.self() && key.Kind == registry.OwnerConnection && r.isClosed(key.Client) {
		closed := registry.Meta{At: r.clock.Now(), Cause: command.Cause{Kind: command.CauseDisconnect, API: "grpc"}}
		p = &provisionalChange{meta: closed, requestedAt: time.Now()} // deregister it
		r.provisional[key] = p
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
	p.committed = registrationAfter(c, p.committed)
	if key.Kind == registry.OwnerConnection {
		r.takeOver(key, p, c.Meta)
	}
	if p.kept && !c.Changed.Before(p.wanted.Changed) {
		delete(r.provisional, key)
		r.revertToCommitted(key, p)
		return nil
	}
	r.proposeNow(p)
	return nil
}

// takeOver removes the detached owners of an instance, because the log has got a registration of
// which this member has a provisional change. The instance goes only if that change ends the
// registration, and then for the cause of that change.
func (r *ReplicaState) takeOver(key registry.RegistrationKey, p *provisionalChange, m registry.Meta) {
	if p.wanted == nil {
		m.Cause = p.meta.Cause
	} else if r.localRegistration(key) == nil { // another connection has taken the instance meanwhile
		r.registerLocally(p.wanted)
	}
	r.store.TakeOver(key, m)
}

// logAge returns the age of an entry with a time on the log's clock; 0 if it is not known.
func (r *ReplicaState) logAge(at int64) time.Duration {
	if r.isReplaying() || at == 0 {
		return 0
	}
	return time.Duration(max(r.position.LogTime()-at, 0)) * time.Millisecond
}

// proposeNow proposes a provisional change at once, because the log has another change of the
// same registration. The proposal shows which of the two is newer.
func (r *ReplicaState) proposeNow(p *provisionalChange) {
	p.proposedAt = time.Time{}
	r.notify()
}

// registrationAfter returns the state in the log after a registration is applied to the state
// before.
func registrationAfter(c *registry.Register, before *registry.Registration) *registry.Registration {
	now := &registry.Registration{Owner: c.Owner, Instance: c.Instance, Changed: c.Changed}
	if before != nil && !c.TakeHealth {
		now.Instance.Healthy = before.Instance.Healthy
	}
	return now
}

// lastChange returns when the log last changed the registration of an HTTP client.
func (r *ReplicaState) lastChange(key registry.RegistrationKey, p *provisionalChange, at int64) registry.Tick {
	committed := r.localRegistration(key)
	if p != nil {
		committed = p.committed
	}
	if committed != nil {
		return committed.Changed
	}
	tombstone := r.tombstones[tombstoneKey{key.Service, key.Instance}]
	if registry.TickOf(at).Since(tombstone) > tombstoneTTL {
		return 0
	}
	return tombstone
}

// revertToCommitted shows the state of the log for a registration. The caller has removed it from
// pending.
func (r *ReplicaState) revertToCommitted(key registry.RegistrationKey, p *provisionalChange) {
	m := p.meta
	m.Provisional = true // other members do not make this change
	if (p.wanted == nil) != (p.committed == nil) {
		// The instance comes or goes, and the request that made the change is not the cause of that.
		m.At.Wall = r.clock.Now().Wall
		m.Cause = command.Cause{Kind: command.CauseOverruled}.Because(
			phrase.New("overruled", "this member had made a change alone, and the cluster has decided otherwise"))
	}
	if p.committed != nil {
		_ = r.store.Register(registerCommand(key, p.committed, m)) // it was accepted before
		return
	}
	if r.localRegistration(key) != nil {
		_, _ = r.store.Apply(&registry.Deregister{Meta: m, Service: key.Service, Instance: key.Instance, Owner: r.ownerOf(key)}) // never fails
	}
}

// applyDeregister applies a committed deregistration of an ephemeral instance.
func (r *ReplicaState) applyDeregister(c *registry.Deregister, at int64) (registry.Result, error) {
	key := c.RegistrationKey()
	p := r.provisional[key]
	if key.Kind == registry.OwnerHTTP {
		changed := registry.TickOf(at - c.Age)
		if changed.Before(r.lastChange(key, p, at)) {
			return registry.Result{}, nil
		}
		r.addTombstone(tombstoneKey{key.Service, key.Instance}, changed, at)
	}
	switch {
	case r.keepIfConnected(c):
		return registry.Result{}, nil
	case p == nil:
	case p.kept && key.Kind == registry.OwnerConnection:
		delete(r.provisional, key)
	default:
		r.store.Advance(key.Service, c.At.Wall)
		p.committed = nil
		r.proposeNow(p)
		return registry.Result{}, nil
	}
	return r.store.Apply(c)
}

// addTombstone records when an ended registration last changed. From time to time it deletes what
// is older than tombstoneTTL at the time at on the log's clock.
func (r *ReplicaState) addTombstone(key tombstoneKey, changed registry.Tick, at int64) {
	r.tombstones[key] = changed
	if len(r.tombstones)%1024 != 0 {
		return
	}
	for other, tombstone := range r.tombstones {
		if registry.TickOf(at).Since(tombstone) > tombstoneTTL {
			delete(r.tombstones, other)
		}
	}
}

// applyExpireLease applies the leader's decision that an HTTP client has expired. If this member
// has received a heartbeat within the timeout, it keeps the instance and proposes its
// registration again.
func (r *ReplicaState) applyExpireLease(c *registry.ExpireLease, at int64) (registry.Result, error) {
	key := registry.RegistrationKey{Service: c.Service, Instance: c.Instance.Identity(), Kind: registry.OwnerHTTP}
	p := r.provisional[key]
	committed := r.localRegistration(key)
	if p != nil {
		committed = p.committed
	}
	if committed == nil || committed.Changed != c.Changed {
		return registry.Result{}, nil
	}
	if c.Remove {
		r.addTombstone(tombstoneKey{key.Service, key.Instance}, committed.Changed, at) // earlier registrations stay outdated
	}
	if p == nil && !r.hasRecentBeat(key, &committed.Instance) {
		return r.store.Apply(c)
	}
	if p == nil {
		p = newKeptChange(key, committed, c.Meta)
	}
	r.store.Advance(key.Service, c.At.Wall)
	p = r.restartChange(key, p)
	p.committed = nil
	if !c.Remove {
		unhealthy := *committed
		unhealthy.Instance.Healthy = false
		p.committed = &unhealthy
	}
	return registry.Result{}, nil
}

// restartChange replaces a provisional change by a copy that is proposed at once. It is used when
// the leader has declared a client or this member lost. An earlier proposal of the change may
// have been applied before that, and must not end the copy; see [Replica.finishProposal].
func (r *ReplicaState) restartChange(key registry.RegistrationKey, p *provisionalChange) *provisionalChange {
	next := *p
	next.proposedAt = time.Time{}
	r.provisional[key] = &next
	r.notify()
	return &next
}

// hasRecentBeat reports whether this member has received a heartbeat of an instance within its
// timeout.
func (r *ReplicaState) hasRecentBeat(key registry.RegistrationKey, i *registry.Instance) bool {
	state, ok := r.store.LeaseState(registry.Lease{Service: key.Service, Instance: key.Instance})
	timeout, _ := i.Lease()
	return ok && state.Heard > r.restoredAt && r.clock.Age(state.Heard) < timeout
}

// setHealth updates the health in the committed state of registrations that have
// provisional changes.
func (r *ReplicaState) setHealth(c *registry.SetHealth) {
	identity := c.Instance.Identity()
	for key, p := range r.provisional {
		if key.Service == c.Service && key.Instance == identity && p.committed != nil && (c.All || key.Kind == c.Kind) {
			r.store.Advance(c.Service, c.At.Wall)
			next := *p.committed
			next.Instance.Healthy = c.Healthy
			p.committed = &next
		}
	}
}

// dropProvisional deletes the provisional changes of a connection whose end is committed.
func (r *ReplicaState) dropProvisional(c *registry.CloseClient) {
	for key := range r.provisional {
		if key.Client == c.Client {
			r.store.Advance(key.Service, c.At.Wall)
			delete(r.provisional, key)
		}
	}
}

// keepOwnInstances keeps the instances of open connections when the leader has declared this
// member lost, and registers them again. Connections that have ended are treated as on all other
// members, as far as the log knows them: their clients may have deregistered elsewhere.
func (r *ReplicaState) keepOwnInstances(lost *registry.MemberLost) {
	for _, id := range r.store.ClientsOf(r.self()) {
		if !r.hasClient(id) {
			r.applyMemberLostTo(lost, id)
		}
	}
	for id, c := range r.connections {
		_, present := slices.BinarySearch(lost.Present, id)
		if !c.registered || c.detached || present && lost.State == registry.RunSilent {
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
func (r *ReplicaState) keepOwnInstance(key registry.RegistrationKey, lost *registry.MemberLost) {
	p := r.provisional[key]
	if p == nil {
		local := r.localRegistration(key)
		if local == nil {
			return
		}
		p = newKeptChange(key, local, lost.Meta)
		p.committed = local
	}
	if lost.State != registry.RunAway { // which changes nothing for clients
		r.store.Advance(key.Service, lost.At.Wall)
	}
	p = r.restartChange(key, p)
	switch {
	case p.committed == nil:
	case lost.State == registry.RunLost:
		p.committed = nil
	case lost.State == registry.RunSilent:
		unhealthy := *p.committed
		unhealthy.Instance.Healthy = false
		p.committed = &unhealthy
	}
}
