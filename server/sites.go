package server

import (
	"errors"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/sites"
	"github.com/rollcall-registry/rollcall/internal/sites/fallback"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// A restore gives a site the role that its own settings and history call for.
var (
	_ state.AdaptingFSM  = (*sites.State)(nil)
	_ state.FinishingFSM = (*sites.State)(nil)
)

func (s *Server) addSiteLinks(below *alerting) (*siteLinks, error) {
	client, err := sites.NewClient(s.cfg.Sites, s.certs, s.dialSite)
	if err != nil {
		return nil, err
	}
	c := &siteLinks{alerting: below}
	deps := sites.Deps{
		State: c.siteState, Log: c.taskLog(), Configs: c.configs, Client: client, Members: c.others(),
		InheritGeneration: c.core.InheritGeneration, Verdicts: c.problems.KnownVerdicts, Now: c.clusterTime, Logger: s.logger,
		DescribeAccess: func() []string { return c.users.guard.DescribePromotion() },
	}
	c.siteSource = fallback.NewSource(c.inForce.siteName, c.core)
	if len(s.cfg.Sites.Fallback) > 0 {
		c.copier = fallback.NewCopier(s.cfg.Sites, c.core, client, s.logger)
		deps.Fallback = c.copier.Status
	}
	c.site = sites.New(deps)
	return c, nil
}

// siteSinks returns the receivers of the registry's events that serve other sites.
func (c *siteLinks) siteSinks() []registry.Sink {
	sinks := []registry.Sink{c.siteState, c.siteSource}
	if c.copier != nil {
		sinks = append(sinks, c.copier)
	}
	return sinks
}

var errNoCopy = errors.New("this site has no copy of its primary site yet; see `rollcall sites`")

// siteReadiness returns the check of /readyz. A follower without a copy should get no clients from a
// load balancer, although it serves the clients that come.
func (s *Server) siteReadiness(c *components) func() error {
	return func() error {
		err := s.readiness()
		if err == nil && c.configs.AwaitsCopy() {
			return errNoCopy
		}
		return err
	}
}
