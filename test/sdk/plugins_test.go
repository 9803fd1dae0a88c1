package sdk

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/lifecycle"
	"github.com/rollcall-registry/rollcall/client/rollcallgrpc"
	"github.com/rollcall-registry/rollcall/client/rollcallhttp"
	"github.com/rollcall-registry/rollcall/servertest"
)

// backend stands for a process of a service: it has its own client and server.
type backend struct {
	stop  context.CancelFunc
	ended chan error
}

// startBackend runs a server until it is stopped. It drains for 5 s, so that clients receive the
// change before it ends, even on a busy machine.
func startBackend(t *testing.T, server lifecycle.Server, options []rollcall.Option) *backend {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := dial(t, options...)
	ctx, stop := context.WithCancel(t.Context())
	b := &backend{stop, make(chan error, 1)}
	go func() {
		b.ended <- lifecycle.Run(ctx, c, orders, l, server, lifecycle.WithDrain(5*time.Second, nil))
	}()
	return b
}

func (b *backend) end(t *testing.T) {
	t.Helper()
	b.stop()
	select {
	case err := <-b.ended:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(patience):
		t.Fatal("the server does not end")
	}
}

// calls counts calls and failures.
type calls struct{ made, failed atomic.Int64 }

// run makes a call every 5 ms until stop is called.
func (c *calls) run(t *testing.T, call func() error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		pace := time.NewTicker(5 * time.Millisecond)
		defer pace.Stop()
		for ; ctx.Err() == nil; <-pace.C {
			if err := call(); err != nil && ctx.Err() == nil {
				c.failed.Add(1)
				t.Log(err)
			}
			c.made.Add(1)
		}
	}()
	return func() { cancel(); <-ended }
}

// rollingRestart replaces three backends one after another and checks that no call fails
// meanwhile.
func rollingRestart(t *testing.T, server *servertest.Server, options []rollcall.Option, fresh func() lifecycle.Server, call func() error) {
	watcher, err := dial(t, rollcall.WithServers(server.Addr()), rollcall.WithProtocol(rollcall.GRPC), rollcall.WithGRPCPortOffset(0)).Watch(within(t), orders)
	if err != nil {
		t.Fatal(err)
	}
	running := make([]*backend, 3)
	for n := range running {
		running[n] = startBackend(t, fresh(), options)
	}
	see(t, watcher, "three backends", count(3))
	if err := call(); err != nil {
		t.Fatal(err)
	}
	var c calls
	stop := c.run(t, call)
	for n := range running {
		next := startBackend(t, fresh(), options)
		see(t, watcher, "the new backend", count(4))
		running[n].end(t)
		see(t, watcher, "the removal of the old backend", count(3))
		running[n] = next
	}
	stop()
	for _, b := range running {
		b.stop()
	}
	for _, b := range running {
		b.end(t)
	}
	if failed, made := c.failed.Load(), c.made.Load(); failed > 0 || made == 0 {
		t.Errorf("%d of %d calls failed", failed, made)
	}
}

func TestRollingRestartOfGRPC(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: its backends drain for 20 s")
	}
	t.Parallel()
	protocols(t, func(t *testing.T, p rollcall.Protocol) {
		server := servertest.New(t)
		options := onePort(p, server.Addr())
		conn, err := grpc.NewClient(rollcallgrpc.Target(orders),
			grpc.WithResolvers(rollcallgrpc.NewResolver(dial(t, options...))), grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		h := grpc_health_v1.NewHealthClient(conn)
		rollingRestart(t, server, options, func() lifecycle.Server {
			s := grpc.NewServer()
			grpc_health_v1.RegisterHealthServer(s, health.NewServer())
			return rollcallgrpc.NewServer(s)
		}, func() error {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			_, err := h.Check(ctx, &grpc_health_v1.HealthCheckRequest{}, grpc.WaitForReady(false))
			return err
		})
	})
}

func TestRollingRestartOfHTTP(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: its backends drain for 20 s")
	}
	t.Parallel()
	protocols(t, func(t *testing.T, p rollcall.Protocol) {
		server := servertest.New(t)
		options := onePort(p, server.Addr())
		transport := rollcallhttp.NewTransport(dial(t, options...), rollcallhttp.WithBase(&http.Transport{}))
		defer transport.Close()
		h := &http.Client{Transport: transport, Timeout: patience}
		defer h.CloseIdleConnections()
		rollingRestart(t, server, options, func() lifecycle.Server {
			return &http.Server{ReadHeaderTimeout: patience, Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
		}, func() error {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://orders.rollcall/", nil)
			if err != nil {
				return err
			}
			resp, err := h.Do(req)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			_, err = io.Copy(io.Discard, resp.Body)
			return err
		})
	})
}
