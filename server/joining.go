package server

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/ops"
	"github.com/rollcall-registry/rollcall/internal/metrics"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
	"github.com/rollcall-registry/rollcall/internal/transport/portmux"
)

const (
	// joinStatusAfter is how long the HTTP ports of a starting member stay closed. A normal start
	// is faster, so load balancers that only check the port send it no requests too early.
	joinStatusAfter = 5 * time.Second
	// joinStatusDrain is the longest time for which a slow request keeps the ports closed after the
	// join.
	joinStatusDrain = 20 * time.Millisecond
)

// errJoining is the body of the refusals. The Go SDK recognizes it by the words "not ready".
var errJoining = errors.New("the server is not ready while it loads its data or waits for its cluster; if this lasts, its log has the reason")

// startJoinStatus serves probes and metrics if a member takes longer than joinStatusAfter to join
// its cluster. When stop returns, the ports are closed again.
func (s *Server) startJoinStatus(ctx context.Context, p *parts) (stop func()) {
	if p.node == nil || s.simulation != nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var serving sync.WaitGroup
	serving.Go(func() {
		select {
		case <-ctx.Done():
		case <-time.After(joinStatusAfter):
			if err := s.serveJoinStatus(ctx, p); err != nil && ctx.Err() == nil {
				s.log.Error("cannot serve probes and metrics while joining the cluster", "err", err)
			}
		}
	})
	return func() {
		cancel()
		serving.Wait()
	}
}

// serveJoinStatus serves the HTTP ports until ctx ends. The port for gRPC stays closed.
func (s *Server) serveJoinStatus(ctx context.Context, p *parts) error {
	status, err := s.newJoinStatus(p)
	if err != nil {
		return err
	}
	ports, err := s.openHTTPPorts(ctx)
	if err != nil {
		return err
	}
	for i, ln := range ports.clients {
		ports.clients[i] = closeOnce{ln, sync.OnceValue(ln.Close)}
	}
	defer ports.close()
	return ports.serve(ctx, portConfig(s.cfg, p), portmux.Backends{HTTP: status.ServeConn}, s.log)
}

// newJoinStatus returns an HTTP server with the probes and the metrics of a joining member. All
// other requests get status 503, as from a starting Nacos server, so that SDKs try another member.
func (s *Server) newJoinStatus(p *parts) (*httpd.Server, error) {
	m := metrics.New() // without the registry's metrics, which would show incomplete data
	p.exposeMembership(m, false)
	api := ops.New(ops.Config{Ready: func() error { return errJoining }, Metrics: m.Write, Log: s.log})
	refuse := func(x *httpd.Exchange) {
		x.SetHeader("Retry-After", "1")
		x.Text(503, errJoining.Error())
	}
	cfg := s.cfg.HTTP
	cfg.DrainTimeout = min(cfg.DrainTimeout, joinStatusDrain)
	router, err := httpd.NewRouter(cfg.ContextPath, httpd.Hooks{}, []httpd.Group{{NoRoute: refuse, WrongMethod: refuse}}, api.StatusRoutes())
	if err != nil {
		return nil, err
	}
	return httpd.New(cfg, router, s.log)
}

// closeOnce is a listener whose port is free when any call of Close returns, including a concurrent
// second one. The mux closes listeners in another goroutine, and the server reopens their ports at once.
type closeOnce struct {
	net.Listener
	close func() error
}

// Close implements [net.Listener].
func (l closeOnce) Close() error { return l.close() }
