package naming

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// registerAgainTime is how long the instances of a connection stay if it ended during a pause of
// this member. Java SDKs close the old connection when they have a new one, but register over that
// one up to 3 s later.
const registerAgainTime = 5 * time.Second

// rejoinTime is how long a member that has found a leader again waits before it ends the connections
// of clients that it has sent away. Their time to reconnect may be over, but their new registrations
// may be provisional on members that find the leader later.
const rejoinTime = 20 * time.Second

// openConnection is what the replica knows of the connection of a client.
type openConnection struct {
	registered bool // it has registered something
	proposed   bool // one of its registrations was proposed, so the log may know the connection
	moved      bool // it has ended after its client was asked to move to another member
	// confirmed is when its client last registered something or answered a probe, and probed when the
	// last probe was sent.
	confirmed, probed time.Time
}

// connect records a new connection of a client to this member.
func (r *Replica) connect(id registry.ClientID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.open[id] = openConnection{}
	r.store.OpenClientAt(id, r.self())
}

// isClosed reports whether a connection to this member has ended, and nobody waits for its client to
// register elsewhere. The caller holds mu.
func (r *ReplicaState) isClosed(id registry.ClientID) bool {
	_, open := r.open[id]
	return !open && !r.store.HasClient(id)
}

// registers records that a connection is about to register something. It returns an
// error if the connection is closed.
func (r *Replica) registers(id registry.ClientID) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, ok := r.open[id]
	if !ok {
		return command.Refuse(command.ClientClosed, "", string(id), "connection %s is closed", id)
	}
	c.registered = true
	c.confirmed = time.Now()
	r.open[id] = c
	return nil
}

// disconnect removes the registrations and subscriptions of a closed connection: on
// this member at once, and on the others through the log. A connection that the log does not
// know leaves nothing behind, so that clients that come and go while there is no leader do not
// fill the memory. The others are limited by what the log has.
func (r *Replica) disconnect(c *registry.CloseClient) {
	r.mu.Lock()
	defer r.mu.Unlock()
	closed := r.open[c.Client]
	delete(r.open, c.Client)
	if r.stopping {
		return
	}
	paused := r.clock.Paused()
	if paused {
		r.keepFor(registerAgainTime)
	}
	if closed.moved || paused {
		// The client has probably registered at another member, but this one has not
		// applied that yet. closeForgotten ends the connection in the order of the log.
		r.store.EndSubscriptions(c.Client, c.Meta)
		return
	}
	if closed.registered {
		r.removeProvisionally(c)
	}
	if closed.proposed {
		r.queued = append(r.queued, c)
		r.notify()
	}
	shown := *c
	shown.Provisional = !r.log.HasLeader()
	_, _ = r.store.Apply(&shown) // cannot fail
}

// removeProvisionally marks all registrations of a connection as provisionally removed. The
// caller holds mu.
func (r *Replica) removeProvisionally(c *registry.CloseClient) {
	for service, instances := range r.store.ClientInstances(c.Client) {
		for _, instance := range instances {
			key := registry.RegistrationKey{Service: service, Instance: instance, Kind: registry.OwnerConnection, Client: c.Client}
			// CloseClient covers all of them, so the first proposal of single removals
			// is delayed.
			next := &pending{meta: c.Meta, asked: time.Now(), proposed: time.Now()}
			p := r.pending[key]
			if isUnknownToLog(key, p) {
				delete(r.pending, key)
				continue
			}
			if p != nil {
				next.committed = p.committed
				next.sent = p.sent
			} else {
				next.committed = r.shown(key)
			}
			r.pending[key] = next
		}
	}
}

// detach ends the subscriptions of a connection whose client was asked to move to
// another member, and allows that member to take over its instances.
func (r *Replica) detach(c *registry.DetachClient) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.store.EndSubscriptions(c.Client, c.Meta)
	open, ok := r.open[c.Client]
	if !ok {
		return
	}
	open.moved = true
	r.open[c.Client] = open
	if open.proposed {
		r.queued = append(r.queued, c)
		r.notify()
	}
}

// keepFor suspends closeForgotten for at least d. The caller holds mu.
func (r *Replica) keepFor(d time.Duration) {
	if time.Until(r.keepUntil) < d {
		r.keepUntil = time.Now().Add(d)
	}
}

// closeForgotten proposes to close connections that are open according to the log but
// no longer exist on this member. Without a leader it does nothing, because Run calls it again
// every second and the queue would grow.
func (r *Replica) closeForgotten() {
	hasLeader := r.log.HasLeader()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !hasLeader {
		r.keepFor(rejoinTime)
	}
	if r.stopping || time.Now().Before(r.keepUntil) {
		return
	}
	for _, id := range r.store.ClientsOf(r.self()) {
		if _, ok := r.open[id]; !ok {
			r.queued = append(r.queued, &registry.CloseClient{Client: id, Meta: registry.Meta{
				At: r.clock.Now(), Cause: command.Cause{Kind: command.CauseDisconnect, API: "grpc"}.Because(
					phrase.New("client-not-back", "its client was expected to reconnect, and is not back in time")),
			}})
		}
	}
}
