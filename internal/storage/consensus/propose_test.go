package consensus

import (
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// simulatedConfig is like testConfig, for a standalone server in virtual time.
func simulatedConfig(t *testing.T) Config {
	cfg := testConfig(t)
	cfg.Simulated = true
	return cfg
}

// The tests with a real full disk need the permission to mount one.
func TestFailedWriteIsNeitherAcknowledgedNorApplied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var full atomic.Bool
		cfg := simulatedConfig(t)
		cfg.DiskFault = failWhile(&full, syscall.ENOSPC)
		r := start(t, cfg)
		r.propose(t, "before")
		full.Store(true)
		for range 3 {
			if _, err := r.Propose(t.Context(), []byte("refused")); !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrUncertain) || r.Health() == nil {
				t.Errorf("on a full disk: Propose = %v, Health = %v, want the error of the disk", err, r.Health())
			}
			time.Sleep(2 * heartbeat)
		}
		full.Store(false)
		until(t, "the server leads again", func() bool { return r.Stats().Leader })
		r.propose(t, "after")
		if err := r.Health(); err != nil {
			t.Errorf("Health = %v after a write", err)
		}
		if state := restart(t, r).state; state.total() != 2 || state.count("refused") != 0 {
			t.Errorf("the state has %v, want the two acknowledged commands", state.seen)
		}
	})
}

func TestServerWithFullDiskStartsWithItsData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := simulatedConfig(t)
		r := start(t, cfg)
		r.propose(t, "x")
		var room atomic.Int64
		room.Store(1) // the library stores its term when it starts
		cfg.DiskFault = func() error {
			if room.Add(-1) < 0 {
				return syscall.ENOSPC
			}
			return nil
		}
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		r = start(t, cfg)
		if _, err := r.Propose(t.Context(), []byte("x")); !errors.Is(err, syscall.ENOSPC) || r.state.count("x") != 1 {
			t.Errorf("Propose = %v with the state %v, want the error of the disk and the stored command", err, r.state.seen)
		}
		room.Store(1000)
		until(t, "the server leads", func() bool { return r.Stats().Leader })
		r.propose(t, "x")
		if got := r.state.count("x"); got != 2 {
			t.Errorf("two commands were applied %d times", got)
		}
	})
}

func TestErrorsOfTheLibraryTellWhetherACommandMayTakeEffect(t *testing.T) {
	l := Log{disk: newDiskHealth()}
	for cause, want := range map[error]error{
		raft.ErrNotLeader:      ErrNoLeader,
		raft.ErrLeadershipLost: ErrUncertain,
		raft.ErrRaftShutdown:   ErrUncertain,
	} {
		if err := l.explain(cause); !errors.Is(err, want) {
			t.Errorf("%q becomes %q, want %q", cause, err, want)
		}
	}
}

func TestStoppingServerFinishesItsProposals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		cfg := simulatedConfig(t)
		cfg.DiskFault = hangWhile(&hangs)
		r := start(t, cfg)
		hangs.Store(true)
		var callers sync.WaitGroup
		for range 2 { // the second waits for the write of the first
			callers.Go(func() {
				if _, err := r.Propose(t.Context(), []byte("x")); err != nil {
					t.Errorf("Propose = %v, want success", err)
				}
			})
			synctest.Wait()
		}
		time.AfterFunc(time.Second, func() { hangs.Store(false) })
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		callers.Wait()
	})
}
