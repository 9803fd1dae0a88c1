package configs

import "github.com/rollcall-registry/rollcall/internal/configs/catalog"

// WasDeleted is [catalog.Catalog.WasDeleted].
func (s *State) WasDeleted(key catalog.Key) (wasDeleted, remembersAny bool) {
	return s.catalog.WasDeleted(key)
}
