package naming

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// registerAgainTime is how long the instances of a connection stay if it ended during a pause of this
// member. Java SDKs close the old connection when they have a new one, but take up to 3 s more to
// register again.
const registerAgainTime = 5 * time.Second

// rejoinTime is how long a member that has found a leader again waits before it closes detached
// connections. The time of their clients to reconnect may be over, but the new registrations may be
// provisional on members that find the leader later.
const rejoinTime = 20 * time.Second

// connectionState is what the replica knows of the connection of a client.
type connectionState struct {
	registered bool // it has registered something
	maybeInLog bool // one of its registrations was proposed, so the log may know the connection
	detached   bool // it has ended after its client was asked to move; its instances stay
	// confirmedAt is when its client last registered something or answered a probe.
	confirmedAt time.Time
	probedAt    time.Time // when the last probe was sent
}

// connect records a new connection of a client to this member.
func (r *Replica) connect(id registry.ClientID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.connections[id] = connectionState{}
	r.store.OpenClientAt(id, r.self())
}

// isClosed reports whether a connection to this member has ended, and nobody waits for its client to
// register elsewhere. The caller holds mu.
func (r *ReplicaState) isClosed(id registry.ClientID) bool {
	_, open := r.connections[id]
	return !open && !r.store.HasClient(id)
}

// noteRegistration records that a connection is about to register something. It returns an
// error if the connection is closed.
func (r *Replica) noteRegistration(id registry.ClientID) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, ok := r.connections[id]
	if !ok {
		return command.Refuse(command.ClientClosed, "", string(id), "connection %s is closed", id)
	}
	c.registered = true
	c.confirmedAt = time.Now()
	r.connections[id] = c
	return nil
}

// disconnect removes the registrations and subscriptions of a closed connection: on this member at
// once, and on the others through the log. Nothing is queued for a connection that the log cannot know.
// So clients that come and go while there is no leader do not fill the memory.
func (r *Replica) disconnect(c *registry.CloseClient) {
	r.mu.Lock()
	defer r.mu.Unlock()
	closed := r.connections[c.Client]
	delete(r.connections, c.Client)
	if r.stopping {
		return
	}
	paused := r.clock.Paused()
	if paused {
		r.delayClosing(registerAgainTime)
	}
	if closed.detached || paused {
		// The client has probably registered at another member, but this one has not
		// applied that yet. closeOrphaned ends the connection in the order of the log.
		r.store.EndSubscriptions(c.Client, c.Meta)
		return
	}
	if closed.registered {
		r.removeProvisionally(c)
	}
	if closed.maybeInLog {
		r.queued = append(r.queued, c)
		r.notify()
	}
	local := *c
	local.Provisional = !r.log.HasLeader()
	_, _ = r.store.Apply(&local) // cannot fail
}

// removeProvisionally marks all registrations of a connection as provisionally removed. The
// caller holds mu.
func (r *Replica) removeProvisionally(c *registry.CloseClient) {
	for service, instances := range r.store.ClientInstances(c.Client) {
		for _, instance := range instances {
			key := registry.RegistrationKey{Service: service, Instance: instance, Kind: registry.OwnerConnection, Client: c.Client}
			// CloseClient covers all of them, so the first proposal of single removals
			// is delayed.
			next := &provisionalChange{meta: c.Meta, requestedAt: time.Now(), proposedAt: time.Now()}
			p := r.provisional[key]
			if isUnknownToLog(key, p) {
				delete(r.provisional, key)
				continue
			}
			if p != nil {
				next.committed = p.committed
				next.inFlight = p.inFlight
			} else {
				next.committed = r.localRegistration(key)
			}
			r.provisional[key] = next
		}
	}
}

// detach ends the subscriptions of a connection whose client was asked to move to
// another member, and allows that member to take over its instances.
func (r *Replica) detach(c *registry.DetachClient) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.store.EndSubscriptions(c.Client, c.Meta)
	conn, ok := r.connections[c.Client]
	if !ok {
		return
	}
	conn.detached = true
	r.connections[c.Client] = conn
	if conn.maybeInLog {
		r.queued = append(r.queued, c)
		r.notify()
	}
}

// delayClosing suspends closeOrphaned for at least d. The caller holds mu.
func (r *Replica) delayClosing(d time.Duration) {
	if time.Until(r.closeAfter) < d {
		r.closeAfter = time.Now().Add(d)
	}
}

// closeOrphaned proposes to close the connections that the store still has, but that this member has
// closed. Without a leader it queues nothing, because Run calls it every second and the queue would
// grow.
func (r *Replica) closeOrphaned() {
	hasLeader := r.log.HasLeader()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !hasLeader {
		r.delayClosing(rejoinTime)
	}
	if r.stopping || time.Now().Before(r.closeAfter) {
		return
	}
	for _, id := range r.store.ClientsOf(r.self()) {
		if _, ok := r.connections[id]; !ok {
			r.queued = append(r.queued, &registry.CloseClient{Client: id, Meta: registry.Meta{
				At: r.clock.Now(), Cause: command.Cause{Kind: command.CauseDisconnect, API: "grpc"}.Because(
					phrase.New("client-not-back", "its client was expected to reconnect, and is not back in time")),
			}})
		}
	}
}

// connectionOwner returns the owner of the registrations of a connection to this member.
func (r *Replica) connectionOwner(id registry.ClientID) registry.Owner {
	return registry.Owner{Kind: registry.OwnerConnection, Client: id, Run: r.self()}
}

// markConnectionProposed records that the log may learn of a connection. The caller holds mu.
func (r *Replica) markConnectionProposed(id registry.ClientID) {
	if c, ok := r.connections[id]; ok && !c.maybeInLog {
		c.maybeInLog = true
		r.connections[id] = c
	}
}

// HasClient reports whether a client uses a connection to this member.
func (r *Replica) HasClient(id registry.ClientID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hasClient(id)
}

// hasClient reports whether a connection to this member is neither closed nor detached. The caller
// holds mu.
func (r *ReplicaState) hasClient(id registry.ClientID) bool {
	c, ok := r.connections[id]
	return ok && !c.detached
}
