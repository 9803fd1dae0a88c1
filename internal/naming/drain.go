package naming

import (
	"context"
	"time"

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

// limitAfter returns the time limit of a drain or mark that lasts for d; 0 if d is 0.
func limitAfter(since int64, d time.Duration) int64 {
	if d == 0 {
		return 0
	}
	return since + d.Milliseconds()
}

// wallTime returns the time that a command gets if it is proposed now.
func (c *Core) wallTime(ctx context.Context) (int64, error) {
	now := c.clock.Now().Wall
	if c.clusterTime == nil {
		return now, nil
	}
	agreed, err := c.clusterTime(ctx)
	return min(now, agreed.Wall), err
}

// drainedSince returns when an instance was taken out of traffic, and false if it was not.
func (c *Core) drainedSince(key registry.ServiceKey, i *registry.Instance) (since int64, ok bool) {
	o, _ := c.store.Override(key, i.Key())
	mark := c.store.MarkOf(key, i)
	switch {
	case o.Drain != nil && mark != nil:
		return min(o.Drain.Since, mark.Since), true
	case o.Drain != nil:
		return o.Drain.Since, true
	case mark != nil:
		return mark.Since, true
	default:
		return 0, false
	}
}

// endOverdueDrains ends the drains and marks of a standalone server whose time limit has passed.
func (c *Core) endOverdueDrains(ctx context.Context) error {
	for _, cmd := range c.drains.Overdue(c.store, c.clock.Now()) {
		if err := c.propose(ctx, cmd); err != nil {
			return err
		}
	}
	return nil
}
