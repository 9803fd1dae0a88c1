package grpcapi

import (
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
)

// backlog measures how long input waits for the server's processors. It is safe for concurrent use. Both fields are
// durations, or times on the lease clock.
type backlog struct {
	delay        atomic.Int64 // of the last round of [API.supervise]
	waitingSince atomic.Int64 // when the present round began; 0 between rounds
}

// CallDelay returns how long calls have lately waited for the server's processors.
func (a *API) CallDelay() time.Duration {
	delay := time.Duration(a.backlog.delay.Load())
	if since := a.backlog.waitingSince.Load(); since != 0 {
		delay = max(delay, a.core.Now().Lease-time.Duration(since))
	}
	return delay + a.queueDelay()
}

// IsStalled reports whether calls wait for so long that clients may give up their connections.
func (a *API) IsStalled() bool { return a.CallDelay() >= reconnect.StallDelay }

// supervise ends the waits for clients whose time is over. It first lets the transport read what has arrived until now.
// Otherwise a server that is behind would repeat acknowledged pushes, and evict clients that have answered.
func (a *API) supervise() {
	now := a.core.Now()
	a.backlog.waitingSince.Store(int64(now.Lease))
	clients := a.snapshot() // waits behind new connections
	a.awaitInput()
	delay := a.core.Now().Lease - now.Lease // a pause of the process is no overload
	a.backlog.delay.Store(int64(delay))
	a.backlog.waitingSince.Store(0)
	a.waits.Advance(time.Now(), a.CallDelay())
	a.carryOutVerdicts()
	a.forceReconnects(clients)
	for _, c := range clients {
		c.expireRequests(now)
		c.checkSilence(now)
		c.promptFirstListen(now)
	}
	a.redirectIdleSuccessors(clients)
}
