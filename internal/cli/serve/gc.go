package serve

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/rollcall-registry/rollcall/internal/budget"
)

// The garbage collector runs when the heap has grown by a percentage of the live heap. A
// registry has a large, stable live heap and creates little garbage per request, so the
// default of 100 % would waste as much memory again. After each collection, the percentage
// is set so that the heap can grow by a number of bytes, the headroom.
//
// Each collection reads the whole live heap. While many instances register, collections
// with the least headroom would take a third of the processor time. So the headroom is
// doubled when a collection follows another within gcSpacing for each gcSpacedBytes of live heap.
// It is halved when collections are more than gcRest apart, and is at its least again when the
// memory is returned to the system.
const (
	gcLeastHeadroom = 8 << 20
	gcMostHeadroom  = 32 << 20
	gcSpacing       = time.Second
	gcSpacedBytes   = 32 << 20

	gcLeast = 15
	gcMost  = 800
	// While the server loads its data the heap only grows, and most collections would free little.
	// So until it is ready, the heap may grow by gcStartHeadroom, within gcStartLeast and gcStart percent.
	gcStart         = 200
	gcStartLeast    = 25
	gcStartHeadroom = 64 << 20
)

// Memory that a burst of load has left is returned to the system when the heap has more than
// gcSpare to return and less than gcBusy was allocated within gcQuiet. The runtime alone would keep
// the heap at its last target size. Returning memory takes a collection and delays requests, so it
// is done at most once per gcRest, and not under a load that would need the memory again at once.
const (
	gcBusy  = 2 << 20
	gcSpare = 4 << 20
	gcQuiet = 2 * time.Second
	gcRest  = 10 * time.Second
)

// gcPercent returns the percentage by which a live heap of the given size may grow. Both
// sizes are in bytes.
func gcPercent(live, headroom uint64) int {
	return int(min(max(100*headroom/max(live, 1), gcLeast), gcMost))
}

// nextHeadroom returns the headroom after a collection that followed the one before it
// after the given time, with a live heap of the given size.
func nextHeadroom(headroom, live uint64, after time.Duration) uint64 {
	if after > gcRest {
		return max(headroom/2, gcLeastHeadroom)
	}
	if after >= gcSpacing*time.Duration(max(live/gcSpacedBytes, 1)) {
		return headroom
	}
	return min(2*headroom, gcMostHeadroom)
}

// tuneGC adapts the garbage collector to the live heap until ctx ends, and then
// restores the previous setting. It is meant for a server process, not for a library.
func tuneGC(ctx context.Context, ready <-chan struct{}) {
	before := debug.SetGCPercent(gcStart)
	defer debug.SetGCPercent(before)
	heap := newHeapFigures()
	if !tuneStart(ctx, ready, heap) {
		return
	}
	ticker := time.NewTicker(gcQuiet)
	defer ticker.Stop()
	headroom := uint64(gcLeastHeadroom)
	percent := 0
	adapt := func() {
		heap.read()
		if next := gcPercent(heap.live(), headroom); next != percent {
			percent = next
			debug.SetGCPercent(percent)
		}
	}
	adapt()
	var allocated uint64
	var released, last time.Time
	collected := budget.NextCollection()
	for {
		select {
		case <-ctx.Done():
			return
		case <-collected:
			now := time.Now()
			headroom = nextHeadroom(headroom, heap.live(), now.Sub(last))
			last = now
			adapt()
			collected = budget.NextCollection()
		case now := <-ticker.C:
			heap.read()
			if heap.allocated()-allocated < gcBusy && heap.spare() > gcSpare && now.Sub(released) >= gcRest {
				headroom = gcLeastHeadroom
				debug.FreeOSMemory()
				released = now
			}
			allocated = heap.allocated()
		}
	}
}

// tuneStart adapts the garbage collector while the server loads its data. It reports whether the
// server became ready before ctx ended.
func tuneStart(ctx context.Context, ready <-chan struct{}, heap heapFigures) bool {
	for {
		select {
		case <-ctx.Done():
			return false
		case <-ready:
			return true
		case <-budget.NextCollection():
			heap.read()
			debug.SetGCPercent(gcStartPercent(heap.live()))
		}
	}
}

// gcStartPercent is like gcPercent, for a server that is not ready yet.
func gcStartPercent(live uint64) int {
	return min(max(gcPercent(live, gcStartHeadroom), gcStartLeast), gcStart)
}

// heapFigures holds metrics of the runtime.
type heapFigures []metrics.Sample

func newHeapFigures() heapFigures {
	return heapFigures{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/gc/heap/allocs:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
	}
}

func (f heapFigures) read() { metrics.Read(f) }

// live returns the size of the heap after the latest collection, in bytes.
func (f heapFigures) live() uint64 { return f[0].Value.Uint64() }

// allocated returns the bytes that were allocated so far.
func (f heapFigures) allocated() uint64 { return f[1].Value.Uint64() }

// spare returns the bytes that could be returned to the system: free memory and garbage
// since the latest collection.
func (f heapFigures) spare() uint64 {
	objects := f[2].Value.Uint64()
	free := f[3].Value.Uint64()
	return free + objects - min(objects, f.live())
}
