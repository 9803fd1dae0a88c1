package naming

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// A client may register at a member without a leader, and be sent on to another one. Its provisional
// registration is then an orphan, for which both simple rules are wrong:
//
//   - If the member proposed the orphan, an instance could return that the client has deregistered.
//   - If the member dropped the orphan, it would hide a running instance until it has applied the
//     client's next registration.
//
// So the member lists the orphan, but does not propose it. The orphan ends when the log supersedes it
// with a later request of another connection, or when closeOrphaned closes its connection. For example,
// with the leader A and a member C that is cut off:
//
//	step                                           owners at C   provisional change at C
//	1. the client registers at C, connection c1    c1            register c1
//	2. C asks it to move; c1 is detached           c1            register c1, an orphan
//	3. it registers at A, connection a1            c1            the same
//	4. C finds the leader, and proposes nothing    c1            the same
//	5. C applies step 3, which supersedes c1       a1            none
//
// C lists the instance at every step. Suppose that C had proposed step 1 without a result. That
// proposal could still be committed, so after step 5 C would also wait for the commit of step 2; see
// applyDetach.
//
// Registrations in a snapshot supersede nothing, because a snapshot does not say when they were made.
// The callers of all functions in this file hold mu.

// laterRequest is the kind of a committed request that supersedes the provisional registration of
// another connection. The zero value means that there is none.
type laterRequest uint8

const (
	registeredLater laterRequest = iota + 1
	deregisteredLater
)

// supersede records a committed request in those competing changes that are older, and ends the orphans
// among them. requested is the time of the request on the log's clock.
func (r *ReplicaState) supersede(others map[registry.RegistrationKey]*provisionalChange, request laterRequest, requested int64) {
	for key, p := range others {
		if p.kept || r.logAge(requested) <= time.Since(p.requestedAt) {
			p.supersededBy = request
		}
		r.endIfSuperseded(key, p)
	}
}

// applyDetach applies a committed [registry.DetachClient]. A member proposes that command after all
// others for the connection, so none of its registrations is in flight any more.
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

// supersedeLocally ends the orphans of an instance when its client has returned to this member and made
// the provisional registration by. Otherwise orphans would fill the memory while clients go from member
// to member. Orphans that the log may know stay.
func (r *ReplicaState) supersedeLocally(by registry.RegistrationKey) {
	for key, p := range r.competingChanges(by) {
		if !r.hasClient(key.Client) && isUnknownToLog(key, p) {
			r.endOrphan(key)
		}
	}
}

// competingChanges returns the provisional registrations of the same instance as of, by other
// connections to this member. It returns nil if of is not the registration of a connection.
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

// endIfSuperseded ends the provisional registration p if it is an orphan, and another connection
//
//   - has deregistered the instance later, or
//   - has registered the instance later or taken it over, and the log cannot know p.
//
// If the log may know p, a later registration is not enough. The client may have moved on once more, so
// that the commit of p takes the instance over. Deregistering p would then remove a running instance on
// all members.
func (r *ReplicaState) endIfSuperseded(key registry.RegistrationKey, p *provisionalChange) {
	if r.hasClient(key.Client) {
		return
	}
	takenOver := r.localRegistration(key) == nil // the log has given the instance to another connection
	if takenOver {
		p.committed = nil
	}
	switch {
	case p.supersededBy == deregisteredLater:
		r.endOrphan(key)
	case isUnknownToLog(key, p) && (takenOver || p.supersededBy == registeredLater):
		r.endOrphan(key)
	}
}

// endOrphan deregisters an orphan: locally at once, and through the log if the log may know it.
func (r *ReplicaState) endOrphan(key registry.RegistrationKey) {
	meta := registry.Meta{At: r.clock.Now(), Cause: command.Cause{Kind: command.CauseDisconnect, API: "grpc"}.Because(
		phrase.New("client-moved", "its client has registered it with a new connection"))}
	end := &registry.Deregister{Meta: meta, Service: key.Service, Instance: key.Instance, Owner: r.ownerOf(key)}
	_ = r.applyOneProvisionally(end, provisionalChange{requestedAt: time.Now()}) // cannot fail: the change replaces another one
	r.notify()
}
