package consensus

import (
	"fmt"
	"io"
	"maps"
	"testing"
	"time"
)

// Comparable implements [ComparableFSM].
func (c *counts) Comparable() func(io.Writer) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	seen := maps.Clone(c.seen)
	return func(w io.Writer) error {
		_, err := fmt.Fprint(w, seen) // sorted by key
		return err
	}
}

// set changes the state without the log.
func (c *counts) set(cmd string, n uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen[cmd] = n
}

func TestDifferentStateIsNoticed(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		leader := c.leader()
		for _, m := range []*running{leader, c.followersOf(leader)[0]} {
			m.propose(t, "x")
			want := m.state.count("x")
			m.state.set("x", 100)
			time.Sleep(digestEvery / 2)
			c.allShow(m, SymptomDigest)
			if n := m.Stats().DigestMismatches; n != 1 {
				t.Errorf("%d mismatches are counted, want 1", n)
			}
			m.state.set("x", want)
			m.propose(t, "y")
			time.Sleep(digestEvery / 2)
			c.allShow(m, "")
		}
		last := leader.Stats().Last
		time.Sleep(2 * digestEvery)
		if leader.Stats().Last != last {
			t.Error("the log of an idle cluster grows")
		}
	})
}

func TestOtherVersionsAreNotCompared(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formWith(func(cfg *Config) { cfg.Cluster.Commands.Names = []string{fmt.Sprint(cfg.ID == "a")} })
		a := c.members["a"]
		a.state.set("x", 100)
		time.Sleep(digestEvery + 3*compareAfter)
		for id, m := range c.members {
			if own, p := m.cluster.digests.get(); own.Index == 0 || p.Kind != "" {
				t.Errorf("%s has the digest %+v and the problem %+v", id, own, p)
			}
		}
	})
}

func TestMemberDiffersUnlessMostAgreeWithIt(t *testing.T) {
	own := digest{Index: 7, Format: 1, Sum: 1}
	other := digest{Index: 7, Format: 1, Sum: 2}
	for _, tt := range []struct {
		name   string
		others []digest
		want   bool
	}{
		{"all agree", []digest{own, own}, false},
		{"one of three differs", []digest{own, other}, false},
		{"both others differ", []digest{other, other}, true},
		{"the only other one differs", []digest{other}, true},
		{"the others are at another entry", []digest{{Index: 6, Format: 1}, {Index: 8, Format: 1}}, false},
	} {
		c := cluster{cfg: Config{ID: "self"}, fsm: &raftFSM{}, reports: map[string]memberReport{"self": {digest: own}}}
		for i, d := range tt.others {
			c.reports[fmt.Sprint(i)] = memberReport{digest: d}
		}
		if got := c.differs(own); got != tt.want {
			t.Errorf("%s: the member differs: %v", tt.name, got)
		}
	}
}
