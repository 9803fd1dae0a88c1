package budget

import (
	"fmt"
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// Kind says what memory is used for. Each kind has its own limit, so that slow senders and slow
// readers cannot take the memory that other requests work with.
type Kind uint8

// The kinds.
const (
	Bodies      Kind = iota // bodies of HTTP requests
	Messages                // gRPC messages from clients
	Answers                 // answers that are being sent
	Work                    // see [Reserve]
	Computation             // see [Compute]
	kindCount
)

var kinds = [kindCount]struct{ name, overload, setting string }{
	Bodies:      {"bodies", "receiving too many large request bodies", "http.max-body-memory"},
	Messages:    {"messages", "receiving too many large messages", "grpc.max-message-memory"},
	Answers:     {"answers", "sending too many large answers", "http.max-answer-memory"},
	Work:        {"work", "handling too many large requests", "limits.work-memory"},
	Computation: {"computation", "running too many searches, comparisons and syntax checks", "limits.work-memory"},
}

// String returns the name of the kind in metrics.
func (k Kind) String() string { return kinds[k].name }

// Setting returns the name of the setting that limits the kind.
func (k Kind) Setting() string { return kinds[k].setting }

// DefaultWork is the default of [Limits.Work].
const DefaultWork = 512 << 20

// Limits are the sizes of a budget, in bytes.
type Limits struct {
	Bodies, Messages, Answers int64
	// Work is divided: [Reserve] gets three quarters, and [Compute] one.
	Work int64
}

// Budget counts the memory of the requests of a server. It is safe for concurrent use.
type Budget struct {
	full      atomic.Pointer[command.Error] // the result of CheckGrowth
	exhausted atomic.Bool

	mu     sync.Mutex
	pools  [kindCount]pool
	shared map[*byte]sharedPart // large parts of answers, by their first byte
	total  int64                // bytes in all pools
	peak   int64                // highest total since the heap was last measured
	room   int64                // what the memory limit of the process leaves for total
	stored int64                // bytes of the heap that belong to no request
	fullAt int64                // the lowest value of stored since CheckGrowth began to fail; 0 while it succeeds
}

// pool is the memory of one kind.
type pool struct {
	limit, used int64
	// users counts the requests that have memory, and maxUsers limits them. Only the kinds that
	// requests wait for have them.
	users, maxUsers int
	queue           queue
	refused         uint64
	lastRefusal     time.Time
}

// New returns a budget. It starts nothing.
func New(limits Limits) *Budget {
	b := &Budget{shared: map[*byte]sharedPart{}, room: math.MaxInt64}
	b.pools[Bodies].limit = limits.Bodies
	b.pools[Messages].limit = limits.Messages
	b.pools[Answers].limit = limits.Answers
	b.pools[Work] = pool{limit: limits.Work - limits.Work/4, maxUsers: math.MaxInt}
	// Half of the processors stay free for heartbeats and look-ups.
	b.pools[Computation] = pool{limit: limits.Work / 4, maxUsers: max(2, runtime.GOMAXPROCS(0)/2)}
	return b
}

// Take counts size bytes of [Bodies], [Messages] or [Answers] until [Budget.Release]. It does not
// wait. The error has the code Unavailable.
func (b *Budget) Take(kind Kind, size int64) error { return b.Grow(kind, -1, size) }

// Grow is like [Budget.Take] for a caller that has own bytes of the kind already. While nobody else
// has any, the caller may exceed the limit of the kind.
func (b *Budget) Grow(kind Kind, own, more int64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.fits(kind, own, more) {
		return b.refuse(kind, more)
	}
	b.add(kind, more)
	return nil
}

// Release returns bytes that were taken.
func (b *Budget) Release(kind Kind, size int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(kind, -size)
	b.admit()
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
	b.peak = max(b.peak, b.total)
}

// refuse counts a refusal of size bytes, and returns its error. The caller holds b.mu.
func (b *Budget) refuse(kind Kind, size int64) error {
	b.pools[kind].refused++
	b.pools[kind].lastRefusal = time.Now()
	if size > b.room {
		return unavailable("the request needs about %s of memory, and the server has %s left; split the request, or give the server more memory",
			mebibytes(size), mebibytes(b.room))
	}
	return unavailable("the server is %s (%s); try again", kinds[kind].overload, kinds[kind].setting)
}

func unavailable(format string, args ...any) *command.Error {
	return command.Refuse(command.Unavailable, "", "", format, args...)
}

func mebibytes(size int64) string { return fmt.Sprintf("%d MiB", (size+1<<20-1)>>20) }

// Usage describes one kind of memory.
type Usage struct {
	Kind        Kind
	Used, Limit int64 // bytes
	Waiting     int   // requests that wait now
	Refused     uint64
	LastRefusal time.Time
}

// Usage returns the figures of all kinds, indexed by [Kind].
func (b *Budget) Usage() []Usage {
	b.mu.Lock()
	defer b.mu.Unlock()
	list := make([]Usage, kindCount)
	for kind := range kindCount {
		p := &b.pools[kind]
		list[kind] = Usage{Kind: kind, Used: p.used, Limit: p.limit, Waiting: len(p.queue.waiters), Refused: p.refused, LastRefusal: p.lastRefusal}
	}
	return list
}
