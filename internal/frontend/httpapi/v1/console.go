package v1

import (
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func (a *API) consoleRoutes() []httpd.Route {
	const base = "/v1/console"
	return []httpd.Route{
		httpd.Get(base+"/namespaces", httpd.Public, a.namespaceViews),
		httpd.Change("POST", base+"/namespaces", resourceNamespaces, a.createNamespace),
		httpd.Change("PUT", base+"/namespaces", resourceNamespaces, a.updateNamespace),
		httpd.Change("DELETE", base+"/namespaces", resourceNamespaces, a.deleteNamespace),
		httpd.Get(base+"/server/state", httpd.Open, a.serverState),
		httpd.Get(base+"/health/liveness", httpd.Open, a.liveness),
		httpd.Get(base+"/health/readiness", httpd.Open, a.readiness),
	}
}

// serverState answers GET /console/server/state. The function mode null means that the
// server offers all functions; consoles require that.
func (a *API) serverState(x *httpd.Exchange) {
	a.markState(x)
	mode := "standalone"
	if len(a.members.Members()) > 1 {
		mode = "cluster"
	}
	b := append(x.Scratch[:0], `{"version":"`+a.version()+`","standalone_mode":`...)
	b = registry.AppendJSONString(b, mode)
	x.Scratch = append(b, `,"function_mode":null}`...)
	x.JSON(200, x.Scratch)
}

// liveness answers GET /console/health/liveness: the process is running.
func (a *API) liveness(x *httpd.Exchange) { x.Text(200, "OK") }

// readiness answers GET /console/health/readiness: whether the server may receive
// traffic.
func (a *API) readiness(x *httpd.Exchange) {
	if err := a.ready(); err != nil {
		x.Text(500, "Naming is not in readiness")
		return
	}
	x.Text(200, "OK")
}
