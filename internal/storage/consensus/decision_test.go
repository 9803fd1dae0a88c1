package consensus

import (
	"context"
	"errors"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// isolate cuts all links of a member and returns the other members.
func (c *trio) isolate(m *running) (rest []*running) {
	for _, other := range c.followersOf(m) {
		c.net.Cut(m.cfg.Cluster.Listen, other.cfg.Cluster.Listen)
		rest = append(rest, other)
	}
	return rest
}

// followersOf returns all other members.
func (c *trio) followersOf(m *running) (rest []*running) {
	for _, other := range c.members {
		if other != m {
			rest = append(rest, other)
		}
	}
	return rest
}

func TestDecisionsEndWithTheirTerm(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		old := c.leader()
		term := old.LeaderTerm()
		const many = 2*maxBatchCommands + 1
		for i, p := range old.ProposeAsLeader(t.Context(), term, slices.Repeat([][]byte{[]byte("in time")}, many)...) {
			if p.Err != nil || p.Result != uint64(i+1) {
				t.Fatalf("decision %d = %+v", i, p)
			}
		}
		rest := c.isolate(old)
		if p := old.ProposeAsLeader(t.Context(), term, []byte("late"))[0]; !errors.Is(p.Err, ErrUncertain) {
			t.Errorf("decision of a leader that is cut off = %+v, want ErrUncertain", p)
		}
		rest[0].propose(t, "successor")
		c.net.HealAll()
		c.agree("successor", 1)
		for range 20 { // also when it leads again
			if p := old.ProposeAsLeader(t.Context(), term, []byte("late"))[0]; !errors.Is(p.Err, ErrDeposed) {
				t.Fatalf("decision of an ended term = %+v, want ErrDeposed", p)
			}
			c.leader().HandOver()
			time.Sleep(time.Second)
		}
		next := c.leader()
		if p := next.ProposeAsLeader(t.Context(), next.LeaderTerm(), []byte("in time"))[0]; p.Err != nil {
			t.Error(p.Err)
		}
		c.agree("in time", many+1)
		c.agree("late", 0)
	})
}

func TestSyncSeesAcknowledgedChanges(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		leader := c.leader()
		reader := c.followersOf(leader)[0]
		for round := range uint64(3) {
			c.isolate(reader)
			var early sync.WaitGroup
			early.Go(func() { _ = reader.Sync(t.Context()) }) // under way before the change
			time.Sleep(10 * time.Millisecond)
			leader.propose(t, "x")
			before := leader.Stats().Last
			var readers sync.WaitGroup
			for range 2000 {
				readers.Go(func() {
					if err := reader.Sync(t.Context()); err != nil || reader.state.count("x") != round+1 {
						t.Errorf("Sync = %v with %d changes, want %d", err, reader.state.count("x"), round+1)
					}
				})
			}
			time.Sleep(10 * time.Millisecond)
			c.net.HealAll()
			readers.Wait()
			early.Wait()
			if entries := leader.Stats().Last - before; entries > 0 {
				t.Errorf("2,000 callers took %d entries", entries)
			}
		}
		if total := reader.state.total(); total != 3 {
			t.Errorf("the state machine got %d commands, want 3", total)
		}
		c.isolate(reader)
		short, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := reader.Sync(short); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Sync with a deadline = %v", err)
		}
		if err := reader.Sync(t.Context()); !errors.Is(err, ErrNoLeader) {
			t.Errorf("Sync without a leader = %v, want ErrNoLeader", err)
		}
		c.net.HealAll()
	})
}

func TestDecisionErrorsTellWhetherItMayTakeEffect(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		term := leader.LeaderTerm()
		if own := followers[0].LeaderTerm(); own != 0 {
			t.Errorf("a follower leads in term %d", own)
		}
		if p := followers[0].ProposeAsLeader(t.Context(), term, []byte("refused"))[0]; !errors.Is(p.Err, ErrDeposed) {
			t.Errorf("a decision of a follower = %+v, want ErrDeposed", p)
		}
		if p := leader.ProposeAsLeader(t.Context(), term, []byte("refused"), make([]byte, MaxCommand+1))[0]; !errors.Is(p.Err, ErrTooLarge) {
			t.Errorf("a decision with a command above MaxCommand = %+v, want ErrTooLarge", p)
		}
		c.isolate(leader)
		for _, step := range []struct {
			command   string
			uncertain bool
		}{{"appended", true}, {"refused", false}} { // the second waits for the first
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			err := leader.ProposeAsLeader(ctx, term, []byte(step.command))[0].Err
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrUncertain) != step.uncertain {
				t.Errorf("the %s decision fails with %v, want a timeout that is uncertain: %v", step.command, err, step.uncertain)
			}
		}
		c.net.HealAll()
		c.agree("appended", 1)
		c.agree("refused", 0)
	})
}

func TestLeaderWithAFailingDiskDecidesNothing(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader := c.start(c.config("a"))
		until(t, "the member is ready", leader.isReady)
		synctest.Wait()
		leader.disk.set(writesEntries, syscall.EIO)
		if leader.IsLeader() || leader.LeaderTerm() != 0 {
			t.Errorf("IsLeader = %v, LeaderTerm = %d", leader.IsLeader(), leader.LeaderTerm())
		}
	})
}
