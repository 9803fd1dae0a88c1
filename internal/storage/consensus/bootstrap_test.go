package consensus

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestServersOutsideJoinListDoNotFound starts five servers with a list of three, as a
// StatefulSet does. The other two must join, although each of them discovers enough servers without a cluster.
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
	if testing.Short() {
		t.Skip("make check runs it: it simulates a long time")
	}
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
	if testing.Short() {
		t.Skip("make check runs it: it simulates a long time")
	}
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

// The three members in the join list lose their data, while two others keep calling their addresses. Those
// connections must not carry anything to a new cluster.
func TestWipedFoundersLeaveRunningSurvivorsAlone(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it simulates a long time")
	}
	bubble(t, func(t *testing.T, c *trio) {
		for _, id := range []string{"a", "b", "c", "d", "e"} {
			cfg := c.config(id, at("a"), at("b"), at("c"))
			cfg.Cluster.Expect = 3
			c.start(cfg)
			if id >= "c" {
				until(t, id+" is ready", c.members[id].isReady)
			}
		}
		until(t, "five voters", func() bool { return strings.Count(c.roles(), "voter") == 4 })
		c.leader().propose(t, "x")
		c.agree("x", 1)
		lost := []*running{c.members["a"], c.members["b"], c.members["c"]}
		c.halt(lost...)
		for _, m := range lost {
			c.start(c.wiped(m))
			time.Sleep(5 * time.Second) // the survivors connect while the server has no cluster
		}
		time.Sleep(time.Minute)
		for _, id := range []string{"d", "e"} {
			select {
			case <-c.members[id].end:
				t.Errorf("the survivor %s has stopped: %v", id, c.members[id].err)
			default:
			}
			if slices.ContainsFunc(c.members["new-a"].Members(), func(m MemberStatus) bool { return m.ID == id }) {
				t.Errorf("the survivor %s is a member of the empty cluster", id)
			}
		}
	})
}

func TestTooFewFoundersStartNoCluster(t *testing.T) {
	for name, tt := range map[string]struct {
		expect map[string]int
		join   []string
	}{
		"one is missing":         {map[string]int{"a": 3, "b": 3}, []string{at("a"), at("b"), at("c")}},
		"one is listed twice":    {map[string]int{"a": 3, "b": 3}, []string{at("a"), at("b"), at("b")}},
		"one is not listed":      {map[string]int{"a": 3, "b": 3, "d": 3}, []string{at("a"), at("b"), at("c")}},
		"one expects five":       {map[string]int{"a": 3, "b": 3, "c": 5}, []string{at("a"), at("b"), at("c")}},
		"they only want to join": {map[string]int{"a": 0, "b": 1}, []string{at("a"), at("b")}},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *trio) {
				for id, expect := range tt.expect {
					cfg := c.config(id, tt.join...)
					cfg.Cluster.Expect = expect
					c.start(cfg)
				}
				time.Sleep(3 * time.Second)
				for id, m := range c.members {
					if voters := m.Voters(); len(voters) > 0 {
						t.Errorf("%s has started a cluster with the voters %v", id, voters)
					}
					if !m.runs() {
						t.Errorf("%s has stopped to wait: %v", id, m.err)
					}
				}
			})
		})
	}
}

func TestFoundersAgreeOnTheSeeder(t *testing.T) {
	for _, tt := range []struct {
		name     string
		founders []discoveryInfo
		seeder   string
		waits    bool
	}{
		{"no data", []discoveryInfo{{ID: "a"}, {ID: "b"}}, "", false},
		{"several have data", []discoveryInfo{{ID: "a"}, {ID: "b", Seed: true}, {ID: "c", Seed: true}}, "b", false},
		{"one has begun", []discoveryInfo{{ID: "a", Seed: true, Objection: "no"}, {ID: "b", Seed: true, Seeding: true}}, "b", false},
		{"the seeder overrules an objection", []discoveryInfo{{ID: "a", Objection: "no"}, {ID: "b", Seed: true, Loads: true}}, "b", false},
		{"only another one could load data", []discoveryInfo{{ID: "a", Seed: true, Objection: "no"}, {ID: "b", Seed: true, Loads: true}}, "a", true},
	} {
		c := cluster{cfg: Config{ID: "a", Cluster: &ClusterConfig{}}}
		if seeder, waits := seederOf(tt.founders), c.hasObjection(tt.founders); seeder != tt.seeder || waits != tt.waits {
			t.Errorf("%s: the seeder is %q and the founders wait: %v; want %q and %v", tt.name, seeder, waits, tt.seeder, tt.waits)
		}
	}
}

func TestSeederRestoresBeforeOthersJoin(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		standalone := testConfig(t)
		standalone.Simulated = true
		source := start(t, standalone)
		source.propose(t, "saved")
		var backup bytes.Buffer
		if _, err := source.Backup(&backup); err != nil {
			t.Fatal(err)
		}
		for _, id := range []string{"a", "b", "c"} {
			cfg := c.config(id, at("a"), at("b"), at("c"))
			cfg.Cluster.Expect = 3
			cfg.Cluster.Seed = id != "a"
			c.start(cfg)
		}
		seeder := c.members["b"]
		until(t, "the seeder is ready", seeder.isReady)
		time.Sleep(2 * time.Second)
		seeder.propose(t, "replaced")
		if !seeder.IsSeeder() || len(seeder.Members()) != 1 || c.members["a"].ClusterID() != "" {
			t.Fatalf("before the restore, the members are %+v and a belongs to %q; want only the seeder", seeder.Members(), c.members["a"].ClusterID())
		}
		if _, err := seeder.Restore(&backup); err != nil || len(seeder.Members()) != 1 {
			t.Fatalf("Restore = %v with the members %+v, want the seeder", err, seeder.Members())
		}
		if err := seeder.OpenCluster(); err != nil {
			t.Fatal(err)
		}
		for id, m := range c.members {
			until(t, id+" is ready", m.isReady)
			if m.state.count("saved") != 1 || m.state.total() != 1 || m.IsSeeder() {
				t.Errorf("%s has %v and may restore again: %v; want only the backup", id, m.state.seen, m.IsSeeder())
			}
		}
		seeder.propose(t, "later")
		c.agree("later", 1)
	})
}

func TestNobodyJoinsBeforeTheClusterIsOpen(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		first := c.start(c.config("a"))
		until(t, "the first member is ready", first.isReady)
		second := c.start(c.config("b", at("a")))
		time.Sleep(3 * time.Second)
		if second.isReady() || len(first.Members()) != 1 {
			t.Errorf("the members are %+v, want only the first", first.Members())
		}
		if err := first.OpenCluster(); err != nil {
			t.Fatal(err)
		}
		until(t, "the second member is ready", second.isReady)
	})
}
