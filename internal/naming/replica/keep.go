package replica

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The leader decides that an HTTP client has expired, or that a member is lost with all its
// connections. It may be wrong, because it cannot hear a member that is cut off. A member that still
// hears the client therefore keeps the registration as a provisional change, and proposes it again.

// keepLiveRegistrations keeps the listed registrations of an instance whose clients this member hears, after the
// log has decided against them. The caller holds mu, and has not changed the listed state yet.
func (r *State) keepLiveRegistrations(ref registry.InstanceRef, m registry.Meta) {
	for _, p := range r.provisional.of(ref) {
		r.proposeAgain(p)
	}
	for _, listed := range r.store.Registrations(ref) {
		key := listed.Key(ref.Service)
		if r.provisional.find(key) == nil && r.hearsClient(key, &listed) && r.isInDoubt(key, &listed) {
			r.provisional.put(newKeptChange(key, listed, m))
			r.notify()
		}
	}
}

// stopKeeping ends the kept change of a registration, if there is one, because the log has a later request of its
// client. m is that of the request. The caller holds mu.
func (r *State) stopKeeping(key registry.RegistrationKey, m registry.Meta) {
	if p := r.provisional.find(key); p != nil && p.kept {
		r.provisional.remove(p)
		r.overlay(key.Ref(), m)
	}
}

// hearsClient reports whether this member knows that the client of a listed registration runs. Heartbeats count
// only for the latest registration: the client may have registered again at another member.
func (r *State) hearsClient(key registry.RegistrationKey, listed *registry.Registration) bool {
	if key.Kind == registry.OwnerHTTP {
		return r.hasRecentBeat(key, &listed.Instance) && r.committed.LastChange(key.Ref()) == listed.Changed
	}
	return r.hasClient(key.Client)
}

// isInDoubt reports whether the log has ended a listed registration, marked it as unhealthy, or lets other
// connections take it over.
func (r *State) isInDoubt(key registry.RegistrationKey, listed *registry.Registration) bool {
	committed, ok := r.committed.Registration(key)
	return !ok || listed.Instance.Healthy && !committed.Instance.Healthy || r.committed.IsDetached(key.Client)
}

// hasRecentBeat reports whether this member has received a heartbeat of an instance within its
// timeout.
func (r *State) hasRecentBeat(key registry.RegistrationKey, i *registry.Instance) bool {
	state, ok := r.store.LeaseState(registry.Lease{Service: key.Service, Instance: key.Instance})
	timeout, _ := i.Lease()
	return ok && state.Heard > r.restoredAt.Lease && r.clock.Age(state.Heard) < timeout
}

// newKeptChange returns a provisional change that keeps a listed registration.
func newKeptChange(key registry.RegistrationKey, listed registry.Registration, m registry.Meta) *provisionalChange {
	return &provisionalChange{key: key, wanted: &listed, takeHealth: true, meta: m, requestedAt: time.Now(), kept: true}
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
		p = newKeptChange(key.Clone(), listed, b.Meta) // a heartbeat consists of request memory
		r.provisional.put(p)
	}
	p.wanted.Instance.Healthy = true
	p.takeHealth = true
	r.proposeAgain(p)
	m := b.Meta
	m.Provisional = true
	r.overlay(p.key.Ref(), m)
}
