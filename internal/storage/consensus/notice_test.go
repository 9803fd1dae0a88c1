package consensus

import (
	"fmt"
	"testing"
	"time"
)

// TestFollowerLearnsOfCommitAtOnce proposes on followers in virtual time. Without notices,
// each proposal would wait for the library's next message.
func TestFollowerLearnsOfCommitAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.form()
		for _, m := range c.members {
			begun := time.Now()
			for i := range 10 {
				m.propose(t, fmt.Sprint(i))
			}
			if took := time.Since(begun); took >= commitTimeout {
				t.Errorf("10 proposals on %s took %v", m.cfg.ID, took)
			}
		}
	})
}
