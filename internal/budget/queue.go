package budget

import (
	"context"
	"slices"
	"time"
)

const (
	// maxWait is how long a request waits for its turn.
	maxWait = 20 * time.Second
	// maxWaiters limits the requests that wait for one kind of memory. maxClientWaiters is the limit
	// for one client.
	maxWaiters       = 2048
	maxClientWaiters = 512
)

// waiter is a request that waits for memory.
type waiter struct {
	client    string
	own, more int64 // the bytes that it has or waits for
	// patient is set for an answer that has begun. It is never refused, because its client would get
	// only a part.
	patient bool
	// background is set for a computation that takes many turns. It lets others go first, and waits without a time limit.
	background bool
	round      uint64
	admitted   chan struct{} // closed when it has them
}

// queue has the waiters in the order in which they are admitted. It serves clients in rounds: a
// client has at most one waiter in each round.
type queue struct {
	waiters []*waiter
	round   uint64 // of the waiter that was admitted last
}

// push adds a waiter, or returns false if it may not wait.
func (q *queue) push(w *waiter) bool {
	if w.own > 0 {
		// A request that has memory and needs more comes first. A second one must give up its
		// memory, or the two could wait for each other.
		if len(q.waiters) > 0 && q.waiters[0].own > 0 {
			return false
		}
		w.round = q.round
		q.waiters = slices.Insert(q.waiters, 0, w)
		return true
	}
	if w.background {
		q.pushBackground(w)
		return true
	}
	w.round = q.round + 1
	ofClient := 0
	for _, other := range q.waiters {
		if other.client == w.client && !other.background {
			w.round = other.round + 1
			ofClient++
		}
	}
	if !w.patient && (len(q.waiters) >= maxWaiters || ofClient >= maxClientWaiters) {
		return false
	}
	place := slices.IndexFunc(q.waiters, func(other *waiter) bool { return other.round > w.round })
	if place < 0 {
		place = len(q.waiters)
	}
	q.waiters = slices.Insert(q.waiters, place, w)
	return true
}

// pushBackground adds a waiter at the end, and leaves a round free before it. So a new request waits for the running
// turn only, however many long computations there are. They still advance, because each admission moves q.round.
func (q *queue) pushBackground(w *waiter) {
	w.round = q.round + 2
	if n := len(q.waiters); n > 0 {
		w.round = q.waiters[n-1].round + 2
	}
	q.waiters = append(q.waiters, w)
}

// remove takes a waiter out, or returns false if it was admitted.
func (q *queue) remove(w *waiter) bool {
	place := slices.Index(q.waiters, w)
	if place >= 0 {
		q.waiters = slices.Delete(q.waiters, place, place+1)
	}
	return place >= 0
}

// acquire gives a waiter its bytes of [Work] or [Computation]. It waits for the turn of the client.
func (b *Budget) acquire(ctx context.Context, kind Kind, w *waiter) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	w.admitted = make(chan struct{})
	if err := b.enqueue(kind, w); err != nil {
		return err
	}
	timeout := time.NewTimer(maxWait)
	defer timeout.Stop()
	if w.patient || w.background {
		timeout.Stop()
	}
	select {
	case <-w.admitted:
		return nil
	case <-ctx.Done():
	case <-timeout.C:
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.pools[kind].queue.remove(w) {
		return nil
	}
	b.admit() // the waiters behind it may fit
	if err := ctx.Err(); err != nil {
		return err
	}
	return b.refuse(kind, w.more)
}

// enqueue admits a waiter at once, or puts it in the queue, or refuses it.
func (b *Budget) enqueue(kind Kind, w *waiter) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !w.patient && w.own+w.more > b.room || !b.pools[kind].queue.push(w) {
		return b.refuse(kind, w.own+w.more)
	}
	b.admit()
	return nil
}

// admit gives memory to the first waiters, as far as it is free. The caller holds b.mu.
func (b *Budget) admit() {
	for _, kind := range [...]Kind{Computation, Work} { // running requests first
		p := &b.pools[kind]
		for len(p.queue.waiters) > 0 {
			w := p.queue.waiters[0]
			// One computation always runs, because the requests that use up the room may wait for it.
			mustRun := kind == Computation && p.users == 0
			for w.more > b.room-b.total && b.disconnectOne(nil, anyTransfer) {
			}
			if !mustRun && (p.users >= p.maxUsers || !b.fits(kind, w.own, w.more)) {
				break
			}
			p.queue.waiters = slices.Delete(p.queue.waiters, 0, 1)
			p.queue.round = w.round
			if w.own == 0 {
				p.users++
			}
			b.add(kind, w.more)
			close(w.admitted)
		}
	}
}

// leave returns all bytes that acquire gave to a request.
func (b *Budget) leave(kind Kind, size int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pools[kind].users--
	b.add(kind, -size)
	b.admit()
}

// moveToAnswers counts a request's size bytes of Work as further bytes of its answer.
func (b *Budget) moveToAnswers(answer *Transfer, size int64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(Work, -size)
	if err := b.change(answer, answer.own+size, nil); err != nil {
		b.add(Work, size)
		return err
	}
	b.pools[Work].users--
	b.admit()
	return nil
}
