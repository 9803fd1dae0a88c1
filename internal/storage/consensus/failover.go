package consensus

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/sleep"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

const (
	// crashCheck is the minimum pause between two checks for a crashed leader.
	crashCheck = 50 * time.Millisecond
	// candidateGap separates the elections of different members. It exceeds the time
	// between two heartbeats, by which members differ in when they last heard the leader.
	candidateGap = 150 * time.Millisecond
)

// replaceCrashedLeader starts an election about a second after the leader's process has
// ended. The library waits for up to three seconds, because a leader on a busy machine may
// only be slow. If the leader's address refuses connections, it is certainly not.
func (c *cluster) replaceCrashedLeader(ctx context.Context, n *node) {
	for {
		wait := heartbeat + c.candidateDelay() - time.Since(n.raft.LastContact())
		if !sleep.For(ctx, max(wait, crashCheck)) {
			return
		}
		leader := c.silentLeader(n.raft)
		if leader == "" || time.Since(n.raft.LastContact()) < heartbeat+c.candidateDelay() || !c.refuses(ctx, leader) {
			continue
		}
		c.log.Info("the process of the leader has ended", "member", leader)
		if err := n.campaign(); err != nil {
			c.log.Warn("cannot start an election", "err", err)
		}
	}
}

// silentLeader returns the ID of the leader that this member follows; empty if there is none.
func (c *cluster) silentLeader(r *raft.Raft) string {
	if r.State() != raft.Follower {
		return ""
	}
	_, leader := r.LeaderWithID()
	return string(leader)
}

// candidateDelay returns how much later than the first voter this one starts an election.
// Members that start one at the same time would vote for themselves.
func (c *cluster) candidateDelay() time.Duration {
	servers, err := c.configuration()
	if err != nil {
		return 0
	}
	_, leader := c.raft.Load().LeaderWithID()
	var before int
	for _, s := range voters(servers) {
		if s.ID != leader && string(s.ID) < c.cfg.ID {
			before++
		}
	}
	return time.Duration(before) * candidateGap
}

// refuses reports whether nothing listens at the address of a member, or another server does.
func (c *cluster) refuses(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, heartbeat/2)
	defer cancel()
	conn, err := c.dial(ctx, id)
	if err == nil {
		_ = conn.Close()
	}
	_, replaced := errors.AsType[*peer.WrongMemberError](err)
	return replaced || errors.Is(err, syscall.ECONNREFUSED)
}
