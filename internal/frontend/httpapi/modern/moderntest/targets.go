package moderntest

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Targets checks for which part of the registry each call needs a permission. That is the
// service in the request, except for the paths in lists.
func Targets(t *testing.T, newAPI func(modern.Deps) API, lists map[string]auth.Resource) {
	s := New(t, newAPI).Start(t)
	for _, r := range s.routes {
		if r.Resource != httpd.Naming {
			continue
		}
		want, ok := lists[r.Path]
		if !ok {
			want = auth.Resource{Namespace: "dev", Group: "g", Name: "orders"}
		}
		for _, query := range []string{
			"namespaceId=dev&serviceName=orders&groupName=g", "namespaceId=dev&serviceName=g@@orders&groupName=g",
		} {
			s.asked = nil
			s.Call(t, r.Methods[0], r.Path, query)
			if len(s.asked) != 1 || s.asked[0].Resource != want {
				t.Errorf("%s %s?%s: asked for %+v, want %+v", r.Methods[0], r.Path, query, s.asked, want)
			}
		}
	}
}

// Access checks who may use each route; see [httpapitest.CheckAccess].
func Access(t *testing.T, newAPI func(modern.Deps) API) {
	var api API
	s := New(t, func(d modern.Deps) API {
		api = newAPI(d)
		return api
	})
	httpapitest.CheckAccess(t, s.groups, api.Routes())
}

// Client checks the requests of a client; see [httpapitest.Client.Check].
func Client(t *testing.T, newAPI func(modern.Deps) API, c httpapitest.Client) {
	var events httpapitest.Events
	s := New(t, newAPI, &events)
	c.Check(t, s.Core, &events, s.groups, s.routes)
}

// Descriptions checks who sees the descriptions of namespaces; see [httpapitest.CheckDescriptions].
func Descriptions(t *testing.T, newAPI func(modern.Deps) API, target string) {
	s := New(t, newAPI)
	httpapitest.CheckDescriptions(t, s.Core, s.groups, s.routes, target)
}
