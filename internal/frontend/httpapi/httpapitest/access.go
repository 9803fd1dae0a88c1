package httpapitest

import (
	"log/slog"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// AccessOf returns the permission that a request needs. The request is refused, so its
// handler does not run.
func AccessOf(t *testing.T, groups []httpd.Group, routes []httpd.Route, method, target string, headers ...string) (asked auth.Access) {
	t.Helper()
	hooks := httpd.Hooks{Authorize: func(_ *httpd.Exchange, a auth.Access) (auth.Caller, *httpd.Denial) {
		asked = a
		return auth.Caller{}, &httpd.Denial{Status: 403, Reason: "refused by the test"}
	}}
	router, err := httpd.NewRouter("/nacos", hooks, groups, routes)
	if err != nil {
		t.Fatal(err)
	}
	server, err := httpd.New(httpd.DefaultConfig(), httpd.DefaultConfig().OwnBudget(), router, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if got := Ask(t, server, WireRequest{Method: method, Target: target, Headers: headers}); got.Status != 403 {
		t.Fatalf("%s %s was answered %d without asking for a permission", method, target, got.Status)
	}
	return asked
}
