package serve

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/rollcall-registry/rollcall/internal/budget"
)

// The garbage collector runs when the heap has grown by a percentage of the live heap. A registry has a large,
// stable live heap and creates little garbage, so the default of 100 % would waste as much memory again. The heap may
// grow by gcHeadroom, within gcLeast and gcMost percent. Near the memory limit, the runtime collects earlier.
const (
	gcHeadroom = 24 << 20
	gcLeast    = 33
	gcMost     = 800
)

// Memory that a burst of load has left is returned to the system when less than gcBusy was allocated within gcQuiet.
// The runtime alone would keep the heap at its last target size. Returning memory takes a collection, so it is done at
// most once per gcRest, and only for more than gcSpare and more than gcSpareShare percent of the live heap.
const (
	gcBusy       = 2 << 20
	gcSpare      = 4 << 20
	gcSpareShare = 15
	gcQuiet      = 2 * time.Second
	gcRest       = 10 * time.Second
)

// gcPercent returns the percentage by which a live heap of so many bytes may grow.
func gcPercent(live uint64) int {
	return int(min(max(100*gcHeadroom/max(live, 1), gcLeast), gcMost))
}

// tuneGC adapts the garbage collector to the live heap until ctx ends, and then
// restores the previous setting. It is meant for a server process, not for a library.
func tuneGC(ctx context.Context) {
	heap := newHeapFigures()
	heap.read()
	percent := gcPercent(heap.live())
	before := debug.SetGCPercent(percent)
	defer debug.SetGCPercent(before)
	ticker := time.NewTicker(gcQuiet)
	defer ticker.Stop()
	var allocated uint64
	var released time.Time
	collected := budget.NextCollection()
	for {
		select {
		case <-ctx.Done():
			return
		case <-collected:
			collected = budget.NextCollection()
			heap.read()
			if next := gcPercent(heap.live()); next != percent {
				percent = next
				debug.SetGCPercent(percent)
			}
		case now := <-ticker.C:
			heap.read()
			isQuiet := heap.allocated()-allocated < gcBusy
			if isQuiet && heap.spare() > max(gcSpare, heap.live()/100*gcSpareShare) && now.Sub(released) >= gcRest {
				debug.FreeOSMemory()
				released = now
			}
			allocated = heap.allocated()
		}
	}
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
