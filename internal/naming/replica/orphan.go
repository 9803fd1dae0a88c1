package replica

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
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
// So the member lists the orphan, but does not propose it. The orphan ends when a later request of another
// connection supersedes it, when its connection is closed, or when all members have had time to propose such a
// request. For example, with the leader A and a member C that is cut off:
//
//	step                                           owners at C   provisional change at C
//	1. the client registers at C, connection c1    c1            register c1
//	2. C asks it to move; c1 is detached           c1            register c1, an orphan
//	3. it registers at A, connection a1            c1            the same
//	4. C finds the leader, and proposes nothing    c1            the same
//	5. C applies step 3, which supersedes c1       a1, c1        the same, superseded
//	6. C has applied a barrier                     a1            none
//
// C lists the instance at every step. After the barrier, no earlier proposal of step 1 can still be committed.
//
// Members propose each deregistration, even of a registration that the log has never had, because it may
// supersede an orphan elsewhere. Registrations in a snapshot supersede nothing, because a snapshot does not say
// when they were made.
//
// The callers of all functions in this file hold mu.

// laterRequest is the kind of a request that supersedes the registration of another connection. The zero value
// means that there is none.
type laterRequest uint8

const (
	registeredLater laterRequest = iota + 1
	deregisteredLater
)

// bystanders returns the connections of the other clients that share the instance of a request, which supersedes none
// of their registrations. The listed state must not have the request yet.
func (r *State) bystanders(c registrationChange) []registry.Owner {
	key := c.RegistrationKey()
	if key.Kind != registry.OwnerConnection {
		return nil
	}
	requested, isKnown := r.store.Registration(key)
	if register, ok := c.(*registry.Register); ok {
		requested.Instance = register.Instance
	} else if !isKnown {
		return nil
	}
	if rivals, shared := r.store.Rivals(key.Service, &requested.Instance, key.Client); shared {
		return rivals
	}
	return nil
}

// supersede records a committed request in the registrations of the same instance by this member's connections,
// if their clients have shown no sign of life since. at is the time of the request on the log's clock.
func (r *State) supersede(by registry.RegistrationKey, request laterRequest, at int64, bystanders []registry.Owner) {
	if by.Client == "" || naming.IsCopier(registry.Owner{Client: by.Client}) {
		return
	}
	requestedAt := time.Now().Add(-r.logAge(at))
	for _, owner := range r.store.ConnectionsOf(by.Service, by.Instance) {
		key := by
		key.Client = owner.Client
		p := r.provisional.find(key)
		conn := r.connections[owner.Client]
		if conn == nil || key == by || requestedAt.Before(conn.confirmedAt) || slices.Contains(bystanders, owner) {
			continue
		}
		if p != nil {
			p.supersededBy = request
			r.notify()
		}
		if request == deregisteredLater && conn.isDetached() {
			r.deregisterOrphan(key, requestedAt)
		}
	}
}

// isAbandoned reports whether the client of a detached connection has had time to register elsewhere, and that
// member to propose it. A provisional orphan then adds nothing but a difference from the lists of the other members.
func (r *State) isAbandoned(conn *connection) bool {
	return time.Since(conn.detachedAt) >= registerAgainTime && r.contact.isCompleteFor(proposeTime)
}

// supersedeLocally drops the changes of ended connections that the log cannot know, when a request for the same
// instance has become the provisional change by. Otherwise they would fill the memory while clients go from member
// to member.
func (r *State) supersedeLocally(by *provisionalChange, bystanders []registry.Owner) {
	if !r.hasClient(by.key.Client) {
		return
	}
	for _, p := range r.provisional.of(by.key.Ref()) {
		if p.key.Kind != registry.OwnerConnection || p.kept || p.mayBeInLog || r.hasClient(p.key.Client) {
			continue
		}
		if p.wanted != nil && slices.Contains(bystanders, p.wanted.Owner) {
			continue
		}
		r.discard(p)
		m := r.movedMeta()
		m.Provisional = true
		r.overlay(p.key.Ref(), m)
	}
}

// deregisterOrphan withdraws an orphan whose client has deregistered the instance with another connection.
func (r *State) deregisterOrphan(key registry.RegistrationKey, requestedAt time.Time) {
	m := r.movedMeta()
	r.withdraw(key.Clone(), m, requestedAt)
	m.Provisional = true
	r.overlay(key.Ref(), m)
}

// movedMeta returns the time and the cause of the end of an orphan.
func (r *State) movedMeta() registry.Meta {
	return registry.Meta{At: r.clock.Now(), Cause: connectionEnded().Because(
		phrase.New("client-moved", "the client reconnected and registered the instance again"))}
}

// connectionEnded returns the cause of changes that follow from the end of a connection.
func connectionEnded() command.Cause {
	return command.Cause{Kind: command.CauseDisconnect, API: "grpc"}
}
