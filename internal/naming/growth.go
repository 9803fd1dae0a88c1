package naming

import "github.com/rollcall-registry/rollcall/internal/naming/registry"

// admitGrowth returns an error if the server has no memory for more data.
func (c *Core) admitGrowth() error { return c.hooks.CheckGrowth() }

// admitMetadata checks metadata that replaces other metadata.
func (c *Core) admitMetadata(before, after registry.Metadata) error {
	if err := c.limits().CheckMetadata(after); err != nil || len(after) <= len(before) {
		return err
	}
	return c.admitGrowth()
}

// admitReplacement checks the registration of an instance that exists. A full server accepts it
// unless its metadata grows, because clients register again after each reconnect.
func (c *Core) admitReplacement(service registry.ServiceKey, i *registry.Instance) error {
	full := c.admitGrowth()
	if full == nil {
		return nil
	}
	if existing := c.instance(service, i.Key()); existing != nil && metadataSize(*i) <= metadataSize(*existing) {
		return nil
	}
	return full
}

// metadataSize returns the bytes of metadata in all entries of an instance. It takes a copy, because the iterator
// would move every registration to the heap.
func metadataSize(i registry.Instance) (size int) {
	for entry := range i.Entries() {
		size += len(entry.Metadata)
	}
	return size
}
