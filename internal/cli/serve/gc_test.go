package serve

import (
	"context"
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"testing"
	"time"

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

func TestHeapGrowsFurtherInABurst(t *testing.T) {
	const none = math.MaxInt64 >> 20
	for _, c := range []struct {
		live, limit, machine uint64 // in MiB
		want                 int
	}{
		{8, none, 16000, 300},
		{200, none, 16000, 100},
		{200, none, 0, 100},
		{200, 1000, 16000, 100},
		{400, 1000, 16000, 50},
		{600, 1000, 16000, 22},
		{700, 1000, 16000, 15},
		{400, none, 1000, 50},
		{700, none, 1000, 33},
	} {
		pace := gcPace{machine: c.machine << 20}
		pace.observe(time.Now(), gcBurst, c.live<<20, 0)
		if got := pace.percent(c.live<<20, c.limit<<20); got != c.want {
			t.Errorf("%+v: the heap may grow by %d %%", c, got)
		}
	}
}

func TestMemoryReturnsAfterABurst(t *testing.T) {
	const live, spare = 200 << 20, 100 << 20
	var pace gcPace
	now := time.Now()
	for i, step := range []struct {
		allocated         uint64
		times             int
		percent, releases int
	}{
		{gcBurst - 1, 30, 33, 0}, // a steady load
		{gcBurst, 1, 100, 0},
		{gcBusy, 4, 100, 0}, // a pause does not end the burst
		{gcBurst, 1, 100, 0},
		{gcBusy, 4, 100, 0},
		{gcBusy, 1, 33, 1},
		{gcBusy, 30, 33, 0},
		{gcBusy - 1, 5, 33, 1}, // a quiet server
	} {
		releases := 0
		for range step.times {
			now = now.Add(gcQuiet)
			if pace.observe(now, step.allocated, live, spare) {
				releases++
			}
		}
		if got := pace.percent(live, math.MaxInt64); got != step.percent || releases != step.releases {
			t.Errorf("step %d: got %d %% and %d releases, want %d %% and %d", i, got, releases, step.percent, step.releases)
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
