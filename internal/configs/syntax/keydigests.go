package syntax

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Digests returns the keys of a content by their [KeyID], or nil if [ReadKeys] cannot read them. Comments, quotes and the
// order of keys do not change a digest. It needs at most [KeysCost].
func Digests(typ, dataID, content string) catalog.Keys {
	f, err := ReadKeys(typ, dataID, content)
	if err != nil {
		return nil
	}
	slices.SortStableFunc(f.entries, func(a, b entry) int { return cmp.Compare(a.id, b.id) })
	keys := catalog.Keys{}
	for i := range f.entries {
		e := &f.entries[i]
		var tag string // tells the text "1" from the number
		if e.yaml.node != nil {
			tag = e.yaml.node.ShortTag()
		}
		id := keyOf(e.id)
		sum := sha256.Sum256(fmt.Appendf(nil, "%x %d %q %t %q %s", keys[id].Sum, e.document, StrictID(e.name), e.rewritten, tag, e.value))
		keys[id] = catalog.KeyValue{Name: keyOf(e.name), Sum: sum}
	}
	return keys
}
