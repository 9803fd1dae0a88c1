package v1

import (
	"log/slog"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/lists"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Deps are the dependencies of an [API]. All but Levels are required.
type Deps struct {
	Core        *naming.Core
	ConfigCount values.ConfigCount
	// Encoder caches encoded instance lists for answers and UDP packets.
	Encoder *naming.Encoder
	// Admit decides which clients receive UDP pushes. Pushes counts the packets.
	Admit  values.PacketPolicy
	Pushes PushCounter
	// Probes measures how long health checks take. Load measures the load of the
	// machine.
	Probes  ProbeTimer
	Load    LoadReader
	Members Members
	// Connections counts the gRPC clients, for the metrics.
	Connections naming.Connected
	// Ready returns nil if the server may receive traffic, otherwise the reason why
	// not.
	Ready func() error
	// Auth says whether clients must log in.
	Auth bool
	// Levels changes log levels. If it is nil, requests to change a level succeed
	// without effect.
	Levels LogLevels
	Log    *slog.Logger
}

// PushCounter counts UDP packets. Its methods must not block.
type PushCounter interface {
	// PushState returns the counts since the start, and up to maxUnacked packets that
	// wait for an acknowledgement.
	PushState(maxUnacked int) PushState
	// ResetPushState forgets the packets that wait for an acknowledgement.
	ResetPushState()
}

// PushState holds the counts of sent and acknowledged packets.
type PushState struct {
	Total, Succeed int64
	Unacked        []string // texts of packets that wait for an acknowledgement
}

// ProbeTimer measures how long the health checks of clusters take.
type ProbeTimer interface {
	// ProbeTime returns the times of one cluster, which need not exist. It must not block.
	ProbeTime(key registry.ServiceKey, cluster string) ProbeTime
}

// ProbeTime is how long health checks took, in milliseconds. Before the first one it
// has the initial values of Nacos 1.x, see package health.
type ProbeTime struct{ Best, Worst, Normalized int64 }

// LoadReader measures the load of the host.
type LoadReader interface {
	// Load may read a file of the kernel, but must not block for longer.
	Load() HostLoad
}

// HostLoad is the load of a host: the used share of its processors and of its
// memory, from 0 to 1, and the load average of one minute.
type HostLoad struct{ CPU, Average, Memory float64 }

// API serves the 1.x calls. Create it with [New].
type API struct {
	configCount values.ConfigCount
	generation  func() registry.Generation
	// older answers below /v1/ns/api, where generation 1 always applies.
	older *API
	// subscriberForm is the [registry.Subscriber.Form] of the clients that subscribe through this API.
	subscriberForm string

	core    *naming.Core
	encoder *naming.Encoder
	admit   values.PacketPolicy
	pushes  PushCounter
	probes  ProbeTimer
	load    LoadReader
	members Members
	clients naming.Connected
	ready   func() error
	auth    bool
	levels  LogLevels
	log     *slog.Logger
}

// New returns an API over p.
func New(p Deps) *API {
	a := &API{
		generation: p.Core.Generation, auth: p.Auth,
		core: p.Core, configCount: p.ConfigCount, encoder: p.Encoder, admit: p.Admit, pushes: p.Pushes, probes: p.Probes, load: p.Load,
		members: p.Members, clients: p.Connections, ready: p.Ready, levels: p.Levels, log: p.Log.With("component", "http-v1"),
	}
	a.older = new(*a)
	a.older.generation = func() registry.Generation { return registry.Generation1 }
	a.older.subscriberForm = "1.4"
	return a
}

// Routes returns the routes of the API, without the context path. Routes that touch
// services use [ServiceTarget] unless they have a Target of their own.
func (a *API) Routes() []httpd.Route {
	// 1.4.8 also serves the instance calls below /v1/ns/api (recorded:
	// legacy-twins).
	routes := append(a.instanceRoutes("/v1/ns/instance", true), a.older.instanceRoutes("/v1/ns/api", false)...)
	return httpd.WithTarget(ServiceTarget, slices.Concat(routes,
		a.serviceRoutes(), a.catalogRoutes(), a.clusterRoutes(), a.healthRoutes(), a.operatorRoutes(),
		a.peerRoutes(), a.consoleRoutes(), a.coreRoutes())...)
}

// instanceRoutes returns the routes below base. isOfSDKs is false for a base that no SDK calls.
func (a *API) instanceRoutes(base string, isOfSDKs bool) []httpd.Route {
	sdk := func(r httpd.Route) httpd.Route {
		r.SDK = isOfSDKs
		return r
	}
	read := func(path string, h httpd.Handler) httpd.Route {
		return httpd.Get(base+path, httpd.Naming, h)
	}
	write := func(method, path string, h httpd.Handler) httpd.Route {
		return httpd.Change(method, base+path, httpd.Naming, h)
	}
	return []httpd.Route{
		sdk(httpd.Unconditional(write("POST", "", a.register))),
		sdk(write("DELETE", "", a.byGeneration(a.deregister, a.deregisterAddress))),
		sdk(write("PUT", "", a.byGeneration(a.replace, a.overlay))),
		write("PATCH", "", a.byGeneration(a.patch, a.overlayFields)),
		sdk(httpd.Unconditional(write("PUT", "/beat", a.beat))),
		write("PUT", "/metadata/batch", a.mergeMetadata),
		write("DELETE", "/metadata/batch", a.byGeneration(a.removeMetadata, a.restoreMetadata)),
		read("", a.instance),
		sdk(read("/list", a.list)),
		lists.OneService.Mark(withTarget(statusesTarget, read("/statuses", a.instanceStatuses))),
	}
}

// cause returns the cause of a change that a request to this API makes.
func cause(x *httpd.Exchange, op string) command.Cause {
	return command.Cause{Kind: command.CauseRequest, API: "http-v1", Op: op, From: x.Client(), Actor: x.User()}
}
