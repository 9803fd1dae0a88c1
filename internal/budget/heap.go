package budget

import (
	"context"
	"math"
	"runtime"
	"runtime/metrics"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Shares of the memory limit of the process, in percent.
const (
	// storedShare is what the stored data may take.
	storedShare = 70
	// bufferShare is what the buffers of connections may add once the server stores nothing new.
	bufferShare = 8
	// usableShare is what stored data and requests may take together. The garbage collector needs
	// the rest.
	usableShare = 90
)

// machineShare is the percentage of the machine's memory that takes the place of a missing limit. A container's limit
// gets the same margin.
const machineShare = 90

// fullRecheck is how often a full server collects garbage to notice that data was removed.
const fullRecheck = 10 * time.Second

// CheckGrowth returns an error while the stored data takes so much of the memory limit of the
// process that the server must not store more. Callers still accept what replaces or removes data.
// The error has the code Unavailable. CheckGrowth takes no lock.
func (b *Budget) CheckGrowth() error {
	if err := b.full.Load(); err != nil {
		return new(*err) // callers may change it
	}
	return nil
}

// ErrExhausted is the error of [Budget.CheckBuffers].
var ErrExhausted = phrase.Errorf("busy", "the server is short of memory, because too many clients are sending requests or not reading responses; try again",
	"服务端繁忙或正在停止，请稍后重试。")

// CheckBuffers returns [ErrExhausted] if a transport must not give a connection more than its first,
// small buffer. The smallest buffers are not counted as [Buffers], but tens of thousands of slow
// connections can fill the memory with them: it then keeps growing although no new data is stored.
// CheckBuffers takes no lock.
func (b *Budget) CheckBuffers() error {
	if b.exhausted.Load() {
		return ErrExhausted
	}
	return nil
}

// Stored returns the memory that the stored data and the connections take, in bytes. It is 0 before
// the first garbage collection.
func (b *Budget) Stored() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.stored
}

// Run measures the memory of the process after each garbage collection. It returns nil when ctx has
// ended and the callbacks of pushes and stalled clients have returned. Stop the transports first.
func (b *Budget) Run(ctx context.Context) error {
	defer b.awaitCallbacks()
	samples := []metrics.Sample{
		{Name: "/gc/gomemlimit:bytes"}, {Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"},
	}
	for {
		collected := NextCollection()
		metrics.Read(samples)
		limit := int64(samples[0].Value.Uint64())
		live := int64(samples[1].Value.Uint64() + samples[2].Value.Uint64())
		b.measured(limit, live)
		var recheck <-chan time.Time
		if b.full.Load() != nil {
			recheck = time.After(fullRecheck)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-collected:
		case <-recheck:
			runtime.GC()
		}
	}
}

// measured takes the memory limit of the process and the memory that is in use, in bytes.
func (b *Budget) measured(limit, live int64) {
	if limit == math.MaxInt64 && b.machine > 0 {
		limit = b.machine / 100 * machineShare
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	// Requests reserve more than they use, so live minus their memory is too low as an estimate.
	// The earlier estimate stays until live shows that data was removed.
	b.stored = max(live-b.peak-b.dropped, min(b.stored, live))
	b.peak = b.total
	b.dropped = 0
	b.room = math.MaxInt64
	b.pools[Buffers].limit = min(maxBuffers, limit/8)
	var full *command.Error
	if limit != math.MaxInt64 {
		// Some room always remains, so that operators can list and delete data.
		b.room = max(limit/100*usableShare-b.stored, limit/20)
		if b.stored > limit/100*storedShare {
			full = unavailable(phrase.New("memory-full", "the server refuses new data, because stored data uses %{used}s of the %{limit}s memory limit. Remove data, or give the server more memory",
				"数据已占用 {used}（内存上限 {limit}），服务端不再存储新数据。请删除数据，或增加内存。",
				mebibytes(b.stored), mebibytes(limit)))
		}
	}
	b.full.Store(full)
	switch {
	case full == nil:
		b.fullAt = 0
	case b.fullAt == 0 || b.stored < b.fullAt:
		b.fullAt = b.stored
	}
	b.exhausted.Store(full != nil && b.stored-b.fullAt > limit/100*bufferShare)
	b.admit()
}

// NextCollection returns a channel that is closed after the next garbage collection.
func NextCollection() <-chan struct{} {
	done := make(chan struct{})
	// Objects with pointers do not share a memory block with others, so the cleanup runs
	// for this object alone.
	runtime.AddCleanup(new(*byte), func(done chan struct{}) { close(done) }, done)
	return done
}
