package integration

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// noConfigurations is the error for publishing a configuration. Users see it who expect
// a Nacos server.
const noConfigurations = "Rollcall is a service registry and keeps no configurations"

// generation holds the answers of one generation of the API about configurations.
type generation struct {
	path string
	// missing answers that a configuration does not exist, which clients read as
	// null; a 403 or 500 would make them retry or fail.
	missing httpd.Handler
	// refuse answers a change with an error whose status does not make clients try the
	// next server.
	refuse httpd.Handler
}

// configRoutes returns the calls for single configurations, with the paths and answers of
// Nacos 1.4.8, 2.5.1 and 3.0.3. They need no permission: there is nothing to protect, and
// clients handle a 403 badly.
func (a *API) configRoutes() []httpd.Route {
	routes := []httpd.Route{{
		Methods: []string{"POST"}, Path: "/v1/cs/configs/listener",
		Resource: httpd.Open, Action: httpd.Read, Handler: listen,
	}}
	for _, g := range []generation{
		{"/v1/cs/configs", v1Config, refuseV1},
		{"/v2/cs/config", missingV2, refuseResult},
		{"/v3/client/cs/config", missingV3Client, refuseResult},
		{"/v3/admin/cs/config", missingV3, refuseResult},
		{"/v3/console/cs/config", missingV3, refuseResult},
	} {
		routes = append(routes, httpd.Get(g.path, httpd.Open, g.missing), httpd.Route{
			Methods: []string{"POST", "DELETE"}, Path: g.path,
			Resource: httpd.Open, Action: httpd.Write, Handler: g.refuse,
		})
	}
	return routes
}

// v1Config answers GET /v1/cs/configs. A search, which consoles and tools make, gets an
// empty page.
func v1Config(x *httpd.Exchange) {
	p := x.Params()
	if _, search := p.Raw("search"); search {
		x.JSON(200, []byte(`{"totalCount":0,"pageNumber":1,"pagesAvailable":0,"pageItems":[]}`))
		return
	}
	if show, _ := p.Raw("show"); show == "all" {
		x.Empty(200)
		return
	}
	x.Text(404, "config data not exist")
}

func refuseV1(x *httpd.Exchange) { x.Caused(501, noConfigurations) }

// Codes of a result of v2 and v3. Source: Nacos api.model.v2.ErrorCode.
const (
	codeNotFound = 20004
	codeServer   = 30000
)

func missingV2(x *httpd.Exchange) {
	result(x, 404, codeNotFound, "resource not found", "config data not exist")
}

func missingV3(x *httpd.Exchange) {
	result(x, 404, codeNotFound, "resource not found", "Config not exist, please publish Config first.")
}

// missingV3Client answers with status 200, as 3.0.3 does: clients read the code in the
// body.
func missingV3Client(x *httpd.Exchange) { result(x, 200, codeNotFound, "resource not found", "") }

func refuseResult(x *httpd.Exchange) { result(x, 501, codeServer, "server error", noConfigurations) }

// result answers with the envelope of v2 and v3. Empty data means null.
func result(x *httpd.Exchange, status, code int, message, data string) {
	b := append(x.Scratch[:0], `{"code":`...)
	b = strconv.AppendInt(b, int64(code), 10)
	b = append(b, `,"message":`...)
	b = registry.AppendJSONString(b, message)
	b = append(b, `,"data":`...)
	if data == "" {
		b = append(b, "null"...)
	} else {
		b = registry.AppendJSONString(b, data)
	}
	x.Scratch = append(b, '}')
	x.JSON(status, x.Scratch)
}
