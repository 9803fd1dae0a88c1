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
	return slices.ContainsFunc(sources[1:], func(h ownership) bool { return !first.covers(h.base) || !h.base.covers(first) })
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
		return h.of(owner) || h.isDetached() || h.owner().Client.isOlderThan(owner.Client)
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

// Rivals returns the other connections that have registered an entry for the address of i that i lacks. If shared is
// true, they are different clients, whose entries stay beside i. Otherwise i replaces those that are detached.
func (s *Store) Rivals(service ServiceKey, i *Instance, client ClientID) (rivals []Owner, shared bool) {
	sh := s.shard(service)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	r := sh.services[service].find(i.Key().identity())
	if r == nil || len(r.below()) == 0 && r.top.owner().Client == client {
		return nil, false
	}
	for _, h := range r.sources() {
		if h.client.id != client && !i.covers(h.base) {
			rivals = append(rivals, h.owner())
		}
	}
	return rivals, r.isShared()
}
