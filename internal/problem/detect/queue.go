package detect

import (
	"sync"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem/judge"
)

const (
	// maxQueued limits the changes that wait for the monitor. Further ones are dropped, and the monitor
	// then reads all instances once.
	maxQueued = 1 << 15
	// batchSize is the number of queued changes at which the monitor does not wait for its next round.
	batchSize = 1 << 8
)

// batch has up to batchSize changes, oldest first.
type batch struct{ changes []judge.Change }

// changeQueue passes changes from the registry to the monitor. It is safe for concurrent use.
type changeQueue struct {
	full chan struct{} // capacity 1
	// spare has empty batches, so that a burst of changes leaves no garbage.
	spare sync.Pool

	mu      sync.Mutex
	batches []*batch // all but the last are full
	dropped bool
	// subscribed has the newest subscriber of each service that has a new one.
	subscribed map[registry.ServiceKey]newcomers
}

func (q *changeQueue) add(c *judge.Change) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if n := len(q.batches); n == 0 || len(q.batches[n-1].changes) == batchSize {
		if n == maxQueued/batchSize {
			q.dropped = true
			return
		}
		q.batches = append(q.batches, q.newBatch())
	}
	last := q.batches[len(q.batches)-1]
	last.changes = append(last.changes, *c)
	if len(last.changes) == batchSize {
		select {
		case q.full <- struct{}{}:
		default:
		}
	}
}

func (q *changeQueue) newBatch() *batch {
	if b, ok := q.spare.Get().(*batch); ok {
		return b
	}
	return &batch{changes: make([]judge.Change, 0, batchSize)}
}

// drain calls visit for the queued changes, and reports whether any were dropped. visit must not keep its argument.
func (q *changeQueue) drain(visit func(*judge.Change)) (dropped bool) {
	q.mu.Lock()
	batches := q.batches
	dropped = q.dropped
	q.batches = nil
	q.dropped = false
	q.mu.Unlock()
	for _, b := range batches {
		for i := range b.changes {
			visit(&b.changes[i])
		}
		clear(b.changes)
		b.changes = b.changes[:0]
		q.spare.Put(b)
	}
	return dropped
}

// newcomers describes the new subscribers of a service.
type newcomers struct {
	newest  *registry.Subscriber // it may have left since
	isMixed bool                 // they ask for different clusters
}

func (q *changeQueue) noteSubscriber(sub *registry.Subscriber) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.subscribed == nil {
		q.subscribed = map[registry.ServiceKey]newcomers{}
	}
	if len(q.subscribed) < maxQueued {
		before, isKnown := q.subscribed[sub.Service]
		q.subscribed[sub.Service] = newcomers{newest: sub, isMixed: before.isMixed || isKnown && before.newest.Clusters != sub.Clusters}
	}
}

// takeSubscribed returns the services that have had new subscribers since the last call.
func (q *changeQueue) takeSubscribed() map[registry.ServiceKey]newcomers {
	q.mu.Lock()
	defer q.mu.Unlock()
	subscribed := q.subscribed
	q.subscribed = nil
	return subscribed
}
