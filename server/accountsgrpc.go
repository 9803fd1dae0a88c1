package server

import "github.com/rollcall-registry/rollcall/internal/auth"

// authorizeGRPC returns the check of requests; nil if authentication is off.
func (s *Server) authorizeGRPC(p *parts) *auth.Authorizer {
	if !s.cfg.Auth.Enabled {
		return nil
	}
	return auth.NewAuthorizer(p.users.guard, p.auditRefusal, s.log)
}
