package consensus

import (
	"bytes"
	"context"
	"errors"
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
		committed.take(batchHead{member: "a", epoch: 1, seq: 1})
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
		m := &raftFSM{fsm: newCounts(), own: p}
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
