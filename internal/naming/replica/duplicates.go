package replica

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Two connections that register one address with different metadata are either two clients, whose entries must both
// stay, or one client that has reconnected, whose old entry is a duplicate. The protocol does not say which. Normally
// the request asks whether the older connection is still open. That fails while its member is silent or there is no
// leader, so the member that has proposed the registration keeps asking in the background.
//
// Invariant: an entry is removed as a duplicate only when its connection is known to be closed or detached. For
// example, a client registers v1 at C, C is cut off, and the client registers v2 at A. A lists both entries until the
// leader detaches C's connections, and then removes v1. If C returns with the connection still open, both stay.
//
// The same check follows a provisional deregistration. A new leader counts a lost member's silence from the election,
// so the log would believe that the former connection was still in use after the request, and spare its entry.

// duplicateCheck names an instance whose connections may all be those of one client.
type duplicateCheck struct {
	registry.InstanceRef
	// deregistration is the request that caused the check. It is nil if the cause is a registration that has added other
	// entries to an instance with one client.
	deregistration *provisionalChange
}

// scheduleDuplicateCheck asks, in the background, whether the other connections at this address are leftovers of the
// same client. The caller holds mu.
func (r *State) scheduleDuplicateCheck(key registry.RegistrationKey, deregistration *provisionalChange) {
	r.startDuplicateCheck(duplicateCheck{key.Clone().Ref(), deregistration})
}

func (r *State) startDuplicateCheck(check duplicateCheck) {
	r.duplicateChecks[check] = time.Time{}
	select {
	case r.wakeDuplicateChecks <- struct{}{}:
	default:
	}
}

// mayReplaceOthers reports whether a committed registration brings the latest request for its instance. A repair does
// so only if the log has overruled that request, as after a long isolation. Any other repair restores one of several
// clients of the address, and says nothing about the rest. The caller holds mu.
func (r *State) mayReplaceOthers(c *registry.Register) bool {
	if c.Cause.Kind != command.CauseRepair {
		return true
	}
	key := c.RegistrationKey()
	b := r.batchOf(key)
	if b == nil || b.overruled.IsZero() {
		return false
	}
	return !slices.ContainsFunc(r.committed.Registrations(key.Ref()), func(have registry.Registration) bool {
		return have.Owner.Client != key.Client && !r.isChangedBefore(&have, b.overruled)
	})
}

// isChangedBefore reports whether the log dates a registration before a moment on this member's clock.
func (r *State) isChangedBefore(have *registry.Registration, t time.Time) bool {
	return have.Changed.Age(registry.TickOf(r.position.LogTime())) > time.Since(t)
}

// runDuplicateChecks calls [Replica.checkDuplicates] until ctx ends.
func (r *Replica) runDuplicateChecks(ctx context.Context) {
	var again <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wakeDuplicateChecks:
		case <-again:
		}
		if !r.checkDuplicates(ctx) {
			again = time.After(retryInterval)
		}
	}
}

// checkDuplicates ends the outdated entries of instances that turn out to have one client. It may wait for other members.
func (r *Replica) checkDuplicates(ctx context.Context) (isDone bool) {
	r.mu.Lock()
	open := maps.Clone(r.duplicateChecks)
	r.mu.Unlock()
	states := map[registry.Owner]naming.ConnectionState{}
	for check, foundOpen := range open {
		r.mu.Lock()
		earlier := r.earlierOwners(check)
		r.mu.Unlock()
		for _, owner := range earlier {
			if _, isAsked := states[owner]; !isAsked && foundOpen.IsZero() {
				states[owner] = r.StateOf(ctx, owner, false)
			}
		}
		r.decideDuplicateCheck(check, states)
	}
	return len(open) == 0
}

// earlierOwners returns the connections whose entries are outdated if the instance has one client. The caller holds mu.
func (r *Replica) earlierOwners(check duplicateCheck) (owners []registry.Owner) {
	list := slices.DeleteFunc(r.committed.Registrations(check.InstanceRef), func(have registry.Registration) bool {
		return have.Owner.Kind != registry.OwnerConnection || have.Instance.IsCopy()
	})
	for _, have := range list {
		if check.deregistration == nil && replaces(&list[0], &have) || check.deregistration != nil && r.ends(check.deregistration, &have) {
			owners = append(owners, have.Owner)
		}
	}
	return owners
}

// replaces reports whether latest is from a newer connection than have, and lacks one of its entries.
func replaces(latest, have *registry.Registration) bool {
	return have.Owner.Client.IsOlderThan(latest.Owner.Client) && !latest.Instance.Covers(&have.Instance)
}

// ends reports whether a deregistration applies to an earlier registration of an older connection. If that connection's own
// member has detached it, the log knows its last sign of life, and decides. The caller holds mu.
func (r *Replica) ends(deregistration *provisionalChange, have *registry.Registration) bool {
	if r.isOwn(have.Owner) || r.isDetachedByItsMember(have.Owner.Client) {
		return r.committed.IsDeregistered(have.Key(deregistration.key.Service))
	}
	return r.isChangedBefore(have, deregistration.requestedAt) && have.Owner.Client.IsOlderThan(deregistration.key.Client) &&
		deregistration.deregisterScope.Ends(&have.Instance, true)
}

// decideDuplicateCheck deregisters the earlier owners of an instance if all have gone. An open connection belongs to another client,
// unless its client's close is still on the way.
func (r *Replica) decideDuplicateCheck(check duplicateCheck, states map[registry.Owner]naming.ConnectionState) {
	r.mu.Lock()
	defer r.mu.Unlock()
	earlier := r.earlierOwners(check)
	has := func(state naming.ConnectionState) bool {
		return slices.ContainsFunc(earlier, func(owner registry.Owner) bool { return states[owner] == state })
	}
	switch foundOpen := r.duplicateChecks[check]; {
	case r.haveClosed(earlier):
		r.removeDuplicates(check, earlier)
	case !foundOpen.IsZero():
		if time.Since(foundOpen) >= reconnect.QuietTime {
			delete(r.duplicateChecks, check)
		}
	case has(naming.ConnectionOpen):
		r.duplicateChecks[check] = time.Now()
	case !has(naming.ConnectionUnknown):
		r.removeDuplicates(check, earlier)
	}
}

// haveClosed reports whether all connections were closed by clients that may be changing members. The caller holds mu.
func (r *Replica) haveClosed(connections []registry.Owner) bool {
	for _, owner := range connections {
		if w := r.committed.WaitOf(owner.Client); w == nil || w.Cause != registry.WaitAfterFault {
			return false
		}
	}
	return true
}

// removeDuplicates deregisters the earlier owners of an instance. The caller holds mu.
func (r *Replica) removeDuplicates(check duplicateCheck, earlier []registry.Owner) {
	m := r.movedMeta()
	m.Provisional = false
	if check.deregistration != nil {
		m.Cause = check.deregistration.meta.Cause
	}
	for _, owner := range earlier {
		end := &registry.Deregister{Meta: m, Service: check.Service, Owner: owner, Instance: check.Instance}
		r.queued = append(r.queued, queuedCommand{Command: end, heardAt: time.Now(), check: &check})
		r.notify()
	}
	delete(r.duplicateChecks, check)
}

// recheckDuplicates repeats a check after the log has applied the removal of a duplicate, in two cases. If the
// instance has other owners, one may have registered in between; it found several entries, and so started no check of
// its own. Or the removal has lost against a last sign of life that the leader only estimated. The caller holds mu, as
// for the next function.
func (r *Replica) recheckDuplicates(check duplicateCheck, earlier registry.ClientID, outcome command.Result) {
	result, _ := outcome.Value.(registry.Result)
	if result.HasOthers || result.Late && !r.isDetachedByItsMember(earlier) {
		r.startDuplicateCheck(check)
	}
}

func (r *Replica) isDetachedByItsMember(id registry.ClientID) bool {
	w := r.committed.WaitOf(id)
	return w != nil && w.Limit > 0
}
