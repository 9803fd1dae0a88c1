package consensus

import (
	"sync/atomic"
	"testing"
	"time"
)

// A restarted pod has a new address, and a DNS cache gives the others the old one for 30 s.
func TestStaleNameIsNoFaultOfTheLink(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		var closed atomic.Pointer[string]
		c.formWith(func(cfg *Config) { cfg.Cluster.Network = closedPort{cfg.Cluster.Network, &closed} })
		m := c.followersOf(c.leader())[0]
		c.halt(m)
		closed.Store(&m.cluster.address)
		m = c.start(m.cfg)
		c.allShow(m, SymptomCopying)
		for range 400 {
			time.Sleep(100 * time.Millisecond)
			for _, on := range c.members {
				if p := symptomOf(on, m); p.Kind != SymptomCopying {
					t.Fatalf("%s shows %+v", on.cfg.ID, p)
				}
			}
		}
		closed.Store(nil)
		until(t, "the member is ready", m.isReady)
		c.allShow(m, "")
	})
}

// The setting for a restore may stay, so it does not show that a restore is running.
func TestNoAdviceToRestoreBesideASurvivor(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.form()
		var empty []*running
		for _, id := range []string{"a", "b"} {
			c.halt(c.members[id])
		}
		for _, id := range []string{"d", "e"} {
			cfg := c.config(id, at("c"), at("d"), at("e"))
			cfg.Cluster.Seed = id == "d"
			empty = append(empty, c.start(cfg))
		}
		time.Sleep(leaderlessStart)
		for _, m := range empty {
			if got := m.cluster.adviseWithoutData(t.Context()); got != keepSurvivors {
				t.Errorf("beside a member with data, %s advises: %s", m.cfg.ID, got)
			}
		}
		c.halt(c.members["c"])
		for i, want := range []string{repeatRestore, keepSurvivors} {
			if got := empty[i].cluster.adviseWithoutData(t.Context()); got != want {
				t.Errorf("without a member with data, %s advises: %s", empty[i].cfg.ID, got)
			}
		}
	})
}
