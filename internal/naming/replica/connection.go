package replica

import (
	"cmp"
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// connectionState says whether a connection to this member has a client.
type connectionState uint8

const (
	inUse connectionState = iota
	// detached: the connection has ended, and its instances wait for the client to register again.
	detached
	// closing: it is detached, and its client is not back in time. This member may not have applied the client's new
	// registrations yet, so the connection is closed in the order of the log.
	closing
)

// connection is what the replica knows of the connection of a client.
type connection struct {
	state connectionState
	// heardAt is when its client last changed a registration or answered a probe.
	heardAt time.Time
	// leftAt is the last sign of life of the client of a detached connection. It does not date registrations, because an SDK
	// may still acknowledge pushes on its former connection while it deregisters on the next one.
	leftAt time.Time
	// wait is how long the member waits for the client of a detached connection; 0 until that is decided.
	wait    time.Duration
	why     registry.WaitCause
	desired desiredState
	// isSilent is true if the client has let a probe time out since heardAt.
	isSilent bool
	// isUnhealthy is true if it has been detached for so long that its instances are unhealthy.
	isUnhealthy bool
	// isKnownElsewhere is true if other members may have the connection although the committed state lacks it. A
	// snapshot leaves out the connections that have deregistered all their instances.
	isKnownElsewhere bool
}

// Connect records a new connection of a client to this member.
func (r *Replica) Connect(id registry.ClientID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.connections[id] = &connection{}
	r.store.OpenClientAt(id, r.self())
}

// Detach ends the subscriptions of a connection whose client is expected to connect again, and allows the new connection
// to take over its instances. Further calls tell the log how the wait goes on.
func (r *Replica) Detach(c *registry.DetachClient) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.store.EndSubscriptions(c.Client, c.Meta)
	conn := r.connections[c.Client]
	switch {
	case conn == nil, conn.state == closing:
		return
	case conn.state == inUse:
		r.makeUnrepairedProvisional(c.Client)
		conn.state = detached
		conn.desired = desiredState{}
		conn.leftAt = later(conn.heardAt, time.Now().Add(-time.Duration(c.Date.Idle)*time.Millisecond))
		conn.why = c.Why
		r.relist(c.Client, c.Meta)
	}
	r.store.BeginWait(c.Client, c.AsWait(), c.At)
	conn.wait = max(conn.wait, c.Wait)
	conn.isUnhealthy = c.Unhealthy
	if r.committed.HasClient(c.Client) {
		r.enqueue(c, conn.leftAt)
	}
}

// makeUnrepairedProvisional turns the registrations that still wait for a repair into provisional changes. A detached
// connection has no desired state, so they would otherwise leave the list before their client had time to reconnect.
func (r *State) makeUnrepairedProvisional(id registry.ClientID) {
	m := r.repairMeta()
	conn := r.connections[id]
	for service, b := range conn.desired.batches {
		for _, want := range b.instances {
			key := connectionKey(id, service, want)
			listed, isListed := r.store.Registration(key)
			_, isCommitted := r.committed.Registration(key)
			if isListed && !isCommitted && r.authoritativeBatch(key) != nil {
				r.provisional.put(&provisionalChange{key: key, wanted: &listed, kind: b.kind, takeHealth: true, meta: m, requestedAt: conn.heardAt})
			}
		}
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// Disconnect removes the registrations and subscriptions of a closed connection: on this member at once, and on the
// others through the log. Those of a connection whose client was awaited go through the log on this member too.
func (r *Replica) Disconnect(c *registry.CloseClient) {
	r.mu.Lock()
	defer r.mu.Unlock()
	conn := r.connections[c.Client]
	if conn == nil || conn.state == closing {
		return
	}
	instances := r.store.ClientInstances(c.Client)
	if r.stopping || conn.wait > 0 && len(instances) > 0 {
		conn.state = closing
		r.store.EndSubscriptions(c.Client, c.Meta)
		if !r.stopping {
			r.enqueue(c, time.Now())
		}
		return
	}
	r.withdrawAll(c, instances)
	delete(r.connections, c.Client)
	if conn.isKnownElsewhere {
		r.enqueue(&registry.CloseClient{Meta: c.Meta, Client: c.Client}, time.Now())
	} else {
		r.reportEnd(c.Client, c.Meta)
	}
	local := *c
	local.Provisional = !r.log.HasLeader()
	_, _ = r.store.Apply(&local) // never fails
}

// withdrawAll withdraws the provisional registrations of a closed connection, which has the given instances. The
// caller holds mu, as for all functions below without a lock of their own.
func (r *State) withdrawAll(c *registry.CloseClient, instances map[registry.ServiceKey][]registry.InstanceKey) {
	for service, keys := range instances {
		for _, instance := range keys {
			key := registry.RegistrationKey{Service: service, Instance: instance, Kind: registry.OwnerConnection, Client: c.Client}
			if p := r.provisional.find(key); p != nil && p.wanted != nil {
				r.withdraw(p.key, &p.wanted.Instance, c.Meta, p.requestedAt)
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
		r.enqueue(&registry.CloseClient{Meta: m, Client: id}, time.Now())
	case !r.committed.IsDetached(id):
		r.enqueue(&registry.DetachClient{Meta: m, Client: id, Unhealthy: conn.isUnhealthy, Wait: conn.wait, Why: conn.why}, conn.leftAt)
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

// followConnection lets a listed connection follow the committed state. The log neither closes nor detaches the
// connections that this member's clients use.
func (r *State) followConnection(id registry.ClientID, m registry.Meta) {
	if r.committed.HasClient(id) || r.connections[id] != nil {
		r.store.SetDetached(id, r.committed.IsDetached(id) && !r.hasClient(id))
		r.followWait(id, m.At)
		return
	}
	if len(r.store.ClientInstances(id)) == 0 { // otherwise [Replica.Adopt] has yet to propose them
		_, _ = r.store.Apply(&registry.CloseClient{Meta: m, Client: id}) // never fails
	}
}

// followWait lets the wait for a connection to another member follow the committed state. [Replica.Detach] begins the
// waits for this member's connections.
func (r *State) followWait(id registry.ClientID, at command.Instant) {
	switch {
	case r.connections[id] != nil:
	case r.committed.IsDetached(id):
		w := cmp.Or(r.committed.WaitOf(id), &registry.Wait{Since: at.Wall})
		r.store.BeginWait(id, *w, at)
	default:
		r.store.CancelWait(id, at)
	}
}

// relist calls [State.overlay] for each listed instance of a connection.
func (r *State) relist(id registry.ClientID, m registry.Meta) {
	m.Provisional = true // other members make no change now
	for service, instances := range r.store.ClientInstances(id) {
		for _, instance := range instances {
			r.overlay(registry.InstanceRef{Service: service, Instance: instance}, m)
		}
	}
}

// connectionOwner returns the owner of the registrations of a connection to this member.
func (r *State) connectionOwner(id registry.ClientID) registry.Owner {
	return registry.Owner{Kind: registry.OwnerConnection, Fingerprint: r.store.FingerprintOf(id), Client: id, Run: r.self()}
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
	return conn != nil && conn.state == inUse
}

// HasClient reports whether a client uses a connection to this member.
func (r *Replica) HasClient(id registry.ClientID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hasClient(id)
}

// StateOf returns the state of a connection to any member. It may ask that member. The silence of a
// member proves nothing: the log applies a deregistration to its connections once the leader has detached them.
//
// Without a leader that may take for ever. So silence is enough then if isNamed is true: a client is deregistering
// the very entry that the connection has.
func (r *Replica) StateOf(ctx context.Context, connection registry.Owner, isNamed bool) naming.ConnectionState {
	hasClient := false
	isKnown := true
	if connection.Run == r.self() {
		hasClient = r.HasClient(connection.Client)
	} else if !r.store.IsDetached(connection.Client) {
		hasClient, isKnown = r.log.HasClient(ctx, connection)
	}
	switch {
	case hasClient:
		return naming.ConnectionOpen
	case isKnown, isNamed && !r.log.HasLeader():
		return naming.ConnectionGone
	}
	return naming.ConnectionUnknown
}

// connectionEnded returns the cause of changes that follow from the end of a connection.
func connectionEnded() command.Cause {
	return command.Cause{Kind: command.CauseDisconnect, API: "grpc"}
}
