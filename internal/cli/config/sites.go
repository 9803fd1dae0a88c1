package config

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/sleep"
)

// awaitEverywhere waits until the listeners of outcomes have fetched them and the follower sites have
// stored them, and fills d.
func (s *session) awaitEverywhere(ctx context.Context, outcomes []opsv1.ConfigOutcome, f *changeFlags, d *delivery) error {
	deadline := time.Now().Add(f.waitTimeout)
	if err := s.awaitDelivery(ctx, outcomes, f, d); err != nil || f.skipSites {
		return err
	}
	return s.awaitSites(ctx, deadline, d)
}

// sites returns the links of the server's site. A server that does not know sites has none.
func (s *session) sites(ctx context.Context) (status opsv1.Sites, err error) {
	err = s.Call(ctx, http.MethodGet, "/sites", nil, nil, &status)
	if refused, ok := errors.AsType[*remote.StatusError](err); ok && refused.UnknownPath() {
		return opsv1.Sites{}, nil
	}
	return status, err
}

// awaitSites waits until all followers have the changes that the primary has now.
func (s *session) awaitSites(ctx context.Context, deadline time.Time, d *delivery) error {
	var target int64
	for pause := pollBackoff.First; ; pause = pollBackoff.Next(pause) {
		status, err := s.sites(ctx)
		var lacking []string
		if err == nil {
			if target == 0 {
				target = status.VersionID
			}
			d.Sites = sitesWith(&status, target)
			for _, site := range d.Sites {
				if site.State != opsv1.LinkCurrent {
					lacking = append(lacking, describeSite(site))
				}
			}
		}
		switch late := time.Now().After(deadline); {
		case err != nil && (isFinal(err) || late):
			return fmt.Errorf("the change is stored, but it is unknown whether other sites have it: %w", err)
		case err != nil: // another member may answer, or this one later
		case len(lacking) == 0:
			for _, site := range d.Sites {
				s.note("site %s is up to date", table.Printable(site.Site))
			}
			return nil
		case late:
			return fmt.Errorf("the change is stored, but not at all sites: %s; see `rollcall sites`, or go on without them with --skip-sites", strings.Join(lacking, ", "))
		}
		if !sleep.For(ctx, pause) {
			return fmt.Errorf("the change is stored, but the wait for other sites was %w", context.Cause(ctx))
		}
	}
}

// sitesWith says which followers have all changes up to a version ID.
func sitesWith(status *opsv1.Sites, versionID int64) (list []opsv1.ConfigSite) {
	for _, l := range status.Followers {
		site := opsv1.ConfigSite{Site: l.Site, State: opsv1.LinkBehind, LastContact: l.LastContact}
		switch {
		case l.State == opsv1.LinkUnknown:
			site.State = opsv1.LinkUnknown
		case l.VersionID >= versionID:
			site.State = opsv1.LinkCurrent
		}
		list = append(list, site)
	}
	return list
}

func describeSite(site opsv1.ConfigSite) string {
	name := table.Printable(site.Site)
	switch site.State {
	case opsv1.LinkCurrent:
		return name + " has the newest version"
	case opsv1.LinkBehind:
		return fmt.Sprintf("%s is behind (last contact %s)", name, table.Stamp(site.LastContact))
	}
	return name + " has not reported"
}

// describeSites says which follower sites have the newest version of a configuration.
func (s *session) describeSites(w io.Writer, sites []opsv1.ConfigSite) {
	for _, site := range sites {
		colour := red
		if site.State == opsv1.LinkCurrent {
			colour = green
		}
		fmt.Fprintln(w, s.paint(colour, "Site "+describeSite(site)+"."))
	}
}

// warnOfFollowers says that a rollout cannot judge the clients of other sites.
func (s *session) warnOfFollowers(ctx context.Context) {
	if status, err := s.sites(ctx); err == nil && len(status.Followers) > 0 {
		s.note("warning: each step also applies at %s, whose clients this rollout does not watch", count(len(status.Followers), "follower site"))
	}
}
