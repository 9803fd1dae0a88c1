package naming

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

// isConnectionRegistration reports whether a provisional change registers an instance for a connection
// to this run of the member.
func (r *ReplicaState) isConnectionRegistration(key registry.RegistrationKey, p *provisionalChange) bool {
	return key.Kind == registry.OwnerConnection && p.wanted != nil && p.wanted.Owner.Run == r.self()
}

// mayPropose reports whether the provisional registration of a connection may be proposed now. An
// orphan never may, and is ended if it is superseded. A connection that needs a probe is added to next.
// The caller holds mu.
//
// A sign of life counts longer by commitLatency. Otherwise, with a slow log, each one would expire
// while the previous proposal waits for its commit.
func (r *Replica) mayPropose(key registry.RegistrationKey, p *provisionalChange, commitLatency time.Duration, next *proposal) bool {
	if !r.hasClient(key.Client) {
		r.endIfSuperseded(key, p)
		return false
	}
	c := r.connections[key.Client]
	if r.probe == nil || time.Since(c.confirmedAt) < confirmedFor+commitLatency {
		return true
	}
	if c.probedAt.Before(c.confirmedAt) || time.Since(c.probedAt) >= probeEvery {
		c.probedAt = time.Now()
		r.connections[key.Client] = c
		next.unconfirmed = append(next.unconfirmed, key.Client)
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
	if c, ok := r.connections[id]; ok {
		c.confirmedAt = time.Now()
		r.connections[id] = c
		r.notify()
	}
}
