package naming

import (
	"cmp"
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// overrideChange returns the change of an instance's override that results from an
// operator's change. A field is overridden if its new value differs from any entry that
// clients have registered; otherwise its override ends. If the instance does not exist, every field
// counts as different. So does taking a copy of `rollcall mirror` out of service, which is meant
// for the client that will replace the copy.
func (c *Core) overrideChange(key registry.ServiceKey, target registry.InstanceKey, change *Change) (registry.OverrideChange, error) {
	base := c.store.Registered(key, target)
	there := base != nil
	if !there {
		base = &registry.Instance{}
	}
	earlier, _ := c.store.Override(key, target)
	e := registry.OverrideChange{Target: target}
	if w := change.IfWeight; w != nil && *cmp.Or(earlier.Weight, &base.Weight) != registry.ClampWeight(*w) {
		return e, command.Refusal(command.ConfigConflict, "ifWeight", "", phrase.New("weight-changed",
			"nothing was changed, because %{ip}s, port %{port}d, no longer has the weight %{weight}v", "未做任何修改：{ip} 的端口 {port} 的权重已不是 {weight}。",
			target.IP, target.Port, *w))
	}
	// A drained instance shows the weight 0, and tools write back what they have read.
	isDrained := earlier.Drain != nil || there && c.store.MarkOf(key, base) != nil
	if w := change.Weight; w != nil && (*w > 0 || !isDrained || change.IfWeight != nil) {
		differs := base.AnyEntry(func(entry *registry.Instance) bool { return entry.Weight != *w })
		setField(&e, registry.FieldWeight, &e.Set.Weight, w, earlier.Weight, there && !differs && (*w > 0 || !base.IsCopy()))
	}
	if change.Drain != nil && (earlier.Drain == nil || *earlier.Drain.Extend(change.Drain) != *earlier.Drain) {
		e.Set.Drain = change.Drain
	}
	raisesWeight := change.Weight != nil && *change.Weight > 0 && change.IfWeight == nil
	if earlier.Drain != nil && (change.Undrain || raisesWeight) || change.Undrain && earlier.HasZeroWeight() {
		e.End = append(e.End, registry.FieldDrain)
	}
	if on := change.Enabled; on != nil {
		// An early "online" takes back the "offline". As an override, it would keep the next process from disabling itself.
		takesBack := !there && *on && earlier.Enabled != nil && !*earlier.Enabled
		differs := base.AnyEntry(func(entry *registry.Instance) bool { return entry.Enabled != *on })
		setField(&e, registry.FieldEnabled, &e.Set.Enabled, on, earlier.Enabled, takesBack || there && !differs && (*on || !base.IsCopy()))
	}
	if app := change.App; app != nil {
		setField(&e, registry.FieldApp, &e.Set.App, app, earlier.App, there && *app == base.App)
	}
	if change.MetadataOp == KeepMetadata {
		return e, nil
	}
	for _, entry := range editedEntries(base, &earlier, change) {
		next := changedMetadata(entry.Metadata, &earlier, change)
		if err := c.admitMetadata(entry.Metadata, next); err != nil {
			return e, err
		}
		setMetadata(&e, entry.Metadata, next, &earlier, change)
	}
	return e, nil
}

// editedEntries returns the entries with which a change of metadata is compared. A change of single keys is meant for
// all entries. But tools read the metadata of one entry, edit it and send all of it back. Only that edit must become
// an override, or each entry would get the protocol of the edited one.
func editedEntries(base *registry.Instance, earlier *registry.Override, change *Change) []*registry.Instance {
	entries := slices.Collect(base.Entries())
	if len(entries) == 1 {
		return entries
	}
	sent := change.Metadata.Map()
	distance := func(entry *registry.Instance) int {
		return min(countDifferences(entry.Metadata, sent), countDifferences(earlier.Apply(entry.Metadata), sent))
	}
	closest := slices.MinFunc(entries, func(a, b *registry.Instance) int { return distance(a) - distance(b) })
	addsKeys := change.MetadataOp == MergeMetadata || change.MetadataOp == OverlayMetadata
	isEditedEntry := len(sent) > 0 && distance(closest) == 0 || hasMostKeys(sent, closest.Metadata)
	if change.MetadataOp == ReplaceMetadata || earlier.Metadata != nil || addsKeys && isEditedEntry {
		return []*registry.Instance{closest}
	}
	return entries
}

// hasMostKeys reports whether sent has more than half of the keys of m.
func hasMostKeys(sent map[string]string, m registry.Metadata) bool {
	var all, common int
	for key := range m.Keys() {
		all++
		if _, ok := sent[key]; ok {
			common++
		}
	}
	return 2*common > all
}

// countDifferences returns the number of keys that only one map has, or that have different values.
func countDifferences(m registry.Metadata, other map[string]string) int {
	count := len(other)
	for key, value := range m.All() {
		switch have, ok := other[key]; {
		case !ok:
			count++
		case have == value:
			count--
		}
	}
	return count
}

// setsAllKeys reports whether a change of metadata replaces the earlier override of the metadata.
func (c *Change) setsAllKeys(earlier *registry.Override) bool {
	return c.MetadataOp == ReplaceMetadata || c.MetadataOp == OverlayMetadata || earlier.Metadata != nil
}

// setField overrides a field with value, or ends its override when the client
// registered the same.
func setField[T any](e *registry.OverrideChange, name registry.OverrideField, set **T, value, earlier *T, same bool) {
	switch {
	case !same:
		*set = value
	case earlier != nil:
		e.End = append(e.End, name)
	}
}

// changedMetadata returns the metadata that readers see after a change. base is the
// metadata that the client registered.
func changedMetadata(base registry.Metadata, earlier *registry.Override, change *Change) registry.Metadata {
	shown := earlier.Apply(base)
	m := change.Metadata
	switch change.MetadataOp {
	case ReplaceMetadata:
		return m
	case OverlayMetadata:
		return base.With(m)
	case MergeMetadata:
		return shown.With(m).Without(change.RemoveKeys...)
	case RemoveMetadata:
		return shown.Without(slices.Collect(m.Keys())...)
	case RestoreMetadata:
		restored := shown.Map()
		for key := range m.Keys() {
			delete(restored, key)
			if value, ok := base.Get(key); ok {
				restored[key] = value
			}
		}
		return registry.NewMetadata(restored)
	default:
		return shown
	}
}

// setMetadata overrides the entries in which next differs from what the client
// registered. A change of single keys leaves the other keys alone, so that
// operators who change different keys at the same time both succeed. An override of
// the whole map, which released versions stored, becomes one of its entries.
func setMetadata(e *registry.OverrideChange, base, next registry.Metadata, earlier *registry.Override, change *Change) {
	whole := change.setsAllKeys(earlier)
	keys := append(slices.Collect(change.Metadata.Keys()), change.RemoveKeys...)
	if whole {
		if earlier.ChangesMetadata() && !slices.Contains(e.End, registry.FieldMetadata) {
			e.End = append(e.End, registry.FieldMetadata)
		}
		all := base.With(next).Map()
		keys = slices.Sorted(maps.Keys(all))
	}
	extra := map[string]string{}
	if e.Set.Extra != nil { // from another entry
		extra = e.Set.Extra.Map()
	}
	for _, key := range keys {
		have, registered := base.Get(key)
		want, kept := next.Get(key)
		switch {
		case kept && (!registered || have != want):
			extra[key] = want
		case !kept && registered:
			e.Set.Hidden = append(e.Set.Hidden, key)
		case !whole && earlier.ChangesMetadata():
			e.EndKeys = append(e.EndKeys, key)
		}
	}
	e.Set.Hidden = slices.Compact(slices.Sorted(slices.Values(e.Set.Hidden)))
	if len(extra) > 0 {
		e.Set.Extra = new(registry.NewMetadata(extra))
	}
}
