package portmux

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/waittest"
)

// patience is how long a test waits for an expected event before it fails.
const patience = time.Minute

// arrival is a connection that was passed to a backend, with all data of the client.
type arrival struct{ backend, peer, data string }

// start serves a mux on a free port. Its backends read until the client has sent "end", and
// then answer with their name.
func start(t *testing.T, change func(*Config, *Backends)) (address string, arrivals <-chan arrival) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return ln.Addr().String(), startOn(t, ln, change)
}

// startOn is start with a listener.
func startOn(t *testing.T, ln net.Listener, change func(*Config, *Backends)) (arrivals <-chan arrival) {
	t.Helper()
	came := make(chan arrival, 10)
	backend := func(name string) Serve {
		return func(_ context.Context, nc net.Conn, prefix []byte) {
			defer nc.Close()
			data := bytes.Clone(prefix)
			for buf := make([]byte, 100); !bytes.HasSuffix(data, []byte("end")); {
				n, err := nc.Read(buf)
				data = append(data, buf[:n]...)
				if err != nil {
					break
				}
			}
			came <- arrival{name, nc.RemoteAddr().String(), string(data)}
			_, _ = io.WriteString(nc, name)
		}
	}
	cfg := Config{Timeout: patience, Idle: patience, MaxPending: 100}
	backends := Backends{HTTP: backend("HTTP"), GRPC: backend("GRPC")}
	if change != nil {
		change(&cfg, &backends)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- New(cfg, backends, slog.New(slog.DiscardHandler)).Serve(ctx, ln) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	return came
}

func dial(t *testing.T, address string) net.Conn {
	t.Helper()
	nc, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nc.Close() })
	if err := nc.SetDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	return nc
}

func send(t *testing.T, nc net.Conn, data string) {
	t.Helper()
	if _, err := io.WriteString(nc, data); err != nil {
		t.Fatal(err)
	}
}

func next(t *testing.T, arrivals <-chan arrival) arrival {
	t.Helper()
	select {
	case a := <-arrivals:
		return a
	case <-time.After(patience):
		t.Fatal("no connection was passed to a backend")
		return arrival{}
	}
}

const http2Start = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

func TestProtocolDetection(t *testing.T) {
	address, arrivals := start(t, nil)
	for _, tt := range []struct{ sent, backend string }{
		{"GET / HTTP/1.1\r\nend", "HTTP"},
		{"POST / HTTP/1.1\r\nend", "HTTP"},
		{"PUT / HTTP/1.1\r\nend", "HTTP"},
		{"PRI / HTTP/1.1\r\nend", "HTTP"},
		{"PRI * HTTP/1.1\r\nend", "HTTP"},
		{"xend", "HTTP"},
		{"\x00end", "HTTP"},
		{http2Start + "end", "GRPC"},
	} {
		for _, piecemeal := range []bool{false, true} {
			nc := dial(t, address)
			if piecemeal {
				for _, b := range []byte(tt.sent) {
					send(t, nc, string(b))
				}
			} else {
				send(t, nc, tt.sent)
			}
			if got := next(t, arrivals); got.backend != tt.backend || got.data != tt.sent || got.peer != nc.LocalAddr().String() {
				t.Errorf("%q: got %+v", tt.sent, got)
			}
			if greeting, err := io.ReadAll(nc); err != nil || string(greeting) != tt.backend {
				t.Errorf("%q: the backend answered %q, %v", tt.sent, greeting, err)
			}
		}
	}
}

// The protocol is known as soon as a byte differs from the HTTP/2 preface.
func TestDetectionDoesNotWait(t *testing.T) {
	decided := make(chan string, 1)
	address, _ := start(t, func(_ *Config, b *Backends) {
		for _, backend := range []*Serve{&b.HTTP, &b.GRPC} {
			*backend = func(_ context.Context, nc net.Conn, prefix []byte) {
				decided <- string(prefix)
				_ = nc.Close()
			}
		}
	})
	for _, sent := range []string{"G", "PO", "PUT", "PRI * HTTP/2.0\r\n"} {
		send(t, dial(t, address), sent)
		select {
		case got := <-decided:
			if got != sent {
				t.Errorf("got %q, want %q", got, sent)
			}
		case <-time.After(patience):
			t.Fatalf("the mux waits for more than %q", sent)
		}
	}
}

// closed checks that the server closes a connection without sending anything.
func closed(t *testing.T, nc net.Conn, what string) {
	t.Helper()
	if b, err := io.ReadAll(nc); len(b) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%s: read %q, %v; want the end", what, b, err)
	}
}

// The wait for the HTTP/2 preface has a timeout (GO-2026-6089).
func TestDeadlines(t *testing.T) {
	address, _ := start(t, func(c *Config, _ *Backends) { c.Timeout, c.Idle = 50*time.Millisecond, 50*time.Millisecond })
	closed(t, dial(t, address), "a client that sends nothing")
	slow := dial(t, address)
	send(t, slow, "PRI * HT")
	closed(t, slow, "a client that stops within the preface")
}

func TestPendingIsBounded(t *testing.T) {
	var overflow atomic.Int32
	address, arrivals := start(t, func(c *Config, _ *Backends) {
		c.MaxPending = 2
		c.Overflow = func() { overflow.Add(1) }
	})
	first, second := dial(t, address), dial(t, address)
	send(t, first, "P")
	send(t, second, "P")
	var third net.Conn
	for third == nil { // the first two may not have been accepted yet
		nc := dial(t, address)
		if err := nc.SetReadDeadline(time.Now().Add(100 * time.Millisecond)); err != nil {
			t.Fatal(err)
		}
		if _, err := nc.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			third = nc
		} else {
			_ = nc.Close()
		}
	}
	if overflow.Load() == 0 {
		t.Error("Overflow was not called for the third connection")
	}
	send(t, first, "OST end")
	if got := next(t, arrivals); got.data != "POST end" {
		t.Errorf("got %+v", got)
	}
	_ = second.Close()
}

func TestMissingBackend(t *testing.T) {
	address, arrivals := start(t, func(_ *Config, b *Backends) { b.HTTP = nil })
	nc := dial(t, address)
	send(t, nc, "GET / HTTP/1.1\r\n\r\n")
	closed(t, nc, "HTTP without an HTTP backend")
	send(t, dial(t, address), http2Start+"end")
	if got := next(t, arrivals); got.backend != "GRPC" {
		t.Errorf("got %+v", got)
	}
}

func TestProxyHeader(t *testing.T) {
	const (
		v1       = "PROXY TCP4 192.0.2.7 192.0.2.1 4711 8848\r\n"
		longest  = "PROXY TCP6 2001:0db8:aaaa:bbbb:cccc:dddd:eeee:0007 2001:0db8:aaaa:bbbb:cccc:dddd:eeee:0001 54711 58848\r\n"
		mapped   = "PROXY TCP6 ::ffff:192.0.2.7 ::ffff:192.0.2.1 4711 8848\r\n"
		v2       = "\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x0c\xc0\x00\x02\x07\xc0\x00\x02\x01\x12\x67\x22\x90"
		v4Client = "192.0.2.7:4711"
	)
	// Version 2 with IPv6 addresses and 200 bytes of further values.
	v2Long := "\r\n\r\n\x00\r\nQUIT\n\x21\x21\x00\xec" +
		"\x20\x01\x0d\xb8" + strings.Repeat("\x00", 11) + "\x07" + "\x20\x01\x0d\xb8" + strings.Repeat("\x00", 11) + "\x01" +
		"\x12\x67\x22\x90" + "\xe0\x00\xc5" + strings.Repeat("x", 197)
	var refused atomic.Int32
	trust := func(c *Config, _ *Backends) {
		c.Proxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		c.ProxyHeaderRefused = func() { refused.Add(1) }
	}
	address, arrivals := start(t, trust)
	for _, tt := range []struct{ header, client string }{
		{v1, v4Client},
		{mapped, v4Client},
		{longest, "[2001:db8:aaaa:bbbb:cccc:dddd:eeee:7]:54711"},
		{"PROXY TCP6 2001:db8::7 192.0.2.1 4711 8848\r\n", "[2001:db8::7]:4711"},
		{"PROXY TCP4 192.0.2.7 2001:db8::1 4711 8848\r\n", v4Client},
		{"PROXY TCP4 192.0.2.7 ::ffff:192.0.2.1 4711 8848\r\n", v4Client},
		{"PROXY TCP6 192.0.2.7 192.0.2.1 4711 8848\r\n", v4Client},
		{v2, v4Client},
		{v2Long, "[2001:db8::7]:4711"},
		{"PROXY UNKNOWN\r\n", ""},
		{"PROXY UNKNOWN " + strings.Repeat("f", 91) + "\r\n", ""},
	} {
		for _, request := range []struct{ backend, data string }{{"HTTP", "GET / HTTP/1.1\r\nend"}, {"GRPC", http2Start + "end"}} {
			// In one piece, with the header alone, and cut within the header.
			for _, cut := range []int{0, len(tt.header), len(tt.header) - 1, 3, 13} {
				sent := tt.header + request.data
				nc := dial(t, address)
				send(t, nc, sent[:cut])
				send(t, nc, sent[cut:])
				want := tt.client
				if want == "" {
					want = nc.LocalAddr().String()
				}
				if got := next(t, arrivals); got != (arrival{request.backend, want, request.data}) {
					t.Errorf("%q, cut at %d: got %+v, want client %s", sent, cut, got, want)
				}
			}
		}
	}
	for _, sent := range []string{"GET / HTTP/1.1\r\n", "PRI / HTTP/1.1\r\n", "LOCAL and so on"} {
		nc := dial(t, address)
		send(t, nc, sent+"end")
		if got := next(t, arrivals); got.data != sent+"end" || got.peer != nc.LocalAddr().String() {
			t.Errorf("without a header: %+v", got)
		}
	}
	for _, header := range []string{
		"PROXY TCP4 nonsense\r\n", "PROXY TCP6 192.0.2 192.0.2.1 4711 8848\r\n", "PROXY " + strings.Repeat("x", 200),
		"\r\n\r\n\x00\r\nQUIT\n\x21\x11\xff\xff",
	} {
		bad := dial(t, address)
		send(t, bad, header+"GET / HTTP/1.1\r\n\r\n")
		closed(t, bad, "broken header "+header)
	}
	if got := refused.Load(); got != 4 {
		t.Errorf("%d refused headers were reported, want 4", got)
	}

	untrusting, arrivals := start(t, nil)
	send(t, dial(t, untrusting), v1+"end")
	if got := next(t, arrivals); !strings.HasPrefix(got.data, "PROXY") {
		t.Errorf("the header of an untrusted proxy was read: %+v", got)
	}
}

// Serve does not wait for clients that have not sent enough to detect their protocol.
func TestStop(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	m := New(Config{Timeout: time.Hour, Idle: time.Hour, MaxPending: 10}, Backends{}, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- m.Serve(ctx, ln) }()
	silent := dial(t, ln.Addr().String())
	begun := dial(t, ln.Addr().String())
	send(t, begun, "P")
	waittest.Until(t, "both connections are accepted", func() bool { return len(m.pending) >= 2 })
	cancel()
	select {
	case err := <-done:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(patience):
		t.Fatal("Serve does not return")
	}
	closed(t, silent, "a client that sends nothing")
	closed(t, begun, "a client that has sent one byte")
}

// brokenListener returns the errors in fails from Accept.
type brokenListener struct {
	net.Listener
	fails []error
}

func (l *brokenListener) Accept() (net.Conn, error) {
	err := l.fails[0]
	l.fails = l.fails[1:]
	return nil, err
}

// A lack of file descriptors does not end Serve (CVE-2023-4785).
func TestAcceptErrors(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	fatal := errors.New("the network is gone")
	m := New(Config{MaxPending: 1}, Backends{}, slog.New(slog.DiscardHandler))
	err = m.Serve(t.Context(), &brokenListener{ln, []error{emfile(), fatal}})
	if !errors.Is(err, fatal) {
		t.Errorf("got %v, want %v", err, fatal)
	}
}

func emfile() error { return &net.OpError{Op: "accept", Err: syscall.EMFILE} }
