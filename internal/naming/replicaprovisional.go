package naming

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// provisionalChange is a change of one registration that only this member has made. It ends when
// its own proposal is committed, because the log decides whether it is newer than other changes.
type provisionalChange struct {
	committed *registry.Registration // the state in the log; nil if not registered
	wanted    *registry.Register     // the local state; nil if not registered
	// kept is true if no client has requested wanted: this member keeps a registration that the log
	// has ended or marked unhealthy. Any later registration in the log replaces it.
	kept bool
	// inFlight is true if the log may have proposals of this registration that this member has not
	// applied yet.
	inFlight bool
	// supersededBy is a later, committed request of another connection for the same instance.
	supersededBy laterRequest
	// caughtUp is true if this member has applied a barrier for the change; see [Replica.isStale].
	caughtUp    bool
	meta        registry.Meta
	requestedAt time.Time // when the client requested the change
	proposedAt  time.Time // when the change was last proposed; zero if it is due at once
}

// hasProvisionalChange reports whether one of the commands changes a registration that has a
// provisional change. A second proposal could then overtake the first.
func (r *Replica) hasProvisionalChange(commands []registry.Command) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.provisional) > 0 && slices.ContainsFunc(commands, func(c registry.Command) bool {
		p, ok := c.(registrationChange)
		return ok && r.provisional[p.RegistrationKey()] != nil
	})
}

// applyProvisionally makes commands provisional changes. inFlight is true if they were proposed with an
// unknown result.
func (r *Replica) applyProvisionally(commands []registry.Command, requestedAt time.Time, inFlight bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range commands {
		if err := r.applyOneProvisionally(c, provisionalChange{requestedAt: requestedAt, inFlight: inFlight}); err != nil {
			return err
		}
	}
	r.notify()
	return nil
}

// applyOneProvisionally makes a registration or deregistration a provisional change, whose other fields
// are taken from next. It refuses all other commands. The caller holds mu.
func (r *ReplicaState) applyOneProvisionally(c registry.Command, next provisionalChange) error {
	switch c := c.(type) {
	case *registry.Register:
		next.meta = c.Meta
		key := c.RegistrationKey().Clone()
		err := r.addProvisional(key, c, next, func() error {
			local := *c
			local.Provisional = true
			return r.store.Register(&local)
		})
		if err == nil && r.hasClient(key.Client) {
			r.supersedeLocally(key)
		}
		return err
	case *registry.Deregister:
		next.meta = c.Meta
		key := c.RegistrationKey().Clone()
		err := r.addProvisional(key, nil, next, func() error {
			local := *c
			local.Provisional = true
			_, err := r.store.Apply(&local)
			return err
		})
		if p := r.provisional[key]; err == nil && isUnknownToLog(key, p) {
			delete(r.provisional, key)
		}
		return err
	}
	return command.Refusal(command.Unavailable, "", "", phrase.New("no-leader", "the cluster has no leader, so this cannot be changed now"))
}

// addProvisional records a provisional change, in place of an earlier one of the registration.
// applyLocally makes the change in the store; if it fails, nothing is recorded. The caller holds mu.
func (r *ReplicaState) addProvisional(key registry.RegistrationKey, wanted *registry.Register, change provisionalChange, applyLocally func() error) error {
	next := &change
	if p := r.provisional[key]; p != nil {
		next.committed = p.committed
		next.inFlight = p.inFlight || next.inFlight
	} else {
		if len(r.provisional) >= maxProvisional {
			return command.Refusal(command.Unavailable, "", "",
				phrase.New("no-leader", "the cluster has no leader, and this member has reached the limit of provisional changes"))
		}
		next.committed = r.localRegistration(key)
	}
	if err := applyLocally(); err != nil {
		return err
	}
	if wanted != nil {
		// Use the store's copy of the instance, to save memory.
		next.wanted = registerCommand(key, r.localRegistration(key), next.meta)
		next.wanted.Kind = wanted.Kind
		next.wanted.TakeHealth = wanted.TakeHealth
		next.wanted.Changed = wanted.Changed
	}
	r.provisional[key] = next
	return nil
}

// isUnknownToLog reports whether the log has no trace of a registration with a provisional
// change, so that its removal need not be proposed. That can only be known of registrations of
// connections: an HTTP client may have registered the same instance at another member.
func isUnknownToLog(key registry.RegistrationKey, p *provisionalChange) bool {
	return key.Kind == registry.OwnerConnection && p != nil && p.committed == nil && !p.inFlight
}

// localRegistration returns the local state of a registration, or nil if it is not registered.
func (r *ReplicaState) localRegistration(key registry.RegistrationKey) *registry.Registration {
	if local, ok := r.store.Registration(key); ok {
		return &local
	}
	return nil
}

// registerLocally puts the registration of a provisional change into the store.
func (r *ReplicaState) registerLocally(wanted *registry.Register) {
	local := *wanted
	local.Provisional = true
	_ = r.store.Register(&local) // cannot fail: the service has accepted it before
}

// markHealthy marks an unhealthy instance as healthy when its client sends heartbeats again. The
// registration keeps the time of its last change, so that it cannot replace a newer one that the client
// has made at another member.
func (r *Replica) markHealthy(b *registry.Beat) {
	key := registry.RegistrationKey{Service: b.Service, Instance: b.Instance.Identity(), Kind: registry.OwnerHTTP}
	r.mu.Lock()
	defer r.mu.Unlock()
	local := r.localRegistration(key)
	p := r.provisional[key]
	if local == nil || local.Instance.Healthy || p == nil && len(r.provisional) >= maxProvisional {
		return // with too many provisional changes, a later heartbeat tries again
	}
	key = key.Clone() // a heartbeat consists of request memory
	next := newKeptChange(key, local, b.Meta)
	next.committed = local
	if p != nil && p.wanted != nil {
		wanted := *p.wanted
		next = &provisionalChange{committed: p.committed, wanted: &wanted, meta: p.meta, requestedAt: p.requestedAt, kept: p.kept}
	}
	next.wanted.Instance.Healthy = true
	next.wanted.TakeHealth = true
	r.provisional[key] = next
	r.registerLocally(next.wanted)
	r.notify()
}

// newKeptChange returns a provisional change that keeps the local state of a registration, although the
// log may end or change it.
func newKeptChange(key registry.RegistrationKey, local *registry.Registration, m registry.Meta) *provisionalChange {
	return &provisionalChange{wanted: registerCommand(key, local, m), meta: m, requestedAt: time.Now(), kept: true}
}

// registerCommand returns the command that recreates an existing registration.
func registerCommand(key registry.RegistrationKey, from *registry.Registration, m registry.Meta) *registry.Register {
	return &registry.Register{
		Meta: m, Service: key.Service, Owner: from.Owner, Instance: from.Instance, TakeHealth: true, Changed: from.Changed,
	}
}

// ownerOf returns the owner of a registration that was made at this member.
func (r *ReplicaState) ownerOf(key registry.RegistrationKey) registry.Owner {
	o := registry.Owner{Kind: key.Kind, Client: key.Client}
	if o.Kind == registry.OwnerConnection {
		o.Run = r.self()
	}
	return o
}

// revertToCommitted sets the local state of a registration to the committed state. The caller has
// deleted its provisional change p.
func (r *ReplicaState) revertToCommitted(key registry.RegistrationKey, p *provisionalChange) {
	m := p.meta
	m.Provisional = true // other members do not make this change
	if (p.wanted == nil) != (p.committed == nil) {
		// The instance comes or goes, and the request that made the change is not the cause of that.
		m.At.Wall = r.clock.Now().Wall
		m.Cause = command.Cause{Kind: command.CauseOverruled}.Because(
			phrase.New("overruled", "this member had made a change alone, and the cluster has decided otherwise"))
	}
	if p.committed != nil {
		_ = r.store.Register(registerCommand(key, p.committed, m)) // it was accepted before
		return
	}
	if r.localRegistration(key) != nil {
		_, _ = r.store.Apply(&registry.Deregister{Meta: m, Service: key.Service, Instance: key.Instance, Owner: r.ownerOf(key)}) // never fails
	}
}

// dropProvisional deletes the provisional changes of a connection whose end is committed.
func (r *ReplicaState) dropProvisional(c *registry.CloseClient) {
	for key := range r.provisional {
		if key.Client == c.Client {
			r.store.Advance(key.Service, c.At.Wall)
			delete(r.provisional, key)
		}
	}
}

// proposeNow proposes a provisional change at once, because the log has another change of the
// same registration. The proposal shows which of the two is newer.
func (r *ReplicaState) proposeNow(p *provisionalChange) {
	p.proposedAt = time.Time{}
	r.notify()
}
