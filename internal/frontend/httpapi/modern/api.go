package modern

import (
	"context"
	"log/slog"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Deps are the dependencies of the APIs. All but Levels and Balancer are required.
type Deps struct {
	Core        *naming.Core
	ConfigCount values.ConfigCount
	// Encoder caches encoded instance lists.
	Encoder *naming.Encoder
	// Admit decides which clients receive UDP pushes.
	Admit values.PacketPolicy
	// Load returns the used share of the processors and of the memory, from 0 to 1, and
	// the load average of one minute. It may read a file of the kernel, but must not
	// block for longer.
	Load    func() (cpu, average, memory float64)
	Members Members
	// Connections are the connections of gRPC clients.
	Connections Connections
	// Balancer covers the connections of all members; nil on a standalone server.
	Balancer Balancer
	// Ready returns nil if the server may receive traffic, otherwise the reason why
	// not.
	Ready func() error
	// Levels changes log levels. If it is nil, requests to change a level succeed
	// without effect.
	Levels LogLevels
	// Auth: clients have to log in.
	Auth bool
	Log  *slog.Logger
}

// Members lists the servers of this registry. Its methods answer from memory, and must not block.
type Members interface {
	// Self returns this server.
	Self() naming.Member
	// Members returns all servers including this one, sorted by address.
	Members() []naming.Member
}

// Connections are the gRPC connections of this server. Only Reset may block.
type Connections interface {
	// Connections returns all of them, sorted by ID.
	Connections() []naming.Connection
	// Connection returns one connection; ok is false if there is none with that ID.
	Connection(id registry.ClientID) (c naming.Connection, ok bool)
	// Reset asks a client to reconnect to the server at redirect, or to any other if
	// that is empty, and waits for a limited time until the client agrees. It reports
	// whether the connection exists.
	Reset(ctx context.Context, id registry.ClientID, redirect string) bool
	// Shed asks clients in the background to reconnect to another server until target
	// connections are left.
	Shed(target int, redirect string)
}

// LogLevels changes what is logged while the server runs.
type LogLevels interface {
	// SetLevel sets the lowest level that the named logger writes. An unknown name has
	// no effect. SetLevel must not block or keep name.
	SetLevel(logger string, level slog.Level)
}

// API serves the calls of one generation (2.x or 3.x).
type API struct {
	Deps
	Answers
	name string // the name of the API in the history
}

// New returns the calls of one generation. name is how the history calls it, such as
// http-v2.
func New(p Deps, name string) *API {
	return &API{Deps: p, Answers: NewAnswers(p.Log.With("component", name)), name: name}
}

// Cause returns the cause of a change that a request to this API makes.
func (a *API) Cause(x *httpd.Exchange, op string) command.Cause {
	return command.Cause{Kind: command.CauseRequest, API: a.name, Op: op, From: x.Client(), Actor: x.User()}
}

// Named returns a handler that checks the names in a request with [CheckNaming]
// before it calls h.
func (a *API) Named(h httpd.Handler) httpd.Handler { return a.Checked(CheckNaming, h) }

// Checked returns a handler that runs check before it calls h.
func (a *API) Checked(check Check, h httpd.Handler) httpd.Handler {
	return func(x *httpd.Exchange) {
		if err := check(x.Params()); err != nil {
			a.Fail(x, err)
			return
		}
		h(x)
	}
}

// ParseService returns the service that a request names: serviceName, which may have
// the group in front, and groupName. See [registry.ResolveServiceName].
func ParseService(f *Form) registry.ServiceKey {
	f.Need("serviceName")
	key, err := serviceOf(f.Params())
	if err != nil {
		f.Refuse(err)
	}
	return key
}

func serviceOf(p *httpd.Params) (registry.ServiceKey, error) {
	namespace, _ := p.Get("namespaceId")
	group, _ := p.Get("groupName")
	name, _ := p.Get("serviceName")
	group, name, err := registry.ResolveServiceName(group, name)
	return registry.ServiceKey{Namespace: registry.NamespaceID(namespace), Group: group, Name: name}, err
}

// ServiceTarget is the [httpd.TargetFunc] of calls that read [ParseService].
func ServiceTarget(x *httpd.Exchange) auth.Resource {
	key, err := serviceOf(x.Params())
	if err != nil { // the handler refuses the request
		return auth.Resource{}
	}
	return auth.Resource{Namespace: key.Namespace, Group: key.Group, Name: key.Name}
}

// ParseGroupedService is [ParseService] for calls that accept group@@service only, as
// 2.5.1 does.
func ParseGroupedService(f *Form) registry.ServiceKey {
	key := ParseService(f)
	if _, _, grouped := registry.ParseGrouped(f.Text("serviceName", "")); !grouped {
		f.Refuse(InvalidParameter("Param 'serviceName' is illegal, it should be format as 'groupName@@serviceName'"))
	}
	return key
}

// JavaService formats a service as Nacos does in some of its error texts.
func JavaService(key registry.ServiceKey, ephemeral bool) string {
	kind := "false"
	if ephemeral {
		kind = "true"
	}
	return "Service{namespace='" + key.Namespace + "', group='" + key.Group + "', name='" + key.Name +
		"', ephemeral=" + kind + ", revision=0}"
}
