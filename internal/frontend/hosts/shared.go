package hosts

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The SDKs for Java and Rust compare only the last entry of each address before they call their listeners. They would
// miss that an earlier entry has come, changed or gone. So in their lists, the ID of the last entry ends with a checksum
// of the earlier ones. That depends on nothing but the list, and so it works whatever list the SDK had before.

// markShared returns the entries of a selection, with that checksum in the last entry of each address that has several.
// An ID that the client has chosen or asked for stays as it is.
func markShared(sel *registry.Selection, grouped string) []*registry.Instance {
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
		if len(entries) == 1 || !hasComputedID(marked[last], grouped) {
			continue
		}
		earlier = earlier[:0]
		for _, n := range entries[:len(entries)-1] {
			earlier = Append(earlier, marked[n], sel.Healthy(marked[n]), grouped)
		}
		marked[last] = withID(marked[last], fmt.Sprintf("%s#%08x", marked[last].ID(grouped), crc32.ChecksumIEEE(earlier)))
	}
	return marked
}

// hasComputedID reports whether the ID of an entry consists of its address and a name. Clients differ in that name.
func hasComputedID(entry *registry.Instance, grouped string) bool {
	return strings.HasPrefix(entry.ID(grouped), fmt.Sprintf("%s#%d#", entry.IP, entry.Port))
}

// withID returns a copy of an entry with another ID.
func withID(entry *registry.Instance, id string) *registry.Instance {
	rare := *cmp.Or(entry.Rare, &registry.Rare{})
	rare.ID = id
	changed := *entry
	changed.Rare = &rare
	changed.HideID = false
	return &changed
}
