package consensus

import (
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// TestProposalsShareWrites proposes concurrently on one processor with a very fast
// disk. With such a disk, the runtime does not run other goroutines during a write.
func TestProposalsShareWrites(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const callers, rounds = 64, 10
	r := start(t, DefaultConfig(filepath.Join(tooltest.Disk(t, "32m", 0), "raft"), "member-1"))
	before := r.Stats().Writes
	for range rounds {
		var group sync.WaitGroup
		for range callers {
			group.Go(func() { r.propose(t, "a") })
		}
		group.Wait()
	}
	if writes := r.Stats().Writes - before; writes > callers*rounds/4 {
		t.Errorf("%d writes for %d proposals from %d concurrent callers", writes, callers*rounds, callers)
	}
	if err := r.stop(); err != nil {
		t.Error(err)
	}
}
