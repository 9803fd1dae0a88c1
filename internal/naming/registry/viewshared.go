package registry

import (
	"cmp"
	"slices"
)

// Registered returns an entry of a shared address with the weight and the metadata that its client has registered.
func (v *View) Registered(entry *Instance) *Instance { return cmp.Or(v.registered[entry], entry) }

// isSharedAddress reports whether the address and port of instance n have several entries.
func (v *View) isSharedAddress(n int) bool {
	i := v.Instances[n]
	around := v.Instances[max(n-1, 0):min(n+2, len(v.Instances))]
	return i.HasSeveralEntries() || slices.ContainsFunc(around, func(other *Instance) bool {
		return other != i && other.Port == i.Port && other.IP == i.IP
	})
}

// noteRegistered keeps the registered values of the entries of shared addresses, if an override hides them.
func (v *View) noteRegistered(records []*record) {
	for n, r := range records {
		if r.inst == r.top.base || !v.isSharedAddress(n) || !r.hasHiddenValues() {
			continue
		}
		if v.registered == nil {
			v.registered = map[*Instance]*Instance{}
		}
		registered := slices.Collect(r.registered().Entries())
		shown := slices.Collect(r.inst.Entries())
		for place := range min(len(shown), len(registered)) {
			entry := *shown[place]
			entry.Weight = registered[place].Weight
			entry.Metadata = registered[place].Metadata
			entry.Rare = registered[place].Rare
			v.registered[shown[place]] = &entry
		}
	}
}

// hasHiddenValues reports whether an owner has registered an entry whose weight or metadata readers do not see.
func (r *record) hasHiddenValues() bool {
	isHidden := func(entry *Instance) bool {
		return !r.inst.AnyEntry(func(shown *Instance) bool { return shown.Weight == entry.Weight && shown.Metadata == entry.Metadata })
	}
	return r.anyOwner(func(h *ownership) bool { return h.base.AnyEntry(isHidden) })
}
