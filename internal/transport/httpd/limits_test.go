package httpd

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/transport/socket"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// internalServer returns a server whose only route is GET and POST /ok.
func internalServer(t *testing.T, cfg Config, handler Handler) *Server {
	t.Helper()
	router, err := NewRouter("/nacos", Hooks{}, []Group{{NoRoute: NotFound, WrongMethod: MethodNotSupported}},
		[]Route{{Methods: []string{"GET", "POST"}, Path: "/ok", Resource: Open, Action: Read, Handler: handler}})
	if err != nil {
		t.Fatal(err)
	}
	s, err := New(cfg, cfg.OwnBudget(), router, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// serveOne serves one TCP connection and returns both ends. change can modify the server's
// end before it is served.
func serveOne(t *testing.T, s *Server, change ...func(*conn)) (c *conn, client net.Conn) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	client, err = net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	nc, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	c = newConn(s, nc, socket.AddrPort(nc.RemoteAddr()), nil)
	c.request = s.budget.NewRequest(context.Background(), c)
	c.cancelWork = func() { _ = nc.Close() }
	for _, f := range change {
		f(c)
	}
	done := make(chan struct{})
	go func() { c.serve(); close(done) }()
	t.Cleanup(func() { _ = client.Close(); <-done })
	return c, client
}

// watchedSocket calls onWait, on the connection's goroutine, whenever a read has
// to wait.
type watchedSocket struct {
	syscall.RawConn
	onWait func()
}

func (w watchedSocket) Read(f func(fd uintptr) bool) error {
	return w.RawConn.Read(func(fd uintptr) bool {
		done := f(fd)
		if !done {
			w.onWait()
		}
		return done
	})
}

// watchedConn is a connection whose socket is a watchedSocket.
type watchedConn struct {
	net.Conn
	onWait func()
}

func (c watchedConn) SyscallConn() (syscall.RawConn, error) {
	raw, err := c.Conn.(syscall.Conn).SyscallConn()
	return watchedSocket{raw, c.onWait}, err
}

// TestIdleConnectionHoldsNoMemory checks a connection whenever it begins to wait for a
// request: the first one and the next.
func TestIdleConnectionHoldsNoMemory(t *testing.T) {
	for _, query := range []string{"", strings.Repeat("q", 40<<10)} { // fits the small reader; needs the large one
		s := internalServer(t, DefaultConfig(), func(x *Exchange) { x.OK() })
		idle := make(chan bool, 16)
		_, client := serveOne(t, s, func(c *conn) {
			if c.source.Raw() == nil {
				t.Skip("this system has no raw sockets, so the test cannot tell when a connection waits")
			}
			c.source.Init(watchedConn{c.nc, func() { idle <- c.x == nil && c.reader == nil }}, nil, c, &s.monitor)
		})
		answers := bufio.NewReader(client)
		for range 2 {
			if !<-idle {
				t.Error("an idle connection holds an exchange or a reader")
			}
			if _, err := io.WriteString(client, "GET /ok?"+query+" HTTP/1.1\r\nHost: h\r\n\r\n"); err != nil {
				t.Fatal(err)
			}
			resp, err := http.ReadResponse(answers, nil)
			if err != nil {
				t.Fatal(err)
			}
			if body, err := io.ReadAll(resp.Body); err != nil || string(body) != "ok" {
				t.Errorf("answer %q, %v", body, err)
			}
		}
	}
}

// TestLargeBodiesShareMemory checks that a body beyond the common limit is refused, and
// that the memory is released.
func TestLargeBodiesShareMemory(t *testing.T) {
	cfg := DefaultConfig()
	cfg.MaxBodyBytes = 1 << 20
	cfg.MaxBodyMemory = 1 << 20
	hold := make(chan struct{})
	entered := make(chan struct{}, 1)
	s := internalServer(t, cfg, func(x *Exchange) {
		entered <- struct{}{}
		<-hold
		x.OK()
	})
	body := "POST /ok HTTP/1.1\r\nHost: h\r\nContent-Length: 1048576\r\n\r\n" + strings.Repeat("b", 1<<20)
	_, first := serveOne(t, s)
	go func() { _, _ = io.WriteString(first, body) }()
	<-entered
	_, second := serveOne(t, s)
	go func() { _, _ = io.WriteString(second, body) }()
	expect(t, second, "HTTP/1.1 503 ")
	close(hold)
	expect(t, first, "HTTP/1.1 200 ")
	waittest.Until(t, "the release of all memory", func() bool { return s.inUse(budget.Bodies) == 0 })
}

func expect(t *testing.T, client net.Conn, begin string) {
	t.Helper()
	got := make([]byte, len(begin))
	if _, err := io.ReadFull(client, got); err != nil || string(got) != begin {
		t.Errorf("answer %q, %v, want %q", got, err, begin)
	}
}

// TestRefusalWaitsForTheRequest checks that a connection beyond the limit is answered only
// after its request: clients treat an earlier answer as a broken connection.
func TestRefusalWaitsForTheRequest(t *testing.T) {
	cfg := DefaultConfig()
	cfg.MaxConns = 1
	s := internalServer(t, cfg, func(x *Exchange) { x.OK() })
	if r := s.admission.Enter(); r != nil {
		t.Fatal(r)
	}
	for _, tt := range []struct{ name, prefix, rest string }{
		{"nothing read before", "", "GET /ok HTTP/1.1\r\nHost: h\r\n\r\n"},
		{"a part read before", "GET /ok HTTP/1.1\r\nHost: h\r\n\r", "\n"},
		{"all read before", "GET /ok HTTP/1.1\r\nHost: h\r\n\r\n", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			client, server := net.Pipe() // a write blocks until the other end reads
			done := make(chan struct{})
			go func() { s.ServeConn(t.Context(), server, []byte(tt.prefix)); close(done) }()
			if tt.rest != "" {
				if _, err := io.WriteString(client, tt.rest); err != nil {
					t.Errorf("the server did not read the request: %v", err)
				}
			}
			expect(t, client, "HTTP/1.1 503 ")
			_ = client.Close()
			<-done
		})
	}
}

func TestPollsLeaveFileDescriptors(t *testing.T) {
	s := internalServer(t, DefaultConfig(), func(x *Exchange) { x.Text(200, fmt.Sprint(x.LongPoll(func(context.Context) {}))) })
	_, client := serveOne(t, s, func(c *conn) { s.maxFiles = socket.Descriptor(c.nc) })
	if s.maxFiles == 0 {
		t.Skip("this system has no limit for open files")
	}
	if _, err := io.WriteString(client, "GET /ok HTTP/1.1\r\nHost: h\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	answer, err := io.ReadAll(client) // until the server closes the connection
	if refused, _ := s.Refused(); err != nil || !strings.Contains(string(answer), "open files") || refused != 1 {
		t.Errorf("got %q, %v and %d refusals", answer, err, refused)
	}
}

func TestAppendTime(t *testing.T) {
	for at := time.Unix(0, 0).In(time.FixedZone("", 8*3600)); at.Year() < 2200; at = at.Add(1234567 * time.Second) {
		if got, want := string(AppendTime(nil, at)), at.UTC().Format(http.TimeFormat); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}
