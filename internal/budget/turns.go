package budget

import (
	"context"
	"slices"
	"time"
)

// minTurn is how long a computation works before [Yield] interrupts it, so that restoring its state does not take all its time.
const minTurn = 250 * time.Millisecond

// Yield lets others compute between two steps of a long computation. If somebody waits, it calls drop, which must let go
// of the memory in the [Cost], gives up the turn, and calls restore in the next turn. That wait has no time limit.
// Both functions are nil if the cost has no memory.
//
// The error is that of ctx or of restore. Outside [Compute], Yield only checks ctx.
func Yield(ctx context.Context, drop func(), restore func() error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	r, ok := ctx.Value(requestKey{}).(*Request)
	if !ok || r.computing == nil || time.Since(r.turnBegan) < minTurn || !r.budget.isAwaited() {
		return nil
	}
	if drop != nil {
		drop()
	}
	cost := r.computing
	r.endComputation()
	if err := r.beginComputation(ctx, cost, &waiter{patient: true, background: true}); err != nil {
		return err
	}
	if restore == nil {
		return nil
	}
	err := restore()
	r.turnBegan = time.Now()
	return err
}

// isAwaited reports whether a request waits to compute.
func (b *Budget) isAwaited() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.pools[Computation].queue.waiters) > 0
}

// longRequests admits the requests that call [BeginLong].
type longRequests struct {
	queue    queue
	admitted map[string]int64 // by client, the bytes of Work that its request has announced
}

// BeginLong waits until a request may begin work that takes many turns, and for which it will [Reserve] size bytes.
// Call it before Reserve. Such requests keep that memory for minutes, so each client runs one at a time, and together
// they get half of [Work]. Neither this wait nor those of the request in [Compute] have a time limit.
//
// A request that has reserved memory, such as that for decoding its parameters, returns it while it waits, because the
// admitted requests might need it.
//
// The error has the code Unavailable if too many requests wait, or is that of ctx. BeginLong does nothing if ctx belongs
// to no request.
func BeginLong(ctx context.Context, size int64) error {
	r, ok := ctx.Value(requestKey{}).(*Request)
	if !ok || r.long != nil || r.computing != nil {
		return nil
	}
	b := r.budget
	w := &waiter{client: r.sender.BeginLargeWork(), more: max(size, r.reserved), admitted: make(chan struct{})}
	hadMemory := r.reserved > 0
	r.releaseWork()
	if err := b.enqueueLong(w); err != nil {
		return err
	}
	select {
	case <-w.admitted:
		r.long = w
		if hadMemory {
			return Reserve(ctx, w.more)
		}
		return nil
	case <-ctx.Done():
		b.endLong(w)
		return ctx.Err()
	}
}

func (b *Budget) enqueueLong(w *waiter) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.long.queue.push(w) {
		return b.refuse(Computation, 0)
	}
	b.admitLong()
	return nil
}

// endLong removes a long request, whether it waits or was admitted.
func (b *Budget) endLong(w *waiter) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.long.queue.remove(w) {
		delete(b.long.admitted, w.client)
	}
	b.admitLong()
}

// admitLong admits the first waiters whose clients run no long request, as far as they fit. The caller holds b.mu.
func (b *Budget) admitLong() {
	l := &b.long
	free := b.pools[Work].limit / 2
	for _, size := range l.admitted {
		free -= size
	}
	for _, w := range slices.Clone(l.queue.waiters) {
		if _, isRunning := l.admitted[w.client]; isRunning {
			continue
		}
		if w.more > free && len(l.admitted) > 0 {
			return
		}
		l.queue.remove(w)
		l.queue.round = max(l.queue.round, w.round)
		l.admitted[w.client] = w.more
		free -= w.more
		close(w.admitted)
	}
}
