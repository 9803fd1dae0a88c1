package h2

import (
	"runtime"
	"sync"
)

// writerKind is the work of a set of writers.
type writerKind int

const (
	promptWriter writerKind = iota // writes answers, control frames and short messages
	bulkWriter                     // also takes bulk messages from the handler
	writerKinds
)

// writers are a few goroutines that write to connections whose own goroutine is waiting for
// data. Each connection is in their queue at most once.
type writers struct {
	kind        writerKind
	mu          sync.Mutex
	wake        sync.Cond // the queue has a connection or is closed
	first, last *conn
	closed      bool
	running     sync.WaitGroup
}

// queuePlace is the place of a connection in the queue of a set of writers.
type queuePlace struct {
	queued bool  // guarded by conn.mu
	next   *conn // guarded by writers.mu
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

// put appends a connection to the queue, unless it is there already. The caller holds c.mu. Lock
// order: c.mu, ws.mu.
func (ws *writers) put(c *conn) {
	place := &c.places[ws.kind]
	if place.queued {
		return
	}
	place.queued = true
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.last == nil {
		ws.first = c
	} else {
		ws.last.places[ws.kind].next = c
	}
	ws.last = c
	ws.wake.Signal()
}

// take waits for a connection; it returns nil when the queue is closed. more reports whether
// further connections are waiting.
func (ws *writers) take() (c *conn, more bool) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for ws.first == nil {
		if ws.closed {
			return nil, false
		}
		ws.wake.Wait()
	}
	c = ws.first
	place := &c.places[ws.kind]
	ws.first = place.next
	place.next = nil
	if ws.first == nil {
		ws.last = nil
	}
	return c, ws.first != nil
}

func (ws *writers) run() {
	for {
		c, more := ws.take()
		if c == nil {
			return
		}
		ws.serve(c)
		if more && ws.kind == bulkWriter {
			// The Go scheduler has no priorities. This lets all other goroutines that are ready run first.
			runtime.Gosched()
		}
	}
}

// serve writes the output of a connection, unless another goroutine does.
func (ws *writers) serve(c *conn) {
	c.mu.Lock()
	c.places[ws.kind].queued = false
	if c.writing {
		c.mu.Unlock()
		return
	}
	c.writing = true
	if ws.kind == bulkWriter {
		c.beginBulk()
	}
	c.drain(withoutBlocking)
}
