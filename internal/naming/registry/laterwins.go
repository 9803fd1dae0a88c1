package registry

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// A client may use any member, so its requests can reach the log in the wrong order. Each request therefore has the time
// at which its member heard it, and the later request wins. HTTP clients are compared with HTTP clients, and
// connections with connections. A tombstone keeps the time when a registration has ended.
//
// For example, a member that is cut off accepts a registration at second 1, and the client deregisters at another
// member at second 2. The registration reaches the log at second 9, finds the tombstone of second 2, and is ignored.
//
// A connection's registration counts from the last sign of life of its client. So a client that has lost against
// another one, but is still connected, wins when its member proposes the registration again.

func (c *Committed) register(cmd *Register, at int64) (Result, error) {
	key := cmd.RegistrationKey()
	heard := TickOf(cmd.Date.before(cmd.Date.Idle, at))
	switch {
	case key.Kind == OwnerHTTP && cmd.Changed == 0:
		cmd.Changed = TickOf(cmd.Date.before(cmd.Age, at))
	case key.Kind == OwnerConnection && cmd.Date.IsSet():
		cmd.Changed = heard
		cmd.staysDetached = c.CountInstances(key.Client) > 0 && c.isLater(c.store.clients.get(key.Client).lastHeard, heard)
	}
	if c.isLate(cmd, key, heard) {
		return Result{Outdated: true, Late: true}, nil
	}
	result := Result{HasOthers: c.hasOthers(key)}
	hadOneClient := result.HasOthers && !c.record(key.Ref()).isShared()
	if key.Kind == OwnerHTTP {
		c.dropTombstones(key.Ref(), func(t tombstone) bool { return t.client == "" })
	}
	if err := c.store.Register(cmd); err != nil {
		return Result{}, err
	}
	result.BeginsSharing = hadOneClient && c.record(key.Ref()).isShared()
	if result.HasOthers && cmd.Date.IsSet() {
		result.Late = c.orderByRequestTime(key.Ref(), cmd.Meta)
	}
	if key.Kind == OwnerConnection && !cmd.Date.IsSet() {
		// Logs of v0.7.0 must replay with the revisions by which that release dated its lists.
		c.service(key.Service).catchUpRevision(cmd.At.RevisionTime())
	}
	cmd.stored = c.ownership(key).base
	if cmd.staysDetached {
		c.removeDeregistered(key.Ref(), cmd.Meta)
		result.HasOthers = true
	}
	return result, nil
}

// minRevisionGap is the least difference, in milliseconds, for which [service.catchUpRevision] raises a revision.
const minRevisionGap = 1000

// catchUpRevision raises the revision of the service to r if it is much lower, without a change.
func (svc *service) catchUpRevision(r int64) {
	if svc.revision <= r-minRevisionGap {
		svc.revision = r
		svc.dropView()
	}
}

// isLate reports whether a later request has decided against a registration. heard is the last sign of life of its client.
func (c *Committed) isLate(cmd *Register, key RegistrationKey, heard Tick) bool {
	switch {
	case key.Kind == OwnerHTTP && c.isChangedAfter(key.Ref(), cmd.Changed):
		return true
	case !cmd.Date.IsSet():
		return false
	}
	if own := c.ownership(key); own != nil { // the requests of other connections have left it alone
		return key.Kind == OwnerConnection && c.isLater(own.changed, heard)
	}
	isTooOld := heard.Age(TickOf(c.now)) > TombstoneTTL // its tombstone may have run out
	return isTooOld || key.Kind == OwnerConnection && (c.isReplacedAfter(cmd, key, heard) || c.isDeregisteredAfter(cmd, key, heard))
}

// isReplacedAfter reports whether a connection has made a later registration that would have replaced that of cmd.
func (c *Committed) isReplacedAfter(cmd *Register, key RegistrationKey, heard Tick) bool {
	r := c.record(key.Ref())
	return r != nil && r.anyOwner(func(h *ownership) bool {
		if h.client == nil || !c.isLater(h.changed, heard) {
			return false
		}
		takesOver := !cmd.isRepair() && !r.isShared() && !h.base.IsCopy() && !cmd.Instance.IsCopy()
		return takesOver || h.base.SharesEntry(&cmd.Instance)
	})
}

// isDeregisteredAfter reports whether a connection has made a later deregistration that would have ended the registration of cmd.
func (c *Committed) isDeregisteredAfter(cmd *Register, key RegistrationKey, heard Tick) bool {
	isLast := !cmd.isRepair() && !c.hasConnectedClient(key.Ref())
	for t := range c.tombstonesOf(key.Ref()) {
		if c.isLater(t.changed, heard) && t.scope.Ends(&cmd.Instance, isLast) {
			return true
		}
	}
	return false
}

// isRepair reports whether the client of a registration has shown life since the log lost it. Connections with other
// metadata are then other clients of the instance, and neither replaces the other. Without a date, a repair is an ordinary
// registration, as in logs of v0.7.0.
func (c *Register) isRepair() bool { return c.Date.IsSet() && c.Cause.Kind == command.CauseRepair }

// orderByRequestTime moves the registration that was applied last behind those that were requested later, because readers see
// the first one. It reports whether there are any.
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

func (c *Committed) deregister(cmd *Deregister, at int64) (Result, error) {
	key := cmd.RegistrationKey()
	ref := key.Ref()
	requested := TickOf(cmd.Date.before(cmd.Age, at))
	sparesOverride := cmd.EndsOverride && c.isOverriddenAfter(ref, cmd.Date, at, cmd.Age)
	cmd.EndsOverride = cmd.EndsOverride && !sparesOverride
	isOwnRequest := cmd.Farewell.Scope != 0
	switch {
	case key.Kind == OwnerHTTP && c.isChangedAfter(ref, requested):
		if cmd.EndsOverride { // it was meant for the registration that has ended, and not for the later one
			_, _ = c.store.Apply(cmd.DropOverride()) // never fails
		}
		return Result{Outdated: true, Late: true}, nil
	case key.Kind == OwnerHTTP:
		c.addTombstone(ref, tombstone{changed: requested})
	case isOwnRequest:
		t := tombstone{changed: requested, client: key.Client, scope: cmd.Farewell}
		if c.hasOthers(key) {
			t.longTTLStart = TickOf(c.now)
		}
		c.addTombstone(ref, t)
	case cmd.Date.IsSet() && c.isHeardAfter(c.ownership(key), requested):
		cmd.EndsOverride = false
		return Result{Outdated: true, Late: true}, nil
	}
	hasOthers := c.hasOthers(key)
	result, err := c.store.Apply(cmd)
	result.HasOthers = hasOthers
	result.Late = sparesOverride
	if isOwnRequest {
		c.removeDeregistered(ref, cmd.Meta)
	}
	if svc := c.service(cmd.Service); svc != nil && result.Unknown && cmd.Age > 0 && !cmd.Date.IsSet() {
		svc.changed(&cmd.Meta) // see register
	}
	return result, err
}

// detach applies a command that may detach connections. The date in m says when their clients were last heard.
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
		if _, isFromItsMember := cmd.(*DetachClient); isFromItsMember || connection.lastHeard == 0 { // the leader only estimates
			connection.lastHeard = heard
		}
		for _, ref := range c.InstancesOfClient(id) {
			c.removeDeregistered(ref, m)
		}
	}
	return result, err
}

// removeDeregistered removes the registrations of detached connections that a newer connection has deregistered since their
// last sign of life. The member that got the request may have taken those connections for connected.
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

func (c *Committed) isDeregisteredBy(t tombstone, ref InstanceRef, h *ownership) bool {
	isFormer := h.isDetached() && !t.client.IsOlderThan(h.client.id) && !c.outlives(h, t.changed)
	return isFormer && t.scope.Ends(h.base, !c.hasConnectedClient(ref))
}

// IsDeregistered reports whether a deregistration applies to the registration of a detached connection. The log has spared
// such a registration if the instance still seemed to have a connected client.
func (c *Committed) IsDeregistered(key RegistrationKey) bool {
	h := c.ownership(key)
	for t := range c.tombstonesOf(key.Ref()) {
		if h != nil && c.isDeregisteredBy(t, key.Ref(), h) {
			return true
		}
	}
	return false
}

// reconnectOverlap is how long an SDK may still acknowledge pushes on its former connection while it deregisters on the next one.
const reconnectOverlap = 3 * time.Second

// outlives reports whether a detached connection has registered after a request, or was in use for longer than reconnectOverlap.
func (c *Committed) outlives(h *ownership, requested Tick) bool {
	now := TickOf(c.now)
	isUsed := c.isLater(h.client.lastHeard, requested) && requested.Age(now)-h.client.lastHeard.Age(now) > reconnectOverlap
	return isUsed || c.isLater(h.changed, requested)
}

// addTombstonesOfConnection leaves tombstones for the recent registrations of a connection that is about to be closed. They have the
// times of the registrations, because the client may have gone elsewhere long before its member noticed.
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

// isOverriddenAfter reports whether an override was changed after a request, which was made age milliseconds before its proposal.
func (c *Committed) isOverriddenAfter(ref InstanceRef, date Date, at, age int64) bool {
	if date.IsSet() && !c.HasOverride(ref) { // its time may have been swept
		return false
	}
	return (date.IsSet() || age > 0) && c.isLater(c.overrideChanged[ref], TickOf(date.before(age, at)))
}

// isHeardAfter reports whether the log knows of a sign of life of a connection after a time. h may be nil.
func (c *Committed) isHeardAfter(h *ownership, t Tick) bool {
	return h != nil && h.client != nil && (c.isLater(h.changed, t) || c.isLater(h.client.lastHeard, t))
}

func (c *Committed) isLater(t, u Tick) bool { return t.isLater(u, TickOf(c.now)) }

// RequestTimes returns the times with which the log compares a request for an instance: those of its registrations, its
// tombstones and its override. They are in milliseconds on the log's clock, rounded down to a [Tick].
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

// HasDeregisteredAt reports whether the log dates a connection's deregistration of an instance in the tick of a time.
func (c *Committed) HasDeregisteredAt(key RegistrationKey, millis int64) bool {
	return slices.ContainsFunc(c.tombstones[key.Ref()], func(t tombstone) bool { return t.client == key.Client && t.changed == TickOf(millis) })
}

// hasOthers reports whether the instance of a registration has another owner.
func (c *Committed) hasOthers(key RegistrationKey) bool {
	r := c.record(key.Ref())
	return r != nil && r.anyOwner(func(h *ownership) bool { return !h.belongsTo(key.owner()) })
}

// hasConnectedClient reports whether a connection that is not detached has registered an instance, other than as a copy.
func (c *Committed) hasConnectedClient(ref InstanceRef) bool {
	r := c.record(ref)
	return r != nil && slices.ContainsFunc(r.ownerships(), func(h ownership) bool {
		return h.client != nil && !h.isDetached() && !h.base.IsCopy()
	})
}
