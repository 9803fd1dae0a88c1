package v1

import "github.com/rollcall-registry/rollcall/internal/transport/httpd"

// peerRoutes returns the calls that servers of a Nacos 1.x cluster make to each other.
// Rollcall does not use them. Its answers make a Nacos server stop calling.
func (a *API) peerRoutes() []httpd.Route {
	const distro = "/v1/ns/distro"
	routes := []httpd.Route{
		httpd.Get(distro+"/datum", httpd.Open, a.peerOnly),
		httpd.Change("PUT", distro+"/datum", httpd.Open, a.peerOnly),
		httpd.Change("PUT", distro+"/checksum", httpd.Open, a.distroChecksum),
		httpd.Get(distro+"/datums", httpd.Open, a.distroSnapshot),
	}
	for _, r := range []struct{ method, path string }{
		{"POST", "/vote"},
		{"POST", "/beat"},
		{"GET", "/peer"},
		{"GET", "/state"},
		{"GET", "/leader"},
		{"GET", "/listeners"},
		{"PUT", "/datum/reload"},
		{"POST", "/datum/commit"},
		{"DELETE", "/datum/commit"},
		{"GET", "/datum"},
		{"POST", "/datum"},
		{"DELETE", "/datum"},
	} {
		route := httpd.Change(r.method, "/v1/ns/raft"+r.path, httpd.Open, a.oldRaft)
		if r.method == "GET" {
			route.Action = httpd.Read
		}
		routes = append(routes, route)
	}
	return routes
}

// oldRaft answers the Raft calls of releases before 1.4 as 1.4.8 does once all servers
// are upgraded.
func (a *API) oldRaft(x *httpd.Exchange) { x.Caused(500, "old raft protocol already stop") }

// peerOnly refuses a call that is only for members of a Nacos cluster.
func (a *API) peerOnly(x *httpd.Exchange) {
	x.Caused(500, "this server is not a member of a Nacos cluster")
}

func (a *API) distroChecksum(x *httpd.Exchange) {
	if _, err := x.Params().Bound("source"); err != nil {
		a.fail(x, err)
		return
	}
	a.peerOnly(x)
}

// distroSnapshot answers GET /distro/datums with empty data.
func (a *API) distroSnapshot(x *httpd.Exchange) { x.Answer(200, "application/octet-stream", nil) }
