package serve

import (
	"context"
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/budget"
)

func TestGCPercent(t *testing.T) {
	for live, want := range map[uint64]int{0: 800, 8 << 20: 300, 24 << 20: 100, 48 << 20: 50, 1 << 30: 33} {
		if got := gcPercent(live, math.MaxInt64); got != want {
			t.Errorf("a heap of %d MiB may grow by %d %%, want %d %%", live>>20, got, want)
		}
	}
}

func TestHeapGrowsLessNearTheLimit(t *testing.T) {
	for live, want := range map[uint64]int{24: 100, 500: 33, 600: 22, 700: 15, 1100: 15} {
		if got := gcPercent(live<<20, 1000<<20); got != want {
			t.Errorf("a heap of %d of 1000 MiB may grow by %d %%, want %d %%", live, got, want)
		}
	}
}

func TestCollectionIsSeen(t *testing.T) {
	collected := budget.NextCollection()
	runtime.GC()
	<-collected
}

func TestTuneGCPutsBack(t *testing.T) {
	const mine = 77
	before := debug.SetGCPercent(mine)
	defer debug.SetGCPercent(before)
	ctx, cancel := context.WithCancel(context.Background())
	var tuning sync.WaitGroup
	tuning.Go(func() { tuneGC(ctx) })
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	for metrics.Read(percent); percent[0].Value.Uint64() == mine; metrics.Read(percent) {
		runtime.Gosched()
	}
	cancel()
	tuning.Wait()
	if got := debug.SetGCPercent(mine); got != mine {
		t.Errorf("got GC percentage %d after the end, want %d as before", got, mine)
	}
}
