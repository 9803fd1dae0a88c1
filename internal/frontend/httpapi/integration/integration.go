package integration

import (
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Deps are what an [API] is made of. All are required.
type Deps struct {
	Core *naming.Core
	// Servers returns host:port of every member, sorted.
	Servers func() []string
}

// API serves the calls of this package. Create it with [New].
type API struct{ deps Deps }

// New returns an API over p.
func New(p Deps) *API { return &API{deps: p} }

// Routes returns the routes of the API, without the context path.
func (a *API) Routes() []httpd.Route {
	routes := []httpd.Route{
		httpd.Get("/serverlist", httpd.Open, a.serverList),
		httpd.Get("/actuator", httpd.Open, a.actuator),
		httpd.Get("/actuator/health", httpd.Open, a.health),
	}
	return slices.Concat(discoveryRoutes(a), routes)
}

// serverList answers GET /serverlist, from which clients learn the addresses of the
// servers: one a line.
func (a *API) serverList(x *httpd.Exchange) {
	x.Text(200, strings.Join(a.deps.Servers(), "\n")+"\n")
}
