package consensus

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestLeaderThatNotAllReach cuts the link between the leader and another member. The third
// member, which reaches both, must become the leader, so that all get the changes.
func TestLeaderThatNotAllReach(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.form()
		leader := c.leader()
		var cut *running
		for _, m := range c.members {
			if m != leader {
				cut = m
			}
		}
		c.net.Cut(leader.cluster.address, cut.cluster.address)
		began := time.Now()
		until(t, "the member without contact has a leader", func() bool {
			return time.Since(began) > 3*time.Second && cut.Leader() != ""
		})
		if now := c.leader(); now == leader || now == cut {
			t.Errorf("the leader is %s, want the member that reaches the others", now.cluster.cfg.ID)
		}
		if _, err := cut.Propose(t.Context(), []byte("x")); err != nil {
			t.Errorf("a change through the member: %v", err)
		}
		c.agree("x", 1)
	})
}

func TestOnlyALastingDetourMovesTheLeadership(t *testing.T) {
	// Each letter is a second with a direct report, a relayed one, or none.
	for reports, want := range map[string]bool{
		"rrrrr":     true,
		"rrrr":      false,
		"rrrdrrr":   false,
		"rrr---rr":  false,
		"rrrrrr---": false,
	} {
		synctest.Test(t, func(t *testing.T) {
			var c cluster
			for _, way := range reports {
				if way != '-' {
					c.noteRoute(&report{Member: Member{ID: "b"}, Relayed: way == 'r'}, "c")
				}
				time.Sleep(time.Second)
			}
			if _, _, got := c.longestDetour(); got != want {
				t.Errorf("after the reports %q, the leader hands over: %v", reports, got)
			}
		})
	}
}

func TestLeaderStaysWhileAMinorityIsDown(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		term := leader.LeaderTerm()
		c.halt(followers[0])
		time.Sleep(silentAfter + 2*maxUnreported*watchEvery)
		if now := leader.LeaderTerm(); now != term {
			t.Errorf("the leader of term %d leads term %d now", term, now)
		}
	})
}
