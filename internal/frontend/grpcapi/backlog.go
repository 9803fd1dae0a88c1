package grpcapi

import (
	"sync/atomic"
	"time"
)

const (
	// behindDelay is the wait of calls from which the server is behind. A client that reconnects makes dozens of calls in a row.
	behindDelay = 200 * time.Millisecond
	// slowdown is the factor by which the waits for clients are longer while the server is behind.
	slowdown = 5
	// giveUpDelay is the wait of calls from which clients may give up their connections. Their calls time out after 3 s.
	giveUpDelay = 2 * time.Second
	// giveUpTime is how much later they may do so: the Java SDK first repeats its health check, and opens a new connection.
	giveUpTime = 20 * time.Second
)

// backlog measures how long calls wait for the server, so that clients are not blamed for that time.
// It is safe for concurrent use. All fields are durations, or times on the lease clock.
type backlog struct {
	longest      atomic.Int64 // wait since the latest tick
	delay        atomic.Int64 // the longest wait between the latest two ticks
	waitingSince atomic.Int64 // see currentWait
	tickedAt     atomic.Int64
	excused      atomic.Int64 // see [API.Excused]
	giveUpUntil  atomic.Int64
}

// note records the wait of a call.
func (b *backlog) note(wait time.Duration) {
	for old := b.longest.Load(); int64(wait) > old && !b.longest.CompareAndSwap(old, int64(wait)); {
		old = b.longest.Load()
	}
}

// tick judges the time since its last call.
func (b *backlog) tick(now time.Duration) {
	passed := now - time.Duration(b.tickedAt.Swap(int64(now)))
	delay := time.Duration(b.longest.Swap(0))
	b.delay.Store(int64(delay))
	if delay >= giveUpDelay {
		b.giveUpUntil.Store(int64(now + giveUpTime))
	}
	switch {
	case b.mayHaveGivenUp(now): // no client can be expected to get through
		b.excused.Add(int64(passed))
	case delay >= behindDelay:
		b.excused.Add(int64(passed - passed/slowdown))
	}
}

// mayHaveGivenUp reports whether a connection that ends now may belong to a running client whose calls timed out.
func (b *backlog) mayHaveGivenUp(now time.Duration) bool {
	return int64(now) < b.giveUpUntil.Load() || b.currentWait(now) >= giveUpDelay
}

// currentWait returns how long [API.supervise] has been waiting, or 0.
func (b *backlog) currentWait(now time.Duration) time.Duration {
	if since := b.waitingSince.Load(); since != 0 {
		return now - time.Duration(since)
	}
	return 0
}

// CallDelay returns how long calls have lately waited for the server's processors.
func (a *API) CallDelay() time.Duration {
	return max(time.Duration(a.backlog.delay.Load()), a.backlog.currentWait(a.core.Now().Lease))
}

// Excused returns how much time since the start does not count in a wait for a client to answer or return, because
// the server was behind with its calls.
func (a *API) Excused() time.Duration { return time.Duration(a.backlog.excused.Load()) }

// supervise ends the waits for clients whose time is over. It first lets the transport read what has arrived until now.
// Otherwise a server that is behind would repeat acknowledged pushes, and evict clients that have answered.
func (a *API) supervise() {
	now := a.core.Now()
	began := time.Now()
	a.backlog.waitingSince.Store(int64(now.Lease))
	clients := a.snapshot() // waits behind new connections
	if a.awaitInput != nil && len(clients) > 0 {
		a.awaitInput()
	}
	a.backlog.note(time.Since(began))
	a.backlog.tick(a.core.Now().Lease)
	a.backlog.waitingSince.Store(0)
	a.endWaits(now)
	for _, c := range clients {
		c.expireRequests(now)
		c.checkSilence(now)
	}
}
