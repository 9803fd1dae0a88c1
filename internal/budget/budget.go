package budget

import (
	"container/list"
	"fmt"
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Kind says what memory is used for. Each kind has its own limit, so that slow senders and slow
// readers cannot take the memory that other requests work with.
type Kind uint8

// The kinds.
const (
	Bodies      Kind = iota // bodies of HTTP requests
	Messages                // gRPC messages from clients
	Answers                 // answers and pushes that are being sent
	Work                    // see [Reserve]
	Computation             // see [Compute]
	Buffers                 // small bodies, messages and answers that wait for their client
	kindCount
)

var kinds = [kindCount]struct{ name, overload, setting string }{
	Bodies:      {"bodies", "receiving too many large request bodies", "http.max-body-memory"},
	Messages:    {"messages", "receiving too many large messages", "grpc.max-message-memory"},
	Answers:     {"answers", "sending too many large answers", "http.max-answer-memory"},
	Work:        {"work", "handling too many large requests", "limits.work-memory"},
	Computation: {"computation", "running too many searches, comparisons and syntax checks", "limits.work-memory"},
	Buffers:     {"buffers", "waiting for too many slow clients", ""},
}

// String returns the name of the kind in metrics.
func (k Kind) String() string { return kinds[k].name }

// Setting returns the name of the setting that limits the kind, or "" if there is none.
func (k Kind) Setting() string { return kinds[k].setting }

// DefaultWork is the default of [Limits.Work].
const DefaultWork = 512 << 20

// maxBuffers is the limit of [Buffers], unless the memory limit of the process calls for less.
const maxBuffers = 256 << 20

// Limits are the sizes of a budget, in bytes.
type Limits struct {
	Bodies, Messages, Answers int64
	// Work is divided: [Reserve] gets three quarters, and [Compute] one.
	Work int64
	// Machine is the physical memory, or 0 if that is unknown. It counts only if the process has no memory limit.
	Machine int64
}

// Budget counts the memory of the requests of a server. It is safe for concurrent use.
type Budget struct {
	full      atomic.Pointer[command.Error] // the result of CheckGrowth
	exhausted atomic.Bool
	begun     time.Time // see now
	machine   int64     // see [Limits.Machine]

	mu      sync.Mutex
	pools   [kindCount]pool
	total   int64 // bytes in all pools
	peak    int64 // highest total since the heap was last measured
	dropped int64 // bytes taken from stalled transfers since then; the heap may have had them beside their successors
	room    int64 // what the memory limit of the process leaves for total
	stored  int64 // bytes of the heap that belong to no request
	fullAt  int64 // the lowest value of stored since CheckGrowth began to fail; 0 while it succeeds

	long longRequests

	shares    map[share]int64    // bytes of transfers
	partUsers map[sharedPart]int // transfers that have a part
	stalled   []*Transfer        // as of scanned; the one that has been stalled for longest comes first
	scanned   int64

	proven, unproven list.List   // of *Push; see [Push.Reserve]
	pushRetry        *time.Timer // nil if it is not running

	callbacks *sync.WaitGroup // the goroutines that wake a push or disconnect a client
}

// pool is the memory of one kind.
type pool struct {
	limit, used int64
	// users counts the requests that have memory, and maxUsers limits them. Only the kinds that
	// requests wait for have them.
	users, maxUsers int
	queue           queue
	transfers       map[*Transfer]struct{} // the transfers with memory

	refused      uint64
	lastShortage time.Time
	lackedTurn   bool       // at lastShortage
	consumers    []Consumer // at consumersAt
	consumersAt  time.Time
}

// New returns a budget. It starts nothing.
func New(limits Limits) *Budget {
	b := &Budget{begun: time.Now(), machine: limits.Machine, shares: map[share]int64{}, partUsers: map[sharedPart]int{}, room: math.MaxInt64}
	b.callbacks = &sync.WaitGroup{}
	b.long.admitted = map[string]int64{}
	b.pools[Bodies].limit = limits.Bodies
	b.pools[Messages].limit = limits.Messages
	b.pools[Answers].limit = limits.Answers
	b.pools[Buffers].limit = maxBuffers
	b.pools[Work] = pool{limit: limits.Work - limits.Work/4, maxUsers: math.MaxInt}
	// Half of the processors stay free for heartbeats and look-ups.
	b.pools[Computation] = pool{limit: limits.Work / 4, maxUsers: max(2, runtime.GOMAXPROCS(0)/2)}
	for kind := range b.pools {
		b.pools[kind].transfers = map[*Transfer]struct{}{}
	}
	return b
}

// awaitCallbacks waits for the callbacks that have begun. Later ones join a new group, so that requests
// that go on cannot prolong the wait.
func (b *Budget) awaitCallbacks() {
	b.mu.Lock()
	begun := b.callbacks
	b.callbacks = &sync.WaitGroup{}
	b.mu.Unlock()
	begun.Wait()
}

// IfFree calls f if size bytes of [Answers] are free, and counts them meanwhile. It is for work that an
// answer can do without, such as compression.
func (b *Budget) IfFree(size int64, f func()) {
	b.mu.Lock()
	free := b.fits(Answers, -1, size)
	if free {
		b.add(Answers, size)
	}
	b.mu.Unlock()
	if !free {
		return
	}
	defer func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.add(Answers, -size)
		b.admit()
	}()
	f()
}

// fits reports whether a caller that has own bytes may have more. The caller holds b.mu.
func (b *Budget) fits(kind Kind, own, more int64) bool {
	p := &b.pools[kind]
	return (p.used+more <= p.limit || p.used == own) && more <= b.room-b.total
}

// add changes the bytes in use. The caller holds b.mu.
func (b *Budget) add(kind Kind, size int64) {
	b.pools[kind].used += size
	b.total += size
	b.notePeak()
}

// notePeak is called with b.mu held after b.total has grown.
func (b *Budget) notePeak() { b.peak = max(b.peak, b.total) }

// refuse counts a refusal of size bytes, and returns its error. The caller holds b.mu.
func (b *Budget) refuse(kind Kind, size int64) error {
	b.pools[kind].refused++
	b.noteShortage(kind)
	b.pools[kind].lackedTurn = kind == Computation && size <= b.room-b.total
	if size > b.room {
		return unavailable(phrase.New("memory-short", "the request needs about %{needed}s of memory, and the server has %{left}s left; split the request, or give the server more memory",
			"该请求约需 {needed} 内存，服务端只剩 {left}。请拆分请求，或为服务端增加内存。",
			mebibytes(size), mebibytes(b.room)))
	}
	if kinds[kind].setting == "" {
		return unavailable(phrase.New("busy", "the server is %s; try again", "服务端繁忙或正在停止，请稍后重试。", kinds[kind].overload))
	}
	return unavailable(phrase.New("busy", "the server is %s (%s); try again",
		"服务端繁忙或正在停止，请稍后重试。", kinds[kind].overload, kinds[kind].setting))
}

func unavailable(why phrase.Phrase) *command.Error {
	return command.Refusal(command.Unavailable, "", "", why)
}

func mebibytes(size int64) string { return fmt.Sprintf("%d MiB", (size+1<<20-1)>>20) }

// Usage describes one kind of memory.
type Usage struct {
	Kind        Kind
	Used, Limit int64 // bytes
	Waiting     int   // requests or pushes that wait now
	// Refused counts refused requests, and stalled transfers whose memory was needed.
	Refused uint64
	// LastShortage is when Refused last grew. Consumers had the most memory then, the
	// largest first. Work and Computation have none. The list must not be changed.
	LastShortage time.Time
	Consumers    []Consumer
	// LackedTurn is set if the last refused request waited for other computations, although the process had memory for it.
	LackedTurn bool
}

// Usage returns the figures of all kinds, indexed by [Kind].
func (b *Budget) Usage() []Usage {
	b.mu.Lock()
	defer b.mu.Unlock()
	usage := make([]Usage, kindCount)
	for kind := range kindCount {
		p := &b.pools[kind]
		usage[kind] = Usage{
			Kind: kind, Used: p.used, Limit: p.limit, Waiting: len(p.queue.waiters),
			Refused: p.refused, LastShortage: p.lastShortage, Consumers: p.consumers, LackedTurn: p.lackedTurn,
		}
	}
	usage[Computation].Waiting += len(b.long.queue.waiters)
	usage[Answers].Waiting = b.waitingPushes()
	return usage
}
