package h2

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
)

// method is the method that a stream calls.
type method uint8

const (
	unaryCall method = iota
	bidirectional
	healthCheck
	healthWatch
)

// unary reports whether the method takes one message and returns one.
func (m method) unary() bool { return m == unaryCall || m == healthCheck }

// stream is a unary call or a bidirectional stream.
type stream struct {
	conn        *conn
	id          uint32
	method      method
	acceptsGzip bool
	deadline    time.Time // zero if there is none

	// Used only by the goroutine that reads.
	part        []byte // what has arrived of the client's message, with its prefix
	request     []byte // the received message of a unary call
	asked       bool   // request has been received
	ignoresData bool   // further data of the client is dropped
	unacked     int    // DATA received since the last WINDOW_UPDATE
	content     int64  // DATA that content-length still announces; -1 if there is no content-length

	call budget.Request // the context of a call that runs in a goroutine

	// Guarded by conn.mu.
	reserved int // bytes of arriving
	// arriving counts part. Only the goroutine that reads sets it, and may use it without the lock.
	arriving    *budget.Transfer
	push        *budget.Push // reserves memory for the next bulk message; nil if none has asked
	pushState   pushState    // of the current pull
	nextToSend  *stream      // in the send queue of the connection
	inSendQueue bool
	window      int64              // how much DATA the client accepts
	msg         *message           // being sent
	since       int64              // when a part of msg was last sent, on the coarse clock
	status      []byte             // trailers, which end the stream after msg
	begun       bool               // the response headers were sent
	woken       bool               // the handler may have a message
	hasBulk     bool               // the handler may have a bulk message
	halfway     bool               // the client has ended its half of the stream
	closed      bool               // removed from conn.streams
	over        bool               // the handler is not called again for the stream
	busy        int                // running calls of the handler
	timer       *time.Timer        // ends a bidirectional stream at its deadline
	cancel      context.CancelFunc // cancels a call that runs in a goroutine

	// frames is the handler's end of a bidirectional stream; nil until Open has
	// returned. watch is set for streams that watch the server's health.
	frames grpcconn.Frames
	watch  *watch
}

// hasTimedOut reports whether the deadline that the client has sent is over.
func (st *stream) hasTimedOut() bool { return !st.deadline.IsZero() && !st.deadline.After(time.Now()) }

// Wake implements grpcconn.Stream.
func (st *stream) Wake() {
	c := st.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if st.over || st.closed {
		return
	}
	st.woken = true
	if st.frames != nil || st.watch != nil {
		c.enqueue(st)
		c.scheduleWrite()
	}
}

// WakeBulk implements grpcconn.Stream.
func (st *stream) WakeBulk() {
	c := st.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	st.hasBulk = true
	c.scheduleBulk()
}

// End implements grpcconn.Stream.
func (st *stream) End(status grpcconn.Status) {
	st.conn.mu.Lock()
	defer st.conn.mu.Unlock()
	st.conn.conclude(st, status)
}

// pullable reports whether the handler may be asked for a message. A health watch gets its
// last status even while the stream is ending. The caller holds conn.mu.
func (st *stream) pullable() bool {
	return st.woken && st.takesMessage()
}

// wantsBulkWriter reports whether a bulk message may be waiting and could be sent now. The caller
// holds conn.mu.
func (st *stream) wantsBulkWriter() bool {
	return st.hasBulk && st.takesMessage() && st.window > 0 && st.conn.window > 0
}

// takesMessage reports whether the stream can begin to send a message. The caller holds conn.mu.
func (st *stream) takesMessage() bool {
	if st.msg != nil || st.closed {
		return false
	}
	return st.watch != nil || st.frames != nil && !st.over && st.status == nil
}

// pull asks the handler for a message. Only the goroutine that writes calls it. The caller
// holds conn.mu, which is released during the handler's call.
func (st *stream) pull() {
	c := st.conn
	bulk := c.writingBulk
	st.woken = false
	if bulk {
		st.hasBulk = false
	}
	st.busy++
	st.pushState = notAsked
	c.mu.Unlock()
	m := st.newMessage()
	m.NoBulk = !bulk
	m.Memory = st
	var more bool
	if st.watch != nil {
		more = st.watch.next(m)
	} else if more = st.frames.Next(&m.Message); more {
		m.encode()
	}
	c.mu.Lock()
	if more {
		st.woken = st.woken || !st.over
		st.hasBulk = st.hasBulk || bulk
		c.countAnyway(st, m)
		c.give(st, m)
	} else {
		c.server.recycle(m)
	}
	if st.pushState == granted || st.pushState == notAsked && bulk && !more {
		st.releasePush()
	}
	c.leave(st)
}

// leave records that a call of the handler has returned. The caller holds c.mu.
func (c *conn) leave(st *stream) {
	st.busy--
	if st.over && st.busy == 0 && st.frames != nil {
		c.after(st.frames.Ended)
	}
}

// over ends the handler's part in a stream. Ended is called once no other call of the
// handler is running. The caller holds c.mu.
func (c *conn) over(st *stream) {
	if st.over {
		return
	}
	st.over = true
	st.woken = false
	if st.timer != nil {
		st.timer.Stop()
	}
	if st.watch != nil {
		c.server.health.remove(st)
	}
	if st.busy == 0 && st.frames != nil {
		c.after(st.frames.Ended)
	}
}

// close removes a stream from the connection. The caller holds c.mu.
func (c *conn) close(st *stream) {
	if st.closed {
		return
	}
	st.closed = true
	if n, found := c.find(st.id); found {
		c.streams = slices.Delete(c.streams, n, n+1)
	}
	if m := st.msg; m != nil {
		st.msg = nil
		c.discard(m)
	}
	if st.cancel != nil {
		st.cancel() // the call holds its request until it ends, and releases that memory itself
	} else {
		st.unreserve()
	}
	st.releasePush()
	c.over(st)
}
