package configs

// IsNew reports whether the store has never had a configuration. It does not sync.
func (s *Store) IsNew() bool { return s.catalog.IsNew() }
