package naming

import (
	"context"
	"time"
)

// syncTimeout limits [Core.Sync]. A durable change waits as long for its commit.
const syncTimeout = 10 * time.Second

// Sync waits until this member has the changes that other members have acknowledged. It fails like a durable change,
// for example without a leader. A member must call it before it concludes that a change is not needed: otherwise a
// deregistration, for example, may find nothing to remove and succeed.
func (c *Core) Sync(ctx context.Context) error {
	if c.replica == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	if err := c.syncLog(ctx); err != nil {
		return c.unavailable(err)
	}
	return nil
}

// TrySync is [Core.Sync] for callers that do not know yet whether their change needs a leader. Without a leader, or if
// commits are slow, it gives up, because clients must still be able to deregister ephemeral instances.
func (c *Core) TrySync(ctx context.Context) {
	if c.replica == nil || !c.replica.log.HasLeader() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	_ = c.syncLog(ctx) // a change that needs a leader then reports the same fault
}
