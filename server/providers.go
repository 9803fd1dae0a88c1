package server

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/identity/ldap"
	"github.com/rollcall-registry/rollcall/internal/identity/oidc"
)

// addProviders creates the configured identity providers. It does not connect, so the server
// starts while they are down.
func (s *Server) addProviders(a *accounts) (err error) {
	cfg := s.cfg.Auth
	use := auth.Providers{CacheTime: cfg.LDAP.Cache, Roles: slices.Concat(cfg.LDAP.Roles, cfg.OIDC.Roles)}
	if cfg.LDAP.Enabled() {
		if a.providers.LDAP, err = ldap.New(cfg.LDAP, s.log); err != nil {
			return err
		}
		use.Passwords = a.providers.LDAP
	}
	if cfg.OIDC.Enabled() {
		if a.providers.OIDC, err = oidc.New(cfg.OIDC); err != nil {
			return err
		}
	}
	if !cfg.Enabled && len(use.Roles) > 0 {
		s.log.Warn("company login is configured, but nobody has to log in: start the server with --auth=on")
	}
	a.guard.UseProviders(a.service, use)
	return nil
}
