package consensus

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// TestCrashedLeaderIsReplaced ends the leader's process several times, in virtual time. Another
// member must have stored a change within two seconds.
func TestCrashedLeaderIsReplaced(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		for round := range 5 {
			time.Sleep(10*time.Second + time.Duration(round)*37*time.Millisecond)
			leader := c.leader()
			begun := time.Now()
			leader.cluster.stop(errors.New("the process was killed"))
			_ = leader.ended()
			delete(c.members, leader.cfg.ID)
			for _, m := range c.members {
				m.propose(t, "after a crash")
			}
			took := time.Since(begun)
			t.Logf("round %d: %v", round, took)
			if took > 2*time.Second {
				t.Errorf("round %d: the first change was stored %v after the crash, want at most 2 s", round, took)
			}
			c.start(c.configs[leader.cfg.ID])
			until(t, "the member is ready again", c.members[leader.cfg.ID].isReady)
		}
		c.agree("after a crash", 10)
	})
}

// TestSlowLeaderCausesNoHandshakes delays the leader's messages to one follower again and again.
func TestSlowLeaderCausesNoHandshakes(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		var dials atomic.Int32
		c.formWith(func(cfg *Config) {
			network := cfg.Cluster.Network
			cfg.Cluster.Network = named{network.Listen, func(ctx context.Context, address string) (net.Conn, error) {
				dials.Add(1)
				return network.Dial(ctx, address)
			}}
		})
		leader := c.leader().cfg.ID
		follower := "a"
		if leader == follower {
			follower = "b"
		}
		stall := func(times int) {
			for range times {
				restore := c.net.Drop(func(from, to string) bool { return from == at(leader) && to == at(follower) })
				time.Sleep(1500 * time.Millisecond)
				restore()
				time.Sleep(time.Second)
			}
		}
		stall(10) // fills the pools of connections
		dials.Store(0)
		stall(20)
		if n := dials.Load(); n > 5 {
			t.Errorf("20 delays caused %d new connections, want at most 5", n)
		}
	})
}

// TestLastMemberStopsAtOnce: a leader must not wait for a stopped member to take over.
func TestLastMemberStopsAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		leader := c.leader()
		for _, m := range c.members {
			if m != leader {
				_ = m.stop()
			}
		}
		leader.cluster.raft.Load().Barrier(0) // an entry that the others lack
		time.Sleep(10 * time.Millisecond)
		begun := time.Now()
		_ = leader.stop()
		if took := time.Since(begun); took > heartbeat/4 {
			t.Errorf("the stop took %v, want at most %v", took, heartbeat/4)
		}
	})
}

// TestStoppingLeaderHandsOver: the other members need not wait for an election timeout.
func TestStoppingLeaderHandsOver(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		time.Sleep(5 * time.Second)
		leader := c.leader()
		begun := time.Now()
		_ = leader.stop()
		delete(c.members, leader.cfg.ID)
		c.leader().propose(t, "x")
		if took := time.Since(begun); took > heartbeat/2 {
			t.Errorf("the first change was stored after %v, want at most %v", took, heartbeat/2)
		}
	})
}

// TestStoppingLeaderSkipsAMemberThatHasJustStopped is like scaling from five pods to three. The other member has all entries.
func TestStoppingLeaderSkipsAMemberThatHasJustStopped(t *testing.T) {
	for _, isAddressGone := range []bool{false, true} {
		for other := range 4 {
			t.Run(fmt.Sprintf("gone=%v/follower=%d", isAddressGone, other), func(t *testing.T) {
				bubble(t, func(t *testing.T, c *trio) {
					leader, followers := c.formVoters("a", "b", "c", "d", "e")
					time.Sleep(5 * time.Second)
					if isAddressGone {
						defer c.net.Drop(func(_, to string) bool { return to == at(followers[other].cfg.ID) })()
					}
					c.halt(followers[other])
					begun := time.Now()
					delete(c.members, leader.cfg.ID)
					var stopping sync.WaitGroup // the stop also waits for calls to the address that has gone
					defer stopping.Wait()
					stopping.Go(func() { _ = leader.stop() })
					c.leader().propose(t, "x")
					if took := time.Since(begun); took > heartbeat/2 {
						t.Errorf("the first change was stored after %v, want at most %v", took, heartbeat/2)
					}
				})
			})
		}
	}
}

// TestStoppingLeaderPrefersTheLongestLog: a nearby member connects sooner than a distant one, but lacks the last entry.
func TestStoppingLeaderPrefersTheLongestLog(t *testing.T) {
	for near := range 2 {
		t.Run(fmt.Sprint("follower=", near), func(t *testing.T) {
			bubble(t, func(t *testing.T, c *trio) {
				leader, followers := c.formVoters("a", "b", "c")
				distant := followers[1-near].cfg.ID
				defer c.net.Delay(60*time.Millisecond, func(from, to string) bool { return from == at(distant) || to == at(distant) })()
				defer c.net.Throttle(50_000, func(_, to string) bool { return to == at(followers[near].cfg.ID) })()
				leader.propose(t, strings.Repeat("x", 200_000))
				if got := leader.cluster.successors(); len(got) != 2 || string(got[0].ID) != distant {
					t.Errorf("the successors are %v, want two with %s first", got, distant)
				}
			})
		})
	}
}

func TestLeaderWaitsOnlyForMembersThatCanAnswer(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		c.halt(followers[0])
		if len(leader.cluster.successors()) > 0 {
			t.Error("one of three voters is taken for a majority that can elect a successor")
		}
		sender := transport{cluster: leader.cluster, disk: leader.disk}
		term := leader.LeaderTerm()
		if !sender.pause(raft.ServerID(followers[0].cfg.ID), term) || sender.pause("removed", term) {
			t.Error("the leader must keep calling a member that is down, and none that was removed")
		}
	})
}
