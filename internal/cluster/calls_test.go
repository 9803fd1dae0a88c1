package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

func TestAsk(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		replies := c.leader.Ask(t.Context(), callEcho, nil)
		if len(replies) != 2 {
			t.Fatalf("Ask = %+v, want the replies of the two others", replies)
		}
		for i, n := range []*testNode{c.first, c.second} {
			if r := replies[i]; r.ID != n.id || r.Server != n.Address() || string(r.Answer) != n.id || r.Err != nil || r.Stopped {
				t.Errorf("reply %d is %+v, want the answer of %s", i, r, n.id)
			}
		}
		replies = c.leader.Ask(t.Context(), callEcho, []byte("no"), c.first.id)
		if len(replies) != 1 || replies[0].ID != c.second.id || replies[0].Err == nil || replies[0].Err.Error() != "refused: no" {
			t.Errorf("Ask without %s = %+v, want the refusal of %s", c.first.id, replies, c.second.id)
		}
		if r := c.leader.Ask(t.Context(), "newer", nil)[0]; !errors.Is(r.Err, members.ErrUnknownCall) || r.Stopped {
			t.Errorf("the reply to an unknown call is %+v", r)
		}
	})
}

// A member that counts as stopped is left out of answers, so it must certainly have no clients.
func TestAskTellsWhenAMemberHasStopped(t *testing.T) {
	for name, tt := range map[string]struct {
		fault func(*testNode)
		after time.Duration
	}{
		"crashed": {(*testNode).crash, memberSilent},
		"cut off": {func(n *testNode) { n.isolate() }, reconnect.MoveTime},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *testCluster) {
				tt.fault(c.first)
				time.Sleep(tt.after - 3*time.Second)
				if r := c.leader.Ask(t.Context(), callEcho, nil)[0]; r.Err == nil || r.Stopped {
					t.Errorf("the early reply is %+v, want an error of a member that may have clients", r)
				}
				time.Sleep(5 * time.Second)
				if r := c.leader.Ask(t.Context(), callEcho, nil)[0]; r.Err == nil || !r.Stopped {
					t.Errorf("the late reply is %+v, want that of a stopped member", r)
				}
			})
		})
	}
}

func TestAskLeader(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		if answer, err := c.first.AskLeader(t.Context(), callEcho, nil); err != nil || string(answer) != c.leader.id {
			t.Errorf("AskLeader = %q, %v, want the answer of %s", answer, err, c.leader.id)
		}
		if _, err := c.first.AskLeader(t.Context(), "newer", nil); !errors.Is(err, members.ErrUnknownCall) {
			t.Errorf("AskLeader with an unknown call = %v, want ErrUnknownCall", err)
		}
		c.first.isolate()
		c.await("the member has lost its leader", 10*time.Second, c.first.Leaderless)
		if _, err := c.first.AskLeader(t.Context(), callEcho, nil); !errors.Is(err, consensus.ErrNoLeader) {
			t.Errorf("AskLeader without a leader = %v, want ErrNoLeader", err)
		}
	})
}

func TestHasClient(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		c.first.core.Open("open")
		run := c.first.link.Self()
		check := func(what string, client registry.ClientID, run registry.MemberRun, want, wantKnown bool) {
			t.Helper()
			owner := registry.Owner{Kind: registry.OwnerConnection, Client: client, Run: run}
			if got, isKnown := c.leader.link.HasClient(t.Context(), owner); got != want || isKnown != wantKnown {
				t.Errorf("%s: HasClient = %v, %v", what, got, isKnown)
			}
		}
		check("an open connection", "open", run, true, true)
		check("a closed connection", "closed", run, false, true)
		check("a connection of an earlier run", "open", registry.MemberRun{Member: run.Member, Epoch: run.Epoch - 1}, false, true)

		c.first.isolate()
		began := time.Now()
		check("a member that does not answer", "open", run, false, false)
		if took := time.Since(began); took >= 3*time.Second {
			t.Errorf("the answer took %v, and the client has given up", took)
		}
	})
}

func TestSyncOthersWaitsUntilTheyHaveTheChange(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		heal := c.network.Drop(func(from, to string) bool { return from == c.leader.id+":1" && to == c.second.id+":1" })
		time.AfterFunc(300*time.Millisecond, heal)
		c.first.publishAs("client")
		if c.second.lists() {
			t.Fatal("the change has arrived over a broken link")
		}
		c.first.SyncOthers(t.Context())
		if !c.second.lists() {
			t.Error("a member lacks the change")
		}
	})
}
