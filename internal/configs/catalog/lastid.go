package catalog

// LastID returns the highest ID that has been given to a version or a configuration.
func (c *Catalog) LastID() int64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.lastID
}
