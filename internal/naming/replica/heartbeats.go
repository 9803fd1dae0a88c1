package replica

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The leader decides that an HTTP client has expired. It may be wrong, because it cannot hear a member that is cut
// off. A member that still gets heartbeats therefore reasserts the registration: it goes on listing it as a
// provisional change, and proposes it again.
//
// Invariant: a reassertion has the time of the original request, not that of a heartbeat. A heartbeat proves that the
// client runs, but not that this member has its latest data. For example, a client registers v1 at C and then v2 at A,
// while C is cut off. Its next heartbeat at C must not bring v1 back.

// reassertIfBeating reasserts the registration of an HTTP client that the log has expired although this member gets
// its heartbeats. The caller holds mu, and has not changed the listed state yet.
func (r *State) reassertIfBeating(ref registry.InstanceRef, m registry.Meta) {
	key := registry.RegistrationKey{Service: ref.Service, Instance: ref.Instance, Kind: registry.OwnerHTTP}
	if p := r.provisional.find(key); p != nil {
		r.proposeAgain(p)
		return
	}
	listed, isListed := r.store.Registration(key)
	committed, isCommitted := r.committed.Registration(key)
	isExpired := !isCommitted || listed.Instance.Healthy && !committed.Instance.Healthy
	isLatest := r.committed.LastChange(ref) == listed.Changed // the client may have registered again at another member
	if isListed && isExpired && isLatest && r.hasRecentBeat(key, &listed.Instance) {
		r.provisional.put(newReassertion(key, listed, m))
		r.notify()
	}
}

// cancelReassertion ends the reassertion of a registration, if there is one, because the log has a later request of its
// client. m is that of the request. The caller holds mu.
func (r *State) cancelReassertion(key registry.RegistrationKey, m registry.Meta) {
	if p := r.provisional.find(key); p != nil && p.isReassertion {
		r.provisional.remove(p)
		r.overlay(key.Ref(), m)
	}
}

// lastBeat returns when this member last heard the HTTP client of a registration; zero if it has not.
func (r *State) lastBeat(key registry.RegistrationKey) time.Time {
	state, ok := r.store.LeaseState(registry.Lease{Service: key.Service, Instance: key.Instance})
	if !ok || state.Heard <= r.restoredAt.Lease {
		return time.Time{}
	}
	return time.Now().Add(-r.clock.Age(state.Heard))
}

// hasRecentBeat reports whether this member has received a heartbeat of an instance within its timeout.
func (r *State) hasRecentBeat(key registry.RegistrationKey, i *registry.Instance) bool {
	timeout, _ := i.Lease()
	return time.Since(r.lastBeat(key)) < timeout
}

// newReassertion returns a provisional change that proposes a listed registration again, with its original time.
func newReassertion(key registry.RegistrationKey, listed registry.Registration, m registry.Meta) *provisionalChange {
	return &provisionalChange{key: key, wanted: &listed, takeHealth: true, meta: m, requestedAt: time.Now(), isReassertion: true}
}

// MarkHealthy marks an unhealthy instance as healthy when its client sends heartbeats again. The
// registration keeps the time of its last change, so that it cannot replace a newer one that the client
// has made at another member.
func (r *Replica) MarkHealthy(b *registry.Beat) {
	key := registry.RegistrationKey{Service: b.Service, Instance: b.Instance.Identity(), Kind: registry.OwnerHTTP}
	r.mu.Lock()
	defer r.mu.Unlock()
	listed, ok := r.store.Registration(key)
	p := r.provisional.find(key)
	if !ok || listed.Instance.Healthy || p == nil && r.provisional.count >= maxProvisional {
		return // with too many provisional changes, a later heartbeat tries again
	}
	if p == nil {
		p = newReassertion(key.Clone(), listed, b.Meta) // a heartbeat consists of request memory
		r.provisional.put(p)
	}
	p.wanted.Instance.Healthy = true
	p.takeHealth = true
	r.proposeAgain(p)
	m := b.Meta
	m.Provisional = true
	r.overlay(p.key.Ref(), m)
}
