// Package ops implements Rollcall's own operator API, /rollcall/v1: lists, changes, the history,
// explanations and backups. It also serves the health and metrics paths. It reads parameters and
// writes JSON; package inspect computes the answers. An [API] is safe for concurrent use.
package ops

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/confirm"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/lists"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/streams"
	"github.com/rollcall-registry/rollcall/internal/inspect"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/deleted"
	"github.com/rollcall-registry/rollcall/internal/naming/traffic"
	"github.com/rollcall-registry/rollcall/internal/problem/renders"
	"github.com/rollcall-registry/rollcall/internal/problem/triage"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Durable is the store of persistent data. Its methods block as long as the reader or writer does, and
// do not keep them.
type Durable interface {
	// Backup writes a checked copy of the durable state.
	Backup(w io.Writer) (opsv1.BackupInfo, error)
	// Restore replaces the durable state with a backup, which it reads and checks first.
	// After an [InvalidBackupError] or [ErrCluster], nothing has changed.
	Restore(r io.Reader) (opsv1.BackupInfo, error)
	// Export writes the durable state, one JSON object a line.
	Export(w io.Writer) error
}

// Config configures an [API].
type Config struct {
	Inspector *inspect.Inspector
	Naming    *naming.Core // makes the changes
	Traffic   *traffic.Controller
	Configs   *configs.Store // may be nil
	Deleted   *deleted.State
	Probe     traffic.ProbeFunc
	Durable   Durable
	Backups   Backups
	Settings  ClusterSettings
	Members   Members
	Self      Self
	Triage    *triage.Desk
	Renders   *renders.Desk
	Notifier  Notifier
	// Restored, if set, records a restore and the configurations that it has changed. It needs Configs.
	Restored func(cause command.Cause, made int64, replaced []configs.Replaced)
	// RestoreObjections returns what a restore would replace, or [ErrCluster].
	RestoreObjections func() ([]confirm.Objection, error)
	// KeepRevoked, if set, is called after a restore; see [auth.Accounts.KeepRevoked].
	KeepRevoked func(context.Context, command.Cause) (notes []string, err error)
	// ForeseeNamespace is [auth.Accounts.ForeseeNamespace].
	ForeseeNamespace func(id string, isDeletion bool) auth.Forecast
	// DropLeftOvers is [auth.Accounts.DropLeftOvers].
	DropLeftOvers func(ctx context.Context, cause command.Cause, namespace string) error
	// IsOpen reports whether clients without a login may use a namespace although others must log in.
	IsOpen func(namespace string) bool
	// SiteNote, if set, describes the role of the site after a restore. It returns "" if there is nothing to say.
	SiteNote func() string
	// CountMCP returns the number of MCP servers that the rights allow to list in a namespace.
	CountMCP func(rights *auth.Rights, namespace string) int
	// Name is [opsv1.About.Name].
	Name string
	// GivenGeneration is the setting nacos-generation, or 0. It takes precedence over the value of a backup.
	GivenGeneration int
	// Ready returns the reason why the server is not ready for requests, or nil.
	Ready func() error
	// Metrics writes the Prometheus text form.
	Metrics func(w io.Writer) (contentType string, err error)
	Log     *slog.Logger
}

// API serves /rollcall/v1.
type API struct {
	cfg Config
	log *slog.Logger
	// restoring holds a token during a restore. Only one runs at a time, because each needs
	// disk space for a copy of the backup.
	restoring chan struct{}
	// following counts the readers of the event stream.
	following streams.Quota
}

// New returns the API.
func New(cfg Config) *API {
	return &API{cfg: cfg, log: cfg.Log.With("component", "ops"), restoring: make(chan struct{}, 1)}
}

// maxBackup is the largest backup that can be restored, in bytes.
const maxBackup = 1 << 30

// base is the beginning of the paths of the API.
const base = "/rollcall/v1"

// Groups returns the common settings of the API's paths.
func (a *API) Groups() []httpd.Group {
	return []httpd.Group{{
		Prefix: base, NoRoute: httpd.NotFound, WrongMethod: httpd.MethodNotSupported,
	}}
}

// Routes returns the routes of the API.
func (a *API) Routes() []httpd.Route {
	return slices.Concat(a.routes(), a.applicationRoutes(), a.drainRoutes(), a.triageRoutes(), a.StatusRoutes())
}

// serve is [API.reply] for changes and secrets; see [opswire.Serve].
func (a *API) serve(h opswire.Handler) httpd.Handler { return opswire.Serve(a.log, h) }

// reply returns the handler of a route that answers with the result of h.
func (a *API) reply(h opswire.Handler) httpd.Handler { return opswire.Reply(a.log, h) }

func (a *API) routes() []httpd.Route {
	return []httpd.Route{
		lists.Summaries.Mark(listOf(groupTarget, "/services", a.reply(a.services))),
		lists.ClientsOfService.Mark(on(serviceTarget, httpd.Get(base+"/instances", httpd.Naming, a.reply(a.instances)))),
		lists.OneService.Mark(on(serviceTarget, httpd.Get(base+"/instances/counts", httpd.Naming, a.reply(a.instanceCounts)))),
		lists.Addresses.Mark(listOf(groupTarget, "/addresses", a.reply(a.addresses))),
		httpd.Get(base+"/problems", httpd.LoggedIn, a.reply(a.problems)),
		httpd.Change("POST", base+"/notify/test", resourceNotify, a.serve(a.testNotifications)),
		httpd.Get(base+"/about", httpd.LoggedIn, a.reply(a.about)),
		on(serviceTarget, httpd.Change("PATCH", base+"/instances", httpd.Naming, a.serve(a.changeInstances))),
		on(serviceTarget, httpd.Change("DELETE", base+"/instances", httpd.Naming, a.serve(a.deregister))),
		on(serviceTarget, httpd.Get(base+"/service", httpd.Naming, a.reply(a.settings))),
		on(serviceTarget, httpd.Change("POST", base+"/service", httpd.Naming, a.changeService("create service", a.createService))),
		on(serviceTarget, httpd.Change("PATCH", base+"/service", httpd.Naming, a.changeService("update service", a.updateService))),
		on(serviceTarget, httpd.Change("DELETE", base+"/service", httpd.Naming, a.changeService("delete service", a.deleteService))),
		on(serviceTarget, httpd.Change("PATCH", base+"/cluster", httpd.Naming, a.changeService("update cluster", a.updateCluster))),
		lists.ClientsOfService.Mark(on(serviceTarget, httpd.Get(base+"/subscribers", httpd.Naming, a.reply(a.subscribers)))),
		listOf(everything, "/overview", a.reply(a.overview)),
		on(serviceTarget, httpd.Change("DELETE", base+"/override", httpd.Naming, a.serve(a.endOverride))),
		lists.AllClients.Mark(listOf(withinTarget, "/clients", a.reply(a.clients))),
		lists.AllClients.Mark(listOf(everything, "/clients/{id}", a.reply(a.client))),
		lists.AllClients.Mark(listOf(withinTarget, "/calls", a.reply(a.calls))),
		on(everything, httpd.Get(base+"/members", httpd.Naming, a.reply(a.members))),
		httpd.Change("DELETE", base+"/members/{id}", resourceMembers, a.serve(a.removeMember)),
		httpd.Change("POST", base+"/members/{id}/drain", resourceMembers, a.serve(a.drainMember)),
		httpd.Get(base+"/settings", resourceMembers, a.reply(a.settingsInForce)),
		httpd.Change("POST", base+"/settings/apply", resourceMembers, a.serve(a.applySettings)),
		lists.PageOfHistory.Mark(listOf(historyTarget, "/history", a.reply(a.history))),
		lists.PastProblems.Mark(httpd.Get(base+"/history/problems", httpd.LoggedIn, a.reply(a.problemHistory))),
		lists.PastState.Mark(listOf(historyTarget, "/past", a.reply(a.past))),
		listOf(historyTarget, "/events", a.serve(a.events)),
		lists.PageOfHistory.Mark(listOf(historyTarget, "/pushes", a.reply(a.pushes))),
		on(deletedTarget, httpd.Get(base+"/deleted", httpd.Naming, a.reply(a.deleted))),
		on(serviceTarget, httpd.Get(base+"/explain", httpd.Naming, a.reply(a.explain))),
		httpd.Get(base+"/namespaces", resourceNamespaces, a.reply(a.namespaces)),
		httpd.Change("POST", base+"/namespaces", resourceNamespaces, a.serve(a.createNamespace)),
		httpd.Get(base+"/consequences/namespace", resourceNamespaces, a.reply(a.namespaceConsequences)),
		httpd.Change("PUT", base+"/namespaces/{id}", resourceNamespaces, a.serve(a.updateNamespace)),
		httpd.Change("DELETE", base+"/namespaces/{id}", resourceNamespaces, a.serve(a.deleteNamespace)),
		httpd.Get(base+"/switches", resourceSwitches, a.reply(a.switches)),
		httpd.Change("PUT", base+"/switches/{name}", resourceSwitches, a.serve(a.setSwitch)),
		openAPIRoute(),
		httpd.Get(base+"/backup", httpd.Secrets, a.serve(a.backup)),
		httpd.Get(base+"/backups", resourceExport, a.serve(a.storedBackups)),
		on(everything, httpd.Get(base+"/backups/status", httpd.Naming, a.reply(a.backupStatus))),
		httpd.Get(base+"/export", resourceExport, a.serve(a.export)),
		{
			Methods: []string{"POST"}, Path: base + "/restore", Resource: httpd.Secrets, Action: httpd.Write,
			Handler: a.serve(a.restore), MaxBodyBytes: maxBackup,
		},
	}
}

// StatusRoutes returns the routes for probes and metrics, a subset of [API.Routes]. They need only
// Config.Ready, Metrics and Log.
func (a *API) StatusRoutes() []httpd.Route {
	return []httpd.Route{
		httpd.Get("/livez", httpd.Open, a.livez),
		httpd.Get("/readyz", httpd.Open, a.readyz),
		// The probes of Spring Boot, which Kubernetes manifests for Nacos use.
		httpd.Get("/actuator/health/liveness", httpd.Open, a.livez),
		httpd.Get("/actuator/health/readiness", httpd.Open, a.readyz),
		httpd.Get("/metrics", httpd.Open, a.reply(a.metrics)),
		httpd.Get("/actuator/prometheus", httpd.Open, a.reply(a.metrics)),
	}
}

// livez answers as long as the process serves requests.
func (a *API) livez(x *httpd.Exchange) { x.Text(200, "ok") }

// readyz answers whether the server should get clients. With the parameter strict, a member also
// needs a leader and matching secrets, so that a rolling restart does not continue without it.
func (a *API) readyz(x *httpd.Exchange) {
	if err := a.cfg.Ready(); err != nil {
		if errors.Is(err, ErrWaiting) {
			x.SetHeader(opsv1.StateHeader, opsv1.StateWaiting)
		}
		x.Text(503, err.Error())
		return
	}
	ready := true
	warning := ""
	if a.cfg.Self != nil {
		ready, warning = a.cfg.Self.Readiness()
		if _, strict := x.Params().Get("strict"); strict && !(a.cfg.Self.IsCurrent() && a.cfg.Self.SecretsMatch()) {
			ready = false
		}
	}
	switch {
	case !ready:
		x.SetHeader(opsv1.StateHeader, opsv1.StateAvoided)
		x.Text(503, warning)
	case warning != "":
		x.Text(200, "ok; "+warning)
	default:
		x.Text(200, "ok")
	}
}

func (a *API) metrics(x *httpd.Exchange) (any, error) {
	var body bytes.Buffer
	contentType, err := a.cfg.Metrics(&body)
	if err != nil {
		return nil, opswire.During("write metrics", err)
	}
	x.Answer(200, contentType, body.Bytes())
	return nil, nil
}
