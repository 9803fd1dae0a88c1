package consensus

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// maxDelay is how long a broken disk of one member may delay changes on the others.
const maxDelay = 15 * time.Second

// TestHungDiskOfLeader lets the disk of the leader hang for a minute.
func TestHungDiskOfLeader(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		var hangs atomic.Pointer[string]
		release := make(chan struct{})
		for _, id := range []string{"a", "b", "c"} {
			cfg := c.config(id, at("a"), at("b"), at("c"))
			cfg.Cluster.Expect = 3
			cfg.OnWrite = func(int, time.Duration) {
				if on := hangs.Load(); on != nil && *on == id {
					<-release
				}
			}
			c.start(cfg)
		}
		for id, m := range c.members {
			until(t, id+" is ready", m.isReady)
		}
		old := c.leader()
		hangs.Store(&old.cfg.ID)
		for _, m := range c.members {
			if m == old {
				continue
			}
			begun := time.Now()
			m.propose(t, "x")
			if took := time.Since(begun); took > maxDelay {
				t.Errorf("a change took %v, want at most %v", took, maxDelay)
			}
		}
		if err := old.Health(); err == nil || !strings.Contains(err.Error(), "disk write has been stuck") {
			t.Errorf("Health of the member with the hung disk = %v", err)
		}
		time.Sleep(time.Minute)
		hangs.Store(nil)
		close(release)
		c.agree("x", 2)
	})
}

// TestSlowDiskOfLeader lets each write of the leader take a second. Another member must take
// over, so that changes are fast again.
func TestSlowDiskOfLeader(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		var slow atomic.Pointer[string]
		for _, id := range []string{"a", "b", "c"} {
			cfg := c.config(id, at("a"), at("b"), at("c"))
			cfg.Cluster.Expect = 3
			cfg.OnWrite = func(int, time.Duration) {
				if on := slow.Load(); on != nil && *on == id {
					time.Sleep(time.Second)
				}
			}
			c.start(cfg)
		}
		for id, m := range c.members {
			until(t, id+" is ready", m.isReady)
		}
		old := c.leader()
		slow.Store(&old.cfg.ID)
		other := c.members["a"]
		if other == old {
			other = c.members["b"]
		}
		for range 20 {
			other.propose(t, "x")
		}
		begun := time.Now()
		other.propose(t, "x")
		if took := time.Since(begun); took >= time.Second || old.IsLeader() {
			t.Errorf("after 20 changes another one takes %v, and the member with the slow disk leads: %t", took, old.IsLeader())
		}
		slow.Store(nil)
		c.agree("x", 21)
	})
}

// TestFullDiskOfMember lets the disks of each member in turn refuse to grow.
func TestFullDiskOfMember(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		large := strings.Repeat("x", 20_000) // a few fill the journal
		for n, id := range []string{"a", "b", "c"} {
			full := c.members[id]
			file := full.node.logs.file
			file.FailMoves(syscall.ENOSPC)
			for i := range 20 {
				for _, m := range c.members {
					if m == full {
						continue
					}
					begun := time.Now()
					m.propose(t, fmt.Sprint(n, i, large))
					if took := time.Since(begun); took > maxDelay {
						t.Errorf("a change took %v, want at most %v", took, maxDelay)
					}
				}
			}
			if err := full.Health(); err == nil || !strings.Contains(err.Error(), "free some space") {
				t.Errorf("Health of the member with the full disk = %v", err)
			}
			file.FailMoves(nil)
			for i := range 20 {
				c.agree(fmt.Sprint(n, i, large), 2)
			}
		}
	})
}

// TestLeaderWithFullDiskIsNotElectedAgain fills the disk of the leader. The term still fits on that disk, and the
// leader has all entries, so the others would vote for it.
func TestLeaderWithFullDiskIsNotElectedAgain(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		large := strings.Repeat("x", 20_000) // a few fill the journal
		for round := range 8 {
			full := c.leader()
			elected := make(chan raft.Observation, 1)
			observer := raft.NewObserver(elected, false, func(o *raft.Observation) bool { return o.Data == raft.Leader })
			full.node.raft.RegisterObserver(observer)
			full.node.logs.file.FailMoves(syscall.ENOSPC)
			other := c.members["a"]
			if other == full {
				other = c.members["b"]
			}
			last := ""
			for i := 0; full.Health() == nil; i++ {
				last = fmt.Sprint(round, i, large)
				other.propose(t, last)
			}
			if len(elected) > 0 {
				t.Errorf("round %d: the member with the full disk was elected again", round)
			}
			full.node.raft.DeregisterObserver(observer)
			full.node.logs.file.FailMoves(nil)
			c.agree(last, 1)
		}
	})
}

// TestAllDisksFull checks that the members elect a leader when there is space again, although the last write of each has failed.
func TestAllDisksFull(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		for _, m := range c.members {
			m.node.logs.file.FailMoves(syscall.ENOSPC)
		}
		large := strings.Repeat("x", 20_000)
		for _, m := range c.members {
			for i := 0; m.Health() == nil; i++ {
				if i == 100 {
					t.Fatalf("the disk of %s is not full", m.cfg.ID)
				}
				ctx, cancel := context.WithTimeout(t.Context(), maxDelay)
				_, _ = m.Propose(ctx, fmt.Append(nil, i, large)) // fails once the disks are full
				cancel()
			}
		}
		for _, m := range c.members {
			m.node.logs.file.FailMoves(nil)
		}
		// If all have just failed, none campaigns for pauseAfterFailedWrite, and a proposal waits only for electionTime.
		begun := time.Now()
		until(t, "a change is stored", func() bool {
			_, err := c.members["a"].Propose(t.Context(), []byte("space again"))
			if err != nil && !errors.Is(err, ErrNoLeader) {
				t.Fatalf("Propose = %v, want success or ErrNoLeader", err)
			}
			return err == nil
		})
		if took := time.Since(begun); took > maxDelay {
			t.Errorf("a change took %v, want at most %v", took, maxDelay)
		}
		c.agree("space again", 1)
	})
}
