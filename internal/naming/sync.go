package naming

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// A step is what a change of the registry is about to do with the data of this member. That data may be outdated,
// because a member learns of a commit a little later than the client that made it.
type step uint8

const (
	answering        step = iota // run a request that the data may cause to be refused
	comparing                    // store only what differs from the data
	removingListed               // remove what the data has
	removingMissing              // remove what another member may just have registered
	registeringInNew             // register in a service that another member may just have created
)

// removing returns the step of a removal. found reports whether this member has what is to be removed.
func removing(found bool) step {
	if found {
		return removingListed
	}
	return removingMissing
}

// syncBefore decides for all changes of the registry whether this member catches up, and how long it tries. Callers
// only name their next step, and read the data afterwards.
//
// Clients register ephemeral instances, and deregister the listed ones, without a leader. So the steps of those requests
// do not wait for one.
func (c *Core) syncBefore(ctx context.Context, next step) error {
	switch next {
	case comparing, removingMissing:
		return c.Sync(ctx)
	case answering, registeringInNew:
		return c.trySync(ctx)
	case removingListed:
	}
	return nil
}

// syncTimeout limits [Core.Sync]. A durable change waits as long for its commit.
const syncTimeout = 10 * time.Second

// Attempt runs a request that reads stored data and changes it, after a short try to catch up. request reports
// whether it has ended in a refusal that the data may have caused, such as "not found".
//
// request also runs if the member cannot catch up, because some changes need no leader. Attempt then returns an
// Unavailable error for a refusal. The caller must answer with that error, so that the client tries another member.
func (c *Core) Attempt(ctx context.Context, request func() (refused bool)) error {
	behind := c.syncBefore(ctx, answering)
	refused := request()
	if !refused {
		return nil
	}
	return behind
}

// Sync waits until this member has the changes that other members have acknowledged. It fails like a durable change,
// for example without a leader. It is for reads; changes call [Core.syncBefore].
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

// ServiceToRegisterIn is [Core.Service] for a registration that depends on the settings of its service, as in 0.9.
// It tries to catch up before it returns nil, because another member may just have created the service.
func (c *Core) ServiceToRegisterIn(ctx context.Context, key registry.ServiceKey) *registry.View {
	if c.Service(key) == nil {
		_ = c.syncBefore(ctx, registeringInNew) // a registration needs no leader
	}
	return c.Service(key)
}

// trySync is like [Core.Sync], but gives up at once without a leader, and soon if commits are slow.
func (c *Core) trySync(ctx context.Context) error {
	if c.replica == nil {
		return nil
	}
	if !c.replica.HasLeader() {
		return command.Refusal(command.Unavailable, "", "",
			phrase.New("no-leader", "this member has no leader, so it cannot know whether its data is current; try another member",
				"集群当前没有 Leader，请稍后重试。"))
	}
	ctx, cancel := context.WithTimeout(ctx, CommitTimeout)
	defer cancel()
	if c.syncLog(ctx) != nil {
		return command.Refusal(command.Unavailable, "", "",
			phrase.New("busy", "this member has not caught up with the cluster in time; try again, or try another member",
				"服务端繁忙或正在停止，请稍后重试。"))
	}
	return nil
}
