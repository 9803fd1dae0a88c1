package peer

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/transport/socket"
)

func (n *Node) accept() {
	for {
		conn, err := n.listener.Accept()
		if err != nil {
			if n.ctx.Err() != nil {
				return
			}
			n.warn("cannot accept connections from other members", "err", err)
			if !sleep.For(n.ctx, 100*time.Millisecond) { // usually out of file descriptors
				return
			}
			continue
		}
		select {
		case n.slots <- struct{}{}:
			n.running.Go(func() {
				defer func() { <-n.slots }()
				n.admit(conn)
			})
		default:
			_ = conn.Close() // see maxHandshakes
		}
	}
}

// admit performs the handshake of an accepted connection and passes it to its stream.
func (n *Node) admit(raw net.Conn) {
	if !n.track(raw) {
		return
	}
	stop := context.AfterFunc(n.ctx, func() { _ = raw.Close() })
	defer stop()
	_ = raw.SetDeadline(time.Now().Add(handshakeTime)) // an error also fails the next read
	direct := &socket.Direct{Conn: raw}
	ownCluster := n.cfg.Self().Cluster
	secured, other, err := n.acceptor(direct)
	if err != nil {
		n.untrack(raw)
		_ = raw.Close()
		n.reportHandshake(raw.RemoteAddr(), other.Identity, err)
		return
	}
	_ = raw.SetDeadline(time.Time{})
	if isDirect(other.Stream) {
		direct.Enable()
	}
	conn, err := n.openConn(raw, secured, ownCluster, other)
	if err != nil {
		n.untrack(raw)
		_ = raw.Close() // the dialer tries again
		return
	}
	conn.Wanted, conn.closed = other.To, func() { n.untrack(raw) }
	n.streams[other.Stream].deliver(conn)
}

// reportHandshake counts and logs the failed handshake of an accepted connection.
func (n *Node) reportHandshake(from net.Addr, other Identity, err error) {
	switch {
	case n.ctx.Err() != nil:
	case isInterruption(err):
		n.interrupted.Add(1)
		n.warn("a connection ended during the handshake between members; check for packet loss or health checks of this port", "from", from.String(), "err", err)
	default:
		n.refused.Add(1)
		n.warn("refused a connection from another member", "from", from.String(), "member", other.ID, "address", other.Address, "err", err)
	}
}

// isInterruption reports whether err is a failure of the connection and not of authentication.
func isInterruption(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "read" || op.Op == "write" // TLS alerts have the same type
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, io.ErrClosedPipe) || errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded)
}

// FailedHandshakes returns how many incoming connections were refused, and how many timed out or
// were closed during their handshake.
func (n *Node) FailedHandshakes() (refused, interrupted uint64) {
	return n.refused.Load(), n.interrupted.Load()
}

func (n *Node) acceptor(raw net.Conn) (conn net.Conn, other *hello, err error) {
	conn = raw
	if n.guard != nil {
		if conn, err = n.guard.secure(raw, false); err != nil {
			return nil, &hello{}, err
		}
	}
	other, err = n.welcome(conn)
	return conn, other, err
}

func (n *Node) track(conn net.Conn) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		_ = conn.Close()
		return false
	}
	n.conns[conn] = struct{}{}
	return true
}

func (n *Node) untrack(conn net.Conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.conns, conn)
}

// warn logs each message at most once per [warnEvery], because anyone who can reach the port
// can cause these messages.
func (n *Node) warn(msg string, args ...any) {
	n.mu.Lock()
	now := time.Now()
	due := now.Sub(n.warned[msg]) >= warnEvery
	if due {
		n.warned[msg] = now
	}
	n.mu.Unlock()
	if due {
		n.log.Warn(msg, args...) //nolint:sloglint // the callers' messages are constant
	}
}
