package legacy

import (
	"log/slog"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/lists"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Deps are the dependencies of an [API]. All are required.
type Deps struct {
	Core *naming.Core
	// Encoder caches encoded instance lists.
	Encoder *naming.Encoder
	// Admit decides which clients receive UDP pushes.
	Admit values.PacketPolicy
	// ProbeTime returns how long the health checks of a cluster take, in milliseconds.
	// Before the first one it returns the initial values of 0.9, see package health.
	ProbeTime func(key registry.ServiceKey, cluster string) (best, worst, normalized int64)
	// Load returns the load of the host: the used share of its processors and of its
	// memory, from 0 to 1, and the load average of one minute.
	Load    func() (cpu, average, memory float64)
	Members Members
	Shared  Shared
	Log     *slog.Logger
}

// Members lists the servers of this registry. Its methods answer from memory, and must not block.
type Members interface {
	// Self returns this server.
	Self() naming.Member
	// Members returns all servers including this one, sorted by address.
	Members() []naming.Member
}

// Shared holds the handlers that this API takes from package v1.
type Shared struct {
	// List and Beat answer srvIPXT and clientBeat for clients of 1.0.0 and later.
	// Target returns the service that a request to them names.
	List, Beat httpd.Handler
	Target     httpd.TargetFunc
	// Hello and PushState answer hello and pushState for all clients: 0.9 and 1.4.8
	// answer these calls alike.
	Hello, PushState httpd.Handler
}

// API serves the 0.9 calls. Create it with [New].
type API struct {
	core      *naming.Core
	encoder   *naming.Encoder
	admit     values.PacketPolicy
	probeTime func(key registry.ServiceKey, cluster string) (best, worst, normalized int64)
	load      func() (cpu, average, memory float64)
	members   Members
	shared    Shared
	defaults  registry.Switches // to tell whether an operator changed a switch
	log       *slog.Logger
}

// New returns an API over p.
func New(p Deps) *API {
	return &API{
		core: p.Core, encoder: p.Encoder, admit: p.Admit, probeTime: p.ProbeTime, load: p.Load,
		members: p.Members, shared: p.Shared, defaults: *registry.DefaultSwitches(),
		log: p.Log.With("component", "http-legacy"),
	}
}

// resourceMembers is the permission for calls that would change the list of members.
const resourceMembers httpd.Resource = "naming/members"

// resourceSwitches is the permission for updateSwitch, spelled as in 1.4.8.
const resourceSwitches httpd.Resource = "naming/switches"

// Routes returns the routes of the API, without the context path. The instance calls
// that 1.4.8 also serves at /v1/ns/api are in package v1.
func (a *API) Routes() []httpd.Route {
	read := httpd.Read
	write := httpd.Write
	dom := domTarget("dom")
	serviceName := domTarget("serviceName")
	return []httpd.Route{
		httpd.Unconditional(serviceCall("regService", write, serviceName, a.regService)),
		serviceCall("deRegService", write, serviceName, a.deRegService),
		httpd.SDK(httpd.Unconditional(serviceCall("clientBeat", write, a.beatTarget, a.byVersion(a.clientBeat, a.shared.Beat)))),
		httpd.SDK(serviceCall("srvIPXT", read, a.lookupTarget, a.byVersion(a.srvIPXT, a.shared.List))),
		httpd.SDK(lists.AllNames.Mark(serviceCall("allDomNames", read, registryTarget, a.allDomNames))),

		serviceCall("regDom", write, serviceName, a.regDom),
		serviceCall("updateDom", write, dom, a.updateDom),
		serviceCall("remvDom", write, dom, a.remvDom),
		serviceCall("addCluster4Dom", write, serviceName, a.addCluster4Dom),
		serviceCall("addIP4Dom", write, dom, a.addIP4Dom),
		serviceCall("remvIP4Dom", write, dom, a.remvIP4Dom),

		serviceCall("dom", read, dom, a.dom),
		call("domCount", httpd.Open, read, a.domCount),
		serviceCall("rt4Dom", read, dom, a.rt4Dom),
		lists.OneService.Mark(serviceCall("ip4Dom", read, dom, a.ip4Dom)),
		lists.OneService.Mark(serviceCall("ip4Dom2", read, ip4Dom2Target, a.ip4Dom2)),
		lists.AllNames.Mark(serviceCall("searchDom", read, namespaceTarget, a.searchDom)),
		lists.AllNames.Mark(serviceCall("getDomsByIP", read, registryTarget, a.getDomsByIP)),
		serviceCall("reCalculateCheckSum4Dom", read, dom, a.reCalculateCheckSum4Dom),

		call("hello", httpd.Open, read, a.shared.Hello),
		call("pushState", httpd.Open, read, a.shared.PushState),
		call("metrics", httpd.Open, read, a.metrics),
		call("switches", httpd.Open, read, a.switches),
		call("updateSwitch", resourceSwitches, write, a.updateSwitch),
		call("distroStatus", httpd.Open, read, a.distroStatus),
		call("getHealthyServerList", httpd.Open, read, a.getHealthyServerList),
		serviceCall("responsible", read, dom, a.responsible),
		serviceCall("getResponsibleServer4Dom", read, dom, a.getResponsibleServer4Dom),
		call("updateClusterConf", resourceMembers, write, a.updateClusterConf),
		call("getVersion", httpd.Open, read, a.getVersion),
		call("getAllChangeLog", httpd.Open, read, a.getAllChangeLog),
		httpd.Unconditional(serviceCall("containerNotify", write, registryTarget, a.containerNotify)),

		call("onAddIP4Dom", httpd.Open, write, a.peerOnly),
		call("onRemvIP4Dom", httpd.Open, write, a.peerOnly),
		call("serverStatus", httpd.Open, write, a.peerOnly),
		call("domStatus", httpd.Open, write, a.peerOnly),
	}
}

// call returns the route of a call. As in 0.9 it accepts every method.
func call(name string, resource httpd.Resource, action auth.Action, h httpd.Handler) httpd.Route {
	return httpd.Route{
		Methods: []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"}, Path: "/v1/ns/api/" + name,
		Resource: resource, Action: action, Handler: h,
	}
}

// serviceCall returns the route of a call that touches the services in target.
func serviceCall(name string, action auth.Action, target httpd.TargetFunc, h httpd.Handler) httpd.Route {
	route := call(name, httpd.Naming, action, h)
	route.Target = target
	return route
}

// byVersion returns a handler that calls later for clients of 1.0.0 and later, and old
// for older clients and those that do not report a version.
func (a *API) byVersion(old, later httpd.Handler) httpd.Handler {
	return func(x *httpd.Exchange) {
		if isLater(x.Agent()) {
			later(x)
			return
		}
		old(x)
	}
}

// isLater reports whether a client has version 1.0.0 or later. Such clients get the
// answers of 1.4.8.
func isLater(agent httpd.Agent) bool {
	return agent.Kind != httpd.UnknownAgent && !agent.Version.Less(httpd.Version{Major: 1})
}

// cause returns the cause of a change that a request to this API makes.
func cause(x *httpd.Exchange, op string) command.Cause {
	return command.Cause{Kind: command.CauseRequest, API: "http-0.9", Op: op, From: x.Client(), Actor: x.User()}
}
