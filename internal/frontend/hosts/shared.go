package hosts

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The SDKs for Java and Rust compare only the last entry of each address before they call their listeners. They would
// miss that an earlier entry has come, changed or gone. So in their lists, the ID of the last entry ends with a checksum
// of the earlier ones. That depends on nothing but the view, and so it works whatever list the SDK had before.
//
// Sticky sessions end when an ID changes, so the checksum leaves out what the last entry shows anyway.

// markShared returns the entries of a selection, with that checksum in the last entry of each address that has several.
// An ID that the client has chosen or asked for stays as it is.
func markShared(sel *registry.Selection, view *registry.View) []*registry.Instance {
	type address struct {
		ip   string
		port int32
	}
	places := make(map[address][]int, len(sel.Instances))
	for n, entry := range sel.Instances {
		at := address{entry.IP, entry.Port}
		places[at] = append(places[at], n)
	}
	marked := slices.Clone(sel.Instances)
	var earlier []byte
	for _, entries := range places {
		last := entries[len(entries)-1]
		if len(entries) == 1 || !hasComputedID(marked[last], view.Grouped) {
			continue
		}
		earlier = earlier[:0]
		for _, n := range entries[:len(entries)-1] {
			hasSameHealth := sel.Healthy(marked[n]) == sel.Healthy(marked[last])
			earlier = Append(earlier, view.Registered(marked[n]), hasSameHealth, view.Grouped)
			if !hasSameOverride(view, marked[n], marked[last]) {
				earlier = Append(earlier, marked[n], hasSameHealth, view.Grouped)
			}
		}
		marked[last] = withChecksum(marked[last], view.Grouped, crc32.ChecksumIEEE(earlier))
	}
	return marked
}

// markAnswer returns the entries with one more checksum in the last computed ID. The Java SDK stores an answer that is older
// than its last list without calling its listeners. The first push then differs from that answer, and calls them.
func markAnswer(entries []*registry.Instance, grouped string) []*registry.Instance {
	marked := slices.Clone(entries)
	for n, entry := range slices.Backward(entries) {
		if hasComputedID(entry, grouped) {
			marked[n] = withChecksum(entry, grouped, 0)
			break
		}
	}
	return marked
}

// hasSameOverride reports whether an operator has changed an entry in the ways that last shows, and in no others.
func hasSameOverride(view *registry.View, entry, last *registry.Instance) bool {
	registered := view.Registered(entry)
	lastRegistered := view.Registered(last)
	if registered == entry && lastRegistered == last {
		return true
	}
	weight := registered.Weight
	if last.Weight != lastRegistered.Weight {
		weight = last.Weight
	}
	metadata := registered.Metadata.Map()
	changed := last.Metadata.Map()
	for key, before := range lastRegistered.Metadata.All() {
		if after, isShown := changed[key]; !isShown {
			delete(metadata, key)
		} else if after == before {
			delete(changed, key)
		}
	}
	maps.Copy(metadata, changed)
	return entry.Weight == weight && maps.Equal(entry.Metadata.Map(), metadata)
}

// hasComputedID reports whether the ID of an entry consists of its address, a cluster and a name. Clients differ in that name.
func hasComputedID(entry *registry.Instance, grouped string) bool {
	head, ok := cutName(entry.ID(grouped))
	return ok && strings.HasPrefix(head, fmt.Sprintf("%s#%d#", entry.IP, entry.Port))
}

// cutName returns an ID of the form IP#PORT#CLUSTER#NAME without the name. ok is false for other IDs.
func cutName(id string) (head string, ok bool) {
	_, rest, _ := strings.Cut(id, "#")
	port, rest, _ := strings.Cut(rest, "#")
	_, name, ok := strings.Cut(rest, "#")
	return id[:len(id)-len(name)], ok && strings.Trim(port, "0123456789") == ""
}

// TrimChecksums returns an ID without the checksums of lists. A client may register an entry that it has read from one.
// service is the name of its service, which may itself end like a checksum.
func TrimChecksums(id, service string) string {
	head, ok := cutName(id)
	for {
		end := len(id) - len("#01234567")
		hasChecksum := ok && end >= len(head) && strings.TrimRight(id[end:], "0123456789abcdef") == "#"
		if !hasChecksum || strings.HasSuffix(id, "@@"+service) {
			return id
		}
		id = id[:end]
	}
}

// withChecksum returns a copy of an entry whose ID ends with sum.
func withChecksum(entry *registry.Instance, grouped string, sum uint32) *registry.Instance {
	rare := *cmp.Or(entry.Rare, &registry.Rare{})
	rare.ID = fmt.Sprintf("%s#%08x", entry.ID(grouped), sum)
	changed := *entry
	changed.Rare = &rare
	changed.HideID = false
	return &changed
}
