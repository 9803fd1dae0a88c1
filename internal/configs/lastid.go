package configs

// LastID returns the highest ID of a version; see [Store.Owner]. It does not sync.
func (s *Store) LastID() int64 { return s.catalog.LastID() }
