// Package siteops serves the calls of the operator API, /rollcall/v1, that concern sites. It reads
// parameters and writes JSON; package sites has the rules. An [API] is safe for concurrent use.
package siteops

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/confirm"

	"github.com/klauspost/compress/gzip"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/sites"
	"github.com/rollcall-registry/rollcall/internal/sites/fallback"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

const (
	base      = "/rollcall/v1/sites"
	linesType = "application/x-ndjson"
)

// resourceSites is administrative.
const resourceSites httpd.Resource = "sites"

// API serves /rollcall/v1/sites.
type API struct {
	site      *sites.Site
	instances *fallback.Source
	log       *slog.Logger
}

// New returns the API.
func New(site *sites.Site, instances *fallback.Source, logger *slog.Logger) *API {
	return &API{site: site, instances: instances, log: logger.With("component", "ops")}
}

// Routes returns the routes. They belong to the group of package ops.
func (a *API) Routes() []httpd.Route {
	return []httpd.Route{
		httpd.Get(base, httpd.LoggedIn, a.serve(a.status)),
		httpd.Change("POST", base+"/promote", resourceSites, a.serve(a.promote)),
		httpd.Change("POST", base+"/follow", resourceSites, a.serve(a.follow)),
		httpd.Change("DELETE", base+"/followers/{name}", resourceSites, a.serve(a.forget)),
		{Methods: []string{"POST"}, Path: sites.ChangesPath, Resource: httpd.Follow, Action: httpd.Read, Handler: a.serve(a.changes)},
		{Methods: []string{"POST"}, Path: fallback.Path, Resource: httpd.Follow, Action: httpd.Read, MaxBodyBytes: fallback.MaxRequestSize, Handler: a.serve(a.streamInstances)},
	}
}

func (a *API) serve(h opswire.Handler) httpd.Handler { return opswire.Serve(a.log, h) }

// param returns a copy of a parameter, or "".
func param(x *httpd.Exchange, name string) string {
	value, _ := x.Params().Raw(name)
	return strings.Clone(value)
}

// status answers GET /sites. Every user sees where changes are made. The details can name
// configurations and accounts, so only administrators get them.
func (a *API) status(x *httpd.Exchange) (any, error) {
	status := a.site.Status(x.Context())
	if status.Primary != nil && !x.Caller().May(auth.Read, auth.Resource{Kind: auth.KindAdmin}) {
		status.Primary.Detail = ""
		status.Primary.DetailCode = nil
		status.Warning = ""
		status.WarningCode = nil
	}
	return status, nil
}

// promote answers POST /sites/promote.
func (a *API) promote(x *httpd.Exchange) (any, error) {
	accepted, err := opswire.Accept(x.Params(), opswire.Accepts("force", confirm.MissingChanges))
	if err != nil {
		return nil, err
	}
	dryRun, err := opswire.Boolean(x.Params(), "dryRun")
	if err != nil {
		return nil, err
	}
	return withObjections(a.site.Promote(x.Context(), x.User(), accepted, dryRun))
}

func withObjections(plan opsv1.SitePlan, found []confirm.Objection, err error) (any, error) {
	plan.Objections = opswire.Objections(found)
	return plan, err
}

// follow answers POST /sites/follow. Without epoch and accept, it is a dry run. An epoch alone confirms the preview that
// had it, with all its objections.
func (a *API) follow(x *httpd.Exchange) (any, error) {
	ifPlan, ifPlanErr := opswire.IfPlan(x.Params())
	dryRun, dryRunErr := opswire.Boolean(x.Params(), "dryRun")
	accepted, acceptErr := opswire.Accept(x.Params())
	if err := cmp.Or(ifPlanErr, dryRunErr, acceptErr); err != nil {
		return nil, err
	}
	epoch := param(x, "epoch")
	if dryRun || epoch == "" && len(accepted) == 0 {
		return withObjections(a.site.PlanFollowing(x.Context()))
	}
	if len(accepted) == 0 {
		accepted = confirm.Everything()
	}
	return a.site.FollowAsPlanned(x.Context(), x.User(), epoch, ifPlan, accepted)
}

// forget answers DELETE /sites/followers/{name}.
func (a *API) forget(x *httpd.Exchange) (any, error) {
	if err := a.site.Forget(x.Context(), x.PathValue("name")); err != nil {
		return nil, err
	}
	return a.status(x)
}

// mayFollow checks the caller's permission again, because it may have been revoked during a wait. If it
// returns false, it has answered.
func mayFollow(x *httpd.Exchange) bool {
	if x.Caller().May(auth.Read, auth.Resource{Kind: auth.KindFollow}) {
		return true
	}
	opswire.Refuse(x, 403, "the credentials were revoked")
	return false
}

// changes answers POST /sites/changes, the long poll of a follower.
func (a *API) changes(x *httpd.Exchange) (any, error) {
	req, err := sites.ParseRequest(func(name string) string { return param(x, name) })
	if err != nil {
		return nil, err
	}
	acceptsGzip := strings.Contains(x.Header("Accept-Encoding"), "gzip")
	if err := a.site.Admit(x.Context(), req); err != nil {
		return nil, err
	}
	if err := x.LongPoll(func(ctx context.Context) { a.site.Await(ctx, req) }); err != nil {
		return nil, command.Refuse(command.Unavailable, "", "", "%v", err)
	}
	changes, err := a.site.Changes(req)
	if err != nil {
		return nil, err
	}
	if !x.Reserve(changes.Memory()) || !mayFollow(x) {
		return nil, nil
	}
	write := changes.Encode
	if acceptsGzip && changes.IsLarge() {
		x.SetHeader("Content-Encoding", "gzip")
		write = compressed(write)
	}
	x.StreamLarge(linesType, write)
	return nil, nil
}

func compressed(write func(io.Writer) error) func(io.Writer) error {
	return func(w io.Writer) error {
		zipper, err := gzip.NewWriterLevel(w, gzip.BestSpeed)
		if err != nil {
			return err
		}
		if err := write(zipper); err != nil {
			return err
		}
		if err := zipper.Close(); err != nil {
			return err
		}
		return w.(httpd.Flusher).Flush() // the server would compress a short answer again
	}
}

var errRevoked = errors.New("the credentials are no longer valid")

// streamInstances answers POST /sites/instances with a stream that lasts until the other site
// closes it or the server stops.
func (a *API) streamInstances(x *httpd.Exchange) (any, error) {
	body, err := x.ReadBody(fallback.MaxRequestSize)
	if err != nil {
		return nil, err
	}
	var stream *fallback.Stream
	cost := budget.Cost{Memory: int64(len(body)) * budget.DecodeFactor, Input: int64(len(body))}
	err = budget.Compute(x.Context(), cost, func() (err error) {
		stream, err = a.instances.Open([]byte(body))
		return err
	})
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	x.SetHeader("X-Accel-Buffering", "no") // nginx would delay the lines
	// An error means that the other site has gone.
	_ = x.Stream(linesType, func(w io.Writer) error {
		flush := func() error {
			if !x.Caller().May(auth.Read, auth.Resource{Kind: auth.KindFollow}) {
				return errRevoked
			}
			return w.(httpd.Flusher).Flush()
		}
		return stream.Send(x.Context(), json.NewEncoder(w), flush, x.LongPoll)
	})
	return nil, nil
}
