package naming

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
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

// apply applies a decoded command. The caller holds mu, as for all functions in this file.
func (r *ReplicaState) apply(cmd registry.Command, at int64) (registry.Result, error) {
	switch c := cmd.(type) {
	case *registry.Register:
		if c.Owner.Kind != registry.OwnerDurable {
			earlier := r.competingChanges(c.RegistrationKey()) // applyRegister may remove them from the store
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

// applyRegister applies a committed registration of an ephemeral instance. If the registration has a
// provisional change, only the committed state changes; see [Replica.finishProposal].
//
// The revision of the service grows even if nothing changes for clients. A member that was cut off may
// have removed the instance and told its subscribers, with a revision of its own. When these
// subscribers move to this member, they accept only a list with a higher revision.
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
		// The connection was closed while its proposal was in flight, so deregister the instance.
		closed := registry.Meta{At: r.clock.Now(), Cause: command.Cause{Kind: command.CauseDisconnect, API: "grpc"}}
		p = &provisionalChange{meta: closed, requestedAt: time.Now()}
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
	r.store.DeclareKind(c)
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

// takeOver removes the detached owners of an instance when a registration with the provisional change p
// is committed. The instance disappears only if p is a deregistration, so its event then has the cause
// of p.
func (r *ReplicaState) takeOver(key registry.RegistrationKey, p *provisionalChange, m registry.Meta) {
	if p.wanted == nil {
		m.Cause = p.meta.Cause
	} else if r.localRegistration(key) == nil { // another connection has taken the instance meanwhile
		r.registerLocally(p.wanted)
	}
	r.store.TakeOver(key, m)
}

// logAge returns how long ago a time on the log's clock was; 0 if that is not known.
func (r *ReplicaState) logAge(at int64) time.Duration {
	if r.isReplaying() || at == 0 {
		return 0
	}
	return time.Duration(max(r.position.LogTime()-at, 0)) * time.Millisecond
}

// registrationAfter returns the result of applying c to the registration before, which may be nil.
func registrationAfter(c *registry.Register, before *registry.Registration) *registry.Registration {
	now := &registry.Registration{Owner: c.Owner, Instance: c.Instance, Changed: c.Changed}
	if before != nil && !c.TakeHealth {
		now.Instance.Healthy = before.Instance.Healthy
	}
	return now
}

// applyDeregister applies a committed deregistration of an ephemeral instance. If a client has
// requested a provisional change of the registration, only the committed state changes.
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
	case p == nil: // the local state follows the log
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
