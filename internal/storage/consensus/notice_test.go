package consensus

import (
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestFollowerLearnsOfCommitAtOnce proposes on followers in virtual time. Without notices,
// each proposal would wait for the library's next message.
func TestFollowerLearnsOfCommitAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.form()
		for _, m := range c.members {
			begun := time.Now()
			for i := range 10 {
				m.propose(t, fmt.Sprint(i))
			}
			if took := time.Since(begun); took >= commitTimeout {
				t.Errorf("10 proposals on %s took %v", m.cfg.ID, took)
			}
		}
	})
}

// After the entries that it has acknowledged, a follower may have those of a former leader.
func TestNoticesCommitOnlyAcknowledgedEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var committed uint64
		var sent []string
		n := notices{followers: map[raft.ServerID]*follower{}, commit: func(uint64) uint64 { return committed }}
		defer n.close()
		n.connect = func(raft.ServerID) (func(*raft.AppendEntriesRequest), func()) {
			return func(m *raft.AppendEntriesRequest) {
				sent = append(sent, fmt.Sprintf("term %d: %d of %d/%d", m.Term, m.LeaderCommitIndex, m.PrevLogEntry, m.PrevLogTerm))
			}, func() {}
		}
		for _, step := range []struct {
			name         string
			committed    uint64
			acknowledged raft.AppendEntriesRequest
			want         []string
		}{
			{"nothing new is committed", 4, raft.AppendEntriesRequest{Term: 2, Entries: entries(5, 8, 2), LeaderCommitIndex: 4}, nil},
			{"a part is committed", 6, raft.AppendEntriesRequest{Term: 2}, []string{"term 2: 6 of 8/2"}},
			{"more is committed than it has", 20, raft.AppendEntriesRequest{Term: 2, Entries: entries(5, 6, 2)}, []string{"term 2: 8 of 8/2"}},
			{"it gets more", 20, raft.AppendEntriesRequest{Term: 2, Entries: entries(9, 30, 2)}, []string{"term 2: 20 of 30/2"}},
			{"a later term has fewer entries", 40, raft.AppendEntriesRequest{Term: 4, Entries: entries(21, 22, 3)}, []string{"term 4: 22 of 22/3"}},
		} {
			committed = step.committed
			sent = nil
			n.acknowledged("b", &step.acknowledged)
			n.committed()
			synctest.Wait()
			if !slices.Equal(sent, step.want) {
				t.Errorf("%s: the notices are %q, want %q", step.name, sent, step.want)
			}
		}
	})
}

func TestNoticesShareAConnectionUntilTheyPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var opened, sent, closed atomic.Int32
		n := notices{followers: map[raft.ServerID]*follower{}, commit: func(uint64) uint64 { return 100 }}
		n.connect = func(raft.ServerID) (func(*raft.AppendEntriesRequest), func()) {
			opened.Add(1)
			return func(*raft.AppendEntriesRequest) { sent.Add(1) }, func() { closed.Add(1) }
		}
		for i, pause := range []time.Duration{noticeIdle / 2, noticeIdle * 3 / 4, 2 * noticeIdle, time.Second} {
			n.acknowledged("b", &raft.AppendEntriesRequest{Term: 2, Entries: entries(uint64(i+1), uint64(i+1), 2)})
			time.Sleep(pause)
		}
		n.close()
		if opened.Load() != 2 || sent.Load() != 4 || closed.Load() != 2 {
			t.Errorf("%d connections were opened and %d closed, for %d notices; want 2, 2 and 4", opened.Load(), closed.Load(), sent.Load())
		}
	})
}

// The leader still has a connection to the former process, which would swallow the notices.
func TestFollowerLearnsOfCommitAtOnceAfterItsRestart(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		_, followers := c.formVoters("a", "b", "c")
		followers[0].propose(t, "before")
		c.halt(followers[0])
		m := c.start(followers[0].cfg)
		until(t, "the member is ready", m.isReady)
		time.Sleep(2 * time.Second)
		begun := time.Now()
		for i := range 10 {
			m.propose(t, fmt.Sprint(i))
		}
		if took := time.Since(begun); took >= commitTimeout {
			t.Errorf("10 proposals took %v", took)
		}
	})
}

func FuzzNotice(f *testing.F) {
	want := &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("a"), Addr: []byte("a")},
		Term:      4, PrevLogEntry: 1 << 40, PrevLogTerm: 3, LeaderCommitIndex: 9,
	}
	if got, ok := readNotice("a", encodeNotice(want)); !ok || !reflect.DeepEqual(got, want) {
		f.Fatalf("readNotice = %+v, %v, want %+v", got, ok, want)
	}
	f.Add(encodeNotice(want))
	f.Add(encodeNotice(&raft.AppendEntriesRequest{Term: 1, LeaderCommitIndex: 5}))
	f.Add([]byte{3, 1})
	f.Fuzz(func(t *testing.T, message []byte) {
		m, ok := readNotice("a", message)
		if !ok {
			return
		}
		again, _ := readNotice("a", encodeNotice(m))
		if m.LeaderCommitIndex > m.PrevLogEntry || !reflect.DeepEqual(again, m) {
			t.Errorf("readNotice accepts %+v, which it reads again as %+v", m, again)
		}
	})
}

func TestOnlyTheLeaderOfATermAnnouncesItsCommits(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		term := leader.LeaderTerm()
		if index := leader.cluster.committedIn(term); index != leader.Stats().Last {
			t.Errorf("the leader announces %d, want its last entry", index)
		}
		if earlier, other := leader.cluster.committedIn(term-1), followers[0].cluster.committedIn(term); earlier != 0 || other != 0 {
			t.Errorf("the leader announces %d for an earlier term, and a follower %d; want nothing", earlier, other)
		}
	})
}
