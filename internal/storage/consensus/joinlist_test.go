package consensus

import (
	"testing"
	"testing/synctest"
	"time"
)

// ranAlone returns the settings of a member whose directory a standalone server has used.
func (c *trio) ranAlone(t *testing.T, host string, join ...string) Config {
	cfg := testConfig(t)
	if err := start(t, cfg).stop(); err != nil {
		t.Fatal(err)
	}
	cfg.Cluster = c.config(host, join...).Cluster
	cfg.Simulated = true
	return cfg
}

func TestOtherClusterInTheJoinListIsASymptomWhileItRuns(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		early := c.start(c.ranAlone(t, "d", at("a")))
		until(t, "d is ready", early.isReady)
		c.net.Cut(at("a"), at("d")) // an empty server would join d
		other := c.start(c.config("a"))
		until(t, "a is ready", other.isReady)
		c.net.HealAll()
		time.Sleep(time.Minute)
		for _, m := range []*running{early, other} {
			if got := m.Symptom(); got.Kind != SymptomOtherCluster {
				t.Errorf("%s has the symptom %+v", m.cluster.address, got)
			}
			m.propose(t, "x")
		}
		c.halt(other)
		until(t, "the symptom ends", func() bool { return early.Symptom() == Symptom{} })
	})
}

// Machines from one image have the same member ID.
func TestCopiesOfAStandaloneServerFindEachOther(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		a, b := c.start(c.ranAlone(t, "a", at("a"), at("b"))), c.start(c.ranAlone(t, "b", at("a"), at("b")))
		until(t, "both have the symptom", func() bool { return a.Symptom().Kind == SymptomOtherCluster && b.Symptom().Kind == SymptomOtherCluster })
	})
}

// The first report of a start can precede the election. A ban would make the only data of a cluster unusable.
func TestCopyCannotBanTheOnlyMember(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		first, second := c.wasOnlyMember(t, "a"), c.wasOnlyMember(t, "b")
		original, twin := c.start(first), c.start(second)
		until(t, "both are ready", func() bool { return original.isReady() && twin.isReady() })
		synctest.Wait()
		starting := original.cluster
		if err := starting.changeIdentity(func(id *identity) { id.Epoch++ }); err != nil {
			t.Fatal(err)
		}
		_, err := starting.reportTo(t.Context(), at("b"), starting.report())
		wantError(t, "report to the copy", err, "copied data directory")
		if reason := starting.self.Load().Banned; reason != "" {
			t.Errorf("the original is banned: %s", reason)
		}
	})
}

func TestReadStandalone(t *testing.T) {
	bubble(t, func(t *testing.T, _ *trio) {
		cfg := testConfig(t)
		cfg.SnapshotEvery = 8
		server := start(t, cfg)
		for range 20 {
			time.Sleep(snapshotCheck)
			server.propose(t, "x")
		}
		if err := server.stop(); err != nil {
			t.Fatal(err)
		}
		if found, err := inspect(cfg.Dir); err != nil || found.newest.index == 0 {
			t.Fatalf("there is no snapshot: %v", err)
		}
		state := newCounts()
		if err := ReadStandalone(cfg.Dir, state); err != nil || state.count("x") != 20 {
			t.Errorf("got %d commands and %v, want 20", state.count("x"), err)
		}
	})
}
