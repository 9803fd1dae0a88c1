package server

import (
	"cmp"
	"context"
	"io"
	"net"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/ops"
	"github.com/rollcall-registry/rollcall/internal/monitoring"
	"github.com/rollcall-registry/rollcall/internal/transport/portmux"
)

// startStatusPort opens the port of Config.StatusListen, and serves probes and metrics on it until
// the group stops. It returns nil if there is no such port.
func (s *Server) startStatusPort(ctx context.Context, group *taskGroup, c *components) (net.Addr, error) {
	if s.cfg.StatusListen == "" {
		return nil, nil
	}
	metrics := func(w io.Writer) (contentType string, err error) {
		if s.components.Load() == nil {
			return monitoring.Joining(c.log).Write(w)
		}
		return c.observer.Metrics.Write(w)
	}
	siteReadiness := s.siteReadiness(c)
	ready := func() error { return cmp.Or(s.whyEmpty(), siteReadiness()) }
	status, err := ops.NewStatusServer(s.cfg.HTTP, ops.Config{Ready: ready, Self: s.operatorSelf(c), Metrics: metrics, Log: s.log})
	if err != nil {
		return nil, err
	}
	ln, err := open(ctx, "status-listen", s.cfg.StatusListen)
	if err != nil {
		return nil, err
	}
	// Probes come straight from the orchestrator, without TLS and PROXY headers.
	plain := portConfig(s.cfg, c.host)
	plain.TLS = nil
	plain.Proxies = nil
	port := &listeners{clients: []net.Listener{ln}}
	group.start(task{"status port", func(ctx context.Context) error {
		return port.serve(ctx, plain, portmux.Backends{HTTP: status.ServeConn}, s.log)
	}})
	return ln.Addr(), nil
}
