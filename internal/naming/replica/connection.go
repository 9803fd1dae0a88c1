package replica

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// connectionState says whether a connection to this member has a client.
type connectionState uint8

const (
	inUse connectionState = iota
	// detached: the connection has ended, and its instances wait for the client to register elsewhere.
	detached
	// overdue: it is detached, and its client is not back in time. This member may not have applied the client's new
	// registrations yet, so the connection is closed in the order of the log; see [Replica.closeOverdue].
	overdue
)

// connection is what the replica knows of the connection of a client.
type connection struct {
	state      connectionState
	detachedAt time.Time // when the state ceased to be inUse
	// confirmedAt is when its client last changed a registration or answered a probe.
	confirmedAt time.Time
	probedAt    time.Time // when the last probe was sent
	// isKnownElsewhere is true if other members may have the connection although the committed state lacks it. A
	// snapshot leaves out the connections that have deregistered all their instances.
	isKnownElsewhere bool
	// withheld waits for the members of v0.6.0 to go. Remove in v0.9.0.
	withheld map[registry.ServiceKey]withheldBatch
}

func (c *connection) isDetached() bool { return c.state != inUse }

// leave records that the client no longer uses the connection.
func (c *connection) leave(state connectionState) {
	if c.state == inUse {
		c.detachedAt = time.Now()
	}
	c.state = state
}

// Connect records a new connection of a client to this member.
func (r *Replica) Connect(id registry.ClientID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.connections[id] = &connection{}
	r.store.OpenClientAt(id, r.self())
}

// NoteRequest records that a connection is about to change registrations. It returns an error if the
// connection is closed.
func (r *Replica) NoteRequest(id registry.ClientID) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	conn := r.connections[id]
	if conn == nil || conn.state == overdue {
		return naming.ConnectionClosed(id)
	}
	conn.confirmedAt = time.Now()
	return nil
}

// Detach ends the subscriptions of a connection whose client was asked to move to
// another member, and allows that member to take over its instances.
func (r *Replica) Detach(c *registry.DetachClient) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.store.EndSubscriptions(c.Client, c.Meta)
	if r.hasClient(c.Client) {
		r.connections[c.Client].leave(detached)
		r.reportEnd(c.Client, c.Meta)
	}
}

// Disconnect removes the registrations and subscriptions of a closed connection: on this member at
// once, and on the others through the log.
func (r *Replica) Disconnect(c *registry.CloseClient) {
	r.mu.Lock()
	defer r.mu.Unlock()
	conn := r.connections[c.Client]
	if conn == nil {
		return
	}
	if r.clock.Paused() { // the client has probably given up on this member
		conn.leave(overdue)
		r.contact.pausedAt = time.Now()
	}
	instances := r.store.ClientInstances(c.Client)
	if r.stopping || conn.isDetached() && len(instances) > 0 {
		conn.leave(overdue)
		r.store.EndSubscriptions(c.Client, c.Meta)
		return
	}
	r.withdrawAll(c, instances)
	delete(r.connections, c.Client)
	if conn.isKnownElsewhere {
		r.enqueue(&registry.CloseClient{Meta: c.Meta, Client: c.Client})
	} else {
		r.reportEnd(c.Client, c.Meta)
	}
	local := *c
	local.Provisional = !r.log.HasLeader()
	_, _ = r.store.Apply(&local) // never fails
}

// withdrawAll withdraws the provisional registrations of a closed connection, which has the given instances. The
// caller holds mu, as for all functions below.
func (r *State) withdrawAll(c *registry.CloseClient, instances map[registry.ServiceKey][]registry.InstanceKey) {
	for service, keys := range instances {
		for _, instance := range keys {
			key := registry.RegistrationKey{Service: service, Instance: instance, Kind: registry.OwnerConnection, Client: c.Client}
			switch p := r.provisional.find(key); {
			case p == nil:
			case p.kept:
				r.provisional.remove(p)
			default:
				r.withdraw(p.key, c.Meta, p.requestedAt)
			}
		}
	}
}

// reportEnd tells the log that a connection to this member is detached or closed, if the log takes it for connected.
// It is called again for a registration that is committed after the end of its connection.
func (r *State) reportEnd(id registry.ClientID, m registry.Meta) {
	conn := r.connections[id]
	switch {
	case r.hasClient(id) || !r.committed.HasClient(id):
	case conn == nil:
		r.enqueue(&registry.CloseClient{Meta: m, Client: id})
	case !r.committed.IsDetached(id):
		r.enqueue(&registry.DetachClient{Meta: m, Client: id})
	}
}

// endConnection removes a connection whose end is committed from the listed state.
func (r *State) endConnection(c *registry.CloseClient) {
	instances := r.store.ClientInstances(c.Client)
	r.withdrawAll(c, instances)
	delete(r.connections, c.Client)
	_, _ = r.store.Apply(c) // never fails
	for service := range instances {
		r.store.FollowService(r.committed, service, c.Meta)
	}
}

// followConnection lets a listed connection follow the committed state. The log does not close the connections
// that this member has.
func (r *State) followConnection(id registry.ClientID, m registry.Meta) {
	if r.committed.HasClient(id) || r.connections[id] != nil {
		r.store.FollowClient(r.committed, id)
		return
	}
	if len(r.store.ClientInstances(id)) == 0 { // otherwise [Replica.Adopt] has yet to propose them
		_, _ = r.store.Apply(&registry.CloseClient{Meta: m, Client: id}) // never fails
	}
}

// closeOverdue proposes to close the overdue connections, once the log has had time to get the new registrations
// of their clients. Run calls it every second.
func (r *Replica) closeOverdue() {
	hasLeader := r.log.HasLeader()
	isComplete := hasLeader && r.log.IsComplete()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.contact.note(hasLeader, isComplete)
	if r.stopping || !r.contact.hasSettled() {
		return
	}
	for id, conn := range r.connections {
		if conn.state == overdue {
			r.enqueue(&registry.CloseClient{Client: id, Meta: registry.Meta{At: r.clock.Now(), Cause: connectionEnded().Because(
				phrase.New("client-not-back", "the client did not reconnect in time"))}})
		}
	}
}

// connectionOwner returns the owner of the registrations of a connection to this member.
func (r *State) connectionOwner(id registry.ClientID) registry.Owner {
	return registry.Owner{Kind: registry.OwnerConnection, Client: id, Run: r.self()}
}

// isOwn reports whether an owner is a connection to this run of the member.
func (r *State) isOwn(owner registry.Owner) bool {
	return owner.Kind == registry.OwnerConnection && owner.Run == r.self() && !r.isReplaying()
}

// isClosed reports whether an owner is a connection that this member has closed. The member lists none of its
// registrations, although the committed state has them until the log has closed the connection too.
func (r *State) isClosed(owner registry.Owner) bool {
	return r.isOwn(owner) && r.connections[owner.Client] == nil
}

// hasClient reports whether a connection to this member is neither closed nor detached.
func (r *State) hasClient(id registry.ClientID) bool {
	conn := r.connections[id]
	return conn != nil && !conn.isDetached()
}

// HasClient reports whether a client uses a connection to this member.
func (r *Replica) HasClient(id registry.ClientID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hasClient(id)
}

// IsInUse reports whether a client uses a connection to any member. It may ask that member.
func (r *Replica) IsInUse(ctx context.Context, connection registry.Owner) bool {
	if connection.Run == r.connectionOwner(connection.Client).Run {
		return r.HasClient(connection.Client)
	}
	return r.log.HasClient(ctx, connection)
}
