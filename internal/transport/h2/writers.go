package h2

import "sync"

// writers are a few goroutines that write to connections whose own goroutine is waiting for
// data. Each connection is in their queue at most once.
type writers struct {
	mu          sync.Mutex
	wake        sync.Cond // the queue has a connection or is closed
	first, last *conn
	closed      bool
	running     sync.WaitGroup
}

// start starts n writers.
func (ws *writers) start(n int) {
	ws.wake.L = &ws.mu
	for range n {
		ws.running.Go(ws.run)
	}
}

// stop ends the writers when the queue is empty, and waits for them.
func (ws *writers) stop() {
	ws.mu.Lock()
	ws.closed = true
	ws.wake.Broadcast()
	ws.mu.Unlock()
	ws.running.Wait()
}

// put appends a connection to the queue. The caller holds c.mu. Lock order: c.mu, ws.mu.
func (ws *writers) put(c *conn) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.last == nil {
		ws.first = c
	} else {
		ws.last.nextQueued = c
	}
	ws.last = c
	ws.wake.Signal()
}

// take waits for a connection; it returns nil when the queue is closed.
func (ws *writers) take() *conn {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for ws.first == nil {
		if ws.closed {
			return nil
		}
		ws.wake.Wait()
	}
	c := ws.first
	if ws.first = c.nextQueued; ws.first == nil {
		ws.last = nil
	}
	c.nextQueued = nil
	return c
}

func (ws *writers) run() {
	for c := ws.take(); c != nil; c = ws.take() {
		c.mu.Lock()
		c.queued = false
		if c.writing {
			c.mu.Unlock()
			continue
		}
		c.writing = true
		c.drain(withoutBlocking)
	}
}
