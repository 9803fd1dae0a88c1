package naming

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Marks returns the marks of maintenance, sorted by address.
func (c *Core) Marks() []*registry.Mark { return c.store.Marks() }

// MarkOf returns the mark that covers an instance, or nil; see [registry.Store.MarkOf].
func (c *Core) MarkOf(key registry.ServiceKey, i *registry.Instance) *registry.Mark {
	return c.store.MarkOf(key, i)
}

// OutOfTraffic is [registry.Store.OutOfTraffic].
func (c *Core) OutOfTraffic() []registry.Excluded { return c.store.OutOfTraffic() }

// WallTime returns the time that a command gets if it is proposed now.
func (c *Core) WallTime(ctx context.Context) (int64, error) {
	now := c.clock.Now().Wall
	if c.clusterTime == nil {
		return now, nil
	}
	agreed, err := c.clusterTime(ctx)
	return min(now, agreed.Wall), err
}

// EndOverdueDrains ends the drains and marks of a standalone server whose time limit has passed.
func (c *Core) EndOverdueDrains(ctx context.Context) error {
	for _, cmd := range c.drains.Overdue(c.store, c.clock.Now()) {
		if err := c.propose(ctx, cmd); err != nil {
			return err
		}
	}
	return nil
}
