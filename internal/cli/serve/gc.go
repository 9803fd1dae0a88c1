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
// grow by gcHeadroom, within gcLeast and gcMost percent.
//
// Near the memory limit, it may take only a third of the room that is left, or gcNearLimit percent. The runtime alone would
// use all of that room, and the server learns only from a collection that it must refuse new data.
const (
	gcHeadroom  = 24 << 20
	gcLeast     = 33
	gcMost      = 800
	gcNearLimit = 15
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

// gcPercent returns the percentage by which a live heap may grow under a memory limit. Both sizes are in bytes.
func gcPercent(live, limit uint64) int {
	onePercent := max(live/100, 1)
	wanted := max(gcHeadroom/onePercent, gcLeast)
	room := limit - min(live, limit)
	allowed := max(room/3/onePercent, gcNearLimit)
	return int(min(wanted, allowed, gcMost))
}

// tuneGC adapts the garbage collector to the live heap until ctx ends, and then
// restores the previous setting. It is meant for a server process, not for a library.
func tuneGC(ctx context.Context) {
	heap := newHeapFigures()
	heap.read()
	percent := gcPercent(heap.live(), heap.limit())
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
			if next := gcPercent(heap.live(), heap.limit()); next != percent {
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
		{Name: "/gc/gomemlimit:bytes"},
	}
}

func (f heapFigures) read() { metrics.Read(f) }

// live returns the size of the heap after the latest collection, in bytes.
func (f heapFigures) live() uint64 { return f[0].Value.Uint64() }

// limit returns the memory limit of the runtime, in bytes.
func (f heapFigures) limit() uint64 { return f[4].Value.Uint64() }

// allocated returns the bytes that were allocated so far.
func (f heapFigures) allocated() uint64 { return f[1].Value.Uint64() }

// spare returns the bytes that could be returned to the system: free memory and garbage
// since the latest collection.
func (f heapFigures) spare() uint64 {
	objects := f[2].Value.Uint64()
	free := f[3].Value.Uint64()
	return free + objects - min(objects, f.live())
}
