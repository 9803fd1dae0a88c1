package catalog

import (
	"cmp"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/deletions"
)

// importSource is the [Author.Source] of `rollcall import` and the mirror.
const importSource = "rollcall-import"

func (k Key) fingerprint() deletions.Fingerprint { return deletions.Of(k.Namespace, k.Group, k.DataID) }

// WasDeleted reports whether somebody had deleted a key before it left the history. remembersAny is false if that
// is true of no key. Deletions by an import or a mirror do not count, because they only follow another server.
func (c *Catalog) WasDeleted(key Key) (wasDeleted, remembersAny bool) {
	c.mu.RLock()
	list := c.deleted
	c.mu.RUnlock()
	return list.Has(key.Canonical().fingerprint()), len(list) > 0
}

// rememberDeleted records the keys whose last versions have just been pruned. The caller holds the lock.
func (s *state) rememberDeleted(gone []*Config) {
	if !s.converted { // members of v1.4 would differ
		return
	}
	slices.SortFunc(gone, func(a, b *Config) int { return cmp.Compare(a.Newest().ID, b.Newest().ID) })
	var added []deletions.Fingerprint
	for _, c := range gone {
		if author := c.Newest().Author(); author.Source != importSource && author.API != expiryAPI {
			added = append(added, c.Key.fingerprint())
		}
	}
	s.deleted = s.deleted.With(added...)
}
