// Package peertest simulates a network inside one process, for tests with several
// members. The links between members can be cut and restored while they communicate.
package peertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// Network connects [Host]s. It is safe for concurrent use.
type Network struct {
	mu        sync.Mutex
	listeners map[string]*listener
	cut       map[[2]string]chan struct{} // closed when the link is restored
}

// New returns a network without hosts.
func New() *Network {
	return &Network{listeners: map[string]*listener{}, cut: map[[2]string]chan struct{}{}}
}

// Host returns the network interface of the member at address.
func (n *Network) Host(address string) *Host { return &Host{net: n, address: address} }

func link(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }

// Cut stops all traffic between two hosts until the link is restored. As in a real
// partition, written data waits.
func (n *Network) Cut(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cut[link(a, b)] == nil {
		n.cut[link(a, b)] = make(chan struct{})
	}
}

// Heal restores the link between two hosts.
func (n *Network) Heal(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if healed := n.cut[link(a, b)]; healed != nil {
		close(healed)
		delete(n.cut, link(a, b))
	}
}

// HealAll restores all links.
func (n *Network) HealAll() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for l, healed := range n.cut {
		close(healed)
		delete(n.cut, l)
	}
}

// wait blocks while the link between a and b is cut. It returns an error if done is
// closed or the timeout expires first.
func (n *Network) wait(a, b string, done <-chan struct{}, timeout <-chan time.Time) error {
	n.mu.Lock()
	healed := n.cut[link(a, b)]
	n.mu.Unlock()
	if healed == nil {
		return nil
	}
	select {
	case <-healed:
		return nil
	case <-done:
		return net.ErrClosed
	case <-timeout:
		return os.ErrDeadlineExceeded
	}
}

// Host is the network interface of one host. It implements peer.Network.
type Host struct {
	net     *Network
	address string
}

// Listen implements peer.Network.
func (h *Host) Listen(_ context.Context, address string) (net.Listener, error) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	if h.net.listeners[address] != nil {
		return nil, fmt.Errorf("%s is in use", address)
	}
	l := &listener{net: h.net, address: address, accepted: make(chan net.Conn), closed: make(chan struct{})}
	h.net.listeners[address] = l
	return l, nil
}

// Dial implements peer.Network.
func (h *Host) Dial(ctx context.Context, address string) (net.Conn, error) {
	if err := h.net.wait(h.address, address, ctx.Done(), nil); err != nil {
		return nil, ctx.Err()
	}
	h.net.mu.Lock()
	l := h.net.listeners[address]
	h.net.mu.Unlock()
	if l == nil {
		return nil, fmt.Errorf("connect to %s: %w", address, syscall.ECONNREFUSED)
	}
	near, far := net.Pipe()
	select {
	case l.accepted <- &conn{Conn: far, net: h.net, from: address, to: h.address, closed: make(chan struct{})}:
		return &conn{Conn: near, net: h.net, from: h.address, to: address, closed: make(chan struct{})}, nil
	case <-l.closed:
		return nil, fmt.Errorf("connect to %s: %w", address, syscall.ECONNREFUSED)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

type listener struct {
	net      *Network
	address  string
	accepted chan net.Conn
	closed   chan struct{}
	once     sync.Once
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() {
		close(l.closed)
		l.net.mu.Lock()
		defer l.net.mu.Unlock()
		delete(l.net.listeners, l.address)
	})
	return nil
}

func (l *listener) Addr() net.Addr { return addr(l.address) }

type addr string

func (addr) Network() string  { return "memory" }
func (a addr) String() string { return string(a) }

// conn is one end of a connection. Only writes check whether the link is cut, since
// reads receive only written data.
type conn struct {
	net.Conn
	net      *Network
	from, to string
	once     sync.Once
	closed   chan struct{}

	mu       sync.Mutex
	deadline time.Time // of writes
}

func (c *conn) Write(b []byte) (int, error) {
	if err := c.ready(); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

func (c *conn) ready() error {
	c.mu.Lock()
	deadline := c.deadline
	c.mu.Unlock()
	if deadline.IsZero() {
		return c.net.wait(c.from, c.to, c.closed, nil)
	}
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	return c.net.wait(c.from, c.to, c.closed, timer.C)
}

func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetWriteDeadline(t), c.SetReadDeadline(t))
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	c.deadline = t
	c.mu.Unlock()
	return c.Conn.SetWriteDeadline(t)
}

func (c *conn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

func (c *conn) RemoteAddr() net.Addr { return addr(c.to) }
func (c *conn) LocalAddr() net.Addr  { return addr(c.from) }
