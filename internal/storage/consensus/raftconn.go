package consensus

import (
	"maps"
	"net"
	"slices"
	"sync"
	"time"
)

// dialedConn is a connection for the library's messages to another member. It limits each write to
// transferStall, even if the deadline is later. The library uses it from one goroutine at a time.
type dialedConn struct {
	net.Conn
	deadline time.Time
}

// SetDeadline implements [net.Conn].
func (c *dialedConn) SetDeadline(t time.Time) error {
	c.deadline = t
	return c.Conn.SetDeadline(t)
}

// Write implements [net.Conn].
func (c *dialedConn) Write(p []byte) (int, error) {
	if limit := time.Now().Add(transferStall); limit.Before(c.deadline) {
		if err := c.SetWriteDeadline(limit); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(p)
}

// acceptedConns holds the open connections on which other members send the library's messages. It is
// safe for concurrent use.
type acceptedConns struct {
	mu   sync.Mutex
	open map[*acceptedConn]bool
}

// acceptedConn is a connection that leaves its set when it is closed.
type acceptedConn struct {
	net.Conn
	set *acceptedConns
}

// add returns conn as an element of the set.
func (a *acceptedConns) add(conn net.Conn) net.Conn {
	accepted := &acceptedConn{Conn: conn, set: a}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.open == nil {
		a.open = map[*acceptedConn]bool{}
	}
	a.open[accepted] = true
	return accepted
}

// closeAll closes all connections. The other members connect again.
func (a *acceptedConns) closeAll() {
	a.mu.Lock()
	conns := slices.Collect(maps.Keys(a.open))
	a.mu.Unlock()
	for _, conn := range conns {
		_ = conn.Close() // its reader gets an error in any case
	}
}

// Close implements [net.Conn].
func (c *acceptedConn) Close() error {
	c.set.mu.Lock()
	delete(c.set.open, c)
	c.set.mu.Unlock()
	return c.Conn.Close()
}
