package grpcapi

import (
	"sync"
	"time"
)

// pauses wakes the clients whose batches are delayed. All pauses that end at the same [batchTick] share one timer and
// one goroutine. The zero value is ready for use.
type pauses struct {
	mu     sync.Mutex                  // taken after the mutex of a client
	ending map[time.Duration][]*client // by the time on the lease clock
}

// add schedules a call of [client.pauseEnded]. A pause cannot be canceled; the client ignores one that is obsolete.
func (p *pauses) add(c *client, due time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ending == nil {
		p.ending = map[time.Duration][]*client{}
	}
	others := p.ending[due]
	p.ending[due] = append(others, c)
	if len(others) == 0 {
		now := c.api.core.Now().Lease // the caller's reading may be old, and would delay all clients of the tick
		time.AfterFunc(due-now, func() { p.end(due) })
	}
}

func (p *pauses) end(due time.Duration) {
	p.mu.Lock()
	clients := p.ending[due]
	delete(p.ending, due)
	p.mu.Unlock()
	for _, c := range clients {
		c.pauseEnded(due)
	}
}
