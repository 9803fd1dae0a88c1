package consensus

import (
	"testing"
	"time"
)

// TestRestartedMembersElectAtOnce stops all members and starts some of them, in virtual time. They
// must be ready before the library's timeout for a heartbeat.
func TestRestartedMembersElectAtOnce(t *testing.T) {
	for _, tt := range []struct {
		name    string
		behind  string // stops first, and misses a change
		started []string
		gap     time.Duration
	}{
		{name: "all at once", started: []string{"a", "b", "c"}},
		{name: "one after the other", started: []string{"c", "b", "a"}, gap: 30 * time.Millisecond},
		{name: "a majority", started: []string{"b", "c"}},
		{name: "the first has a shorter log", behind: "a", started: []string{"a", "c"}},
		{name: "the first has waited for long", started: []string{"a", "b"}, gap: 10 * time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *trio) {
				c.formEqual("a", "b", "c")
				time.Sleep(5 * time.Second)
				if tt.behind != "" {
					_ = c.members[tt.behind].stop()
					delete(c.members, tt.behind)
				}
				c.members["b"].propose(t, "x")
				c.agree("x", 1)
				time.Sleep(time.Second)
				leader := c.leader()
				for _, m := range c.members {
					if m != leader {
						_ = m.stop()
					}
				}
				_ = leader.stop()
				clear(c.members)
				for _, id := range tt.started {
					time.Sleep(tt.gap)
					c.start(c.configs[id])
				}
				begun := time.Now()
				for id, m := range c.members {
					until(t, id+" is ready", m.isReady)
				}
				if took := time.Since(begun); took > heartbeat/2 {
					t.Errorf("the members were ready %v after the last start, want at most %v", took, heartbeat/2)
				}
				c.agree("x", 1)
			})
		})
	}
}

func TestRestartedFollowerKeepsLeader(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		leader := c.leader()
		term := leader.LeaderTerm()
		for _, id := range []string{"a", "b", "c"} {
			if id == leader.cfg.ID {
				continue
			}
			_ = c.members[id].stop()
			until(t, id+" is ready", c.start(c.configs[id]).isReady)
		}
		if now := leader.LeaderTerm(); now != term {
			t.Errorf("the leader of term %d leads term %d now", term, now)
		}
	})
}
