package consensus

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
)

func TestRestartedLeaderNeverAppliesUncommittedEntries(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		old, followers := c.formVoters("a", "b", "c")
		old.propose(t, "committed")
		c.isolate(old)
		if p := old.ProposeAsLeader(t.Context(), old.LeaderTerm(), []byte("uncommitted"))[0]; !errors.Is(p.Err, ErrUncertain) {
			t.Fatalf("a change without a majority = %+v, want ErrUncertain", p)
		}
		c.halt(old)
		followers[0].propose(t, "later")
		again := c.start(old.cfg)
		time.Sleep(leaderlessStart - time.Second)
		if again.isReady() {
			t.Error("the member serves its disk without having waited for a leader")
		}
		until(t, "the member serves its disk", again.isReady)
		if again.state.count("committed") != 1 || again.state.total() != 1 {
			t.Errorf("the member serves %v, want only the committed change", again.state.seen)
		}
		c.net.HealAll()
		c.agree("later", 1)
		c.agree("uncommitted", 0)
	})
}

// The member has read its former entries at the start, and keeps them in memory until it is ready.
func TestEntriesThatAreReplacedDuringTheStartAreNotApplied(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		old, followers := c.formVoters("a", "b", "c")
		c.isolate(old)
		old.ProposeAsLeader(t.Context(), old.LeaderTerm(), []byte("uncommitted"))
		c.halt(old)
		followers[0].propose(t, "later")
		c.net.HealAll()
		until(t, "the member is ready", c.start(old.cfg).isReady)
		c.agree("later", 1)
		c.agree("uncommitted", 0)
	})
}

func TestRestartedMemberIsReadyOnlyWithAllChanges(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		m := followers[0]
		c.halt(m)
		leader.propose(t, "missed")
		restore := c.net.Drop(func(_, to string) bool { return to == at(m.cfg.ID) }) // its reports still reach the leader
		again := c.start(m.cfg)
		time.Sleep(5 * reportEvery)
		if again.isReady() {
			t.Error("the member is ready without a change, although the cluster has a leader")
		}
		restore()
		until(t, "the member is ready", again.isReady)
		if again.state.count("missed") != 1 || again.Epoch() != m.Epoch()+1 {
			t.Errorf("the member has %v in start %d, want the change in start %d", again.state.seen, again.Epoch(), m.Epoch()+1)
		}
	})
}

func TestMemberNoticesTheLossOfItsLog(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		cfg := c.crashedSole()
		if err := os.RemoveAll(cfg.Dir); err != nil {
			t.Fatal(err)
		}
		wantError(t, "start", c.start(cfg).endedSoon(t), "is missing", "--join")
	})
}

// Without the stored ban, the directory could form a second cluster with other removed members.
func TestRemovedMemberIsRefusedWithoutTheOthers(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		removed := followers[0]
		if err := leader.RemoveMember(t.Context(), removed.cfg.ID); err != nil {
			t.Fatal(err)
		}
		wantError(t, "Run", removed.endedSoon(t), "was removed")
		wantError(t, "a second removal", leader.RemoveMember(t.Context(), removed.cfg.ID), "does not exist")
		c.halt(leader, followers[1])
		wantError(t, "start", c.start(removed.cfg).endedSoon(t), "was removed")
	})
}

func TestFounderThatHasNotStoredItsClusterJoinsIt(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		m := followers[0]
		c.halt(m)
		if err := m.cluster.setClusterID(""); err != nil {
			t.Fatal(err)
		}
		again := c.start(m.cfg)
		until(t, "the member is ready", again.isReady)
		if got := again.ClusterID(); got != "a" || got != leader.ClusterID() {
			t.Errorf("the member belongs to the cluster %q and the leader to %q, want that of the first founder", got, leader.ClusterID())
		}
	})
}

func TestIncompleteFilesAreRefused(t *testing.T) {
	snapshot := snapshotName{index: 10}
	lost := []snapshotName{{index: 20}}
	for _, tt := range []struct {
		name        string
		first, last uint64
		damaged     []snapshotName
		usable      bool
	}{
		{"the log follows the snapshot", 11, 15, nil, true},
		{"an entry is missing after the snapshot", 12, 15, nil, false},
		{"the log covers a damaged snapshot", 11, 20, lost, true},
		{"the log ends before a damaged snapshot", 11, 19, lost, false},
	} {
		found := findings{newest: snapshot, damaged: tt.damaged, log: logfile.Findings{First: tt.first, Last: tt.last, Term: 1}}
		if err := found.checkCoverage(); (err == nil) != tt.usable {
			t.Errorf("%s: got %v, want usable = %v", tt.name, err, tt.usable)
		}
	}
}

func TestSlowMemberWithALeaderIsNotReadyEarly(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		m := followers[0]
		c.halt(m)
		leader.propose(t, "missed")
		c.isolate(m)
		again := c.start(m.cfg)
		var stuck atomic.Bool
		stuck.Store(true)
		defer stuck.Store(false)
		again.state.beforeApply.Store(new(hangWhile(&stuck)))
		c.net.HealAll()
		time.Sleep(max(leaderlessStart, dnsCacheTime) + time.Second)
		if again.isReady() {
			t.Error("the member is ready without a change")
		}
	})
}

func TestMemberStopsBeforeItDeletesCommittedEntries(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		m := c.start(c.crashedSole())
		until(t, "the member is ready", m.isReady)
		if m.node.logs.committed == 0 {
			t.Error("entries that were committed before the start are not protected during the replay")
		}
		last := m.Stats().Last
		if err := m.node.logs.DeleteRange(last, last); err == nil {
			t.Fatal("a committed entry is deleted")
		}
		wantError(t, "Run", m.endedSoon(t), "committed changes that the rest of the cluster has lost")
	})
}

// A founder may vote before it has any entries, and must not vote again in that term.
func TestEmptyLogOfAMemberKeepsItsVote(t *testing.T) {
	for term, kept := range map[uint64]bool{1: false, 2: true} {
		cfg := Config{Dir: t.TempDir(), Cluster: &ClusterConfig{}}
		path := filepath.Join(cfg.Dir, logfile.Name)
		found := findings{log: logfile.Findings{Exists: true, Term: term}}
		if err := errors.Join(os.WriteFile(path, nil, 0o600), found.setAside(cfg, slog.New(slog.DiscardHandler))); err != nil {
			t.Fatal(err)
		}
		if there, _ := exists(path); there != kept {
			t.Errorf("in term %d, the file is kept: %v", term, there)
		}
	}
}
