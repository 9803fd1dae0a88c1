package budget

import (
	"net/netip"
	"slices"
	"sync/atomic"
	"time"
	"unsafe"
)

// SmallBytes is the size up to which a body, message or answer is small. A small one counts only
// while it waits for its client, and then as [Buffers].
const SmallBytes = 64 << 10

// IsLarge reports whether one of the parts of an answer is not small.
func IsLarge(parts ...[]byte) bool {
	return slices.ContainsFunc(parts, func(part []byte) bool { return cap(part) > SmallBytes })
}

// Client is the other end of a [Transfer].
type Client struct {
	Address netip.Addr
	// User is empty for a stranger, and while authentication is off.
	User string
	// Stranger is set if the server requires credentials, and the client has shown no valid ones.
	Stranger bool
	// Disconnect closes the connection. It runs in a goroutine of its own, for which [Budget.Run] waits,
	// so it must return even if the client does not respond.
	Disconnect func()
}

// Transfer is the memory of one body, message or answer on its way from or to a client. If a
// transfer needs memory that is used up, the budget disconnects the clients of stalled transfers.
//
// A nil Transfer has no memory: [Transfer.Start], [Transfer.Moved], [Transfer.Stop] and
// [Transfer.Release] do nothing. All methods are safe for concurrent use.
type Transfer struct {
	budget *Budget
	kind   Kind
	client Client
	// reached is the time up to which the client has kept up with minRate, on the budget's clock. It
	// is 0 while the transfer does not wait for the client.
	reached atomic.Int64

	// Guarded by budget.mu.
	own      int64  // bytes that no other transfer has
	parts    []part // bytes that other transfers may have, too
	stranger bool   // it counts against the shares of strangers
	ended    bool   // it was released, or its client was disconnected
}

// part identifies the memory of a slice.
type part struct {
	first *byte
	size  int64
}

// NewTransfer returns a transfer without memory. kind is [Bodies], [Messages], [Answers] or [Buffers].
// The caller must call [Transfer.Release].
func (b *Budget) NewTransfer(kind Kind, client Client) *Transfer {
	// Small transfers include logins, and the first calls of all clients.
	return &Transfer{budget: b, kind: kind, client: client, stranger: client.Stranger && kind != Buffers}
}

// Resize makes the transfer count size bytes. It does not wait. The error has the code Unavailable.
func (t *Transfer) Resize(size int64) error {
	b := t.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.change(t, size, nil)
}

// Count makes the transfer count the parts of an answer. A part that several answers share, such as
// a cached list, counts once. Count does not wait. The error has the code Unavailable.
func (t *Transfer) Count(parts ...[]byte) error {
	list := partsOf(parts)
	b := t.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.change(t, 0, list)
}

// CountAnyway is like [Transfer.Count] for an answer that cannot be refused any more.
func (t *Transfer) CountAnyway(parts ...[]byte) {
	list := partsOf(parts)
	b := t.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if !t.ended {
		b.makeRoom(t, b.set(t, 0, list), fullShare)
		b.notePeak()
	}
}

func partsOf(slices [][]byte) []part {
	list := make([]part, 0, len(slices))
	for _, s := range slices {
		if cap(s) > 0 {
			list = append(list, part{unsafe.SliceData(s), int64(cap(s))})
		}
	}
	return list
}

// size returns the memory of the transfer, whether it is shared or not. The caller holds budget.mu.
func (t *Transfer) size() int64 {
	size := t.own
	for _, p := range t.parts {
		size += p.size
	}
	return size
}

// Release returns the memory. Further calls do nothing.
func (t *Transfer) Release() {
	if t == nil {
		return
	}
	b := t.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	b.end(t)
	b.admit()
	if t.kind == Answers {
		b.admitPushes()
	}
}

// A transfer is stalled when its client has fallen behind minRate, in bytes a second, by stallTime. So
// a client cannot keep its memory by moving a byte now and then.
const (
	minRate   = 64 << 10
	stallTime = 2 * time.Second
)

// Start notes that the transfer waits for its client from now on.
func (t *Transfer) Start() {
	if t != nil {
		t.reached.Store(t.budget.now())
	}
}

// Moved notes that the client has sent or read n more bytes.
func (t *Transfer) Moved(n int) {
	if t == nil {
		return
	}
	if reached := t.reached.Load(); reached != 0 {
		earned := int64(n) * int64(time.Second) / minRate
		t.reached.CompareAndSwap(reached, min(reached+earned, t.budget.now()))
	}
}

// Stop notes that the transfer no longer waits for its client. It cannot stall until [Transfer.Start].
func (t *Transfer) Stop() {
	if t != nil {
		t.reached.Store(0)
	}
}

// promptBytes is the size up to which the server finds the credentials in a request without delay.
const promptBytes = 1 << 20

// Arrived is [Transfer.Stop] for a request that is complete. Unless the request is very large, it no
// longer counts as the request of a stranger. SDKs put their credentials into the body of long polls
// and listens, and thousands of these arrive at once after a restart.
func (t *Transfer) Arrived() {
	t.Stop()
	if t == nil || !t.client.Stranger {
		return
	}
	b := t.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if t.stranger && t.size() <= promptBytes {
		b.charge(t, -1)
		t.stranger = false
		b.charge(t, 1)
	}
}

// isStalled reports whether the transfer is stalled at a time of the budget's clock.
func (t *Transfer) isStalled(now int64) bool {
	reached := t.reached.Load()
	return reached != 0 && time.Duration(now-reached) >= stallTime
}

// now returns the budget's clock, in nanoseconds. It is never 0.
func (b *Budget) now() int64 { return int64(time.Since(b.begun)) + 1 }
