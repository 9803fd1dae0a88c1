package naming

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// A client may register at a member without a leader, and be sent on to the next one. The first
// member then has a provisional registration of a connection that has ended. It must not propose
// that, because the client may have deregistered elsewhere. It must not drop it either, because it may
// not have applied the client's next registration yet. So the member lists the instance, and tells
// nobody, until one of two things is committed: a later request of another connection for the instance,
// or the end of the connection after the client's time to reconnect. The registrations in a snapshot
// do not count, because it does not say when they were made.

// laterRequest is a committed request of a connection that supersedes the provisional registration of
// another one. The zero value means that there is none.
type laterRequest uint8

const (
	registeredLater laterRequest = iota + 1
	deregisteredLater
)

// supersede notes a committed request of a connection in the provisional registrations that others
// have made of the same instance before. requested is its time on the log's clock. The caller holds mu.
func (r *ReplicaState) supersede(others map[registry.RegistrationKey]*provisionalChange, request laterRequest, requested int64) {
	for key, p := range others {
		if p.kept || r.logAge(requested) <= time.Since(p.requestedAt) {
			p.supersededBy = request
		}
		r.endIfSuperseded(key, p)
	}
}

// applyDetach applies a committed [registry.DetachClient]. It is the last command that a member
// proposes when a client leaves, so no registration of that connection is on its way any more. The caller
// holds mu.
func (r *ReplicaState) applyDetach(c *registry.DetachClient) {
	var registered map[registry.ServiceKey][]registry.InstanceKey
	if len(r.provisional) > 0 && r.connections[c.Client].detached {
		registered = r.store.ClientInstances(c.Client)
	}
	r.store.Detach(c, r.isUncommitted)
	for service, instances := range registered {
		for _, instance := range instances {
			key := registry.RegistrationKey{Service: service, Instance: instance, Kind: registry.OwnerConnection, Client: c.Client}
			p := r.provisional[key]
			if p != nil && r.isConnectionRegistration(key, p) {
				p.inFlight = false
				r.endIfSuperseded(key, p)
			}
		}
	}
}

// supersedeLocally ends the provisional registrations that a client has left behind at this member,
// when it has returned and registered again. Otherwise they would fill the memory while clients go
// from member to member. The caller holds mu.
func (r *ReplicaState) supersedeLocally(by registry.RegistrationKey) {
	for key, p := range r.competingChanges(by) {
		if !r.hasClient(key.Client) && isUnknownToLog(key, p) {
			r.endOrphan(key)
		}
	}
}

// competingChanges returns the provisional registrations that other connections have of the instance
// of a connection's registration. The caller holds mu.
func (r *ReplicaState) competingChanges(of registry.RegistrationKey) (found map[registry.RegistrationKey]*provisionalChange) {
	if len(r.provisional) == 0 || of.Kind != registry.OwnerConnection {
		return nil
	}
	for _, owner := range r.store.ConnectionsOf(of.Service, of.Instance) {
		key := of
		key.Client = owner.Client
		p := r.provisional[key]
		if key == of || p == nil || !r.isConnectionRegistration(key, p) {
			continue
		}
		if found == nil {
			found = map[registry.RegistrationKey]*provisionalChange{}
		}
		found[key] = p
	}
	return found
}

// endIfSuperseded ends a provisional registration whose client has left, once another connection has
// replaced it.
//
// If the client has registered elsewhere and the log may get this registration, only the log ends it.
// Its commit takes the instance over if the client has moved on again, so a deregistration would
// remove a running instance. The caller holds mu.
func (r *ReplicaState) endIfSuperseded(key registry.RegistrationKey, p *provisionalChange) {
	if r.hasClient(key.Client) {
		return
	}
	released := r.localRegistration(key) == nil // the log has given the instance to another connection
	if released {
		p.committed = nil
	}
	switch {
	case p.supersededBy == deregisteredLater:
		r.endOrphan(key)
	case isUnknownToLog(key, p) && (released || p.supersededBy == registeredLater):
		r.endOrphan(key)
	}
}

// endOrphan deregisters what a client has left behind: on this member at once, and through the log
// if that may know the registration. The caller holds mu.
func (r *ReplicaState) endOrphan(key registry.RegistrationKey) {
	meta := registry.Meta{At: r.clock.Now(), Cause: command.Cause{Kind: command.CauseDisconnect, API: "grpc"}.Because(
		phrase.New("client-moved", "its client has registered it with a new connection"))}
	end := &registry.Deregister{Meta: meta, Service: key.Service, Instance: key.Instance, Owner: r.ownerOf(key)}
	_ = r.applyOneProvisionally(end, provisionalChange{requestedAt: time.Now()}) // cannot fail: the change replaces a pending one
	r.notify()
}

// isUncommitted reports whether this member shows a registration that the log does not have. The
// caller holds mu.
func (r *ReplicaState) isUncommitted(key registry.RegistrationKey) bool {
	p := r.provisional[key]
	return p != nil && p.committed == nil
}

// countRegistrations returns how many of the registrations of a connection are in the log, and how
// many only this member has. The caller holds mu.
func (r *ReplicaState) countRegistrations(id registry.ClientID) (committed, uncommitted int) {
	for service, instances := range r.store.ClientInstances(id) {
		for _, instance := range instances {
			if r.isUncommitted(registry.RegistrationKey{Service: service, Instance: instance, Kind: registry.OwnerConnection, Client: id}) {
				uncommitted++
			} else {
				committed++
			}
		}
	}
	return committed, uncommitted
}

// applyMemberLostTo applies the leader's decision about a lost member to one of its connections. The
// leader knew nothing of uncommitted registrations, so these stay. The caller holds mu.
func (r *ReplicaState) applyMemberLostTo(lost *registry.MemberLost, id registry.ClientID) {
	var committed, uncommitted int
	if lost.Run == r.self() {
		committed, uncommitted = r.countRegistrations(id)
	}
	switch {
	case uncommitted > 0 && committed == 0:
	case uncommitted > 0 || lost.State == registry.RunAway:
		r.store.Detach(&registry.DetachClient{Meta: lost.Meta, Client: id}, r.isUncommitted)
	default:
		if lost.Run == r.self() && lost.State == registry.RunLost {
			r.dropProvisional(&registry.CloseClient{Meta: lost.Meta, Client: id})
		}
		lost.ApplyTo(r.store, id)
	}
}
