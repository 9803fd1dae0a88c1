package rollcall

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// A dialer that returns neither a connection nor an error counts as a failed connection
// attempt.
func TestDialerWithoutResult(t *testing.T) {
	for _, p := range []Protocol{GRPC, HTTP} {
		bubble(t, p.String(), func(t *testing.T) {
			c, err := New(WithServers("10.0.0.1:8848"), WithProtocol(p), WithUDP("off"),
				WithDialer(func(context.Context, string, string) (net.Conn, error) { return nil, nil }))
			if err != nil {
				t.Fatal(err)
			}
			if err := c.Ready(within(t, 200*time.Millisecond)); !errors.Is(err, errNoConn) && !strings.Contains(err.Error(), errNoConn.Error()) {
				t.Errorf("got %v", err)
			}
			if err := c.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

// A broken dialer does not crash the process when the client fetches the server list from
// the endpoint.
func TestBrokenDialerOfTheEndpoint(t *testing.T) {
	for name, dial := range map[string]dialer{
		"nothing": func(context.Context, string, string) (net.Conn, error) { return nil, nil },
		"panic":   func(context.Context, string, string) (net.Conn, error) { panic("of the user") },
	} {
		bubble(t, name, func(t *testing.T) {
			c, err := New(WithEndpoint("http://10.0.0.1/list"), WithDialer(dial))
			if err != nil {
				t.Fatal(err)
			}
			if err := c.Ready(within(t, 100*time.Millisecond)); err == nil {
				t.Error("Ready succeeded without a connection")
			}
			_ = c.Close()
		})
	}
}

// Every reconnection is logged.
func TestLogOfReconnections(t *testing.T) {
	var out bytes.Buffer
	inBubble(t, func(t *testing.T, _ *Client, w *fakeWire) {
		for range 3 {
			w.up()
			w.down(errors.New("gone"))
		}
	}, WithLogger(slog.New(slog.NewTextHandler(&out, nil))))
	if n := strings.Count(out.String(), "msg=connected"); n != 3 || strings.Count(out.String(), "msg=disconnected") != 3 {
		t.Errorf("want 3 connections and 3 disconnections in the log:\n%s", &out)
	}
}

// Close also closes the idle HTTP connections of a client that uses gRPC.
func TestCloseLeavesNoIdleConnection(t *testing.T) {
	open := make(chan http.ConnState, 64)
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte("ok"))
	}))
	srv.Config.ConnState = func(_ net.Conn, s http.ConnState) { open <- s }
	srv.Start()
	defer srv.Close()
	c, err := New(WithServers(srv.Listener.Addr().String()), WithProtocol(GRPC), WithGRPCPort(1)) // nothing listens there
	if err != nil {
		t.Fatal(err)
	}
	ctx := within(t, 20*time.Second)
	if _, err := c.Register(ctx, orders, NewInstance("10.0.0.1", 1, Persistent())); err != nil {
		t.Error(err)
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
	left := 0
	for begun := false; !begun || left > 0; begun = true {
		select {
		case s := <-open:
			left += int(boolToInt(s == http.StateNew) - boolToInt(s == http.StateClosed))
		case <-ctx.Done():
			t.Fatalf("%d connections are still open", left)
		}
	}
}
