package sites

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// This file finds the primary and asks it.

const (
	// probeTimeout limits the search for the primary. It is below the time for which commands wait.
	probeTimeout = 8 * time.Second
	// lineReserve is what a line of an answer may have besides the current contents: old versions or accounts.
	lineReserve = 64 << 20
)

// notPrimaryError is the error for a site that is a follower itself.
type notPrimaryError struct{ site, url, follows string }

func (e *notPrimaryError) Error() string {
	return fmt.Sprintf("site %s at %s is not a primary: it follows %s. Only a primary can be followed", e.site, e.url, cmp.Or(e.follows, "another site"))
}

// reply is an answer whose first line has been read.
type reply struct {
	head
	url   string
	lines *Lines
	body  io.Closer
}

// request returns a request of this site.
func (s *Site) request(mode Mode, have Position, selected selection) *Request {
	except := selected.local()
	if encodeExcept(except) == "" { // the patterns of the setting may still fit
		except = selected.Except
	}
	return &Request{
		Site: s.Name(), Cluster: s.deps.Log.ClusterID(), Mode: mode, Position: have,
		WithAccounts: selected.Admin != "", Except: except, Converted: s.deps.Configs.IsUpgraded(),
	}
}

// ask sends a request to the primary at a URL. The caller closes the body of the reply.
func (s *Site) ask(ctx context.Context, url string, req *Request) (*reply, error) {
	body, err := s.deps.Client.Post(ctx, url, ChangesPath, req.query(), nil)
	if err != nil {
		return nil, err
	}
	r := &reply{url: url, body: body, lines: NewLines(body, 2*s.deps.Configs.Config().MaxTotal+lineReserve)}
	err = r.lines.Next(&r.head)
	switch {
	case err != nil:
	case r.Role == opsv1.SiteFollower:
		err = &notPrimaryError{site: r.Site, url: url, follows: r.Follows}
	case r.Role != opsv1.SitePrimary || r.Position.Epoch == "" || CheckName(r.Site) != nil:
		err = fmt.Errorf("%s does not answer like a Rollcall site", url)
	case r.Generation == 0:
		err = phrase.Errorf("site-too-old", "site %{site}s runs a release of Rollcall that is too old to be followed; upgrade it",
			"站点 {site} 的 Rollcall 版本过旧，无法跟随。请升级该站点。", r.Site)
	}
	if err != nil {
		body.Close()
		return nil, err
	}
	if !req.WithAccounts {
		r.Accounts = nil
	}
	return r, nil
}

// findPrimary asks all addresses of the setting follow at once, and returns the reply of a primary
// without data. It prefers one with the given epoch. r is the record of this site.
func (s *Site) findPrimary(ctx context.Context, r *record, epoch string) (*reply, error) {
	urls := s.settings().Follow
	if len(urls) == 0 {
		return nil, errors.New("this server was started without --follow")
	}
	ctx, cancel := context.WithTimeoutCause(ctx, probeTimeout, fmt.Errorf("it sent nothing for %v", probeTimeout))
	defer cancel()
	req := s.request(Probe, r.Position, selection{})
	req.Promoted = r.Role == promoted
	replies := make([]*reply, len(urls))
	errs := make([]error, len(urls))
	var asking sync.WaitGroup
	for i, url := range urls {
		asking.Go(func() {
			replies[i], errs[i] = s.ask(ctx, url, req)
			if errs[i] != nil {
				return
			}
			replies[i].body.Close()
			if epoch == "" || replies[i].Position.Epoch == epoch {
				cancel()
			}
		})
	}
	asking.Wait()
	replies = slices.DeleteFunc(replies, func(r *reply) bool { return r == nil })
	if len(replies) > 0 {
		at := slices.IndexFunc(replies, func(r *reply) bool { return r.Position.Epoch == epoch })
		return replies[max(at, 0)], nil
	}
	best := 0
	for i := range urls {
		if s.rank(r, urls[i], errs[i]) < s.rank(r, urls[best], errs[best]) {
			best = i
		}
	}
	return nil, errs[best]
}

// rank orders the errors of several addresses. The lowest says most about the primary. That another
// follower is a follower says least, because the setting follow may list all sites.
func (s *Site) rank(r *record, url string, err error) int {
	other, isFollower := errors.AsType[*notPrimaryError](err)
	switch {
	case isFollower && other.site == r.Primary:
		return 0
	case isFollower && other.follows == s.Name():
		return 4
	case isFollower:
		return 5
	case !IsSilent(err):
		return 1
	case url == r.URL:
		return 2
	}
	return 3
}
