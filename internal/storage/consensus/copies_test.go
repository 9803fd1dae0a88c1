package consensus

import (
	"log/slog"
	"testing"
	"time"
)

// wasOnlyMember returns the settings of a member whose directory the only member of a cluster has used elsewhere.
func (c *trio) wasOnlyMember(t *testing.T, host string, join ...string) Config {
	first := c.start(c.config("first"))
	until(t, "the only member is ready", first.isReady)
	c.halt(first)
	return c.startingAt(first.cfg, host, join...)
}

func (c *trio) startingAt(cfg Config, host string, join ...string) Config {
	cfg.Cluster = c.config(host, join...).Cluster
	return cfg
}

// Machines from one image have the same member ID. The operator keeps one, and forgets to stop another.
func TestOutdatedCopyCannotBanTheKeptCluster(t *testing.T) {
	for name, copyAt := range map[string]func(*trio, *testing.T, string, ...string) Config{
		"of a standalone server": (*trio).ranAlone,
		"of an only member":      (*trio).wasOnlyMember,
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *trio) {
				join := []string{at("a"), at("b"), at("c")}
				keptConfig, outdatedConfig := copyAt(c, t, "a", join...), copyAt(c, t, "b", join...)
				kept, outdated := c.start(keptConfig), c.start(outdatedConfig)
				bothComplain := func() bool {
					return kept.Symptom().Kind == SymptomOtherCluster && outdated.Symptom().Kind == SymptomOtherCluster
				}
				until(t, "both have the symptom", bothComplain)
				kept.propose(t, "x")
				if err := kept.OpenCluster(); err != nil {
					t.Fatal(err)
				}
				joined := c.start(c.config("c", join...))
				until(t, "an empty server has joined", joined.isReady)
				time.Sleep(time.Minute)
				if !bothComplain() {
					t.Errorf("with two members, the symptoms are %+v and %+v", kept.Symptom(), outdated.Symptom())
				}

				c.halt(kept)
				kept = c.start(keptConfig)
				until(t, "the kept server is ready again", func() bool { return kept.isReady() || !kept.runs() })
				if !kept.runs() {
					t.Fatalf("the kept server has stopped: %v", kept.err)
				}
				// Backups and other sites know the cluster by this ID.
				if kept.ClusterID() != keptConfig.ID || joined.ClusterID() != keptConfig.ID {
					t.Errorf("the cluster has the IDs %q and %q, want %q", kept.ClusterID(), joined.ClusterID(), keptConfig.ID)
				}
				c.halt(outdated)
				until(t, "the symptom ends", func() bool { return kept.Symptom() == Symptom{} })
			})
		})
	}
}

func TestRecoverLiftsTheBanOfAnOnlyMember(t *testing.T) {
	for name, prepare := range map[string]func(*trio, *testing.T, string, ...string) Config{
		"that ran standalone": (*trio).ranAlone,
		"that began empty":    (*trio).wasOnlyMember,
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *trio) {
				original := c.start(prepare(c, t, "a"))
				until(t, "the original is ready", original.isReady)
				image := c.image(original)
				original.propose(t, "x")
				c.halt(original)
				outdated := c.start(image)
				until(t, "the outdated copy is ready", outdated.isReady)

				moved := c.startingAt(original.cfg, "moved", at("a"))
				wantError(t, "start beside the copy", c.start(moved).endedSoon(t), "members recover --voters "+moved.ID)
				c.recover(moved)
				recovered := c.start(moved)
				until(t, "both have the symptom", func() bool {
					return recovered.isReady() && recovered.Symptom().Kind == SymptomOtherCluster && outdated.Symptom().Kind == SymptomOtherCluster
				})
				if got := recovered.state.count("x"); got != 1 {
					t.Errorf("the recovered member has %d commands, want 1", got)
				}
				c.halt(outdated)
			})
		})
	}
}

func TestRecoverOfABannedMemberOfSeveral(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		leader.propose(t, "x")
		c.agree("x", 1)
		original := followers[0]
		banned := c.movedTo(c.image(original), "twin")
		wantError(t, "start of the copy", c.start(banned).endedSoon(t), "copied data directory")
		c.members[original.cfg.ID] = original

		err := Recover(banned, newCounts(), []string{banned.ID, leader.cfg.ID}, slog.New(slog.DiscardHandler))
		wantError(t, "Recover with another voter", err, "copied data directory")

		c.recover(banned)
		alone := c.start(banned)
		until(t, "the copy runs alone", alone.isReady)
		time.Sleep(time.Minute)
		for _, m := range append(followers, leader, alone) {
			if !m.runs() {
				t.Fatalf("%s has stopped: %v", m.cluster.address, m.err)
			}
		}
		c.halt(alone)
		c.members[original.cfg.ID] = original
	})
}

func TestExpectOneWithAJoinList(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		expectingOne := func(id string, join ...string) Config {
			cfg := c.config(id, join...)
			cfg.Cluster.Expect = 1
			return cfg
		}
		lonely := expectingOne("a", at("a"))
		wantError(t, "start with only itself in the list", c.start(lonely).endedSoon(t), "without join")

		second := c.start(expectingOne("b", at("a"), at("b")))
		time.Sleep(time.Minute)
		first := c.start(c.startingAt(lonely, "a"))
		until(t, "the server without a list is ready", first.isReady)
		if err := first.OpenCluster(); err != nil {
			t.Fatal(err)
		}
		until(t, "a server that lists another one joins", second.isReady)
		c.halt(first)
		until(t, "a member with data starts", c.start(lonely).isReady)
	})
}
