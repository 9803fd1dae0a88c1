package rollcall

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// WithEntries registers the address of an ephemeral instance again with other metadata, for a port that serves several
// protocols. Callers get each entry. The entries have the health of the instance, and are disabled while the
// instance is. To change them, register again.
//
// Entries need gRPC and a server that knows batches. Otherwise only the instance itself is registered.
func WithEntries(entries ...Instance) RegisterOption {
	return registerFunc(func(c *registerConfig) { c.entries = append(c.entries, entries...) })
}

// normalEntries returns the further entries of an instance in the form in which they are registered.
func normalEntries(of *wire.Instance, entries []Instance) (normal []wire.Instance, err error) {
	for _, entry := range entries {
		w, fault := entry.normal()
		if fault == nil && (w.Key() != of.Key() || !w.Ephemeral || !of.Ephemeral) {
			fault = invalid("WithEntries(%s): give ephemeral entries with the address, port and cluster of an ephemeral instance", entry.Addr())
		}
		err = errors.Join(err, fault)
		normal = append(normal, w)
	}
	return normal, err
}

// appendEntries appends the further entries of the registration, and then a version of its instance.
func (r *Registration) appendEntries(list []wire.Instance, instance wire.Instance) []wire.Instance {
	for _, entry := range r.entries {
		entry.Healthy = instance.Healthy
		entry.Enabled = entry.Enabled && instance.Enabled
		list = append(list, entry)
	}
	return append(list, instance)
}

// compareEntries orders the entries of one address: originals before copies, and then by metadata.
func compareEntries(a, b *Instance) int {
	if a.isCopy() != b.isCopy() {
		return int(boolToInt(a.isCopy()) - boolToInt(b.isCopy()))
	}
	return slices.CompareFunc(flatten(a.Metadata), flatten(b.Metadata), strings.Compare)
}

// flatten returns each key and its value, in the order of the keys.
func flatten(metadata map[string]string) (texts []string) {
	for _, key := range slices.Sorted(maps.Keys(metadata)) {
		texts = append(texts, key, metadata[key])
	}
	return texts
}

// cutAddress splits a sorted list after the entries of its first address.
func cutAddress(list []*Instance) (entries, rest []*Instance) {
	n := 1
	for n < len(list) && list[n].Port == list[0].Port && list[n].IP == list[0].IP && list[n].Cluster == list[0].Cluster {
		n++
	}
	return list[:n], list[n:]
}

// entriesAt returns the entries with a key in a sorted list.
func entriesAt(all []*Instance, key wire.Key) []*Instance {
	first := slices.Index(all, find(all, key))
	if first < 0 {
		return nil
	}
	entries, _ := cutAddress(all[first:])
	return entries
}
