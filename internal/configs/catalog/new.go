package catalog

// IsNew reports whether the catalog has never had a configuration.
func (c *Catalog) IsNew() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.lastID == 0
}
