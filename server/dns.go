package server

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/dnsapi"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// dnsRegistry provides the services for DNS answers.
type dnsRegistry struct{ *naming.Core }

// Services implements dnsapi.Registry.
func (r dnsRegistry) Services(namespace string) []registry.ServiceKey {
	keys, _ := r.ReadServices().Services(namespace, "", 0, -1)
	return keys
}

// newDNS returns the server for DNS queries, or nil if DNS is off.
func (s *Server) newDNS(core *naming.Core) *dnsapi.Server {
	if !s.cfg.DNS.Enabled() {
		return nil
	}
	return dnsapi.New(s.cfg.DNS, dnsRegistry{core}, s.log)
}
