package consensus

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// The follower still gets the log, because the leader opens those connections.
func TestDelayedBatchTakesADetourAndKeepsItsTime(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		m := followers[0]
		term := leader.LeaderTerm()
		defer c.net.Drop(func(from, to string) bool { return from == at(m.cfg.ID) && to == at(leader.cfg.ID) })()
		proposed := m.Time()
		m.propose(t, "x")
		if leader.LeaderTerm() != term || m.Time()-proposed < 1000 {
			t.Fatalf("the command took %d ms, and the term went from %d to %d; want a delay without an election", m.Time()-proposed, term, leader.LeaderTerm())
		}
		if late := m.state.at.Load() - proposed; late < -100 || late > 100 {
			t.Errorf("the command is dated %d ms after it was proposed", late)
		}
	})
}

func TestBatchIsForwardedAndAppendedOnce(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		batch := encodeBatch(batchHead{member: "other", epoch: 1, seq: 1}, [][]byte{[]byte("x")})
		for _, tt := range []struct {
			name     string
			to       *running
			parcel   []byte
			accepted bool
			entries  uint64
		}{
			{"a forwarded batch at a follower", followers[0], encodeProposeRequest(noForward, 0, batch), false, 0},
			{"no batch", leader, nil, false, 0},
			{"a truncated batch", leader, encodeProposeRequest(noForward, 0, batch[:len(batch)-1]), false, 0},
			{"a batch at a follower", followers[0], encodeProposeRequest(mayForward, 0, batch), true, 1},
			{"a copy at the leader", leader, encodeProposeRequest(noForward, 0, batch), true, 0},
		} {
			before := leader.Stats().Last
			_, err := followers[1].Call(t.Context(), tt.to.cfg.ID, callPropose, tt.parcel)
			time.Sleep(commitTimeout)
			if entries := leader.Stats().Last - before; (err == nil) != tt.accepted || entries != tt.entries {
				t.Errorf("%s: got %v and %d entries, want accepted = %v and %d", tt.name, err, entries, tt.accepted, tt.entries)
			}
		}
		c.agree("x", 1)
		if err := followers[0].cluster.accept(encodeBatch(batchHead{member: "other", epoch: 1, seq: 2}, nil), 0); !errors.Is(err, errNotLeader) {
			t.Errorf("a member that no longer leads answers its own batch with %v", err)
		}
	})
}

func TestRelayIsForgottenWithoutReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c cluster
		leader := leadership{"b", 2}
		c.relay.Store(&relay{leadership: leader, at: time.Now()})
		time.Sleep(relayTime - time.Millisecond)
		if got := c.leadership(); got != leader {
			t.Errorf("the leader is %+v, want that of the relay", got)
		}
		time.Sleep(time.Millisecond)
		if got := c.leadership(); got != (leadership{}) {
			t.Errorf("the leader is %+v, want none", got)
		}
	})
}

func TestMemberIsCalledAtItsLatestAddress(t *testing.T) {
	for epoch, want := range map[uint64]string{1: "recorded:1", 2: "announced:1", 3: "announced:1"} {
		c := cluster{fsm: &raftFSM{}}
		c.fsm.members.set(Member{ID: "b", Epoch: 2, Address: "recorded:1"})
		c.book.set(peer.Identity{ID: "b", Epoch: epoch, Address: "announced:1"})
		if got, err := c.locate("b"); got != want || err != nil {
			t.Errorf("after an announcement of start %d: locate = %q, %v, want %q", epoch, got, err, want)
		}
	}
}

func TestLeaderDatesItsOwnBatchWhenItWasMade(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader := c.start(c.config("a"))
		until(t, "the member is ready", leader.isReady)
		made := leader.Time()
		batch := &openBatch{data: encodeBatch(batchHead{member: "other", epoch: 1, seq: 1}, [][]byte{[]byte("x")}), made: time.Now()}
		time.Sleep(2 * time.Second)
		if err := leader.cluster.send(t.Context(), leader.cluster.leadership(), batch); err != nil {
			t.Fatal(err)
		}
		c.agree("x", 1)
		if late := leader.state.at.Load() - made; late != 0 {
			t.Errorf("the command is dated %d ms after it was proposed", late)
		}
	})
}

func TestCommandFollowsTheLeadershipAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		old, followers := c.formVoters("a", "b", "c")
		m := followers[0]
		m.propose(t, "x")
		defer c.net.Drop(func(from, to string) bool { return from == at(m.cfg.ID) && to == at(old.cfg.ID) })()
		time.AfterFunc(100*time.Millisecond, func() { _ = old.HandOverTo(followers[1].cfg.ID) })
		begun := time.Now()
		m.propose(t, "x")
		if took := time.Since(begun); took > heartbeat/2 {
			t.Errorf("the command took %v, want at most %v", took, heartbeat/2)
		}
	})
}
