package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"

	"github.com/rollcall-registry/rollcall/internal/transport/socket"
)

// HandshakeError is returned when a server answers, but it and this one do not accept each other.
// In contrast to a failure of the network, that needs an operator.
type HandshakeError struct{ Err error }

// Error implements error.
func (e *HandshakeError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *HandshakeError) Unwrap() error { return e.Err }

// IsStopped reports whether the error of a dial or call shows that the member does not run at its address: the machine
// refuses the connection, or another server answers.
func IsStopped(err error) bool {
	_, replaced := errors.AsType[*WrongMemberError](err)
	return replaced || errors.Is(err, syscall.ECONNREFUSED)
}

// Dial opens a connection to the server at address for the stream of that name.
func (n *Node) Dial(ctx context.Context, address, stream string) (*Conn, error) {
	return n.DialMember(ctx, address, "", stream)
}

// DialMember is like [Node.Dial], but returns a [*WrongMemberError] unless the server has the ID
// member. An empty ID matches all servers.
func (n *Node) DialMember(ctx context.Context, address, member, stream string) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTime)
	defer cancel()
	defer context.AfterFunc(n.ctx, cancel)()
	raw, err := n.cfg.Network.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	direct := &socket.Direct{Conn: raw}
	ownCluster := n.cfg.Self().Cluster
	secured, other, err := n.dialer(direct, address, member, stream)
	if !stop() && err == nil {
		err = ctx.Err()
	} else if err != nil && !isInterruption(err) {
		err = &HandshakeError{err}
	}
	var conn *Conn
	if err == nil {
		conn, err = n.openConn(raw, secured, ownCluster, other)
	}
	if err != nil {
		_ = raw.Close()
		return nil, fmt.Errorf("connect to the member at %s: %w", address, err)
	}
	if isDirect(stream) {
		direct.Enable()
	}
	return conn, nil
}

func (n *Node) dialer(raw net.Conn, address, member, stream string) (conn net.Conn, other *hello, err error) {
	conn = raw
	if n.guard != nil {
		if conn, err = n.guard.secure(raw, true); err != nil {
			return nil, nil, err
		}
	}
	other, err = n.greet(conn, address, member, stream)
	return conn, other, err
}
