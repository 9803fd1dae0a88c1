//go:build !race

package registry

import (
	"fmt"
	"slices"
)

// withoutMetadata returns the entries whose metadata none of others has.
func withoutMetadata(entries []Instance, others ...Instance) []Instance {
	return slices.DeleteFunc(slices.Clone(entries), func(entry Instance) bool {
		return slices.ContainsFunc(others, func(other Instance) bool { return other.Metadata == entry.Metadata })
	})
}

// entriesOfBatch returns what an owner has after a batch: first the entries that were there, then the others.
func (i *modelInstance) entriesOfBatch(owner Owner, batch []Instance) []Instance {
	var entries, before, unchanged []Instance
	for _, entry := range batch {
		entry.Ephemeral = owner.Kind != OwnerDurable
		entry.Healthy, entry.Serial = false, 0 // they belong to the instance
		entries = append(withoutMetadata(entries, entry), entry)
	}
	for n, o := range i.owners {
		if n == 0 || o.owner == owner {
			before = o.entries
		}
	}
	for _, entry := range before {
		if slices.Contains(entries, entry) {
			unchanged = append(unchanged, entry)
		}
	}
	return append(unchanged, withoutMetadata(entries, unchanged...)...)
}

// entries returns what callers get without an override.
func (i *modelInstance) entries() (all []Instance) {
	for _, o := range slices.Backward(i.owners) {
		if o.owner.Client != "" {
			all = append(withoutMetadata(all, o.entries...), o.entries...)
		}
	}
	if len(all) < 2 {
		return i.owners[0].entries
	}
	return all
}

func (i *modelInstance) isShared() bool {
	return slices.ContainsFunc(i.owners, func(o modelOwner) bool { return o.owner.Client != "" && len(o.entries) < len(i.entries()) })
}

func (m *model) shownEntries(key ServiceKey, i *modelInstance) (shown []Instance) {
	for _, entry := range i.entries() {
		shown = append(shown, m.shownEntry(key, i, entry))
	}
	return shown
}

// shown returns an instance as it appears in views.
func (m *model) shown(key ServiceKey, i *modelInstance) Instance {
	order := func(entry Instance) string {
		return fmt.Sprint(!entry.Enabled, entry.Enabled && entry.Weight == 0, entry.Metadata)
	}
	entries := m.shownEntries(key, i)
	main := entries[0]
	for _, entry := range entries[1:] {
		if order(entry) < order(main) {
			main = entry
		}
	}
	return main
}

// handOver removes owners. With onlyEqual, they lose only the entries that successors has.
func (i *modelInstance) handOver(from func(Owner) bool, successors []Instance, onlyEqual bool) {
	for n, o := range i.owners {
		if from(o.owner) {
			i.owners[n].entries = withoutMetadata(o.entries, successors...)
		}
	}
	i.owners = slices.DeleteFunc(i.owners, func(o modelOwner) bool { return from(o.owner) && (!onlyEqual || len(o.entries) == 0) })
}

func (m *model) detach(id ClientID) {
	if !m.open[id] {
		return
	}
	m.detached[id] = true
	m.unsubscribeClient(id)
	for _, svc := range m.services {
		for _, i := range svc.instances {
			var successors []Instance
			hasSuccessor := false
			for _, o := range i.owners {
				hasSuccessor = hasSuccessor || !m.detached[o.owner.Client]
				if o.owner.Client != "" && !m.detached[o.owner.Client] {
					successors = append(successors, o.entries...)
				}
			}
			if hasSuccessor {
				i.handOver(func(o Owner) bool { return o.Client == id }, successors, len(i.entries()) > 1)
			}
		}
	}
}
