package registry

import (
	"cmp"
	"iter"
	"slices"
)

// One port can serve several protocols or frameworks, and each registers the port with its own metadata. Callers
// therefore get one entry for each different metadata that connections have registered for an instance. For example, if
// one connection registers 10.0.0.1:80 with the metadata web and another with admin, the store has one instance, and
// the list has two entries.
//
// An Instance with several entries has all of them in [Rare.Entries], and its own fields repeat those of its main
// entry; see [instanceOf]. That holds both for what one connection has registered and for the instance that readers
// see. Code that does not ask for the entries sees one instance for each address.

// Entries yields the entries of the instance. An instance with only one entry yields itself.
//
// The most recently changed entry comes last, because the Java SDK compares only the last entry of each address when it
// decides whether to call its listeners.
func (i *Instance) Entries() iter.Seq[*Instance] {
	return func(yield func(*Instance) bool) {
		several := i.several()
		if several == nil {
			yield(i)
		}
		for n := range several {
			if !yield(&several[n]) {
				return
			}
		}
	}
}

// HasSeveralEntries reports whether the instance has more than one entry, and so appears more than once in a list.
func (i *Instance) HasSeveralEntries() bool { return i.several() != nil }

// several returns the entries of the instance, or nil if it has only one.
func (i *Instance) several() []Instance {
	if i.Rare == nil || i.Rare.Entries == nil || len(*i.Rare.Entries) < 2 {
		return nil
	}
	return *i.Rare.Entries
}

// AnyEntry reports whether f is true for an entry of the instance.
func (i *Instance) AnyEntry(f func(*Instance) bool) bool {
	for entry := range i.Entries() {
		if f(entry) {
			return true
		}
	}
	return false
}

// hasEntry reports whether the instance has an entry with the metadata of entry.
func (i *Instance) hasEntry(entry *Instance) bool {
	for own := range i.Entries() {
		if own.Metadata == entry.Metadata {
			return true
		}
	}
	return false
}

// SharesEntry reports whether both instances have an entry with the same metadata.
func (i *Instance) SharesEntry(other *Instance) bool { return other.AnyEntry(i.hasEntry) }

// Covers reports whether the instance has an entry with the same metadata for each entry of other.
func (i *Instance) Covers(other *Instance) bool {
	return !other.AnyEntry(func(entry *Instance) bool { return !i.hasEntry(entry) })
}

// EntriesOf returns the entries of all instances. The result may be list itself.
func EntriesOf(list []*Instance) []*Instance {
	if !slices.ContainsFunc(list, (*Instance).HasSeveralEntries) {
		return list
	}
	entries := make([]*Instance, 0, 2*len(list))
	for _, i := range list {
		entries = slices.AppendSeq(entries, i.Entries())
	}
	return entries
}

// GroupEntries merges the items of a batch that have the same address and cluster into one instance with several
// entries. An instance is healthy if any of its entries is. The result may be batch itself.
func GroupEntries(batch []Instance) []Instance {
	if len(batch) < 2 {
		return batch
	}
	places := make(map[InstanceKey]int, len(batch))
	groups := make([][]Instance, 0, len(batch))
	for n := range batch {
		key := batch[n].Key().identity()
		if place, ok := places[key]; ok {
			groups[place] = append(groups[place], batch[n])
			continue
		}
		places[key] = len(groups)
		groups = append(groups, batch[n:n+1:n+1])
	}
	if len(groups) == len(batch) {
		return batch
	}
	instances := make([]Instance, len(groups))
	for n, group := range groups {
		entries := distinctEntries(group)
		instances[n] = instanceOf(entries)
		instances[n].Healthy = slices.ContainsFunc(entries, func(entry Instance) bool { return entry.Healthy })
	}
	return instances
}

// distinctEntries returns the entries without duplicates, in the same order. Of those with equal metadata, it keeps the
// last.
func distinctEntries(entries []Instance) (distinct []Instance) {
	seen := map[Metadata]bool{}
	for _, entry := range slices.Backward(entries) {
		if !seen[entry.Metadata] {
			seen[entry.Metadata] = true
			distinct = append(distinct, entry)
		}
	}
	slices.Reverse(distinct)
	return distinct
}

// instanceOf returns an instance with the given entries. It retains the slice.
//
// The main entry, whose fields the instance takes, is one that gets calls if possible. So the instance is available if
// any entry is. The choice does not depend on the order of the entries, so that a reconnection does not move the
// instance to another application.
func instanceOf(entries []Instance) Instance {
	if len(entries) == 1 {
		return entries[0]
	}
	main := slices.MinFunc(entries, func(a, b Instance) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(a.Metadata, b.Metadata))
	})
	rare := *cmp.Or(main.Rare, &Rare{})
	rare.Entries = &entries
	main.Rare = &rare
	return main
}

// rank is 0 for an entry that gets calls, 1 for one that is only listed, and 2 for a disabled one.
func (i *Instance) rank() int {
	switch {
	case !i.Enabled:
		return 2
	case i.Weight <= 0:
		return 1
	default:
		return 0
	}
}

// sameEntries reports whether the entries of a and b differ at most in their health.
func sameEntries(a, b *Instance) bool {
	return slices.EqualFunc(a.several(), b.several(), func(a, b Instance) bool { return sameFields(&a, &b) })
}

// changedLast moves the entries that differ from those of known to the end; see [Instance.Entries]. The others
// keep their order in known, so that a repeated batch changes nothing.
func changedLast(entries []Instance, known *Instance) {
	before := slices.Collect(known.Entries())
	places := make(map[Metadata]int, len(before))
	for n, entry := range before {
		places[entry.Metadata] = n
	}
	place := func(entry *Instance) int {
		if n, ok := places[entry.Metadata]; ok && sameFields(before[n], entry) {
			return n
		}
		return len(before)
	}
	slices.SortStableFunc(entries, func(a, b Instance) int { return place(&a) - place(&b) })
}

// sources returns the registrations that contribute entries to the instance, latest first. Only those of connections
// do. Copies contribute only while the instance has no original.
func (r *record) sources() []ownership {
	copiesCount := r.visibleOwnership().isCopy()
	return slices.DeleteFunc(r.ownerships(), func(h ownership) bool { return h.client == nil || !copiesCount && h.isCopy() })
}

// entries returns a copy of the entries that the owners have registered, or nil if there is only one.
func (r *record) entries() (entries []Instance) {
	if len(r.below()) == 0 {
		return slices.Clone(r.top.base.several())
	}
	if !r.anyOwner(func(h *ownership) bool { return h.base.HasSeveralEntries() || h.base.Metadata != r.top.base.Metadata }) {
		return nil // as in nearly every takeover
	}
	for _, h := range slices.Backward(r.sources()) {
		for entry := range h.base.Entries() {
			entries = append(entries, *entry)
		}
	}
	entries = distinctEntries(entries)
	if len(entries) < 2 {
		return nil
	}
	return entries
}

// registered returns the instance without its override.
func (r *record) registered() *Instance {
	if entries := r.entries(); entries != nil {
		return new(instanceOf(entries))
	}
	return r.visibleOwnership().base
}

// EntryStatus is an entry as readers see it, with the connections that have registered it, latest first.
type EntryStatus struct {
	Instance *Instance
	Clients  []ClientID
}

// entryStatuses returns the status of each entry, or nil if the instance has only one.
func (r *record) entryStatuses() []EntryStatus {
	shown := r.inst.several()
	if shown == nil {
		return nil
	}
	clients := map[Metadata][]ClientID{}
	for _, h := range r.sources() {
		for entry := range h.base.Entries() {
			clients[entry.Metadata] = append(clients[entry.Metadata], h.client.id)
		}
	}
	statuses := make([]EntryStatus, len(shown))
	for n, entry := range r.entries() {
		statuses[n] = EntryStatus{Instance: &shown[n], Clients: clients[entry.Metadata]}
	}
	return statuses
}

// hasOtherEntry reports whether a connected client has registered an entry that i lacks.
func (r *record) hasOtherEntry(i *Instance) bool {
	return slices.ContainsFunc(r.ownerships(), func(h ownership) bool {
		return h.client != nil && !h.isDetached() && !h.isCopy() && !i.Covers(h.base)
	})
}

// HasOtherEntry reports whether a connected client has registered an entry for the address of i that i lacks.
func (s *Store) HasOtherEntry(service ServiceKey, i *Instance) bool {
	sh := s.shard(service)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	r := sh.services[service].find(i.Key().identity())
	return r != nil && r.hasOtherEntry(i)
}
