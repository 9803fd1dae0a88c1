package registry

import "slices"

// The protocol does not link a client's new connection to its former one. If an instance has one client, any new
// registration is taken for that client's, and replaces the detached connections. If several clients share the
// instance, only the metadata tells them apart. A registration then replaces only the entries with equal metadata.

func (h *ownership) isDetached() bool { return h.client != nil && h.client.detached.Load() }

// isShared reports whether connections have registered different entries for the instance.
func (r *record) isShared() bool {
	if len(r.below()) == 0 || !r.inst.HasSeveralEntries() {
		return false
	}
	sources := r.sources()
	first := sources[0].base
	return slices.ContainsFunc(sources[1:], func(h ownership) bool { return !first.Covers(h.base) || !h.base.Covers(first) })
}

// replaceDetached lets the latest registration of an instance replace those of detached connections. wasShared is
// [record.isShared] before that registration. The caller holds the shard's lock, as for the next two functions.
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

// yieldToSuccessors ends what a client has registered elsewhere before its connection was detached. A detached
// connection is no successor. Neither is an older one, which may be that of a process that has vanished.
func (s *Store) yieldToSuccessors(sh *shard, r *record, m Meta, owner Owner) {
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

// releaseEntries removes the entries of an owner that the connections among its successors have, and the owner with
// its last entry.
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

// Bystanders returns the other connections whose entries stay beside i when a connection registers it, although they
// may be detached.
func (s *Store) Bystanders(service ServiceKey, i *Instance, client ClientID) (bystanders []Owner) {
	s.eachOtherSource(service, i, client, func(h ownership, isShared bool) {
		if isShared && !i.Covers(h.base) {
			bystanders = append(bystanders, h.owner())
		}
	})
	return bystanders
}

// Predecessor is a connection whose instance a registration takes over, if the connection has ended.
type Predecessor struct {
	Owner
	// SharesEntry is true if it has registered an entry with the same metadata.
	SharesEntry bool
}

// Predecessors returns the other connections that the client of a connection may have used for i before. Copies have none.
func (s *Store) Predecessors(service ServiceKey, i *Instance, client ClientID) (predecessors []Predecessor) {
	s.eachOtherSource(service, i, client, func(h ownership, isShared bool) {
		sharesEntry := i.SharesEntry(h.base)
		if (sharesEntry || !isShared) && !i.IsCopy() && !h.base.IsCopy() {
			predecessors = append(predecessors, Predecessor{h.owner(), sharesEntry})
		}
	})
	return predecessors
}

// eachOtherSource calls f for the other connections that have entries at the address of i, with [record.isShared].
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

// NoteTakeover records that a connection to this server registers an instance that has [Store.Predecessors].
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
