package peer

import (
	"net"
	"sync"
)

// Stream returns a listener for the connections that other members dial with this
// stream name. It must be called before [Node.Start].
func (n *Node) Stream(name string) net.Listener {
	s := &stream{node: n, accepted: make(chan net.Conn), closed: make(chan struct{})}
	n.streams[name] = s
	return s
}

// serveStream runs serve in a goroutine for each connection of a stream, and then closes that connection.
func (n *Node) serveStream(name string, serve func(*Conn)) {
	listener := n.Stream(name)
	n.spawn(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return // the node is closed
			}
			n.spawn(func() {
				defer conn.Close()
				serve(conn.(*Conn))
			})
		}
	})
}

// isDirect reports whether a stream uses raw system calls; see [socket.Direct]. The handler of a call may compute
// for long. The messages of the other streams cause little work before an ordinary system call, such as a write to a file.
func isDirect(stream string) bool { return stream != callStream }

// Conn is an open connection to another member.
type Conn struct {
	net.Conn
	Peer Identity
	// Wanted is the ID that the dialer of an accepted connection asked for; empty if it takes any server.
	Wanted string
	closed func() // called once by Close; nil for dialed connections
	node   *Node
	once   sync.Once
}

// Close implements [net.Conn].
func (c *Conn) Close() error {
	c.node.forget(c)
	if c.closed != nil {
		c.once.Do(c.closed)
	}
	return c.Conn.Close()
}

// stream is the listener for accepted connections with one stream name.
type stream struct {
	node     *Node
	accepted chan net.Conn
	closed   chan struct{}
	once     sync.Once
}

// deliver blocks until Accept takes the connection. The connection keeps its handshake
// slot until then.
func (s *stream) deliver(conn *Conn) {
	select {
	case s.accepted <- conn:
	case <-s.closed:
		_ = conn.Close()
	}
}

// Accept implements [net.Listener].
func (s *stream) Accept() (net.Conn, error) {
	select {
	case conn := <-s.accepted:
		return conn, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener].
func (s *stream) Close() error {
	s.once.Do(func() { close(s.closed) })
	return nil
}

// Addr implements [net.Listener].
func (s *stream) Addr() net.Addr { return s.node.Addr() }
