package consensus

import (
	"fmt"
	"slices"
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
		n.send = func(_ raft.ServerID, m *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse) error {
			sent = append(sent, fmt.Sprintf("term %d: %d of %d/%d", m.Term, m.LeaderCommitIndex, m.PrevLogEntry, m.PrevLogTerm))
			return nil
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
