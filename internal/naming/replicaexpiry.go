package naming

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The leader decides that an HTTP client has expired, or that a member is lost with all its
// connections. It may be wrong, because it cannot hear a member that is cut off. A member that still
// hears the client therefore keeps the instance as a provisional change, and proposes it again.
//
// The callers of all functions in this file hold mu.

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

// hasRecentBeat reports whether this member has received a heartbeat of an instance within its
// timeout.
func (r *ReplicaState) hasRecentBeat(key registry.RegistrationKey, i *registry.Instance) bool {
	state, ok := r.store.LeaseState(registry.Lease{Service: key.Service, Instance: key.Instance})
	timeout, _ := i.Lease()
	return ok && state.Heard > r.restoredAt && r.clock.Age(state.Heard) < timeout
}

// keepOwnInstances applies the decision of the leader that this member is lost. Connections that have a
// client keep their instances, which are registered again. Committed orphans are treated as on all
// other members, because their clients may have deregistered elsewhere.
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

// keepOwnInstance keeps the local state of one registration, and applies lost to its committed state.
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

// restartChange replaces a provisional change by a copy that is proposed at once, and returns the copy.
// A proposal of the original may precede the decision of the leader in the log, so its result must not
// end the change. [Replica.finishProposal] compares the pointers.
func (r *ReplicaState) restartChange(key registry.RegistrationKey, p *provisionalChange) *provisionalChange {
	next := *p
	next.proposedAt = time.Time{}
	r.provisional[key] = &next
	r.notify()
	return &next
}

// applyMemberLostTo applies the leader's decision about a lost member to one of its connections. The
// leader knew nothing of uncommitted registrations, so these stay.
func (r *ReplicaState) applyMemberLostTo(lost *registry.MemberLost, id registry.ClientID) {
	var committed, uncommitted int
	if lost.Run == r.self() {
		committed, uncommitted = r.countRegistrations(id)
	}
	switch {
	case uncommitted > 0 && committed == 0: // the decision concerns none of them
	case uncommitted > 0 || lost.State == registry.RunAway:
		r.store.Detach(&registry.DetachClient{Meta: lost.Meta, Client: id}, r.isUncommitted)
	default:
		if lost.Run == r.self() && lost.State == registry.RunLost {
			r.dropProvisional(&registry.CloseClient{Meta: lost.Meta, Client: id})
		}
		lost.ApplyTo(r.store, id)
	}
}

// countRegistrations returns how many registrations of a connection are in the log, and how many are
// only local.
func (r *ReplicaState) countRegistrations(id registry.ClientID) (committed, uncommitted int) {
	for service, instances := range r.store.ClientInstances(id) {
		for _, instance := range instances {
			if r.isUncommitted(registry.RegistrationKey{Service: service, Instance: instance, Kind: registry.OwnerConnection, Client: id}) {
				uncommitted++
			} else {
				committed++
			}
		}
	}
	return committed, uncommitted
}

// isUncommitted reports whether a registration has a provisional change and is not in the log.
func (r *ReplicaState) isUncommitted(key registry.RegistrationKey) bool {
	p := r.provisional[key]
	return p != nil && p.committed == nil
}
