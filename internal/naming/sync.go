package naming

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// A member learns of a commit a little later than the client that made it. So its data may be outdated, and it must
// catch up before it bases an answer on that data. This file has the rules for all changes of the registry:
//
//	the member is about to     it catches up                     if that fails                        function
//	refuse a change            before the request                it answers Unavailable instead       Attempt
//	store what differs         before it compares                the change fails                     Sync
//	remove something           if it finds nothing               the change fails                     syncIfMissing
//	register                   only for the settings of a        it registers as in a new service     ServiceToRegisterIn
//	                           service that it does not know
//
// Only the second row always needs a leader. So clients can register and deregister ephemeral instances without one.

// syncTimeout limits [Core.Sync]. A durable change waits as long for its commit.
const syncTimeout = 10 * time.Second

// Attempt runs a request that reads stored data and changes it, after a short try to catch up. request reports
// whether it has ended in a refusal that the data may have caused, such as "not found".
//
// request also runs if the member cannot catch up, because some changes need no leader. Attempt then returns an
// Unavailable error for a refusal. The caller must answer with that error, so that the client tries another member.
func (c *Core) Attempt(ctx context.Context, request func() (refused bool)) error {
	behind := c.trySync(ctx)
	refused := request()
	if !refused {
		return nil
	}
	return behind
}

// Sync waits until this member has the changes that other members have acknowledged. It fails like a durable change,
// for example without a leader.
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

// syncIfMissing is [Core.Sync] before a removal. found reports whether this member has what is to be removed. If
// not, another member may just have registered it, and the caller must look again.
func (c *Core) syncIfMissing(ctx context.Context, found bool) error {
	if found {
		return nil
	}
	return c.Sync(ctx)
}

// ServiceToRegisterIn is [Core.Service] for a registration that depends on the settings of its service, as in 0.9.
// It tries to catch up before it returns nil, because another member may just have created the service.
func (c *Core) ServiceToRegisterIn(ctx context.Context, key registry.ServiceKey) *registry.View {
	if c.Service(key) == nil {
		_ = c.trySync(ctx) // a registration needs no leader
	}
	return c.Service(key)
}

// trySync is like [Core.Sync], but gives up at once without a leader, and soon if commits are slow.
func (c *Core) trySync(ctx context.Context) error {
	if c.replica == nil {
		return nil
	}
	if !c.replica.log.HasLeader() {
		return command.Refusal(command.Unavailable, "", "",
			phrase.New("no-leader", "this member has no leader, so it cannot know whether its data is current; try another member"))
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if c.syncLog(ctx) != nil {
		return command.Refusal(command.Unavailable, "", "",
			phrase.New("busy", "this member has not caught up with the cluster in time; try again, or try another member"))
	}
	return nil
}
