package configs

import "github.com/rollcall-registry/rollcall/internal/configs/catalog"

// IsNew reports whether the store has never had a configuration. It does not sync.
func (s *Store) IsNew() bool { return s.catalog.IsNew() }

// leavesAlone reports whether the listeners of a key are told of no difference. A store that has never had a
// configuration has deleted none, so a listener's content is from another server or a lost disk, and may be its last copy.
// Reads still find nothing, because applications of a new installation ask for optional configurations.
func (s *State) leavesAlone(key catalog.Key) bool {
	return s.awaits(key) || s.catalog.IsNew() && !s.wasReplaced.Load()
}
