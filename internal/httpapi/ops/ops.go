// Package ops implements Rollcall's own operator API, /rollcall/v1: lists, changes, the history,
// explanations and backups. It also serves the health and metrics paths. It reads parameters and
// writes JSON; package inspect computes the answers. An [API] is safe for concurrent use.
package ops

import (
	"bytes"
	"io"
	"log/slog"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/httpapi"
	"github.com/rollcall-registry/rollcall/internal/inspect"
	"github.com/rollcall-registry/rollcall/internal/naming"
)

// Durable is the store of persistent data.
type Durable interface {
	// Backup writes a checked copy of the durable state.
	Backup(w io.Writer) (opsv1.BackupInfo, error)
	// Restore replaces the durable state with a backup, which it reads and checks first.
	// If it fails, sound reports whether the backup was valid. After an invalid backup
	// nothing has changed.
	Restore(r io.Reader) (info opsv1.BackupInfo, sound bool, err error)
	// Export writes the durable state, one JSON object a line.
	Export(w io.Writer) error
}

// Config configures an [API].
type Config struct {
	Inspector *inspect.Inspector
	Naming    *naming.Core // makes the changes
	Durable   Durable
	Members   Members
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
	// following holds a token for each reader of the event stream.
	following chan struct{}
}

// New returns the API.
func New(cfg Config) *API {
	return &API{cfg: cfg, log: cfg.Log.With("component", "ops"), restoring: make(chan struct{}, 1), following: make(chan struct{}, maxFollowers)}
}

// maxBackup is the largest backup that can be restored, in bytes.
const maxBackup = 1 << 30

// base is the beginning of the paths of the API.
const base = "/rollcall/v1"

// Groups returns the common settings of the API's paths. Unlike with the paths of Nacos, web pages
// of other origins cannot read the answers.
func (a *API) Groups() []httpapi.Group {
	return []httpapi.Group{{
		Prefix: base, Private: true, Multipart: true, NoRoute: httpapi.NotFound, WrongMethod: httpapi.MethodNotSupported,
	}}
}

// Routes returns the routes of the API. Changes, backups and exports refuse requests from pages of
// other sites: a browser sends such requests even if the page cannot read the answer.
func (a *API) Routes() []httpapi.Route {
	routes := a.routes()
	for i := range routes {
		if r := &routes[i]; r.Action == httpapi.Write || r.Resource == resourceBackup {
			r.Handler = sameSite(r.Handler)
		}
	}
	return append(routes, a.StatusRoutes()...)
}

// sameSite returns a handler that refuses requests from web pages of other sites, and calls h for
// all others.
func sameSite(h httpapi.Handler) httpapi.Handler {
	return func(x *httpapi.Exchange) {
		if x.FromOtherSite() {
			refuse(x, 403, "a web page of another site may not ask for this")
			return
		}
		h(x)
	}
}

func (a *API) routes() []httpapi.Route {
	return []httpapi.Route{
		on(groupTarget, httpapi.Get(base+"/services", httpapi.Naming, a.services)),
		on(serviceTarget, httpapi.Get(base+"/instances", httpapi.Naming, a.instances)),
		on(serviceTarget, httpapi.Change("PATCH", base+"/instances", httpapi.Naming, a.changeInstances)),
		on(serviceTarget, httpapi.Change("DELETE", base+"/instances", httpapi.Naming, a.deregister)),
		on(serviceTarget, httpapi.Get(base+"/service", httpapi.Naming, a.settings)),
		on(serviceTarget, httpapi.Change("POST", base+"/service", httpapi.Naming, a.changeService("create service", a.createService))),
		on(serviceTarget, httpapi.Change("PATCH", base+"/service", httpapi.Naming, a.changeService("update service", a.updateService))),
		on(serviceTarget, httpapi.Change("DELETE", base+"/service", httpapi.Naming, a.changeService("delete service", a.deleteService))),
		on(serviceTarget, httpapi.Change("PATCH", base+"/cluster", httpapi.Naming, a.changeService("update cluster", a.updateCluster))),
		on(serviceTarget, httpapi.Get(base+"/subscribers", httpapi.Naming, a.subscribers)),
		on(everything, httpapi.Get(base+"/overview", httpapi.Naming, a.overview)),
		on(serviceTarget, httpapi.Change("DELETE", base+"/override", httpapi.Naming, a.endOverride)),
		on(withinTarget, httpapi.Get(base+"/clients", httpapi.Naming, a.clients)),
		on(everything, httpapi.Get(base+"/clients/{id}", httpapi.Naming, a.client)),
		on(withinTarget, httpapi.Get(base+"/calls", httpapi.Naming, a.calls)),
		on(everything, httpapi.Get(base+"/members", httpapi.Naming, a.members)),
		httpapi.Change("DELETE", base+"/members/{id}", resourceMembers, a.removeMember),
		httpapi.Change("POST", base+"/members/{id}/drain", resourceMembers, a.drainMember),
		on(historyTarget, httpapi.Get(base+"/history", httpapi.Naming, a.history)),
		on(historyTarget, httpapi.Get(base+"/past", httpapi.Naming, a.past)),
		on(historyTarget, httpapi.Get(base+"/events", httpapi.Naming, sameSite(a.events))),
		on(historyTarget, httpapi.Get(base+"/pushes", httpapi.Naming, a.pushes)),
		on(serviceTarget, httpapi.Get(base+"/explain", httpapi.Naming, a.explain)),
		httpapi.Get(base+"/namespaces", resourceNamespaces, a.namespaces),
		httpapi.Change("POST", base+"/namespaces", resourceNamespaces, a.createNamespace),
		httpapi.Change("PUT", base+"/namespaces/{id}", resourceNamespaces, a.updateNamespace),
		httpapi.Change("DELETE", base+"/namespaces/{id}", resourceNamespaces, a.deleteNamespace),
		httpapi.Get(base+"/switches", resourceSwitches, a.switches),
		httpapi.Change("PUT", base+"/switches/{name}", resourceSwitches, a.setSwitch),
		httpapi.Get(base+"/backup", resourceBackup, a.backup),
		httpapi.Get(base+"/export", resourceBackup, a.export),
		{
			Methods: []string{"POST"}, Path: base + "/restore", Resource: resourceBackup, Action: httpapi.Write,
			Handler: a.restore, MaxBodyBytes: maxBackup,
		},
	}
}

// StatusRoutes returns the routes for probes and metrics, a subset of [API.Routes]. They need only
// Config.Ready, Metrics and Log.
func (a *API) StatusRoutes() []httpapi.Route {
	return []httpapi.Route{
		httpapi.Get("/livez", httpapi.Open, a.livez),
		httpapi.Get("/readyz", httpapi.Open, a.readyz),
		// The probes of Spring Boot, which Kubernetes manifests for Nacos use.
		httpapi.Get("/actuator/health/liveness", httpapi.Open, a.livez),
		httpapi.Get("/actuator/health/readiness", httpapi.Open, a.readyz),
		httpapi.Get("/metrics", httpapi.Open, a.metrics),
		httpapi.Get("/actuator/prometheus", httpapi.Open, a.metrics),
	}
}

// livez answers as long as the process serves requests.
func (a *API) livez(x *httpapi.Exchange) { x.Text(200, "ok") }

func (a *API) readyz(x *httpapi.Exchange) {
	if err := a.cfg.Ready(); err != nil {
		x.Text(503, err.Error())
		return
	}
	// A member without a leader is ready: it still answers look-ups. Otherwise the loss of the
	// majority would also take the remaining members out of the load balancer.
	if a.cfg.Members != nil && a.cfg.Members.Leaderless() {
		x.Text(200, "ok; this member has no contact with a leader: it gets no changes of other members, and persistent data cannot be changed")
		return
	}
	x.Text(200, "ok")
}

func (a *API) metrics(x *httpapi.Exchange) {
	var body bytes.Buffer
	contentType, err := a.cfg.Metrics(&body)
	if err != nil {
		a.fail(x, "write metrics", err)
		return
	}
	x.Answer(200, contentType, body.Bytes())
}
