package replica

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/sleep"
)

// This file serves members of v0.7.0. Remove in v0.9.0, with Log.IsComplete and the function dropObsolete of package consensus.
//
// While the cluster has such a member, commands have no date, and a late registration would undo a deregistration.
// So this member proposes no registration that may be outdated. It lists the provisional registration of a detached
// connection until a request of another connection supersedes it or the client has had time to make one.

const (
	// confirmedFor is how long a sign of life counts. Clients take longer to give up a connection.
	confirmedFor = 2 * time.Second
	// staleAfter is the age from which the registration of an HTTP client may be older than a deregistration whose
	// tombstone has run out.
	staleAfter = registry.TombstoneTTL - 10*time.Second
	// moveTime is how long a client needs to register at another member, and that member to propose the registration.
	moveTime = 5 * time.Second
)

func (r *Replica) hasOldMember() bool {
	return r.checkCommand != nil && r.checkCommand(registry.DatedName) != nil
}

// noteCompleteness records since when all members have had a leader. Run calls it every second.
func (r *Replica) noteCompleteness() {
	switch {
	case !r.hasOldMember() || !r.log.HasLeader() || !r.log.IsComplete():
		r.completeAt = time.Time{}
	case r.completeAt.IsZero():
		r.completeAt = time.Now()
	}
}

// withholdFromOldMembers reports whether a provisional change must not be proposed. It may end the change. The caller holds mu.
func (r *Replica) withholdFromOldMembers(p *provisionalChange) bool {
	if p.wanted == nil || !r.hasOldMember() {
		return false
	}
	conn := r.connections[p.key.Client]
	switch {
	case conn == nil:
		_, isCommitted := r.committed.Registration(p.key)
		isStale := p.key.Kind == registry.OwnerHTTP && time.Since(p.requestedAt) >= staleAfter && !r.hasRecentBeat(p.key, &p.wanted.Instance)
		if isCommitted || !isStale {
			return false
		}
	case conn.state == inUse:
		if time.Since(conn.heardAt) < confirmedFor {
			return false
		}
		r.endProvisional(p) // a repair proposes it once the client has answered a probe
		return true
	case r.completeAt.IsZero() || time.Since(later(r.completeAt, conn.leftAt)) < moveTime:
		return true
	}
	r.endProvisional(p)
	// Subscribers that have moved to old members would ignore their lists as older than this member's.
	r.enqueue(registry.NewRevision(p.key.Ref(), registry.Meta{At: r.clock.Now(), Cause: connectionEnded()}), time.Now())
	return true
}

// supersede ends the registrations of detached connections that a committed request without a date has replaced or
// deregistered. at is the time of the request on the log's clock. The caller holds mu, and has not changed
// the listed state yet.
func (r *State) supersede(by registrationChange, at int64) {
	request := by.RegistrationKey()
	if request.Client == "" || naming.IsCopier(registry.Owner{Client: request.Client}) || len(r.connections) == 0 {
		return
	}
	_, isDeregistration := by.(*registry.Deregister)
	requestedAt := time.Now().Add(-r.logAge(at))
	bystanders := r.bystanders(by)
	for _, listed := range r.store.Registrations(request.Ref()) {
		key := listed.Key(request.Service).Clone()
		conn := r.connections[key.Client]
		if conn == nil || conn.state == inUse || key == request || requestedAt.Before(conn.heardAt) || slices.Contains(bystanders, listed.Owner) {
			continue
		}
		m := r.movedMeta()
		if isDeregistration {
			r.withdraw(key, &listed.Instance, m, requestedAt)
			r.overlay(key.Ref(), m)
		} else if p := r.provisional.find(key); p != nil && p.wanted != nil {
			r.provisional.remove(p)
			r.overlay(key.Ref(), m)
		}
	}
}

// announce pushes a list again if a deregistration without an effect has given it a new revision.
func (r *State) announce(c *registry.Deregister, result registry.Result) {
	if result.Unknown && c.Age > 0 {
		r.store.FollowService(r.committed, c.Service, c.Meta)
		r.store.Announce(c.RegistrationKey().Ref(), c.Meta)
	}
}

// forOldMembers leaves out the deregistrations that only name an entry. Old members would take them for the end of the
// whole instance.
func (r *Replica) forOldMembers(commands []*registry.Deregister) []*registry.Deregister {
	if !r.hasOldMember() {
		return commands
	}
	return slices.DeleteFunc(commands, func(c *registry.Deregister) bool {
		_, isRegistered := r.store.Registration(c.RegistrationKey())
		return c.Farewell.Scope == registry.SameEntries && !isRegistered && !c.EndsOverride
	})
}

// abandonOnFault calls cancel when this member loses its leader or is paused. The log then drops the commands of the
// proposal, which clients may have undone at other members. The returned function ends the watch.
func (r *Replica) abandonOnFault(ctx context.Context, cancel func()) (stop func()) {
	var watching sync.WaitGroup
	if r.hasOldMember() {
		watching.Go(func() {
			defer cancel()
			for began := time.Now(); sleep.For(ctx, retryInterval); began = time.Now() {
				if !r.log.HasLeader() || time.Since(began) > retryInterval+confirmedFor {
					return
				}
			}
		})
	}
	return func() {
		cancel()
		watching.Wait()
	}
}
