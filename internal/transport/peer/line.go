package peer

import (
	"context"
	"io"
	"sync/atomic"
	"time"
)

const (
	// lineVersion is the first version of the protocol that has the streams of lines.
	lineVersion = 11
	// maxLineFrame is the maximum size of a message with its mode, in bytes. It fits into the buffer of a socket, and
	// crosses a slow link well within a caller's deadline.
	maxLineFrame = 16 << 10
	// redialLine is the minimum time between two attempts to connect to the same member.
	redialLine = 2 * time.Second
	// probeLine is how long [Line.Post] trusts a connection after an answer.
	probeLine = time.Second
)

// A frame is a mode and a message, see [sized]. An answer is one byte.
const (
	modeAnswer byte = iota
	modeSilent

	lineRefused  byte = 0
	lineAccepted byte = 1
)

// LineHandler reports whether it accepts a message, which it owns. It must return when ctx ends.
type LineHandler func(ctx context.Context, from Identity, message []byte) bool

// HandleLine registers the handler for the lines with a stream name. It must be called before [Node.Start].
func (n *Node) HandleLine(stream string, h LineHandler) {
	n.serveStream(stream, func(conn *Conn) {
		serveLine(conn, func(message []byte) bool { return h(n.ctx, conn.Peer, message) })
	})
}

// serveLine passes the messages on conn to accept until the connection ends.
func serveLine(conn io.ReadWriter, accept func(message []byte) bool) {
	for {
		frame, err := readSized(conn, maxLineFrame)
		if err != nil || len(frame) == 0 {
			return
		}
		answer := lineRefused
		if accept(frame[1:]) {
			answer = lineAccepted
		}
		if frame[0] == modeSilent {
			continue
		}
		if _, err := conn.Write([]byte{answer}); err != nil {
			return
		}
	}
}

// Line is a shortcut for one kind of small and frequent message. A message takes one write and one goroutine on each
// side; a [Node.Call] takes five goroutines. The user also needs a slower way, for each message that the line does not
// deliver. A Line never waits for a handshake: it connects in the background, and delivers nothing meanwhile.
//
// A Line is for one goroutine at a time.
type Line struct {
	node   *Node
	stream string
	last   *lineConn // nil before the first message
}

// lineConn is one attempt of a [Line] to connect, and its result.
type lineConn struct {
	to              route
	began, answered time.Time
	conn            atomic.Pointer[Conn] // nil until the handshake has succeeded
	ctx             context.Context      // ends when the attempt has failed, or to close conn
	end             context.CancelFunc
}

// NewLine returns a line that is not connected yet. It is closed with the node at the latest.
func (n *Node) NewLine(stream string) *Line { return &Line{node: n, stream: stream} }

// Send reports whether the member at address has accepted a message. If not, it may still have received it.
func (l *Line) Send(ctx context.Context, address, member string, message []byte) bool {
	return l.connect(route{address: address, member: member}).send(ctx, modeAnswer, message)
}

// Post is like [Line.Send] for a message that may be lost. It returns true after the write, except that it waits for an
// answer once in probeLine, so that it notices a broken connection.
func (l *Line) Post(ctx context.Context, address, member string, message []byte) bool {
	c := l.connect(route{address: address, member: member})
	if time.Since(c.answered) < probeLine {
		return c.send(ctx, modeSilent, message)
	}
	return c.send(ctx, modeAnswer, message)
}

// Close closes the connection. The next message opens another.
func (l *Line) Close() {
	if l.last != nil {
		l.last.end()
		l.last = nil
	}
}

// connect returns the current attempt to connect to a member. It starts one if that is due.
func (l *Line) connect(to route) *lineConn {
	if c := l.last; c != nil && c.to == to && (c.ctx.Err() == nil || time.Since(c.began) < redialLine) {
		return c
	}
	l.Close()
	c := &lineConn{to: to, began: time.Now()}
	c.ctx, c.end = context.WithCancel(l.node.ctx)
	l.last = c
	l.node.spawn(func() { c.run(l.node, l.stream) })
	return c
}

// run connects, and closes the connection when c.ctx ends.
func (c *lineConn) run(n *Node, stream string) {
	defer c.end()
	if !n.speaks(c.to.member, lineVersion) { // it would log a refusal
		return
	}
	conn, err := n.DialMember(c.ctx, c.to.address, c.to.member, stream)
	if err != nil {
		return
	}
	defer conn.Close()
	c.conn.Store(conn)
	<-c.ctx.Done()
}

// send writes a message, and reads its answer if the mode has one. If ctx ends first, it closes the connection, because
// a late answer would be taken for that of the next message.
func (c *lineConn) send(ctx context.Context, mode byte, message []byte) bool {
	conn := c.conn.Load()
	if conn == nil || c.ctx.Err() != nil || ctx.Err() != nil || len(message) >= maxLineFrame {
		return false
	}
	defer context.AfterFunc(ctx, c.end)()
	answer := []byte{lineAccepted}
	_, err := conn.Write(sized([]byte{mode}, message))
	if err == nil && mode == modeAnswer {
		_, err = io.ReadFull(conn, answer)
		c.answered = time.Now()
	}
	if err != nil {
		c.end()
	}
	return err == nil && answer[0] == lineAccepted
}
