package naming

import "github.com/rollcall-registry/rollcall/internal/naming/registry"

// listByRevision dates a list as members of v0.7.0 do, so that subscribers can move to them: by its revision, or by
// the clock if the service does not exist. Remove in v0.9.0.
func (c *Core) listByRevision(key registry.ServiceKey) registry.List {
	list := c.store.List(key, 0)
	if list.View == nil && c.dates.KnowsTime() {
		return c.store.List(key, c.clock.Now().RevisionTime()-1)
	}
	return list
}
