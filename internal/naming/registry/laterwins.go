package registry

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// This file orders conflicting requests for one instance. A client may use any member, so its requests can reach the
// log in the wrong order.
//
// Invariant: the later request wins, whatever the order of the log. Each request has the time at which its member heard
// it. HTTP clients are compared with HTTP clients, and connections with connections. When a registration is removed, a
// tombstone keeps its time for the comparison.
//
// For example, a member that is cut off accepts a registration at second 1, and the client deregisters at another
// member at second 2. The registration reaches the log at second 9, finds the tombstone of second 2, and is ignored.
//
// The time of a connection's registration is that of its client's last sign of life, not that of the request. So a
// client that has lost against another one, but is still connected, wins when its member proposes the registration
// again.
//
// Requests for ephemeral instances have a [Date], except in logs of v0.7.0 and earlier. Those skip most of these rules,
// because they must keep the effect that they had then.

// register applies a registration, unless a later request supersedes it. at is the time of the log entry. register
// completes cmd with its time and with the stored instance; see [Committed.Apply].
func (c *Committed) register(cmd *Register, at int64) (Result, error) {
	key := cmd.RegistrationKey()
	heard := TickOf(cmd.Date.before(cmd.Date.Idle, at))
	switch {
	case key.Kind == OwnerHTTP && cmd.Changed == 0:
		cmd.Changed = TickOf(cmd.Date.before(cmd.Age, at))
	case key.Kind == OwnerConnection && cmd.Date.IsSet():
		cmd.Changed = heard
		// A registration normally shows that its connection is open. It does not if the connection was detached with a
		// later sign of life: the command was then only delayed.
		cmd.staysDetached = c.CountInstances(key.Client) > 0 && c.isLater(c.store.clients.get(key.Client).lastHeard, heard)
	}
	r := c.record(key.Ref())
	if c.isLate(cmd, r, key, heard) {
		return Result{Outdated: true, Late: true}, nil
	}
	result := Result{HasOthers: r.hasOthers(key.owner())}
	hadOneClient := result.HasOthers && !r.isShared()
	if key.Kind == OwnerHTTP {
		c.dropTombstones(key.Ref(), func(t tombstone) bool { return t.client == "" })
	}
	if err := c.store.Register(cmd); err != nil {
		return Result{}, err
	}
	if r == nil {
		r = c.record(key.Ref())
	}
	result.BeginsSharing = hadOneClient && r.isShared()
	if len(r.below()) > 0 && cmd.Date.IsSet() {
		result.Late = c.orderByRequestTime(key.Ref(), cmd.Meta)
	}
	if key.Kind == OwnerConnection && !cmd.Date.IsSet() {
		// Logs of v0.7.0 must replay with the same revisions, because that release used them as the times of its lists.
		c.service(key.Service).catchUpRevision(cmd.At.RevisionTime())
	}
	cmd.stored = r.ownershipOf(key.owner()).base
	if cmd.staysDetached {
		c.removeDeregistered(key.Ref(), cmd.Meta)
		result.HasOthers = true
	}
	return result, nil
}

// minRevisionGap is how far a revision must be behind, in milliseconds, for [service.catchUpRevision] to raise it.
const minRevisionGap = 1000

// catchUpRevision raises the revision of the service to r if it is at least minRevisionGap lower. It emits no event.
func (svc *service) catchUpRevision(r int64) {
	if svc.revision <= r-minRevisionGap {
		svc.revision = r
		svc.dropView()
	}
}

// isLate reports whether a registration must be ignored, because a later request supersedes it or may have done so.
// r is the record of its instance, or nil, and heard the last sign of life of its client.
//
// An owner that still has a registration is compared only with that. A new owner is compared with the tombstones, and a
// new connection also with the other connections. A new owner whose client was last heard more than [TombstoneTTL] ago
// is always late, because the tombstone that would supersede it may have expired.
func (c *Committed) isLate(cmd *Register, r *record, key RegistrationKey, heard Tick) bool {
	switch {
	case key.Kind == OwnerHTTP && c.isChangedAfter(key.Ref(), cmd.Changed):
		return true
	case !cmd.Date.IsSet():
		return false
	}
	if r != nil {
		if own := r.ownershipOf(key.owner()); own != nil { // no request of another connection has removed it
			return key.Kind == OwnerConnection && c.isLater(own.changed, heard)
		}
	}
	isTooOld := heard.Age(TickOf(c.now)) > TombstoneTTL // its tombstone may have expired
	return isTooOld || key.Kind == OwnerConnection && (c.isReplacedAfter(cmd, r, heard) || c.isDeregisteredAfter(cmd, key, heard))
}

// isReplacedAfter reports whether a connection has made a later registration that would have taken over that of cmd,
// had the two arrived in order; see takeover.go.
//
// For example, a client registers the metadata v1 at a member that is cut off. It then reconnects to another member,
// and registers v2. If v1 reaches the log last, it is ignored, so that callers do not get both entries.
func (c *Committed) isReplacedAfter(cmd *Register, r *record, heard Tick) bool {
	return r != nil && r.anyOwner(func(h *ownership) bool {
		if h.client == nil || !c.isLater(h.changed, heard) {
			return false
		}
		takesOver := !cmd.isRepair() && !r.isShared() && !h.isCopy() && !cmd.Instance.IsCopy()
		return takesOver || h.base.SharesEntry(&cmd.Instance)
	})
}

// isDeregisteredAfter reports whether a connection has made a later deregistration that would have removed the
// registration of cmd, had the two arrived in order. The scope in the tombstone decides.
func (c *Committed) isDeregisteredAfter(cmd *Register, key RegistrationKey, heard Tick) bool {
	for t := range c.tombstonesOf(key.Ref()) {
		if c.isLater(t.changed, heard) && t.scope.Ends(&cmd.Instance, !cmd.isRepair() && !c.hasConnectedClient(key.Ref())) {
			return true
		}
	}
	return false
}

// isRepair reports whether the registration is a repair: the log had lost it, and its client has shown a sign of life
// since. That client has not moved, so connections with other metadata belong to other clients, and neither replaces
// the other. A repair without a date counts as an ordinary registration, as it does in logs of v0.7.0.
func (c *Register) isRepair() bool { return c.Date.IsSet() && c.Cause.Kind == command.CauseRepair }

// orderByRequestTime keeps the registrations of an instance in the order of their requests, latest first, because
// readers see the first one. It moves the registration that was just applied behind those that were requested later,
// and reports whether there were any.
func (c *Committed) orderByRequestTime(ref InstanceRef, m Meta) bool {
	list := c.store.Registrations(ref)
	place := 0
	for place+1 < len(list) && c.isLater(list[place+1].Changed, list[place].Changed) {
		list[place], list[place+1] = list[place+1], list[place]
		place++
	}
	if place > 0 {
		c.store.SetRegistrations(ref, list, m)
	}
	return place > 0
}

// deregister applies a deregistration. at is the time of the log entry. There are three cases:
//
//   - An HTTP request is ignored if the client has registered or deregistered later. Otherwise it leaves a tombstone.
//   - A connection's own request always applies, because its member keeps the requests of one connection in order. It
//     leaves a tombstone with its scope, which also removes the registrations of the client's former connections.
//   - A command that a server has derived, such as the removal of a former connection's registration, leaves no
//     tombstone. It is ignored if the log knows of a later sign of life of that connection.
//
// In each case, an override that was changed after the request stays.
func (c *Committed) deregister(cmd *Deregister, at int64) (Result, error) {
	key := cmd.RegistrationKey()
	ref := key.Ref()
	requested := TickOf(cmd.Date.before(cmd.Age, at))
	sparesOverride := cmd.EndsOverride && c.isOverriddenAfter(ref, cmd.Date, at, cmd.Age)
	cmd.EndsOverride = cmd.EndsOverride && !sparesOverride
	isOwnRequest := cmd.Farewell.Scope != 0
	switch {
	case key.Kind == OwnerHTTP && c.isChangedAfter(ref, requested):
		if cmd.EndsOverride { // the override belonged to the earlier registration, not to the later one
			_, _ = c.store.Apply(cmd.DropOverride()) // never fails
		}
		return Result{Outdated: true, Late: true}, nil
	case key.Kind == OwnerHTTP:
		c.addTombstone(ref, tombstone{changed: requested})
	case isOwnRequest:
		t := tombstone{changed: requested, client: key.Client, scope: cmd.Farewell}
		if c.record(ref).hasOthers(key.owner()) {
			t.longTTLStart = TickOf(c.now)
		}
		c.addTombstone(ref, t)
	case cmd.Date.IsSet() && c.isHeardAfter(c.ownership(key), requested):
		cmd.EndsOverride = false
		return Result{Outdated: true, Late: true}, nil
	}
	hasOthers := c.record(ref).hasOthers(key.owner())
	result, err := c.store.Apply(cmd)
	result.HasOthers = hasOthers
	result.Late = sparesOverride
	if isOwnRequest {
		c.removeDeregistered(ref, cmd.Meta)
	}
	if svc := c.service(cmd.Service); svc != nil && result.Unknown && cmd.Age > 0 && !cmd.Date.IsSet() {
		svc.changed(&cmd.Meta) // logs of v0.7.0 must replay with the same revisions; see register
	}
	return result, err
}

// detach applies a command that may detach the given connections. It records the last sign of life of each detached
// one, which the date in m gives. It then removes the registrations that their clients have deregistered on newer
// connections.
//
// The connection's own member knows that time, while the leader only estimates it. So a [DetachClient] replaces the
// recorded time, and a [MemberLost] only sets a missing one.
func (c *Committed) detach(cmd Command, m Meta, at int64, connections ...ClientID) (Result, error) {
	result, err := c.store.Apply(cmd)
	if !m.Date.IsSet() {
		return result, err
	}
	heard := TickOf(m.Date.before(m.Date.Idle, at))
	for _, id := range connections {
		if !c.IsDetached(id) {
			continue
		}
		connection := c.store.clients.get(id)
		if _, isFromItsMember := cmd.(*DetachClient); isFromItsMember || connection.lastHeard == 0 {
			connection.lastHeard = heard
		}
		for _, ref := range c.ContestedInstances(id) {
			c.removeDeregistered(ref, m)
		}
	}
	return result, err
}

// removeDeregistered removes the registrations of detached connections that their clients have deregistered on a newer
// connection. The member that got the request could not remove them if it took the former connection for open.
//
// Either the deregistration or the detachment may reach the log first, so both call this function. For example, a
// client registers over connection c1 at member A. A stops answering, and the client deregisters over c2 at B. The
// tombstone of c2 removes the registration of c1 when the leader detaches A's connections.
func (c *Committed) removeDeregistered(ref InstanceRef, m Meta) {
	for t := range c.tombstonesOf(ref) {
		r := c.record(ref)
		if r == nil {
			return
		}
		for _, h := range r.ownerships() {
			if c.isDeregisteredBy(t, ref, &h) {
				_, _ = c.store.Apply(&Deregister{Meta: m, Service: ref.Service, Instance: ref.Instance, Owner: h.owner()}) // never fails
			}
		}
	}
}

// isDeregisteredBy reports whether the deregistration that left t removes h. The connection of h must be one that the
// deregistering client may have used before: it is detached, is not the newer of the two, and has not outlived the
// request. The registration must also be in the scope of t.
func (c *Committed) isDeregisteredBy(t tombstone, ref InstanceRef, h *ownership) bool {
	isFormer := h.isDetached() && !t.client.IsOlderThan(h.client.id) && !c.outlives(h, t.changed)
	return isFormer && t.scope.Ends(h.base, !c.hasConnectedClient(ref))
}

// IsDeregistered reports whether a tombstone applies to the registration of a detached connection. Such a registration
// can still exist if the instance seemed to have another connected client when the log last checked it.
func (c *Committed) IsDeregistered(key RegistrationKey) bool {
	h := c.ownership(key)
	for t := range c.tombstonesOf(key.Ref()) {
		if h != nil && c.isDeregisteredBy(t, key.Ref(), h) {
			return true
		}
	}
	return false
}

// reconnectOverlap is how long an SDK may still acknowledge pushes on its former connection after it has deregistered
// on the next one.
const reconnectOverlap = 3 * time.Second

// outlives reports whether a detached connection was still in use after a request, and so belongs to another client.
// That is the case if it registered after the request, or was heard more than reconnectOverlap after it.
func (c *Committed) outlives(h *ownership, requested Tick) bool {
	now := TickOf(c.now)
	isUsed := c.isLater(h.client.lastHeard, requested) && requested.Age(now)-h.client.lastHeard.Age(now) > reconnectOverlap
	return isUsed || c.isLater(h.changed, requested)
}

// addTombstonesOfConnection leaves a tombstone for each registration of a connection that is about to be closed, unless
// the registration is older than [TombstoneTTL].
//
// The tombstones have the times of the registrations, not that of the close, because the client may have moved long
// before its member noticed. For example, a client registers at second 1 and moves to another member at second 2, and
// its first connection is closed at second 9. The registration of second 2 must count even if it arrives after the
// close.
func (c *Committed) addTombstonesOfConnection(cmd *CloseClient) {
	connection := c.store.clients.get(cmd.Client)
	if connection == nil || !cmd.Date.IsSet() {
		return
	}
	for r := range connection.records.all() {
		h := r.ownershipOf(Owner{Kind: OwnerConnection, Client: cmd.Client})
		if h.changed != 0 && h.changed.Age(TickOf(c.now)) <= TombstoneTTL {
			c.addTombstone(InstanceRef{r.svc.key, r.key()}, tombstone{changed: h.changed, client: cmd.Client, scope: FarewellOf(h.base)})
		}
	}
}

// isOverriddenAfter reports whether the override of an instance was changed after a request. The request was made age
// milliseconds before its proposal, and at is the time of its log entry.
func (c *Committed) isOverriddenAfter(ref InstanceRef, date Date, at, age int64) bool {
	if date.IsSet() && !c.HasOverride(ref) { // the result must not depend on whether a sweep has deleted the time
		return false
	}
	return (date.IsSet() || age > 0) && c.isLater(c.overrideChanged[ref], TickOf(date.before(age, at)))
}

// isHeardAfter reports whether the log knows of a sign of life of the connection of h after t. h may be nil.
func (c *Committed) isHeardAfter(h *ownership, t Tick) bool {
	return h != nil && h.client != nil && (c.isLater(h.changed, t) || c.isLater(h.client.lastHeard, t))
}

// isLater reports whether t is later than u. It is false if either is unknown.
func (c *Committed) isLater(t, u Tick) bool { return t.isLater(u, TickOf(c.now)) }

// RequestTimes returns the times with which the log compares a request for an instance: those of its registrations, its
// tombstones and its override. They are in milliseconds on the log clock, rounded down to a [Tick].
func (c *Committed) RequestTimes(ref InstanceRef) (times []int64) {
	add := func(t Tick) {
		if t != 0 {
			times = append(times, c.now-c.now%tickMillis-t.Age(TickOf(c.now)).Milliseconds())
		}
	}
	if r := c.record(ref); r != nil {
		for _, h := range r.ownerships() {
			add(h.changed)
		}
	}
	for _, t := range c.tombstones[ref] {
		add(t.changed)
	}
	add(c.overrideChanged[ref])
	return times
}

// HasDeregisteredAt reports whether a connection has a tombstone for an instance in the same [Tick] as millis, which is
// a time on the log clock.
func (c *Committed) HasDeregisteredAt(key RegistrationKey, millis int64) bool {
	return slices.ContainsFunc(c.tombstones[key.Ref()], func(t tombstone) bool { return t.client == key.Client && t.changed == TickOf(millis) })
}

// hasOthers reports whether the instance has another owner than o. r may be nil.
func (r *record) hasOthers(o Owner) bool {
	return r != nil && r.anyOwner(func(h *ownership) bool { return !h.belongsTo(o) })
}

// hasConnectedClient reports whether a connection that is not detached has registered an instance, other than as a copy.
func (c *Committed) hasConnectedClient(ref InstanceRef) bool {
	r := c.record(ref)
	return r != nil && slices.ContainsFunc(r.ownerships(), func(h ownership) bool {
		return h.client != nil && !h.isDetached() && !h.isCopy()
	})
}
