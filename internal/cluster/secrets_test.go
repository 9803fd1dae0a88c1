package cluster

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
)

// diagnoseRounds returns what member a knows when a, b and c have done the given rounds of a rotation.
func diagnoseRounds(rounds []string) *diagnosis {
	secrets := map[string]peer.Fingerprints{
		"0": {Main: "#old"}, "1": {Main: "#old", Second: "#new"}, "2": {Main: "#new", Second: "#old"}, "3": {Main: "#new"},
		"typo": {Main: "#old", Second: "#other"},
	}
	return diagnoseAfter(func(a, b, c *poll) {
		for i, p := range []*poll{a, b, c} {
			p.Secrets = secrets[rounds[i]]
			switch {
			case rounds[i] == "down":
				p.err, p.silent = syscall.ECONNREFUSED, true
			case !p.Secrets.Accepts(a.Secrets.Main):
				p.err = peer.ErrSecret
			}
		}
	})
}

func TestSecretsOfMembers(t *testing.T) {
	for _, tt := range []struct {
		rounds string
		second string // accepted by all, dialed by any, refused by, dialed by, unknown
		wrong  string // the members with the problem
	}{
		{"0 0 0", "<nil>", ""},
		{"0 down 3", "<nil>", ""},
		{"0 0 1", "no no [a b] [] []", ""},
		{"1 1 1", "yes no [] [] []", ""},
		{"1 1 typo", "no no [c] [] []", ""},
		{"1 1 down", "unknown unknown [] [] [c]", ""},
		{"1 1 2", "yes yes [] [c] []", ""},
		{"2 2 1", "yes yes [] [c] []", ""},
		{"2 2 2", "yes no [] [] []", ""},
		{"3 2 2", "no no [a] [] []", ""},
		{"0 1 2", "no yes [a] [c] []", "ac"},
		{"2 1 0", "unknown yes [] [b] [c]", "ac"},
		{"1 2 0", "no yes [c] [b] []", "bc"},
		{"3 2 1", "no yes [a] [c] []", "ac"},
		{"0 0 2", "no yes [a b] [c] []", "c"},
		{"0 2 2", "no yes [a] [b c] []", "a"},
		{"2 2 0", "unknown unknown [] [] [c]", "c"},
		{"1 3 3", "unknown unknown [] [] [b c]", "a"},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := diagnoseRounds(strings.Fields(tt.rounds))
			list := d.list()
			if got := strings.Trim(fmt.Sprint(list.SecondSecret), "&{}"); got != tt.second {
				t.Errorf("%s: the second secret is %q, want %q", tt.rounds, got, tt.second)
			}
			wrong := ""
			for _, m := range list.Members {
				if len(m.Problems) == 1 && m.Problems[0].Kind == opsv1.ProblemSecret {
					wrong += m.ID
				}
			}
			if wrong != tt.wrong || wrong != "" && list.Tolerates > 0 {
				t.Errorf("%s: %q have the problem, want %q; %d more may fail", tt.rounds, wrong, tt.wrong, list.Tolerates)
			}
			if got := d.secretsMatch("a", consensus.Symptom{}); got == strings.Contains(tt.wrong, "a") {
				t.Errorf("%s: secretsMatch = %v", tt.rounds, got)
			}
			if text, _ := json.Marshal(list); strings.Contains(string(text), "#") {
				t.Errorf("%s: the list has a fingerprint: %s", tt.rounds, text)
			}
		})
	}
}

// If the member waited until another has room, the leader would remove the instances of its clients.
func TestOverloadedMemberRedirectsAfterASkippedRound(t *testing.T) {
	old, next := []byte(strings.Repeat("o", peer.MinSecret)), []byte(strings.Repeat("n", peer.MinSecret))
	security := []*peer.Security{{Secret: old}, {Secret: old, SecondSecret: next}, {Secret: next, SecondSecret: old}, {Secret: next}}
	for missed := 1; missed <= 2; missed++ {
		peertest.InVirtualTime(t, func(t *testing.T) {
			dir, rounds := t.TempDir(), map[string]int{"a": missed - 1, "b": missed, "c": missed}
			c := &testCluster{t: t, network: peertest.New(), configure: func(cfg *consensus.Config) {
				cfg.Dir, cfg.Cluster.Security = filepath.Join(dir, cfg.ID), security[rounds[cfg.ID]]
			}}
			start := func(id string) *testNode {
				n := c.start(id, "a:1", "b:1", "c:1")
				n.overloaded.Store(true)
				return n
			}
			c.nodes = []*testNode{start("a"), start("b"), start("c")}
			a := c.nodes[0]
			c.await("all members know each other", time.Minute, func() bool { return a.hasAddresses(3) })
			for i, n := range c.nodes[1:] {
				n.stop()
				rounds[n.id]++
				c.nodes[i+1] = start(n.id)
			}
			c.await("the others have a leader", time.Minute, func() bool { return c.nodes[1].link.IsLeader() || c.nodes[2].link.IsLeader() })
			a.behind.Store(true)
			a.connect(4)
			c.await("the clients have moved", overloadPatience, func() bool { return a.Count() == 0 })
		})
	}
}

// A script that gets one good answer continues with the next member.
func TestFirstProbeFindsASkippedRound(t *testing.T) {
	old, next := []byte(strings.Repeat("o", peer.MinSecret)), []byte(strings.Repeat("n", peer.MinSecret))
	security := map[string]*peer.Security{"a": {Secret: old, SecondSecret: next}, "b": {Secret: next, SecondSecret: old}, "c": {Secret: next, SecondSecret: old}}
	peertest.InVirtualTime(t, func(t *testing.T) {
		dir := t.TempDir()
		c := &testCluster{t: t, network: peertest.New(), configure: func(cfg *consensus.Config) {
			cfg.Dir, cfg.Cluster.Security = filepath.Join(dir, cfg.ID), security[cfg.ID]
		}}
		start := func(id string) *testNode { return c.start(id, "a:1", "b:1", "c:1") }
		a, b, last := start("a"), start("b"), start("c")
		c.await("all members know each other", time.Minute, func() bool { return last.hasAddresses(3) })
		last.stop()
		c.await("the member that both accept leads", time.Minute, func() bool {
			_ = a.log.HandOverTo(b.id)
			return b.link.IsLeader()
		})
		security["c"] = &peer.Security{Secret: next}
		last = start("c")
		c.await("the member has joined", time.Minute, func() bool { return last.hasAddresses(3) })
		last.monitor.retain(nil) // a server opens its ports before the first regular poll
		last.AwaitOthers(t.Context())
		if last.SecretsMatch() {
			t.Error("a member in round 3 passes the probe beside one in round 1")
		}
	})
}
