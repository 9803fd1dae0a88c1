package consensus

import (
	"testing"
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
