package consensus

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// fakeCommit is how long the leader of startProposer takes to commit a batch.
const fakeCommit = time.Millisecond

// startProposer runs a proposer until the test ends, and counts its batches. propose returns how
// long one command took.
func startProposer(t *testing.T, commit time.Duration) (propose func() time.Duration, batches *atomic.Int64) {
	batches = new(atomic.Int64)
	var p *proposer
	p = newProposer("a", 1, func() leadership { return leadership{"b", 1} }, func(_ context.Context, _ leadership, b *openBatch) error {
		batches.Add(1)
		time.AfterFunc(commit, func() { p.resolve(b.seq, make([]any, len(b.proposals))) })
		return nil
	})
	go p.run(t.Context())
	return func() time.Duration {
		begun := time.Now()
		if _, err := p.propose(t.Context(), []byte("x")); err != nil {
			t.Error(err)
		}
		return time.Since(begun)
	}, batches
}

// TestBatchingDoesNotDelayLoops runs callers that propose one command after the other.
func TestBatchingDoesNotDelayLoops(t *testing.T) {
	for _, callers := range []int{1, 2, 50} {
		synctest.Test(t, func(t *testing.T) {
			const rounds = 100
			propose, _ := startProposer(t, fakeCommit)
			begun := time.Now()
			var running sync.WaitGroup
			for range callers {
				running.Go(func() {
					for range rounds {
						propose()
					}
				})
			}
			running.Wait()
			// The first caller may be one batch ahead, and the last batch then waits for that caller.
			if took, most := time.Since(begun), (rounds+1)*fakeCommit+batchSpacing; took > most {
				t.Errorf("%d callers took %v, want at most %v", callers, took, most)
			}
		})
	}
}

// TestSteadyArrivalsShareBatches proposes 5,000 commands within a second.
func TestSteadyArrivalsShareBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		propose, batches := startProposer(t, fakeCommit)
		var running sync.WaitGroup
		for range 5000 {
			running.Go(func() {
				if took := propose(); took > fakeCommit+batchSpacing+fakeCommit { // the batch before, the wait, and its own
					t.Errorf("a command took %v", took)
				}
			})
			time.Sleep(200 * time.Microsecond)
		}
		running.Wait()
		if n := batches.Load(); n > 110 {
			t.Errorf("%d batches, want about 100", n)
		}
	})
}

// TestLoopsShareBatchesOfSlowLog runs callers that return at different times after a commit that takes
// longer than batchSpacing.
func TestLoopsShareBatchesOfSlowLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const callers, rounds, commit = 6, 100, 3 * batchSpacing
		propose, batches := startProposer(t, commit)
		var running sync.WaitGroup
		running.Go(func() { propose() }) // so that the callers begin in one batch
		time.Sleep(time.Millisecond)
		for caller := range callers {
			running.Go(func() {
				for range rounds {
					time.Sleep(time.Duration(caller) * time.Millisecond)
					propose()
				}
			})
		}
		running.Wait()
		if n := batches.Load(); n > rounds+2 {
			t.Errorf("%d batches, want about %d", n, rounds)
		}
	})
}

// TestOnlyOwnBatchAnswersCallers applies batches of other senders that have the number of an open batch.
// A member that has restarted finds those of its earlier run in the log.
func TestOnlyOwnBatchAnswersCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProposer("a", 2, func() leadership { return leadership{"b", 1} }, func(context.Context, leadership, *openBatch) error { return nil })
		go p.run(t.Context())
		waiting := p.enqueue([]byte("x"))[0]
		time.Sleep(batchSpacing)
		synctest.Wait()

		m := &raftFSM{fsm: newCounts(), proposer: p}
		for i, tt := range []struct {
			head    batchHead
			answers int
		}{
			{batchHead{member: "a", epoch: 1, seq: 1}, 0},
			{batchHead{member: "b", epoch: 2, seq: 1}, 0},
			{batchHead{member: "a", epoch: 2, seq: 1}, 1},
		} {
			entry := &raft.Log{Index: uint64(i + 1), Data: encodeBatch(tt.head, [][]byte{[]byte("x")})}
			if _, err := m.applyBatch(entry, 0); err != nil {
				t.Fatal(err)
			}
			if got := len(waiting.done); got != tt.answers {
				t.Fatalf("after the batch %+v, the caller has %d answers, want %d", tt.head, got, tt.answers)
			}
		}
	})
}

// TestNewCommandsDoNotHastenResends proposes commands all the time while the leader commits nothing. Each copy of a
// batch is further work for that leader.
func TestNewCommandsDoNotHastenResends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var copies [3]atomic.Int64
		p := newProposer("a", 1, func() leadership { return leadership{"b", 1} }, func(_ context.Context, _ leadership, b *openBatch) error {
			if b.seq < uint64(len(copies)) {
				copies[b.seq].Add(1)
			}
			return nil
		})
		go p.run(t.Context())
		keepProposing := func(d time.Duration) {
			for began := time.Now(); time.Since(began) < d; {
				ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
				_, _ = p.propose(ctx, []byte("x")) // it times out
				cancel()
			}
		}
		keepProposing(30 * time.Second)
		if n := copies[1].Load(); n != 6 {
			t.Errorf("the first batch was sent %d times in 30 s, want 6: at once, and after 1, 3, 7, 15 and 23 s", n)
		}

		p.skipped(1)
		before := copies[2].Load()
		keepProposing(firstResend * 3 / 2)
		if n := copies[2].Load() - before; n != 1 {
			t.Errorf("the second batch was sent %d times soon after the first had ended, want 1", n)
		}
	})
}

// On a long link, each copy of a batch delays the next batch by a round trip.
func TestLongRoundTripsCauseNoResend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 700 * time.Millisecond
		var copies atomic.Int64
		var p *proposer
		p = newProposer("a", 1, func() leadership { return leadership{"b", 1} }, func(ctx context.Context, _ leadership, b *openBatch) error {
			copies.Add(1)
			time.AfterFunc(2*roundTrip, func() { p.resolve(b.seq, []any{nil}) })
			select {
			case <-ctx.Done():
			case <-time.After(roundTrip):
			}
			return nil
		})
		go p.run(t.Context())
		if _, err := p.propose(t.Context(), []byte("x")); err != nil || copies.Load() != 1 {
			t.Errorf("the batch was sent %d times, with the error %v; want once", copies.Load(), err)
		}
	})
}
