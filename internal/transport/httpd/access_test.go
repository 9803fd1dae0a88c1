package httpd_test

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// TestAuthorize checks what an Authorizer is asked, and what the handler and the
// caller learn from its answer.
func TestAuthorize(t *testing.T) {
	var asked []auth.Access
	hooks := httpd.Hooks{Authorize: func(x *httpd.Exchange, a auth.Access) (auth.Caller, *httpd.Denial) {
		asked = append(asked, a)
		if x.Header("Authorization") == "" {
			return auth.Caller{}, &httpd.Denial{Status: 403, Reason: "log in first"}
		}
		return auth.Unrestricted("alice"), nil
	}}
	greet := func(x *httpd.Exchange) { x.Text(200, "hello "+x.User()) }
	routes := httpd.WithTarget(func(x *httpd.Exchange) auth.Resource {
		return auth.Resource{Namespace: "public", Name: x.Params().Optional("name", "")}
	},
		httpd.Get("/service", httpd.Naming, greet),
		httpd.Change("PUT", "/switches", "naming/switches", greet),
		httpd.Get("/config", httpd.Configs, greet),
		httpd.Get("/self", httpd.LoggedIn, greet),
		httpd.Get("/open", httpd.Open, greet),
	)
	server := httpapitest.Server(t, httpd.DefaultConfig(), hooks, routes...)
	const login = "Authorization"
	for _, tt := range []struct {
		name    string
		request httpapitest.WireRequest
		status  int
		body    string // part of the answer
		asked   []auth.Access
	}{
		{
			"a service",
			httpapitest.WireRequest{Method: "GET", Target: "/service?name=a", Headers: []string{login, "x"}},
			200, "hello alice",
			[]auth.Access{{Action: httpd.Read, Resource: auth.Resource{Namespace: "public", Name: "a"}}},
		},
		{
			"a service, refused",
			httpapitest.WireRequest{Method: "GET", Target: "/service?name=a"},
			403, `"message":"log in first"`,
			[]auth.Access{{Action: httpd.Read, Resource: auth.Resource{Namespace: "public", Name: "a"}}},
		},
		{
			"no service named",
			httpapitest.WireRequest{Method: "GET", Target: "/service/", Headers: []string{login, "x"}},
			200, "hello alice",
			[]auth.Access{{Action: httpd.Read, Resource: auth.Resource{Namespace: "public"}}},
		},
		{
			"an administrative resource",
			httpapitest.WireRequest{Method: "PUT", Target: "/switches"},
			403, "log in first",
			[]auth.Access{{Action: httpd.Write, Resource: auth.Resource{Kind: auth.KindAdmin}}},
		},
		{
			"a configuration",
			httpapitest.WireRequest{Method: "GET", Target: "/config?name=a", Headers: []string{login, "x"}},
			200, "hello alice",
			[]auth.Access{{Action: httpd.Read, Resource: auth.Resource{Kind: auth.KindConfig, Namespace: "public", Name: "a"}}},
		},
		{"only a login", httpapitest.WireRequest{Method: "GET", Target: "/self"}, 403, "log in first", []auth.Access{{}}},
		{"an open route", httpapitest.WireRequest{Method: "GET", Target: "/open"}, 200, "hello ", nil},
		{"an unknown route", httpapitest.WireRequest{Method: "GET", Target: "/unknown"}, 404, "", nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			asked = nil
			got := httpapitest.Ask(t, server, tt.request)
			if got.Status != tt.status || !strings.Contains(got.Body, tt.body) {
				t.Errorf("got %d %q, want %d with %q", got.Status, got.Body, tt.status, tt.body)
			}
			if len(asked) != len(tt.asked) || len(asked) > 0 && asked[0] != tt.asked[0] {
				t.Errorf("asked for %+v, want %+v", asked, tt.asked)
			}
		})
	}
}
