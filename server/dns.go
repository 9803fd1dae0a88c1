package server

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/frontend/dnsapi"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// dnsRegistry provides the services for DNS answers.
type dnsRegistry struct{ *naming.Core }

// Services implements dnsapi.Registry.
func (r dnsRegistry) Services(namespace string) []registry.ServiceKey {
	keys, _ := r.Store().Services(namespace, "", 0, -1)
	return keys
}

// listenDNS opens the sockets for DNS queries. It returns nil if DNS is off.
func (s *Server) listenDNS(ctx context.Context, p *parts) (*dnsapi.Server, error) {
	if !s.cfg.DNS.Enabled() {
		return nil, nil //nolint:nilnil // DNS is off
	}
	names := dnsapi.New(s.cfg.DNS, dnsRegistry{p.core}, s.log)
	return names, names.Listen(ctx)
}
