package registry

import "slices"

// A takeover moves an instance from a client's former connection to its new one, without a gap in the list. The
// protocol does not link the two connections, so the store infers the link:
//
//   - If the instance has one client, a new registration over an open connection counts as that client's. It replaces
//     the registrations of the detached connections, even if the metadata has changed.
//   - If the instance is shared by several clients, only the metadata tells them apart. A registration then replaces
//     only the entries with equal metadata.
//
// Repairs and restored registrations take nothing over, and a provisional one does so only when it is committed.
//
// For example, two clients register one address with the metadata web and admin, and both connections are detached.
// When the first client registers web again, the entry admin must stay until its own client returns or its connection
// is closed.
//
// The registration and the detachment can come in either order. [Store.replaceDetached] handles a registration that
// comes second, and [Store.yieldToSuccessors] a detachment that comes second.

// isDetached reports whether the owner is a detached connection.
func (h *ownership) isDetached() bool { return h.client != nil && h.client.detached.Load() }

// isShared reports whether connections have registered different entries for the instance, which suggests that they
// belong to different clients. One connection with several entries does not make an instance shared.
func (r *record) isShared() bool {
	if len(r.below()) == 0 || !r.inst.HasSeveralEntries() {
		return false
	}
	sources := r.sources()
	first := sources[0].base
	return slices.ContainsFunc(sources[1:], func(h ownership) bool { return !first.Covers(h.base) || !h.base.Covers(first) })
}

// replaceDetached lets the latest registration of an instance take over from the detached connections. wasShared is the
// result of [record.isShared] before that registration. The caller holds the shard's lock.
func (s *Store) replaceDetached(sh *shard, r *record, m Meta, wasShared bool) {
	for _, h := range slices.Clone(r.below()) {
		switch {
		case !h.isDetached():
		case wasShared:
			s.releaseEntries(sh, r, m, h.owner(), []ownership{r.top})
		default:
			s.release(sh, r, m, h.owner())
		}
	}
}

// yieldToSuccessors removes from owner, a connection that was just detached, what its client has already registered
// elsewhere. Any other owner of the instance counts as a successor, except a detached connection and an older
// connection. The older one may belong to a process that has vanished. The caller holds the shard's lock.
func (s *Store) yieldToSuccessors(sh *shard, r *record, m Meta, owner Owner) {
	if len(r.below()) == 0 {
		return
	}
	successors := slices.DeleteFunc(r.ownerships(), func(h ownership) bool {
		return h.belongsTo(owner) || h.isDetached() || h.owner().Client.IsOlderThan(owner.Client)
	})
	switch {
	case len(successors) == 0 || r.ownershipOf(owner) == nil:
	case r.inst.HasSeveralEntries() && !m.withoutEntries:
		s.releaseEntries(sh, r, m, owner, successors)
	default:
		s.release(sh, r, m, owner)
	}
}

// releaseEntries removes from an owner the entries that a connection among its successors also has. It removes the
// owner if no entry is left. The caller holds the shard's lock.
func (s *Store) releaseEntries(sh *shard, r *record, m Meta, owner Owner, successors []ownership) {
	h := r.ownershipOf(owner)
	var rest []Instance
	for entry := range h.base.Entries() {
		if !slices.ContainsFunc(successors, func(next ownership) bool { return next.client != nil && next.base.hasEntry(entry) }) {
			rest = append(rest, *entry)
		}
	}
	switch {
	case len(rest) == 0:
		s.release(sh, r, m, owner)
	case len(rest) < len(h.base.several()):
		h.base = new(instanceOf(rest))
		s.refresh(sh, r, m, InstanceUpdated, owner)
	}
}

// Bystanders returns the connections that count as other clients of the address when client registers i. The instance
// is shared, and they have an entry that i lacks. That entry is not taken over, even if they are detached.
func (s *Store) Bystanders(service ServiceKey, i *Instance, client ClientID) (bystanders []Owner) {
	s.eachOtherSource(service, i, client, func(h ownership, isShared bool) {
		if isShared && !i.Covers(h.base) {
			bystanders = append(bystanders, h.owner())
		}
	})
	return bystanders
}

// Predecessor is a connection that the registering client may have used before. If it has ended, the registration takes
// over its instance.
type Predecessor struct {
	Owner
	// SharesEntry is true if the connection has an entry with the same metadata as the new registration.
	SharesEntry bool
}

// Predecessors returns the other connections that the client may have used for i before. They share an entry with i, or
// own an instance that is not shared. A copy neither has a predecessor nor is one.
func (s *Store) Predecessors(service ServiceKey, i *Instance, client ClientID) (predecessors []Predecessor) {
	s.eachOtherSource(service, i, client, func(h ownership, isShared bool) {
		sharesEntry := i.SharesEntry(h.base)
		if (sharesEntry || !isShared) && !i.IsCopy() && !h.isCopy() {
			predecessors = append(predecessors, Predecessor{h.owner(), sharesEntry})
		}
	})
	return predecessors
}

// eachOtherSource calls f for each connection other than client that has entries in the instance of i. isShared is the
// result of [record.isShared]. f runs with the shard's read lock held.
func (s *Store) eachOtherSource(service ServiceKey, i *Instance, client ClientID, f func(h ownership, isShared bool)) {
	sh := s.shard(service)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	r := sh.services[service].find(i.Key().identity())
	if r == nil || len(r.below()) == 0 && r.top.owner().Client == client {
		return
	}
	isShared := r.isShared()
	for _, h := range r.sources() {
		if h.client.id != client {
			f(h, isShared)
		}
	}
}

// NoteTakeover records that a connection to this server has registered an instance with [Store.Predecessors]. Its
// client may be moving between members, which affects whether the connection is detached or closed when it ends.
func (s *Store) NoteTakeover(id ClientID) {
	if c := s.clients.get(id); c != nil {
		c.hasTakenOver.Store(true)
	}
}

// HasTakenOver reports whether [Store.NoteTakeover] was called for a connection.
func (s *Store) HasTakenOver(id ClientID) bool {
	c := s.clients.get(id)
	return c != nil && c.hasTakenOver.Load()
}
