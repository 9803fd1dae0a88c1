package replica

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A member that returns from a partition or a pause may not have noticed yet that a connection has
// ended. Its client may have deregistered at another member meanwhile. So the member proposes a
// provisional registration only after a recent sign of life from its client, and probes the client if
// there is none.

const (
	// confirmedFor is how long a sign of life counts. Clients take longer to give up a connection.
	confirmedFor = 2 * time.Second
	// probeEvery is the time between two probes of a connection that does not answer.
	probeEvery = 3 * time.Second
)

// Prober sends a request to the client of a connection, and calls answered if the client is still
// there. It must not block. answered may be called on any goroutine.
type Prober func(id registry.ClientID, answered func())

// isConfirmed reports whether the client of a connection has recently shown a sign of life. A connection that
// needs a probe is added to next. The caller holds mu.
//
// A sign of life counts longer by commitLatency. Otherwise, with a slow log, each one would expire
// while the previous proposal waits for its commit.
func (r *Replica) isConfirmed(id registry.ClientID, commitLatency time.Duration, next *proposal) bool {
	conn := r.connections[id]
	if r.probe == nil || time.Since(conn.confirmedAt) < confirmedFor+commitLatency {
		return true
	}
	if conn.probedAt.Before(conn.confirmedAt) || time.Since(conn.probedAt) >= probeEvery {
		conn.probedAt = time.Now()
		next.unconfirmed = append(next.unconfirmed, id)
	}
	return false
}

// sendProbes probes connections. The caller must not hold mu.
func (r *Replica) sendProbes(connections []registry.ClientID) {
	for _, id := range connections {
		r.probe(id, func() { r.confirm(id) })
	}
}

// confirm records that the client of a connection has answered.
func (r *Replica) confirm(id registry.ClientID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if conn := r.connections[id]; conn != nil {
		conn.confirmedAt = time.Now()
		r.notify()
	}
}

// staleAfter is the age from which a provisional registration of an HTTP client may be older than
// a deregistration whose tombstone has run out.
const staleAfter = registry.TombstoneTTL - 10*time.Second

// isStale reports whether a provisional change is an old registration of an HTTP client that no longer
// sends heartbeats to this member. The client may have deregistered at another member.
//
// So this member first proposes a barrier. It then drops the change if the log lacks the instance. A running
// client would have registered the instance again with a heartbeat. The caller holds mu.
func (r *Replica) isStale(p *provisionalChange) bool {
	if p.key.Kind != registry.OwnerHTTP || p.caughtUp || time.Since(p.requestedAt) < staleAfter {
		return false
	}
	state, ok := r.store.LeaseState(registry.Lease{Service: p.key.Service, Instance: p.key.Instance})
	return ok && r.clock.Age(state.Heard) > state.Timeout
}
