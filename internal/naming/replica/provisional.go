package replica

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// provisionalChange is a change of one registration that only this member has made. It ends when
// its own proposal is committed, because the log decides whether it is newer than other changes.
type provisionalChange struct {
	key    registry.RegistrationKey
	wanted *registry.Registration // nil for a deregistration
	// These are copied from [registry.Register] and [registry.Deregister].
	kind         registry.Kind
	takeHealth   bool
	endsOverride bool
	keepsValues  bool
	// deregisterScope says which entries of the client's former connections a deregistration also removes.
	deregisterScope registry.Farewell
	// isLeaderless is true if the member had no leader at the time of the request; see [State.mayBeOrphanOf].
	isLeaderless bool
	// isReassertion is true if the member proposes wanted without a new request; see [State.reassertIfBeating].
	isReassertion bool
	// mayBeInLog is true if the log has the registration, or a proposal of it has left this member.
	mayBeInLog     bool
	meta           registry.Meta
	requestedAt    time.Time          // when the client requested the change
	proposedAt     time.Time          // when the change was last proposed; zero if it is due at once
	lastConflictAt int64              // see [State.noteConflictingWrites]
	conflicts      []conflictingWrite // see [State.commit]
	// future is set while a proposal of the change is on its way although nobody waits for it. futureMade is its date.
	future     command.Future
	futureMade clockReading
}

// provisionalChanges has at most one change for each registration. The zero value is empty.
type provisionalChanges struct {
	byInstance map[registry.InstanceRef][]*provisionalChange
	count      int
}

// of returns the changes of an instance, oldest first. Later calls of put and remove do not alter the slice.
func (all *provisionalChanges) of(ref registry.InstanceRef) []*provisionalChange {
	return all.byInstance[ref]
}

// find returns the change of a registration, or nil.
func (all *provisionalChanges) find(key registry.RegistrationKey) *provisionalChange {
	for _, p := range all.of(key.Ref()) {
		if p.key == key {
			return p
		}
	}
	return nil
}

// put adds a change. Its registration must have no other one.
func (all *provisionalChanges) put(p *provisionalChange) {
	if all.byInstance == nil {
		all.byInstance = map[registry.InstanceRef][]*provisionalChange{}
	}
	ref := p.key.Ref()
	all.byInstance[ref] = append(all.byInstance[ref], p)
	all.count++
}

// remove removes a change that was added.
func (all *provisionalChanges) remove(p *provisionalChange) {
	ref := p.key.Ref()
	rest := slices.DeleteFunc(slices.Clone(all.byInstance[ref]), func(other *provisionalChange) bool { return other == p })
	all.byInstance[ref] = rest
	if len(rest) == 0 {
		delete(all.byInstance, ref)
	}
	all.count--
	if all.count == 0 {
		all.byInstance = nil // it may have been large
	}
}

// applyProvisionally makes requests provisional changes. If they were proposed with an unknown result, futures has
// an element for each, which may be nil.
func (r *Replica) applyProvisionally(changes []registrationChange, requested clockReading, futures []command.Future) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.notify()
	for n, c := range changes {
		p := &provisionalChange{key: c.RegistrationKey().Clone(), requestedAt: requested.at, isLeaderless: !r.log.HasLeader()}
		if futures != nil {
			p.mayBeInLog = true
			p.future = futures[n]
			p.futureMade = requested
		}
		if r.provisional.find(p.key) == nil && r.provisional.count+len(r.queued) >= maxProvisional {
			return command.Refusal(command.Unavailable, "", "",
				phrase.New("no-leader", "the cluster has no leader, and this member cannot buffer any more changes",
					"集群当前没有 Leader，请稍后重试。"))
		}
		otherClients := r.otherClients(c)
		if err := r.list(c, p); err != nil {
			return err
		}
		r.addProvisional(p)
		r.discardEarlier(p, otherClients)
		if p.isLeaderless && p.deregisterScope.Scope != 0 {
			m := p.meta
			m.Provisional = true
			r.overlay(p.key.Ref(), m)
		}
	}
	return nil
}

// list applies a request to the listed state, and records the result in p. The caller holds mu, as for all
// functions below.
func (r *State) list(c registrationChange, p *provisionalChange) error {
	switch c := c.(type) {
	case *registry.Register:
		if r.isClosed(c.Owner) {
			return naming.ConnectionClosed(c.Owner.Client)
		}
		local := *c
		local.Provisional = true
		if err := r.store.Register(&local); err != nil {
			return err
		}
		listed, _ := r.store.Registration(p.key)
		listed.Changed = 0 // the log dates it
		p.wanted = &listed
		p.meta = c.Meta
		p.kind = c.Kind
		p.takeHealth = c.TakeHealth
	case *registry.Deregister:
		local := *c
		local.Provisional = true
		local.EndsOverride = false         // overrides are durable, so only the log changes them
		result, _ := r.store.Apply(&local) // never fails
		p.meta = c.Meta
		p.endsOverride = c.EndsOverride && !result.KeepsOverride
		p.keepsValues = c.KeepsValues
		p.deregisterScope = c.Farewell
	}
	return nil
}

// addProvisional records a provisional change, in place of an earlier one of the registration.
func (r *State) addProvisional(p *provisionalChange) {
	if earlier := r.provisional.find(p.key); earlier != nil {
		p.mayBeInLog = p.mayBeInLog || earlier.mayBeInLog
		r.discard(earlier)
	}
	_, isCommitted := r.committed.Registration(p.key)
	p.mayBeInLog = p.mayBeInLog || isCommitted
	r.provisional.put(p)
}

// withdraw replaces the registration of i, whose client has gone, by a provisional deregistration. The deregistration counts
// from knownUntil, the last time at which the registration is known to have been wanted. It therefore ends
// nothing that the client has registered elsewhere since. The caller updates the listed state.
func (r *State) withdraw(key registry.RegistrationKey, i *registry.Instance, m registry.Meta, knownUntil time.Time) {
	r.addProvisional(&provisionalChange{key: key, meta: m, requestedAt: knownUntil, deregisterScope: registry.FarewellOf(i)})
	r.notify()
}

// mayBeOrphanOf reports whether a provisional deregistration may be about a registration that its client has made earlier at
// another member. A member without a leader cannot learn whether that connection has ended, so it stops listing the
// registration until the log has decided.
func (r *State) mayBeOrphanOf(p *provisionalChange, have *registry.Registration) bool {
	isElsewhere := have.Owner.Kind == registry.OwnerConnection && !r.isOwn(have.Owner)
	return isElsewhere && !p.key.Client.IsOlderThan(have.Owner.Client) && p.deregisterScope.Ends(&have.Instance, false)
}

// otherClients returns the connections of the other clients that share the instance of a request, which replaces none
// of their registrations. The listed state must not have the request yet.
func (r *State) otherClients(c registrationChange) []registry.Owner {
	key := c.RegistrationKey()
	requested, isKnown := r.store.Registration(key)
	if register, ok := c.(*registry.Register); ok {
		requested.Instance = register.Instance
	} else if !isKnown {
		return nil
	}
	return r.store.Bystanders(key.Service, &requested.Instance, key.Client)
}

// discardEarlier drops the changes of ended connections that the log cannot know, when a request for the same
// instance has become the provisional change by. Otherwise they would fill the memory while clients go from member
// to member.
func (r *State) discardEarlier(by *provisionalChange, otherClients []registry.Owner) {
	if !r.hasClient(by.key.Client) {
		return
	}
	for _, p := range r.provisional.of(by.key.Ref()) {
		if p.key.Kind != registry.OwnerConnection || p.isReassertion || p.mayBeInLog || r.hasClient(p.key.Client) {
			continue
		}
		if p.wanted != nil && slices.Contains(otherClients, p.wanted.Owner) {
			continue
		}
		r.discard(p)
		r.overlay(p.key.Ref(), r.movedMeta())
	}
}

// discard removes a provisional change that a later one replaces. A deregistration is queued, because it also ends an
// override, and late registrations of other connections.
func (r *State) discard(p *provisionalChange) {
	r.provisional.remove(p)
	if p.wanted != nil {
		return
	}
	latest := p.deregistration()
	if p.key.Kind == registry.OwnerHTTP {
		r.enqueueOverrideEnd(latest, p.requestedAt)
		return
	}
	// A program that keeps restarting while there is no leader must not fill the queue.
	r.queued = slices.DeleteFunc(r.queued, func(q queuedCommand) bool {
		earlier, ok := q.Command.(*registry.Deregister)
		if !ok || earlier.Instance != latest.Instance || earlier.Service != latest.Service || earlier.Owner.Kind != latest.Owner.Kind {
			return false
		}
		endsNoMore := !earlier.EndsOverride || latest.EndsOverride && earlier.KeepsValues == latest.KeepsValues
		isCovered := slices.Equal(earlier.Farewell.Entries, latest.Farewell.Entries) || time.Since(q.heardAt) > registry.TombstoneTTL
		return endsNoMore && isCovered && !q.heardAt.After(p.requestedAt)
	})
	r.enqueue(latest, p.requestedAt)
}

// enqueueOverrideEnd queues what a replaced deregistration of an HTTP client does to its override. The deregistration
// itself would briefly remove an instance whose next process sends heartbeats to other members.
func (r *State) enqueueOverrideEnd(c *registry.Deregister, requestedAt time.Time) {
	if !c.EndsOverride {
		return
	}
	latest := c.DropOverride()
	r.queued = slices.DeleteFunc(r.queued, func(q queuedCommand) bool {
		earlier, ok := q.Command.(*registry.DropOverride)
		return ok && earlier.Target == latest.Target && earlier.Service == latest.Service && earlier.KeepsValues == latest.KeepsValues
	})
	r.enqueue(latest, requestedAt)
}

// deregistration returns the command of a change without wanted.
func (p *provisionalChange) deregistration() *registry.Deregister {
	return &registry.Deregister{
		Meta: p.meta, Service: p.key.Service, Instance: p.key.Instance, Owner: registry.Owner{Kind: p.key.Kind, Client: p.key.Client},
		Farewell: p.deregisterScope, EndsOverride: p.endsOverride, KeepsValues: p.keepsValues,
	}
}

// endProvisional ends a provisional change about which the log has decided. The member then lists the committed
// state, which differs from the change if the log has a newer one.
func (r *State) endProvisional(p *provisionalChange) {
	r.provisional.remove(p)
	r.isVerified = false
	m := p.meta
	m.Provisional = true // other members do not make this change
	_, isCommitted := r.committed.Registration(p.key)
	hidesOthers := p.wanted == nil && p.isLeaderless     // see [State.mayBeOrphanOf]
	if hidesOthers || isCommitted != (p.wanted != nil) { // the instance comes or goes, and the request is not the cause of that
		m = r.overruledMeta()
	}
	if b := r.batchOf(p.key); b != nil && p.wanted != nil && !isCommitted {
		b.overruled = p.requestedAt
	}
	if p.deregisterScope.Scope != 0 && p.meta.Cause.Kind == command.CauseRequest {
		r.scheduleDuplicateCheck(p.key, p)
	}
	r.overlay(p.key.Ref(), m)
}

// overruledMeta returns the time and the cause of a change with which this member gives way to the log.
func (r *State) overruledMeta() registry.Meta {
	return registry.Meta{At: r.clock.Now(), Provisional: true, Cause: command.Cause{Kind: command.CauseOverruled}.Because(
		phrase.New("overruled", "an unreplicated change on this member was overwritten by the cluster's data",
			"该节点曾单独做出变更，集群的最终结果与之不同"))}
}

// movedMeta returns the time and the cause of the end of a provisional registration that its client has made again.
func (r *State) movedMeta() registry.Meta {
	return registry.Meta{At: r.clock.Now(), Provisional: true, Cause: connectionEnded().Because(
		phrase.New("client-moved", "the client reconnected and registered the instance again", "客户端已通过新连接重新注册"))}
}

// proposeAgain makes a provisional change due at once. The result of a proposal that is on its way no longer
// ends the change; see [Replica.finishProposal].
func (r *State) proposeAgain(p *provisionalChange) {
	p.proposedAt = time.Time{}
	p.future = nil
	r.notify()
}
