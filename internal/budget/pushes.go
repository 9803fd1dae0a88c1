package budget

import (
	"container/list"
	"net/netip"
	"time"
)

// unprovenShare is the percentage of each share that pushes may fill for clients that have not proved
// that they read. The rest is for clients that have proved it, and for answers.
const unprovenShare = 75

// Push reserves [Answers] for a large message that the server sends unasked, before the message is
// built. Unlike an answer, such a message cannot be refused, and needs no memory while it waits. The
// methods of a Push are safe for concurrent use.
type Push struct {
	memory *Transfer
	wake   func()

	// Guarded by budget.mu.
	size  int64
	queue *list.List    // in which it waits; nil if it does not
	place *list.Element // in queue
}

// NewPush returns a push without memory. The caller must call [Push.Release]. wake is called in a
// goroutine of its own when a wait has ended. It must not wait for a client, because [Budget.Run] waits for it.
func (b *Budget) NewPush(client Client, wake func()) *Push {
	return &Push{memory: b.NewTransfer(Answers, client), wake: wake}
}

// Reserve reports whether the push has memory for about size bytes. If not, the push waits for it, and
// the caller calls Reserve again when it is woken. reads is set if the client has just proved that it
// reads: its push then comes before the others.
func (p *Push) Reserve(size int64, reads bool) bool {
	b := p.memory.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	// A larger reservation would have to wait until no other answer is sent.
	p.size = min(size, b.pools[Answers].limit/2, b.room/2)
	if p.memory.own > 0 && p.memory.own >= p.size/2 { // a list may grow a little during the wait
		return true
	}
	b.set(p.memory, 0, nil)
	queue := &b.unproven
	if reads {
		queue = &b.proven
	}
	if p.queue != queue {
		p.leaveQueue()
		p.queue = queue
		p.place = queue.PushBack(p)
	}
	b.admitPushesFor(p)
	return p.queue == nil
}

// Release ends the wait, or returns the memory. The push must not be used afterwards.
func (p *Push) Release() {
	b := p.memory.budget
	b.mu.Lock()
	p.leaveQueue()
	b.mu.Unlock()
	p.memory.Release()
}

// leaveQueue is called with budget.mu held.
func (p *Push) leaveQueue() {
	if p.queue != nil {
		p.queue.Remove(p.place)
		p.queue = nil
	}
}

// admitPushes gives memory to waiting pushes, as far as there is any. The caller holds b.mu.
func (b *Budget) admitPushes() { b.admitPushesFor(nil) }

// admitPushesFor is admitPushes for the owner of a push, who need not be woken.
func (b *Budget) admitPushesFor(asking *Push) {
	b.admitQueue(&b.proven, fullShare, asking)
	b.admitQueue(&b.unproven, unprovenShare, asking)
	if b.waitingPushes() > 0 && b.pushRetry == nil {
		b.pushRetry = time.AfterFunc(stallScan, b.retryPushes) // transfers stall without an event
	}
}

func (b *Budget) waitingPushes() int { return b.proven.Len() + b.unproven.Len() }

func (b *Budget) retryPushes() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pushRetry = nil
	b.admitPushes()
}

// admitQueue serves a queue in order. It passes over the addresses that have their whole share.
func (b *Budget) admitQueue(queue *list.List, percent int64, asking *Push) {
	var full map[netip.Addr]bool
	for next := queue.Front(); next != nil; {
		p := next.Value.(*Push)
		next = next.Next()
		address := p.memory.client.Address
		if full[address] {
			continue
		}
		p.size = min(p.size, b.room/2)
		exceeded, ok := b.try(p.memory, p.size, nil, percent)
		switch {
		case ok:
			p.leaveQueue()
			if p != asking {
				b.callbacks.Go(p.wake) // the caller may hold the lock of a transport
			}
		case exceeded == everybody:
			return
		case full == nil:
			full = map[netip.Addr]bool{address: true}
		default:
			full[address] = true
		}
	}
}
