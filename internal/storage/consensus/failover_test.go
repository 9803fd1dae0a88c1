package consensus

import (
	"errors"
	"testing"
	"time"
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
