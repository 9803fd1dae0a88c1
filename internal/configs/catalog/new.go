package catalog

// IsNew reports whether the catalog has never had a configuration. The parts of a write that was
// never committed do not count.
func (c *Catalog) IsNew() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.lastID <= usedWithoutKeys
}
