package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

func registerAt(at command.Instant) []registry.Command {
	return []registry.Command{&registry.Register{Meta: registry.Meta{At: at}, Service: ordersKey(), Instance: ordersInstance()}}
}

func TestDecisionOfFormerLeaderIsDropped(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		term := c.leader.link.LeaderTerm()
		handOver := func(from, to *testNode) {
			t.Helper()
			if err := from.log.HandOverTo(to.id); err != nil {
				t.Fatal(err)
			}
			c.await("the leadership has moved", 10*time.Second, func() bool { return to.link.IsLeader() && from.link.Leader() == to.id })
		}
		wantDropped := func(when string) {
			t.Helper()
			err := c.leader.link.Propose(t.Context(), term, registerAt(c.leader.clock.Now()))
			if !errors.Is(err, consensus.ErrNoLeader) || c.leader.lists() {
				t.Errorf("%s: Propose = %v, applied: %v, want ErrNoLeader and no change", when, err, c.leader.lists())
			}
		}
		handOver(c.leader, c.first)
		wantDropped("as a follower")
		handOver(c.first, c.leader)
		wantDropped("as the leader of a later term")

		err := c.leader.link.Propose(t.Context(), c.leader.link.LeaderTerm(), registerAt(c.leader.clock.Now()))
		if err != nil || !c.leader.lists() {
			t.Errorf("in the current term: Propose = %v, applied: %v", err, c.leader.lists())
		}
	})
}

// SDKs would ignore all later lists of a service whose revision is in the future.
func TestChangesAreNotDatedAfterTheClusterTime(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		fast := c.first.clock.Now()
		fast.Wall += time.Hour.Milliseconds()
		if result := c.first.link.ProposeAll(t.Context(), registerAt(fast))[0]; result.Pending || result.Err != nil {
			t.Fatalf("ProposeAll = %+v", result)
		}
		if ahead := c.first.store.HighestRevision() - c.first.clock.Now().Wall; ahead > 1000 {
			t.Errorf("the revision is %d ms ahead of the cluster's time", ahead)
		}
	})
}

func TestMemberWithoutClusterTimeProposesNothing(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		// The time of this link is never synchronized, as after a start without a leader.
		link := NewLink(c.first.id, c.first.log, c.first.store, c.first.clock, 3, c.first.logger)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if result := link.ProposeAll(ctx, registerAt(c.first.clock.Now()))[0]; !result.Pending || c.first.lists() {
			t.Errorf("ProposeAll = %+v, applied: %v, want a pending result and no change", result, c.first.lists())
		}
		_, err := link.ClusterTime(t.Context())
		if refusal, ok := errors.AsType[*command.Error](err); !ok || refusal.Code != command.Unavailable {
			t.Errorf("ClusterTime = %v, want a refusal with the code Unavailable", err)
		}
	})
}

func TestLinkDescribesMembers(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		c.first.drainItself()
		for i, m := range c.leader.link.Members() {
			n := c.nodes[i]
			want := Member{Run: n.link.Self(), Self: n == c.leader, Drained: n == c.first, Seen: m.Seen, Follows: n != c.leader}
			if m != want || time.Since(m.Seen) > memberSilent {
				t.Errorf("member %s is %+v, want %+v with a recent report", n.id, m, want)
			}
		}
	})
}
