package catalog_test

import (
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

func TestDeletionOutlastsTheHistory(t *testing.T) {
	for name, tt := range map[string]struct {
		write catalog.Write
		want  bool
	}{
		"by a person":             {catalog.Write{}, true},
		"by a mirror":             {catalog.Write{Author: catalog.Author{Source: opsv1.ImportSource}}, false},
		"beside a member of v1.4": {catalog.Write{Format8: true}, false},
	} {
		c, key := catalog.New(), catalog.Key{Group: "g", DataID: "a"}
		tt.write.Changes = []catalog.Change{{Key: key, Content: "x"}, {Key: key, Action: catalog.Delete}}
		mustApply(t, c, &tt.write)
		mustApply(t, c, &catalog.Prune{Before: 1, Strict: true})
		for _, c := range []*catalog.Catalog{c, reopened(t, c)} {
			got, _ := c.WasDeleted(key)
			other, _ := c.WasDeleted(catalog.Key{Group: "g", DataID: "b"})
			if c.Get(key) != nil || got != tt.want || other {
				t.Errorf("%s: the key is %v, and counts as deleted: %t; another one: %t", name, c.Get(key), got, other)
			}
		}
	}
}
