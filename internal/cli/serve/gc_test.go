package serve

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/budget"
)

func TestGCPercent(t *testing.T) {
	const mib = 1 << 20
	for _, tt := range []struct {
		live, headroom uint64
		want           int
	}{
		{0, 8 * mib, 800},
		{1 * mib, 8 * mib, 800},
		{8 * mib, 8 * mib, 100},
		{32 * mib, 8 * mib, 25},
		{32 * mib, 32 * mib, 100},
		{1024 * mib, 64 * mib, 15},
	} {
		if got := gcPercent(tt.live, tt.headroom); got != tt.want {
			t.Errorf("live heap of %d bytes, headroom of %d: got %d %%, want %d %%", tt.live, tt.headroom, got, tt.want)
		}
	}
}

func TestHeadroomGrowsWhileCollectionsAreFrequent(t *testing.T) {
	headroom := uint64(gcLeastHeadroom)
	headroom = nextHeadroom(headroom, gcSpacedBytes, gcSpacing)
	if headroom != gcLeastHeadroom {
		t.Errorf("a second after the last collection: got %d, want %d", headroom, gcLeastHeadroom)
	}
	if got := nextHeadroom(headroom, 3*gcSpacedBytes, 2*gcSpacing); got != 2*headroom {
		t.Errorf("two seconds after the last collection of a large heap: got %d, want %d", got, 2*headroom)
	}
	for range 10 {
		headroom = nextHeadroom(headroom, gcSpacedBytes, gcSpacing/2)
	}
	if headroom != gcMostHeadroom {
		t.Errorf("after ten frequent collections: got %d, want %d", headroom, gcMostHeadroom)
	}
	for range 10 {
		headroom = nextHeadroom(headroom, gcSpacedBytes, 2*gcRest)
	}
	if headroom != gcLeastHeadroom {
		t.Errorf("after ten rare collections: got %d, want %d", headroom, gcLeastHeadroom)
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
	ready := make(chan struct{})
	var tuning sync.WaitGroup
	tuning.Go(func() { tuneGC(ctx, ready) })
	close(ready)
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

func TestStartNeedsLittleMoreThanItsData(t *testing.T) {
	for live, want := range map[uint64]int{0: 200, 16 << 20: 200, 128 << 20: 50, 350 << 20: 25} {
		if got := gcStartPercent(live); got != want {
			t.Errorf("a starting server with %d MiB may grow by %d %%, want %d %%", live>>20, got, want)
		}
	}
}
