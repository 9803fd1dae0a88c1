// Package cs serves the configuration routes of Nacos over HTTP: /v1/cs, /v2/cs, and the client,
// admin and console routes of /v3. docs/protocol/configs.md lists them.
//
// Each call is written once. A dialect supplies the parameter names, the envelope and the error
// texts of a version. Most routes only require a login: handlers check the permission for each key
// that they touch.
package cs

import (
	"context"
	"encoding/json"
	"log/slog"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/archive"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Deps are the parts that an [API] calls. All but Levels are required.
type Deps struct {
	Store *configs.Store
	// HasNamespace reports whether a namespace was created. Import and clone need one.
	HasNamespace func(id string) bool
	// ClientCaches returns what the gRPC clients at an address report of a configuration before ctx
	// ends.
	ClientCaches func(ctx context.Context, address string, key catalog.Key) map[string]json.RawMessage
	// Levels changes log levels.
	Levels interface {
		SetLevel(logger string, level slog.Level)
	}
	Log *slog.Logger
}

// API serves the routes. It is safe for concurrent use and starts no goroutine.
type API struct {
	Deps
	answers modern.Answers
}

// New returns an API.
func New(deps Deps) *API {
	return &API{Deps: deps, answers: modern.NewAnswers(deps.Log)}
}

// dialect is what differs between the versions of the API.
type dialect struct {
	version int
	// console and client mark the routes of /v3/console and /v3/client.
	console, client bool
	// api names the version in the history.
	api string
	// The names of parameters.
	group, namespace, tags, user, types, content string
}

// call is one request. Its methods answer it, or return the error to answer with.
type call struct {
	*API
	*dialect
	x *httpd.Exchange
}

// formSlack is the room for the fields of a form besides its content or file, in bytes.
const formSlack = 1 << 20

// Routes returns the routes, without the context path.
func (a *API) Routes() []httpd.Route {
	v1 := dialect{version: 1, api: "http-v1", group: "group", namespace: "tenant", tags: "config_tags", user: "src_user", types: "types"}
	v2 := dialect{version: 2, api: "http-v2", group: "group", namespace: "namespaceId", tags: "configTags", user: "srcUser"}
	admin := dialect{version: 3, api: "http-v3", group: "groupName", namespace: "namespaceId", tags: "configTags", user: "srcUser", types: "type", content: "configDetail"}
	detail := v1
	client := admin
	console := admin
	detail.content = "config_detail"
	client.client = true
	console.console = true

	route := func(d *dialect, method, path string, handle func(call) error) httpd.Route {
		action := httpd.Write
		if method == "GET" {
			action = httpd.Read
		}
		return httpd.Route{Methods: []string{method}, Path: path, Resource: httpd.LoggedIn, Action: action, Handler: func(x *httpd.Exchange) {
			c := call{a, d, x}
			if err := handle(c); err != nil {
				c.fail(err)
			}
		}}
	}
	upload := func(size int, r httpd.Route) httpd.Route {
		r.MaxFormBytes = size + formSlack
		return r
	}
	ops := func(r httpd.Route) httpd.Route {
		r.Resource = resourceOps
		return r
	}
	encoded := 3 * int(a.Store.Config().MaxContent) // each byte may be sent as %XX
	poll := route(&v1, "POST", "/v1/cs/configs/listener", call.poll)
	poll.Action = httpd.Read

	routes := []httpd.Route{
		httpd.Get("/v1/cs/health", httpd.Open, func(x *httpd.Exchange) { x.Text(200, "UP") }),
		route(&v1, "GET", "/v1/cs/configs", call.getV1),
		upload(max(encoded, archive.MaxSize), route(&v1, "POST", "/v1/cs/configs", call.postV1)),
		route(&v1, "DELETE", "/v1/cs/configs", call.deleteV1),
		poll,
		route(&v1, "GET", "/v1/cs/configs/listener", call.listenersOfKey),
		route(&v1, "GET", "/v1/cs/listener", call.listenersAtAddress),
		route(&v1, "GET", "/v1/cs/configs/catalog", call.attributes),
		route(&v1, "GET", "/v1/cs/history", call.historyV1),
		route(&v1, "GET", "/v1/cs/history/previous", call.previous),
		route(&v1, "GET", "/v1/cs/history/configs", call.keys),
		route(&v2, "GET", "/v2/cs/config", call.read),
		route(&detail, "GET", "/v2/cs/config/searchDetail", call.search),
		route(&client, "GET", "/v3/client/cs/config", call.read),
		// Nacos has no such calls, but the first release of Rollcall had these routes.
		upload(encoded, route(&admin, "POST", "/v3/client/cs/config", call.publish)),
		route(&admin, "DELETE", "/v3/client/cs/config", call.remove),
		route(&admin, "DELETE", "/v3/admin/cs/config/batch", call.deleteIDs),
		route(&admin, "PUT", "/v3/admin/cs/config/metadata", call.updateMetadata),
		route(&admin, "GET", "/v3/admin/cs/config/gray", call.gray),
		upload(encoded, route(&admin, "POST", "/v3/admin/cs/config/gray", call.publishGray)),
		route(&admin, "DELETE", "/v3/admin/cs/config/gray", call.stopGray),
		route(&admin, "GET", "/v3/admin/cs/listener", call.listenersAtAddress),
		route(&admin, "GET", "/v3/admin/cs/config/export", call.export),
		route(&console, "DELETE", "/v3/console/cs/config/batchDelete", call.deleteIDs),
		route(&console, "GET", "/v3/console/cs/config/listener/ip", call.listenersAtAddress),
		route(&console, "GET", "/v3/console/cs/config/export2", call.export),
		route(&console, "GET", "/v3/console/cs/config/searchDetail", call.search),
		ops(route(&v1, "POST", "/v1/cs/ops/localCache", call.reload)),
		ops(route(&v1, "PUT", "/v1/cs/ops/log", call.setLogLevel)),
		ops(route(&v1, "GET", "/v1/cs/metrics/current", call.clientCaches)),
		ops(route(&admin, "POST", "/v3/admin/cs/ops/localCache", call.reload)),
		ops(route(&admin, "PUT", "/v3/admin/cs/ops/log", call.setLogLevel)),
		ops(route(&admin, "GET", "/v3/admin/cs/metrics/ip", call.clientCaches)),
	}
	for root, d := range map[string]*dialect{"/v2/cs": &v2, "/v3/admin/cs": &admin, "/v3/console/cs": &console} {
		routes = append(routes,
			upload(encoded, route(d, "POST", root+"/config", call.publish)),
			route(d, "DELETE", root+"/config", call.remove),
			route(d, "GET", root+"/history/list", call.history),
			route(d, "GET", root+"/history", call.historyRow),
			route(d, "GET", root+"/history/previous", call.previous),
			route(d, "GET", root+"/history/configs", call.keys))
		if d.version == 3 {
			routes = append(routes,
				route(d, "GET", root+"/config", call.details),
				route(d, "GET", root+"/config/list", call.search),
				route(d, "GET", root+"/config/beta", call.beta),
				route(d, "DELETE", root+"/config/beta", call.stopBeta),
				route(d, "GET", root+"/config/listener", call.listenersOfKey),
				upload(archive.MaxSize, route(d, "POST", root+"/config/import", call.importArchive)),
				route(d, "POST", root+"/config/clone", call.clone))
		}
	}
	return routes
}

// In v1, parameters select the call.

func (c call) getV1() error {
	switch {
	case c.param("show") == "all":
		return c.details()
	case c.param("search") == "accurate", c.param("search") == "blur":
		return c.search()
	case c.param("beta") == "true":
		return c.beta()
	case c.param("export") == "true", c.param("exportV2") == "true":
		return c.export()
	}
	return c.read()
}

func (c call) postV1() error {
	switch {
	case c.param("import") == "true":
		return c.importArchive()
	case c.param("clone") == "true":
		return c.clone()
	}
	return c.publish()
}

func (c call) deleteV1() error {
	switch {
	case c.param("delType") == "ids":
		return c.deleteIDs()
	case c.param("beta") == "true":
		return c.stopBeta()
	}
	return c.remove()
}

func (c call) historyV1() error {
	if c.param("search") == "accurate" {
		return c.history()
	}
	return c.historyRow()
}
