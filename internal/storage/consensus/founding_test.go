package consensus

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

// TestServersOutsideJoinListDoNotFound starts five servers with a list of three, as a
// StatefulSet does. The other two must join, although each of them meets enough servers without a cluster.
func TestServersOutsideJoinListDoNotFound(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		for _, id := range []string{"c", "d", "a", "b", "e"} {
			if id == "e" {
				time.Sleep(5 * time.Second)
			}
			cfg := c.config(id, at("c"), at("d"), at("e"))
			cfg.Cluster.Expect = 3
			c.start(cfg)
		}
		for id, m := range c.members {
			until(t, id+" is ready", m.isReady)
		}
		c.members["e"].propose(t, "x")
		c.agree("x", 1)
	})
}

func TestJoinListMayHaveOnlyTheOthers(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		for id, join := range map[string][]string{"a": {at("b"), at("c")}, "b": {at("a"), at("c")}, "c": {at("a"), at("b")}} {
			cfg := c.config(id, join...)
			cfg.Cluster.Expect = 3
			c.start(cfg)
		}
		for id, m := range c.members {
			until(t, id+" is ready", m.isReady)
		}
	})
}

// wipe stops members, and starts them again without their data and as seeders.
func (c *trio) wipe(ids ...string) {
	var lost []*running
	for _, id := range ids {
		lost = append(lost, c.members[id])
	}
	c.halt(lost...)
	for _, m := range lost {
		cfg := c.wiped(m)
		cfg.Cluster = new(*cfg.Cluster)
		cfg.Cluster.Seed = true
		c.start(cfg)
	}
}

// wantNoSeeder lets a minute pass, and checks that no server without data has started a cluster.
func (c *trio) wantNoSeeder(when string) {
	c.tb.Helper()
	time.Sleep(time.Minute)
	for id, m := range c.members {
		if m.cfg.Cluster.Seed && (m.isReady() || m.IsSeeder()) {
			c.tb.Fatalf("%s, %s has started a cluster", when, id)
		}
	}
}

func TestMembersThatAreWipedInTurnStartAnew(t *testing.T) {
	for _, order := range [][]string{{"a", "b", "c"}, {"b", "c", "a"}, {"c", "a", "b"}} { // one leaves the leader to the last
		bubble(t, func(t *testing.T, c *trio) {
			c.formEqual("a", "b", "c")
			c.wipe(order[0], order[1])
			c.wantNoSeeder("beside a member with data")
			c.wipe(order[2])
			seeder := c.members["new-a"]
			until(t, "the seeder is ready", seeder.isReady)
			if err := seeder.OpenCluster(); err != nil {
				t.Fatal(err)
			}
			for id, m := range c.members {
				until(t, id+" is ready", m.isReady)
			}
		})
	}
}

// A cluster has grown from three to five members, and the first three lose their data. The other two must be
// stopped for the recovery.
func TestWipedFoundersAwaitStoppedSurvivors(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		join := []string{at("a"), at("b"), at("c"), at("d"), at("e")}
		for _, id := range []string{"a", "b", "c", "d", "e"} {
			cfg := c.config(id, join...)
			cfg.Cluster.Expect = 3
			c.start(cfg)
			if id >= "c" {
				until(t, id+" is ready", c.members[id].isReady)
			}
		}
		until(t, "five voters", func() bool { return strings.Count(c.roles(), "voter") == 4 })
		c.leader().propose(t, "x")
		c.agree("x", 1)
		late := c.members["c"]
		c.halt(late)
		c.wipe("a", "b")
		c.wantNoSeeder("beside members with data")
		survivor := c.members["d"]
		c.halt(survivor, c.members["e"])
		c.start(c.wiped(late))
		c.wantNoSeeder("while the members with data are down")

		if err := Recover(survivor.cfg, newCounts(), []string{"d"}, slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
		survivor = c.start(survivor.cfg)
		until(t, "the survivor is ready", survivor.isReady)
		if err := survivor.OpenCluster(); err != nil {
			t.Fatal(err)
		}
		c.agree("x", 1)
	})
}
