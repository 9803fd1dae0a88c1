package catalog

// LastID returns the highest ID that has been given to a version or a configuration.
func (c *Catalog) LastID() int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.lastID
}

// HasAllKeys reports whether every key that has ever existed still has a version. It is false if that is unknown.
// IDs have no gaps, and a key counts its versions, also the pruned ones. So a key that has left the history shows as surplus IDs.
func (c *Catalog) HasAllKeys() bool {
	c.mu.RLock()
	configs := c.unordered()
	surplus := c.lastID
	c.mu.RUnlock()
	for _, config := range configs {
		if config.Followed { // the primary site may have lost keys before the first copy
			return false
		}
		surplus -= config.last + config.bases().Taken
		for i, v := range config.Versions {
			if i == 0 || v.ConfigID != config.Versions[i-1].ConfigID {
				surplus--
			}
		}
	}
	const idsOfDeletedKey = 3 // its own, and those of two versions
	return surplus >= 0 && surplus < idsOfDeletedKey
}
