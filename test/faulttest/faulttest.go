// Package faulttest simulates faults between clients and a server. A [Network] is an in-memory
// network, which also works in testing/synctest bubbles. A [Proxy] forwards connections to a server
// on loopback.
//
// A fault applies to all clients of an address. For partitions among the members of a cluster, use
// internal/transport/peer/peertest.
//
// Data that a fault delays is delivered when the fault ends, as with TCP. All types are safe for
// concurrent use.
package faulttest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Fault is a fault of the network between a client and a server.
type Fault uint8

// The faults.
const (
	// Healthy means no fault.
	Healthy Fault = iota
	// Refused closes open connections and refuses new ones.
	Refused
	// BlackHole delivers no data in either direction, and new connections hang.
	BlackHole
	// HalfOpen delivers data to the server but none to the client. New connections succeed.
	HalfOpen
)

// route is the network between the clients and one server.
type route struct {
	mu      sync.Mutex
	fault   Fault
	delay   time.Duration // of each chunk from the server
	latency time.Duration // of each direction
	piece   int           // how many bytes are written at once; 0 means no limit
	changed chan struct{} // closed when fault changes
	open    map[*connection]struct{}
	dials   int
	relays  sync.WaitGroup

	fromServer atomic.Int64 // bytes that were read from servers
	trigger    atomic.Pointer[trigger]
}

// trigger is a call of [Proxy.Before] whose text no client has sent yet.
type trigger struct {
	text []byte
	do   func()
}

// inspect runs the trigger if data from a client contains its text.
func (r *route) inspect(data []byte) {
	if t := r.trigger.Load(); t != nil && bytes.Contains(data, t.text) && r.trigger.CompareAndSwap(t, nil) {
		t.do()
	}
}

func newRoute() *route {
	return &route{changed: make(chan struct{}), open: make(map[*connection]struct{})}
}

func (r *route) set(f Fault) {
	r.mu.Lock()
	r.fault = f
	close(r.changed)
	r.changed = make(chan struct{})
	r.mu.Unlock()
	if f == Refused {
		for _, c := range r.connections() {
			c.close()
		}
	}
}

func (r *route) connections() []*connection {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Keys(r.open))
}

// state returns the current fault and delay, and a channel that is closed when the fault changes.
func (r *route) state() (fault Fault, delay time.Duration, changed <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.fault, r.delay, r.changed
}

// connection is a connection on a route. client and server are its ends towards the client and
// the server.
type connection struct {
	route          *route
	client, server net.Conn
	latency        time.Duration
	piece          int
	once           sync.Once
	closed         chan struct{}
	frozen         atomic.Bool // it delivers nothing, whatever the fault of the route
}

func (c *connection) close() {
	c.once.Do(func() {
		close(c.closed)
		_ = c.client.Close()
		_ = c.server.Close()
		c.route.mu.Lock()
		delete(c.route.open, c)
		c.route.mu.Unlock()
	})
}

// join forwards data between two connections until one of them is closed.
func (r *route) join(client, server net.Conn) {
	c := &connection{route: r, client: client, server: server, closed: make(chan struct{})}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fault == Refused { // set during the dial, for example at the end of the test
		_, _ = client.Close(), server.Close()
		return
	}
	r.open[c] = struct{}{}
	c.latency = r.latency
	c.piece = r.piece
	r.relays.Go(func() { c.relay(server, client, func(f Fault) bool { return f == BlackHole }, false) })
	r.relays.Go(func() { c.relay(client, server, func(f Fault) bool { return f != Healthy }, true) })
}

// buffered is how many chunks are buffered per direction before the sender has to wait.
const buffered = 64

type chunk struct {
	data    []byte
	arrival time.Time
}

// relay forwards data in one direction. isBlocked reports whether a fault stops that direction, slow
// whether it has the delay of the route.
func (c *connection) relay(to, from net.Conn, isBlocked func(Fault) bool, slow bool) {
	chunks := make(chan chunk, buffered)
	c.route.relays.Go(func() {
		defer close(chunks)
		for {
			b := make([]byte, 32<<10)
			n, err := from.Read(b)
			if from == c.server {
				c.route.fromServer.Add(int64(n))
			}
			if n > 0 {
				select {
				case chunks <- chunk{b[:n], time.Now().Add(c.latency)}:
				case <-c.closed:
					return
				}
			}
			if err != nil {
				return
			}
		}
	})
	defer c.close()
	for next := range chunks {
		if !c.sleep(time.Until(next.arrival)) || !c.pass(isBlocked, slow) {
			return
		}
		if from == c.client {
			c.route.inspect(next.data)
		}
		for piece := range slices.Chunk(next.data, cmp.Or(c.piece, len(next.data))) {
			if _, err := to.Write(piece); err != nil {
				return
			}
		}
	}
	c.pass(isBlocked, false) // during a black hole, the other end does not notice the close
}

// pass waits until the route delivers data. It returns false if the connection was closed.
func (c *connection) pass(isBlocked func(Fault) bool, slow bool) bool {
	for {
		fault, delay, changed := c.route.state()
		if !isBlocked(fault) && !c.frozen.Load() {
			return !slow || c.sleep(delay)
		}
		select {
		case <-changed:
		case <-c.closed:
			return false
		}
	}
}

// sleep waits for d. It returns false if the connection was closed.
func (c *connection) sleep(d time.Duration) bool {
	if d <= 0 {
		return true
	}
	select {
	case <-time.After(d):
		return true
	case <-c.closed:
		return false
	}
}

// Network is an in-memory network.
type Network struct {
	mu        sync.Mutex
	routes    map[string]*route
	listeners map[string]*listener
}

// NewNetwork returns a network without servers. Its connections are closed at the end of the
// test.
func NewNetwork(t testing.TB) *Network {
	t.Helper()
	n := &Network{routes: make(map[string]*route), listeners: make(map[string]*listener)}
	t.Cleanup(n.close)
	return n
}

func (n *Network) close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, r := range n.routes {
		r.set(Refused)
	}
	for _, r := range n.routes {
		r.relays.Wait()
	}
}

func (n *Network) route(address string) *route {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := n.routes[address]
	if r == nil {
		r = newRoute()
		n.routes[address] = r
	}
	return r
}

// Set sets the fault between the clients and an address.
func (n *Network) Set(address string, f Fault) { n.route(address).set(f) }

// Slow delays each chunk of data from an address.
func (n *Network) Slow(address string, d time.Duration) {
	r := n.route(address)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delay = d
}

// Dials returns the number of connection attempts to an address.
func (n *Network) Dials(address string) int {
	r := n.route(address)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.dials
}

// Listen returns a listener at an address, host:port. Without a listener, an address refuses
// connections.
func (n *Network) Listen(address string) net.Listener {
	l := &listener{network: n, address: address, conns: make(chan net.Conn), closed: make(chan struct{})}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listeners[address] = l
	return l
}

var errRefused = errors.New("connection refused")

// Dial connects to an address.
func (n *Network) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	r := n.route(address)
	r.mu.Lock()
	r.dials++
	r.mu.Unlock()
	for {
		fault, _, changed := r.state()
		if fault != BlackHole {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	n.mu.Lock()
	l := n.listeners[address]
	n.mu.Unlock()
	if fault, _, _ := r.state(); fault == Refused || l == nil {
		return nil, fmt.Errorf("dial %s: %w", address, errRefused)
	}
	user, client := net.Pipe()
	server, host := net.Pipe()
	select {
	case l.conns <- &addressed{host, address}:
		r.join(client, server)
		return &addressed{user, address}, nil
	case <-l.closed:
		return nil, fmt.Errorf("dial %s: %w", address, errRefused)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// addressed is a connection with the address of the server.
type addressed struct {
	net.Conn
	address string
}

func (a *addressed) RemoteAddr() net.Addr { return address(a.address) }
func (a *addressed) LocalAddr() net.Addr  { return address("192.0.2.1:40000") }

type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }

// listener is a listener of a network.
type listener struct {
	network *Network
	address string
	conns   chan net.Conn
	once    sync.Once
	closed  chan struct{}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() {
		close(l.closed)
		l.network.mu.Lock()
		defer l.network.mu.Unlock()
		if l.network.listeners[l.address] == l {
			delete(l.network.listeners, l.address)
		}
	})
	return nil
}

func (l *listener) Addr() net.Addr { return address(l.address) }
