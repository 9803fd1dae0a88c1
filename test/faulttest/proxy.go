package faulttest

import (
	"net"
	"sync"
	"testing"
	"time"
)

// Proxy forwards connections to a server on loopback.
type Proxy struct {
	route   *route
	address string

	mu     sync.Mutex
	listen net.Listener
	target string
}

// NewProxy starts a proxy for a target, host:port. It stops at the end of the test.
func NewProxy(t testing.TB, target string) *Proxy {
	t.Helper()
	return NewProxyAt(t, "127.0.0.1:0", target)
}

// NewProxyAt is like [NewProxy], but listens on the given address.
func NewProxyAt(t testing.TB, address, target string) *Proxy {
	t.Helper()
	p := &Proxy{route: newRoute(), address: address, target: target}
	p.Open(t)
	p.address = p.listen.Addr().String()
	t.Cleanup(func() {
		p.Close()
		p.route.set(Refused)
		p.route.relays.Wait()
	})
	return p
}

// Addr returns host:port of the proxy.
func (p *Proxy) Addr() string { return p.address }

// Close closes the port of the proxy, but not its connections.
func (p *Proxy) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.listen.Close()
}

// Open opens the port again after [Proxy.Close].
func (p *Proxy) Open(t testing.TB) {
	t.Helper()
	l, err := net.Listen("tcp", p.address)
	if err != nil {
		t.Fatal(err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.listen = l
	p.route.relays.Go(func() { p.accept(l) })
}

// Reset ends the open connections with a TCP reset on both sides.
func (p *Proxy) Reset() {
	for _, c := range p.route.connections() {
		for _, end := range []net.Conn{c.client, c.server} {
			if tcp, ok := end.(*net.TCPConn); ok {
				_ = tcp.SetLinger(0) // fails if it is closed
			}
		}
		c.close()
	}
}

// Freeze makes the open connections deliver nothing more, not even their end, as when a firewall
// forgets them. New connections work.
func (p *Proxy) Freeze() {
	for _, c := range p.route.connections() {
		c.frozen.Store(true)
	}
}

// Target changes the target of new connections.
func (p *Proxy) Target(address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target = address
}

// Set sets the fault. With Refused, the proxy accepts connections and closes them at once.
func (p *Proxy) Set(f Fault) { p.route.set(f) }

// Delay sets the latency of new connections in each direction, and how many bytes they write at
// once; 0 means no limit.
func (p *Proxy) Delay(latency time.Duration, piece int) {
	p.route.mu.Lock()
	defer p.route.mu.Unlock()
	p.route.latency = latency
	p.route.piece = piece
}

// Before calls do once, when a client next sends text. That data and all later data of this client
// wait until do returns. The proxy searches each read separately, so the text must be part of a small message.
func (p *Proxy) Before(text string, do func()) {
	p.route.trigger.Store(&trigger{[]byte(text), do})
}

// Dials returns the number of connections to the proxy.
func (p *Proxy) Dials() int {
	p.route.mu.Lock()
	defer p.route.mu.Unlock()
	return p.route.dials
}

// BytesFromServer returns how many bytes the target has sent on all connections.
func (p *Proxy) BytesFromServer() int64 { return p.route.fromServer.Load() }

func (p *Proxy) accept(l net.Listener) {
	for {
		client, err := l.Accept()
		if err != nil {
			return
		}
		p.mu.Lock()
		target := p.target
		p.mu.Unlock()
		p.route.mu.Lock()
		p.route.dials++
		fault := p.route.fault
		p.route.mu.Unlock()
		server, err := net.Dial("tcp", target)
		if err != nil || fault == Refused {
			_ = client.Close()
			if err == nil {
				_ = server.Close()
			}
			continue
		}
		p.route.join(client, server)
	}
}
