package serve

import (
	"cmp"
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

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

// A burst lasts from a gcQuiet in which gcBurst was allocated until none has followed for gcCalm. With the usual room, the
// collector would take a fifth of the processor time just when it is shortest, so the heap may grow by gcBurstPercent.
const (
	gcBurst        = 16 << 20
	gcCalm         = 10 * time.Second
	gcBurstPercent = 100
)

// gcPercent returns the percentage by which a live heap may grow under a memory limit. Both sizes are in bytes.
func gcPercent(live, limit uint64) int {
	wanted := max(gcHeadroom/max(live/100, 1), gcLeast)
	return int(min(wanted, allowedPercent(live, limit), gcMost))
}

// allowedPercent returns the percentage by which a memory limit lets a live heap grow.
func allowedPercent(live, limit uint64) uint64 {
	room := limit - min(live, limit)
	return max(room/3/max(live/100, 1), gcNearLimit)
}

// gcPace decides how far the heap may grow, and when memory is returned to the system.
type gcPace struct {
	machine    uint64 // the physical memory in bytes; 0 if that is unknown
	isBurst    bool
	burstAt    time.Time // the end of the last gcQuiet in which gcBurst was allocated
	releasedAt time.Time
}

// percent is like [gcPercent], but leaves more room in a burst. That room must also fit into the machine, because a
// process may have no limit.
func (p *gcPace) percent(live, limit uint64) int {
	usual := gcPercent(live, limit)
	if !p.isBurst {
		return usual
	}
	return max(usual, int(min(gcBurstPercent, allowedPercent(live, min(limit, cmp.Or(p.machine, limit))))))
}

// observe takes the bytes that were allocated in the gcQuiet before now, and those of the heap that are live and spare.
// It reports whether to return memory to the system. The end of a burst is a reason too, because a large fleet never
// leaves its server quiet.
func (p *gcPace) observe(now time.Time, allocated, live, spare uint64) (release bool) {
	if allocated >= gcBurst {
		p.burstAt = now
	}
	wasBurst := p.isBurst
	p.isBurst = now.Sub(p.burstAt) < gcCalm
	isDue := allocated < gcBusy || wasBurst && !p.isBurst
	release = isDue && spare > max(gcSpare, live/100*gcSpareShare) && now.Sub(p.releasedAt) >= gcRest
	if release {
		p.releasedAt = now
	}
	return release
}

// tuneGC adapts the garbage collector to the live heap and to the load until ctx ends, and then
// restores the previous setting. It is meant for a server process, not for a library.
func tuneGC(ctx context.Context) {
	machine, _ := memlimit.FromSystem() // 0 after an error
	pace := gcPace{machine: machine}
	heap := newHeapFigures()
	heap.read()
	percent := pace.percent(heap.live(), heap.limit())
	before := debug.SetGCPercent(percent)
	defer debug.SetGCPercent(before)
	ticker := time.NewTicker(gcQuiet)
	defer ticker.Stop()
	var allocated uint64
	collected := budget.NextCollection()
	for {
		release := false
		select {
		case <-ctx.Done():
			return
		case <-collected:
			collected = budget.NextCollection()
			heap.read()
		case now := <-ticker.C:
			heap.read()
			release = pace.observe(now, heap.allocated()-allocated, heap.live(), heap.spare())
			allocated = heap.allocated()
		}
		if next := pace.percent(heap.live(), heap.limit()); next != percent {
			percent = next
			debug.SetGCPercent(percent)
		}
		if release {
			debug.FreeOSMemory()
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
