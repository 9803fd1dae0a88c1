package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// scriptedLeader is a proposer whose leader takes batches and commits none.
type scriptedLeader struct {
	*proposer
	refuses, hangs atomic.Bool

	guard   sync.Mutex // guards the fields below
	current leadership
	taken   []string
}

// withScriptedLeader runs a test in virtual time. The member b leads in term 1.
func withScriptedLeader(t *testing.T, test func(t *testing.T, s *scriptedLeader)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &scriptedLeader{current: leadership{"b", 1}}
		s.proposer = newProposer("a", 1, s.leadership, s.take)
		go s.run(t.Context())
		test(t, s)
	})
}

func (s *scriptedLeader) leadership() leadership {
	s.guard.Lock()
	defer s.guard.Unlock()
	return s.current
}

func (s *scriptedLeader) take(ctx context.Context, to leadership, b *openBatch) error {
	if s.refuses.Load() {
		return errNotLeader
	}
	if s.hangs.Load() {
		<-ctx.Done()
		return ctx.Err()
	}
	head, commands, err := readBatch(b.data)
	s.guard.Lock()
	defer s.guard.Unlock()
	s.taken = append(s.taken, fmt.Sprintf("%s%d:%d%s", to.id, to.term, head.seq, commands))
	return err
}

func (s *scriptedLeader) elect(next leadership) {
	s.guard.Lock()
	s.current = next
	s.guard.Unlock()
	s.leaderChanged()
}

// submit queues a command, and waits until it is in a batch if there is room for one.
func (s *scriptedLeader) submit(command string) *proposal {
	queued := s.enqueue([]byte(command))[0]
	time.Sleep(batchSpacing)
	synctest.Wait()
	return queued
}

// wantSent checks the batches that leaders have taken since the last call. Each is written as leader
// and term, number, and commands: "b1:2[x y]".
func (s *scriptedLeader) wantSent(t *testing.T, when string, want ...string) {
	t.Helper()
	synctest.Wait()
	s.guard.Lock()
	defer s.guard.Unlock()
	if !slices.Equal(s.taken, want) {
		t.Errorf("%s: the leaders got %q, want %q", when, s.taken, want)
	}
	s.taken = nil
}

// giveUp waits briefly for a proposal, and returns its error.
func (s *scriptedLeader) giveUp(t *testing.T, queued *proposal) error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	_, err := s.wait(ctx, queued)
	return err
}

func TestOpenBatchesGoToEachNewLeader(t *testing.T) {
	withScriptedLeader(t, func(t *testing.T, s *scriptedLeader) {
		s.submit("x")
		s.submit("y")
		s.wantSent(t, "at first", "b1:1[x]", "b1:2[y]")
		s.elect(leadership{"c", 2})
		s.wantSent(t, "after an election", "c2:1[x]", "c2:2[y]")
		s.resolve(1, []any{nil})
		s.elect(leadership{"c", 3})
		s.wantSent(t, "in a later term of the same leader", "c3:2[y]")
	})
}

// The leader may have dropped a batch. The state machine ignores all later ones then.
func TestBatchesWithoutResultAreSentAgain(t *testing.T) {
	withScriptedLeader(t, func(t *testing.T, s *scriptedLeader) {
		s.submit("x")
		s.submit("y")
		s.wantSent(t, "at first", "b1:1[x]", "b1:2[y]")
		time.Sleep(firstResend / 2)
		for _, pause := range []time.Duration{firstResend, 2 * firstResend, 4 * firstResend, lastResend, lastResend} {
			s.wantSent(t, "during the pause")
			time.Sleep(pause)
			s.wantSent(t, fmt.Sprint("after ", pause), "b1:1[x]", "b1:2[y]")
		}
	})
}

func TestRefusedBatchIsSentAgainSoon(t *testing.T) {
	withScriptedLeader(t, func(t *testing.T, s *scriptedLeader) {
		s.refuses.Store(true)
		s.submit("x")
		s.refuses.Store(false)
		time.Sleep(retryLeader)
		s.wantSent(t, "after the refusal", "b1:1[x]")
	})
}

func TestNewLeaderDoesNotWaitForTheOldOne(t *testing.T) {
	withScriptedLeader(t, func(t *testing.T, s *scriptedLeader) {
		s.hangs.Store(true)
		s.submit("x")
		s.hangs.Store(false)
		s.elect(leadership{"c", 2})
		time.Sleep(retryLeader)
		s.wantSent(t, "after the election", "c2:1[x]")
	})
}

func TestOnlyCommandsInABatchAreUncertain(t *testing.T) {
	withScriptedLeader(t, func(t *testing.T, s *scriptedLeader) {
		for range maxOpenBatches {
			if err := s.giveUp(t, s.submit("x")); !errors.Is(err, ErrUncertain) {
				t.Errorf("a command that was sent: %v, want ErrUncertain", err)
			}
		}
		if err := s.giveUp(t, s.submit("withdrawn")); !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrUncertain) {
			t.Errorf("a command that waits for a batch: %v, want only a timeout", err)
		}
		s.submit("y")
		s.wantSent(t, "without results", "b1:1[x]", "b1:2[x]", "b1:3[x]", "b1:4[x]")
		s.resolve(1, []any{nil})
		s.wantSent(t, "after the first result", "b1:5[y]")
	})
}

func TestCommandThatFailsWithoutLeaderIsNeverSent(t *testing.T) {
	withScriptedLeader(t, func(t *testing.T, s *scriptedLeader) {
		s.elect(leadership{})
		if err := s.giveUp(t, s.submit("impatient")); !errors.Is(err, ErrNoLeader) {
			t.Errorf("a caller with a deadline gets %v, want ErrNoLeader", err)
		}
		begun := time.Now()
		if _, err := s.propose(t.Context(), []byte("patient")); !errors.Is(err, ErrNoLeader) || time.Since(begun) != electionTime {
			t.Errorf("a caller without a deadline gets %v after %v, want ErrNoLeader after %v", err, time.Since(begun), electionTime)
		}
		s.elect(leadership{"c", 2})
		s.submit("x")
		s.wantSent(t, "with a leader", "c2:1[x]")
	})
}

func TestOnlyOldAndAbandonedCommandsAreDropped(t *testing.T) {
	withScriptedLeader(t, func(t *testing.T, s *scriptedLeader) {
		abandoned := s.submit("x")
		shared := s.enqueue([]byte("y"), []byte("z"))
		time.Sleep(batchSpacing)
		s.wantSent(t, "at first", "b1:1[x]", "b1:2[y z]")
		_ = s.giveUp(t, abandoned)
		_ = s.giveUp(t, shared[0])
		s.elect(leadership{"c", 2})
		s.wantSent(t, "a moment later", "c2:1[x]", "c2:2[y z]")
		s.elect(leadership{})
		time.Sleep(obsoleteAfter)
		s.elect(leadership{"c", 3})
		s.wantSent(t, "after a partition", "c3:1[]", "c3:2[y z]")
		if dropped := (Proposed{open: abandoned}).Poll(); dropped.IsOpen() || !errors.Is(dropped.Err, ErrUncertain) {
			t.Errorf("the dropped command has the outcome %+v", dropped)
		}
		kept := Proposed{open: shared[0]}.Poll()
		if !kept.IsOpen() {
			t.Fatalf("a command has the outcome %+v before its commit", kept)
		}
		s.resolve(2, []any{"y", "z"})
		if got := kept.Poll(); got.IsOpen() || got.Result != "y" {
			t.Errorf("the committed command has the outcome %+v", got)
		}
	})
}

func TestSyncWaitsForALaterBatch(t *testing.T) {
	withScriptedLeader(t, func(t *testing.T, s *scriptedLeader) {
		for range maxOpenBatches {
			s.submit("x")
		}
		synced := make(chan error, 1)
		go func() { synced <- s.sync(t.Context()) }()
		short, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := s.sync(short); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a caller that shares the batch and gives up gets %v", err)
		}
		for seq := range uint64(maxOpenBatches) {
			s.resolve(seq+1, []any{nil})
		}
		time.Sleep(2 * electionTime) // a slow leader is no missing one
		if len(synced) > 0 {
			t.Fatalf("sync returns %v before its own batch is applied", <-synced)
		}
		s.resolve(maxOpenBatches+1, nil)
		synctest.Wait()
		if len(synced) == 0 || <-synced != nil {
			t.Error("sync does not succeed when its batch is applied")
		}
	})
}

func TestEachCallerOfASlowLeaderGetsItsOwnResult(t *testing.T) {
	withScriptedLeader(t, func(t *testing.T, s *scriptedLeader) {
		for range maxOpenBatches {
			s.submit("earlier")
		}
		var callers sync.WaitGroup
		for i, queued := range s.enqueue([]byte("x"), []byte("y")) {
			callers.Go(func() {
				if result, err := s.wait(t.Context(), queued); result != i || err != nil {
					t.Errorf("caller %d gets %v, %v", i, result, err)
				}
			})
		}
		time.Sleep(2 * electionTime)
		s.resolve(1, []any{nil})
		time.Sleep(batchSpacing)
		s.resolve(maxOpenBatches+1, []any{0, 1})
		callers.Wait()
	})
}
