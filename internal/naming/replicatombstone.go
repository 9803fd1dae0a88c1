package naming

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// An HTTP client may use any member, so its changes can reach the log in the wrong order. Each change
// therefore has a time on the log's clock, and the log ignores a change that is older than the last
// one. A tombstone keeps that time when the registration has ended.

const (
	// tombstoneTTL is how long a tombstone counts.
	tombstoneTTL = 60 * time.Second
	// staleAfter is the age from which a provisional registration of an HTTP client may be older than
	// a deregistration whose tombstone has expired.
	staleAfter = tombstoneTTL - 10*time.Second
	// sweepEvery is the number of tombstones after which the expired ones are deleted.
	sweepEvery = 1024
)

// tombstoneKey identifies an instance whose HTTP registration has ended.
type tombstoneKey struct {
	service  registry.ServiceKey
	instance registry.InstanceKey
}

// addTombstone records when an ended registration last changed, and sometimes deletes expired
// tombstones. at is the present time on the log's clock.
func (r *ReplicaState) addTombstone(key tombstoneKey, changed registry.Tick, at int64) {
	r.tombstones[key] = changed
	if len(r.tombstones)%sweepEvery != 0 {
		return
	}
	for other, tombstone := range r.tombstones {
		if registry.TickOf(at).Since(tombstone) > tombstoneTTL {
			delete(r.tombstones, other)
		}
	}
}

// lastChange returns when the log last changed the registration of an HTTP client; 0 if that is not
// known. p is its provisional change, or nil.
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

// isStale reports whether a provisional change is an old registration of an HTTP client that no longer
// sends heartbeats to this member. The client may have deregistered at another member, and the
// tombstone may have expired.
//
// So this member first proposes a barrier: a command without effect, whose commit shows that this
// member has caught up with the log. It then drops the change if the log lacks the instance. A running
// client would have registered the instance again with a heartbeat.
func (r *Replica) isStale(key registry.RegistrationKey, p *provisionalChange) bool {
	if key.Kind != registry.OwnerHTTP || p.wanted == nil || p.caughtUp || time.Since(p.requestedAt) < staleAfter {
		return false
	}
	state, ok := r.store.LeaseState(registry.Lease{Service: key.Service, Instance: key.Instance})
	return ok && r.clock.Age(state.Heard) > state.Timeout
}
