package cs

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs/archive"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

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
	return slices.Concat(
		routes{a, &v1}.v1(),
		routes{a, &v2}.sinceV2("/v2/cs"),
		routes{a, &admin}.admin(),
		routes{a, &console}.console(),
		[]httpd.Route{
			httpd.SDK(routes{a, &v2}.route("GET", "/v2/cs/config", call.read)),
			routes{a, &detail}.route("GET", "/v2/cs/config/searchDetail", call.search),
			httpd.SDK(routes{a, &client}.route("GET", "/v3/client/cs/config", call.read)),
			// Nacos has no such calls, but the first release of Rollcall had these routes.
			routes{a, &admin}.publish("/v3/client/cs/config", call.publish),
			routes{a, &admin}.route("DELETE", "/v3/client/cs/config", call.remove),
		},
	)
}

// routes creates the routes of one dialect.
type routes struct {
	api     *API
	dialect *dialect
}

func (r routes) v1() []httpd.Route {
	poll := r.route("POST", "/v1/cs/configs/listener", call.poll)
	poll.Action = httpd.Read
	poll.Refused = func(x *httpd.Exchange) { call{r.api, r.dialect, x}.noteRefusedPoll() }
	return []httpd.Route{
		httpd.Get("/v1/cs/health", httpd.Open, func(x *httpd.Exchange) { x.Text(200, "UP") }),
		httpd.SDK(r.route("GET", "/v1/cs/configs", call.getV1)),
		httpd.SDK(r.upload("/v1/cs/configs", max(r.maxEncodedContent(), archive.MaxSize), call.postV1)),
		httpd.SDK(r.route("DELETE", "/v1/cs/configs", call.deleteV1)),
		httpd.SDK(poll),
		r.route("GET", "/v1/cs/configs/listener", call.listenersOfKey),
		r.route("GET", "/v1/cs/listener", call.listenersAtAddress),
		r.route("GET", "/v1/cs/configs/catalog", call.attributes),
		r.route("GET", "/v1/cs/history", call.historyV1),
		r.route("GET", "/v1/cs/history/previous", call.previous),
		r.route("GET", "/v1/cs/history/configs", call.keys),
		r.operation("POST", "/v1/cs/ops/localCache", call.reload),
		r.operation("PUT", "/v1/cs/ops/log", call.setLogLevel),
		r.operation("GET", "/v1/cs/metrics/current", call.clientCaches),
	}
}

// sinceV2 returns the routes that 2.x has, and both the admin and the console API of 3.x.
func (r routes) sinceV2(root string) []httpd.Route {
	publish, remove := r.publish(root+"/config", call.publish), r.route("DELETE", root+"/config", call.remove)
	publish.SDK, remove.SDK = r.dialect.version == 2, r.dialect.version == 2
	return []httpd.Route{
		publish, remove,
		r.route("GET", root+"/history/list", call.history),
		r.route("GET", root+"/history", call.historyRow),
		r.route("GET", root+"/history/previous", call.previous),
		r.route("GET", root+"/history/configs", call.keys),
	}
}

// sinceV3 returns the routes that both the admin and the console API of 3.x have.
func (r routes) sinceV3(root string) []httpd.Route {
	return append(r.sinceV2(root),
		r.route("GET", root+"/config", call.details),
		r.route("GET", root+"/config/list", call.search),
		r.route("GET", root+"/config/beta", call.beta),
		r.route("DELETE", root+"/config/beta", call.stopBeta),
		r.route("GET", root+"/config/listener", call.listenersOfKey),
		r.upload(root+"/config/import", archive.MaxSize, call.importArchive),
		r.route("POST", root+"/config/clone", call.clone),
	)
}

func (r routes) admin() []httpd.Route {
	return append(r.sinceV3("/v3/admin/cs"),
		r.route("DELETE", "/v3/admin/cs/config/batch", call.deleteIDs),
		r.route("PUT", "/v3/admin/cs/config/metadata", call.updateMetadata),
		r.route("GET", "/v3/admin/cs/config/gray", call.gray),
		r.publish("/v3/admin/cs/config/gray", call.publishGray),
		r.route("DELETE", "/v3/admin/cs/config/gray", call.stopGray),
		r.route("GET", "/v3/admin/cs/listener", call.listenersAtAddress),
		r.route("GET", "/v3/admin/cs/config/export", call.export),
		r.operation("POST", "/v3/admin/cs/ops/localCache", call.reload),
		r.operation("PUT", "/v3/admin/cs/ops/log", call.setLogLevel),
		r.operation("GET", "/v3/admin/cs/metrics/ip", call.clientCaches),
	)
}

func (r routes) console() []httpd.Route {
	return append(r.sinceV3("/v3/console/cs"),
		r.route("DELETE", "/v3/console/cs/config/batchDelete", call.deleteIDs),
		r.route("GET", "/v3/console/cs/config/listener/ip", call.listenersAtAddress),
		r.route("GET", "/v3/console/cs/config/export2", call.export),
		r.route("GET", "/v3/console/cs/config/searchDetail", call.search),
	)
}

// route returns a route that requires a login. Its handler checks the permission for each key.
func (r routes) route(method, path string, handle func(call) error) httpd.Route {
	action := httpd.Write
	if method == "GET" {
		action = httpd.Read
	}
	return httpd.Route{Methods: []string{method}, Path: path, Resource: httpd.LoggedIn, Action: action, Handler: func(x *httpd.Exchange) {
		c := call{r.api, r.dialect, x}
		if err := handle(c); err != nil {
			c.fail(err)
		}
	}}
}

// operation returns a route that requires the permission to operate the server.
func (r routes) operation(method, path string, handle func(call) error) httpd.Route {
	route := r.route(method, path, handle)
	route.Resource = resourceOps
	return route
}

// formSlack is the room for the fields of a form besides its content or file, in bytes.
const formSlack = 1 << 20

// upload returns a route for a form with a content or file of up to size bytes.
func (r routes) upload(path string, size int, handle func(call) error) httpd.Route {
	route := r.route("POST", path, handle)
	route.MaxFormBytes = size + formSlack
	return route
}

// publish returns a route for a form with the largest content.
func (r routes) publish(path string, handle func(call) error) httpd.Route {
	return r.upload(path, r.maxEncodedContent(), handle)
}

// maxEncodedContent allows for a content in which each byte is sent as %XX.
func (r routes) maxEncodedContent() int { return 3 * int(r.api.Store.Config().MaxContent) }

// In v1, parameters select the call.

// withLogin makes a call that is for people, although it shares its route with a call of SDKs.
func (c call) withLogin(handle func(call) error) error {
	if c.x.Caller().IsAnonymous() && !c.x.Require(auth.Read, auth.Resource{Kind: auth.KindAdmin}) {
		return errAnswered
	}
	return handle(c)
}

func (c call) getV1() error {
	switch {
	case c.param("show") == "all":
		return c.withLogin(call.details)
	case c.param("search") == "accurate", c.param("search") == "blur":
		return c.withLogin(call.search)
	case c.param("beta") == "true":
		return c.withLogin(call.beta)
	case c.param("export") == "true", c.param("exportV2") == "true":
		return c.withLogin(call.export)
	}
	return c.read()
}

func (c call) postV1() error {
	switch {
	case c.param("import") == "true":
		return c.withLogin(call.importArchive)
	case c.param("clone") == "true":
		return c.withLogin(call.clone)
	}
	return c.publish()
}

func (c call) deleteV1() error {
	switch {
	case c.param("delType") == "ids":
		return c.withLogin(call.deleteIDs)
	case c.param("beta") == "true":
		return c.withLogin(call.stopBeta)
	}
	return c.remove()
}

func (c call) historyV1() error {
	if c.param("search") == "accurate" {
		return c.history()
	}
	return c.historyRow()
}
