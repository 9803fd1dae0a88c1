package consensus

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// wantVoters checks that the members a, b and c run, vote and store changes.
func (c *trio) wantVoters(t *testing.T) {
	t.Helper()
	for id, m := range c.members {
		until(t, id+" is ready", m.isReady)
		m.propose(t, "moved")
	}
	c.agree("moved", 3)
	if voters := slices.Sorted(slices.Values(c.leader().Voters())); !slices.Equal(voters, []string{"a", "b", "c"}) {
		t.Errorf("the voters are %v, want a, b and c", voters)
	}
}

func TestMembersTradeAddresses(t *testing.T) {
	for name, hosts := range map[string][]string{"two trade": {"a", "c", "b"}, "all rotate": {"b", "c", "a"}} {
		for _, pause := range []time.Duration{0, 10 * time.Second} {
			t.Run(name+" "+pause.String(), func(t *testing.T) {
				bubble(t, func(t *testing.T, c *trio) {
					leader, followers := c.formVoters("a", "b", "c")
					c.halt(leader, followers[0], followers[1])
					for i, id := range []string{"a", "b", "c"} {
						c.start(c.movedTo(c.configs[id], hosts[i]))
						time.Sleep(pause)
					}
					c.wantVoters(t)
				})
			})
		}
	}
}

func TestMemberAtTheAddressOfAStoppedOneDoesNotReplaceIt(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		moving, stopped := followers[0].cfg.ID, followers[1].cfg.ID
		c.halt(followers...)
		moved := c.start(c.movedTo(c.configs[moving], stopped))
		until(t, "the moved member is enrolled", func() bool { return moved.isReady() && moved.cluster.isStartRecorded() })

		_, err := leader.Call(t.Context(), stopped, callDiscover, nil)
		if wrong, ok := errors.AsType[*peer.WrongMemberError](err); !ok || wrong.Got != moving {
			t.Errorf("a call to the stopped member = %v, want an error that names member %s", err, moving)
		}
		c.start(c.movedTo(c.configs[stopped], "elsewhere"))
		c.wantVoters(t)
	})
}

func TestCampaignKeepsTheHeartbeatTimeout(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		_, followers := c.formVoters("a", "b", "c")
		n := &node{raft: followers[0].cluster.raft.Load()}
		for range 1000 {
			if err := n.campaign(); err != nil {
				t.Fatal(err)
			}
		}
		if got := n.raft.ReloadableConfig().HeartbeatTimeout; got != heartbeat {
			t.Errorf("the timeout is %v, want %v", got, heartbeat)
		}
	})
}

// Pods without a volume are replaced at each restart. The table in a snapshot has a limit, and each report
// is answered with all that the leader has heard.
func TestRemovedMemberLeavesLittleBehind(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		id := followers[0].cfg.ID
		followers[0].cluster.info.Store(new(json.RawMessage(`"about itself"`)))
		until(t, "the table has the information", func() bool {
			m, _ := leader.cluster.fsm.members.get(id)
			return len(m.Info) > 0
		})
		c.halt(followers[0])
		if err := leader.RemoveMember(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		if m, _ := leader.cluster.fsm.members.get(id); !m.Removed || len(m.Info)+len(m.Commands) > 0 {
			t.Errorf("the table has %+v", m)
		}
		if _, heard := leader.cluster.sharedReports()[id]; heard {
			t.Error("the leader still passes on the last report of the member")
		}
	})
}
