package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestLeaderAsksThroughAnotherMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		c.register(registry.Owner{})
		c.members[2].state = remote
		healthy, _ := c.run(2*time.Minute, func(time.Duration) { c.members[2].beat(goAgent) })
		expectSeconds(t, "healthy", healthy, 120)
	})
}

// The member restarts between two questions of the leader, so that it never fails to answer.
func TestQuickRestartCostsNoLease(t *testing.T) {
	for phase := range 3 {
		synctest.Test(t, func(t *testing.T) {
			c := newTrio(t)
			m := c.members[2]
			c.register(registry.Owner{})
			c.run(time.Duration(60+5*phase)*time.Second, func(time.Duration) { m.beat(goAgent) })
			m.restart()
			healthy, _ := c.run(time.Minute, nil)
			if healthy < 14*time.Second || healthy > 18*time.Second {
				t.Errorf("phase %d: the instance is healthy for %v after its last heartbeat, want 15 s", phase, healthy)
			}
		})
	}
}

// Reading the log sets the times of the last heartbeats, which must not count as signs of life.
func TestCrashLoopDoesNotKeepADeadInstance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		m := c.members[2]
		c.register(registry.Owner{})
		healthy, _ := c.run(3*time.Minute, func(time.Duration) {
			if time.Since(m.tasks.started) >= 10*time.Second {
				m.restart()
				m.beat(goAgent)
			}
		})
		if healthy > 95*time.Second {
			t.Errorf("the instance is healthy for %v, want at most 95 s", healthy)
		}
	})
}
