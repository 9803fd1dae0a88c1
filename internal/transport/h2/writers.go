package h2

import (
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/socket"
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
	since  int64 // on the coarse clock; guarded by writers.mu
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
	place.since = c.server.now()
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

// The Go scheduler has no priorities. So a bulk writer that has worked for bulkTurn waits for the calls that have
// arrived. After a long wait its turn is longer, so that calls get at most callShare times as much time as pushes.
const (
	bulkTurn  = 4 * time.Millisecond
	callShare = 4
)

func (ws *writers) run() {
	var turnEnd time.Time // zero while no connection waits
	for {
		c, more := ws.take()
		if c == nil {
			return
		}
		ws.serve(c)
		if !more || ws.kind != bulkWriter {
			turnEnd = time.Time{}
			continue
		}
		switch now := time.Now(); {
		case turnEnd.IsZero():
			turnEnd = now.Add(bulkTurn)
		case now.After(turnEnd):
			socket.Yield()
			turnEnd = time.Now().Add(max(bulkTurn, time.Since(now)/callShare))
		}
	}
}

// PushDelay returns how long the oldest bulk message has been waiting for a writer, to a second. Clients that do not
// read have no part in that.
func (s *Server) PushDelay() time.Duration {
	ws := &s.writers[bulkWriter]
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.first == nil {
		return 0
	}
	return time.Duration(s.now() - ws.first.places[bulkWriter].since)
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
