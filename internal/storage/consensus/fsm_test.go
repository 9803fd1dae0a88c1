package consensus

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// At a start, the library and the replay pass the same entries, each in order, and either may be ahead.
func TestReplayAndLibraryApplyEachEntryOnce(t *testing.T) {
	for _, order := range []string{"RRRLLL", "LLLRRR", "RLRLRL", "LRRLLR", "RLLLRR"} {
		state := newCounts()
		m := &raftFSM{fsm: state}
		var replayed, passed uint64
		for _, by := range order {
			if by == 'R' {
				replayed++
				if err := m.replay(&raft.Log{Index: replayed, Data: []byte("x")}); err != nil {
					t.Fatal(err)
				}
			} else {
				passed++
				m.Apply(&raft.Log{Index: passed, Data: []byte("x")})
			}
			if got, want := state.count("x"), max(replayed, passed); got != want {
				t.Fatalf("%s: %d entries have taken effect %d times", order, want, got)
			}
			// The library labels a snapshot with its own index, and applies the later entries to it.
			if _, err := m.Snapshot(); (err != nil) != (replayed > passed) {
				t.Errorf("%s: Snapshot = %v with %d entries replayed and %d passed by the library", order, err, replayed, passed)
			}
		}
	}
}

// The caller would otherwise wait for a batch that this member never applies.
func TestSnapshotWithOwnBatchAnswersItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProposer("a", 1, func() leadership { return leadership{"b", 1} }, func(context.Context, leadership, *openBatch) error { return nil })
		go p.run(t.Context())
		waiting := p.enqueue([]byte("x"))[0]
		time.Sleep(batchSpacing)
		synctest.Wait()

		var committed members
		committed.acceptBatch(batchHead{member: "a", epoch: 1, seq: 1})
		head, err := committed.head(1, nil)
		if err != nil {
			t.Fatal(err)
		}
		snapshot := bytes.NewBuffer(head)
		write, err := newCounts().Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		if err := write(snapshot); err != nil {
			t.Fatal(err)
		}
		m := &raftFSM{fsm: newCounts(), proposer: p}
		if err := m.restore(snapshot); err != nil {
			t.Fatal(err)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := p.wait(ctx, waiting); !errors.Is(err, ErrUncertain) || ctx.Err() != nil {
			t.Errorf("the caller gets %v, want ErrUncertain without a wait", err)
		}
	})
}

// clusterEntry returns an entry with the first batch of a sender.
func clusterEntry(index uint64, millis int64, sender string, commands ...[]byte) *raft.Log {
	data := encodeBatch(batchHead{member: sender, epoch: 1, seq: 1}, commands)
	return &raft.Log{Index: index, Term: 1, Data: data, Extensions: extensionsOf(kindBatch, millis)}
}

// A member that skipped an entry would have other data than the rest.
func TestNothingIsAppliedAfterAnUnreadableEntry(t *testing.T) {
	for name, entry := range map[string]*raft.Log{
		"an unknown command": clusterEntry(2, 1, "b", []byte("new"), []byte("later")),
		"an unknown kind":    {Index: 2, Extensions: extensionsOf('z', 1)},
		"a truncated batch":  {Index: 2, Data: []byte{9}, Extensions: extensionsOf(kindBatch, 1)},
		"a damaged member":   {Index: 2, Data: []byte("{"), Extensions: extensionsOf(kindMember, 1)},
	} {
		state := newCounts()
		state.unreadable = "new"
		var symptom Symptom
		m := &raftFSM{fsm: state, fatal: func(p Symptom) { symptom = p }}
		m.Apply(clusterEntry(1, 1, "a", []byte("earlier")))
		m.Apply(entry)
		m.Apply(clusterEntry(3, 1, "c", []byte("later")))
		if symptom.Kind != SymptomApply || state.total() != 1 || m.applied.Load() != 1 {
			t.Errorf("%s: the problem is %+v, and the state has %v up to entry %d; want a stop after entry 1", name, symptom, state.seen, m.applied.Load())
		}
		if _, err := m.Snapshot(); err == nil {
			t.Errorf("%s: a snapshot would replace the entries that were not applied", name)
		}
	}
}

func TestLogClockFollowsEntriesAndSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &raftFSM{fsm: newCounts()}
		m.Apply(&raft.Log{Index: 1, Data: []byte(`{"id":"a"}`), Extensions: extensionsOf(kindMember, 4000)})
		if now := m.clock.known(); now != 4000 {
			t.Errorf("after the entry of a member, the time is %d, want 4000", now)
		}
		m.Apply(clusterEntry(2, 5000, "a"))
		snapshot, err := m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		var saved bytes.Buffer
		restored := &raftFSM{fsm: newCounts()}
		if err := errors.Join(snapshot.(captured)(&saved), restored.restore(&saved)); err != nil {
			t.Fatal(err)
		}
		if now := restored.clock.known(); now != 5000 {
			t.Errorf("after a batch and a snapshot, the time is %d, want 5000", now)
		}
	})
}

func TestUnreadableCommandStopsARunningMember(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		old := followers[0]
		old.state.mu.Lock()
		old.state.unreadable = "new"
		old.state.mu.Unlock()
		leader.propose(t, "new")
		wantError(t, "Run", old.endedSoon(t), "cannot be applied")
		if p := symptomOf(leader, old); p.Kind != SymptomApply {
			t.Errorf("the leader shows the problem %+v, want the reason for the stop", p)
		}
	})
}

// endedSoon is like [running.ended], but fails the test if Run goes on for a minute.
func (r *running) endedSoon(t *testing.T) error {
	t.Helper()
	select {
	case <-r.end:
	case <-time.After(time.Minute):
		t.Fatalf("member %s still runs", r.cfg.ID)
	}
	return r.err
}

func TestInstalledSnapshotReplacesTheLogAndEndsTheReplay(t *testing.T) {
	m := &raftFSM{fsm: newCounts(), snaps: &snapshotStore{}}
	var err error
	if m.logs, err = openLogStore(Config{Dir: t.TempDir(), Simulated: true}, newDiskHealth(), &m.applied); err != nil {
		t.Fatal(err)
	}
	defer m.logs.close()
	stale := entries(1, 10, 1)
	m.snaps.last.Store(&snapshotInfo{index: 8, term: 2})
	var snapshot bytes.Buffer
	write, _ := newCounts().Snapshot()
	if err := errors.Join(write(&snapshot), m.logs.StoreLogs(stale), m.replay(stale[0]), m.Restore(io.NopCloser(&snapshot))); err != nil {
		t.Fatal(err)
	}
	if err := m.logs.GetLog(7, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("GetLog of an entry of the former leader = %v, want none", err)
	}
	if _, err := m.Snapshot(); err != nil {
		t.Errorf("the next snapshot = %v", err)
	}
}

func TestCommandsThatAMemberLacksCountAsUnused(t *testing.T) {
	m := &raftFSM{fsm: newCounts()}
	m.used.known = Commands{Names: []string{"old", "new"}, NameOf: func([]byte) string { return "" }}
	m.used.replace(membersHead{}) // the snapshot of a standalone server does not list them
	if err := m.used.admits(Member{}); err != nil {
		t.Errorf("a member that names no commands is refused: %v", err)
	}
	m.Apply(&raft.Log{Index: 1, Data: []byte(`{"id":"a","commands":["old"]}`), Extensions: extensionsOf(kindMember, 1)})
	if err := m.used.admits(Member{Commands: []string{"old"}}); err != nil {
		t.Errorf("a server of the same version as a member is refused: %v", err)
	}
}
