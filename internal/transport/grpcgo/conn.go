package grpcgo

import (
	"crypto/x509"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
	"github.com/rollcall-registry/rollcall/internal/transport/socket"
)

// conn is a connection. grpc-go receives it as a net.Conn whose remote address contains
// the conn, so that the handlers of calls can find it.
type conn struct {
	net.Conn
	server  *Server
	peer    netip.AddrPort
	session grpcconn.Session
	prefix  []byte // bytes that were read before; used only by the reader
	once    sync.Once

	mu      sync.Mutex
	streams map[*stream]struct{}
	ended   *grpcconn.Status // set when the streams were ended
}

func newConn(s *Server, nc net.Conn, prefix []byte) *conn {
	return &conn{Conn: nc, server: s, peer: socket.AddrPort(nc.RemoteAddr()), prefix: prefix}
}

// Peer and the methods below implement grpcconn.Conn.
func (c *conn) Peer() netip.AddrPort { return c.peer }

// Local returns the address that the client connected to.
func (c *conn) Local() netip.AddrPort { return socket.AddrPort(c.LocalAddr()) }

// Certificate returns the client's verified certificate.
func (c *conn) Certificate() *x509.Certificate { return socket.Certificate(c.Conn) }

// remote is the remote address of a conn, with the conn.
type remote struct {
	net.Addr
	conn *conn
}

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return remote{c.Conn.RemoteAddr(), c} }

// Read implements net.Conn.
func (c *conn) Read(p []byte) (int, error) {
	if len(c.prefix) > 0 {
		n := copy(p, c.prefix)
		c.prefix = c.prefix[n:]
		return n, nil
	}
	return c.Conn.Read(p)
}

// Close implements net.Conn: grpc-go calls it when the connection has ended,
// whoever ended it.
func (c *conn) Close() error {
	err := c.Conn.Close()
	c.closed()
	return err
}

// closed removes the connection and notifies the handler.
func (c *conn) closed() {
	c.once.Do(func() {
		s := c.server
		s.mu.Lock()
		delete(s.conns, c)
		s.mu.Unlock()
		s.admission.Release(c.peer.Addr())
		c.session.Closed(s.stopping.Load())
	})
}

// closer makes a conn a grpcconn.Conn: its Close has another signature than net.Conn's.
type closer struct{ *conn }

// Close ends the streams and closes the connection after lingerTime, because grpc-go
// writes the status in the background. A client that has read it may close the
// connection earlier.
func (c closer) Close(status grpcconn.Status) {
	c.endStreams(status)
	time.AfterFunc(lingerTime, func() { _ = c.conn.Close() })
}

// endStreams ends the open streams, and each one that is opened later.
func (c *conn) endStreams(status grpcconn.Status) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended == nil {
		c.ended = &status
	}
	for st := range c.streams {
		st.end(status)
	}
}

// add registers an open stream.
func (c *conn) add(st *stream) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.streams == nil {
		c.streams = map[*stream]struct{}{}
	}
	c.streams[st] = struct{}{}
	if c.ended != nil {
		st.end(*c.ended)
	}
}

// remove removes a stream that has ended.
func (c *conn) remove(st *stream) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.streams, st)
}

// queue is the listener from which grpc-go accepts its connections.
type queue struct {
	conns chan *conn
	done  chan struct{}
	once  sync.Once
}

func newQueue() *queue { return &queue{conns: make(chan *conn), done: make(chan struct{})} }

// put passes a connection to grpc-go. It returns false if the server has stopped.
func (q *queue) put(c *conn) bool {
	select {
	case q.conns <- c:
		return true
	case <-q.done:
		return false
	}
}

// Accept implements net.Listener.
func (q *queue) Accept() (net.Conn, error) {
	select {
	case c := <-q.conns:
		return c, nil
	case <-q.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (q *queue) Close() error {
	q.close()
	return nil
}

func (q *queue) close() { q.once.Do(func() { close(q.done) }) }

// Addr implements net.Listener. The queue has no address of its own.
func (q *queue) Addr() net.Addr { return &net.UnixAddr{Name: "grpc", Net: "queue"} }
