package ops_test

import (
	"log/slog"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/ops"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// TestAccess checks the permissions that the routes declare. Their handlers do not run, so it leaves
// out those that ask for a permission themselves.
func TestAccess(t *testing.T) {
	var routes []httpd.Route
	for _, route := range ops.New(ops.Config{Log: slog.New(slog.DiscardHandler)}).Routes() {
		if route.Resource != httpd.LoggedIn {
			route.Handler = (*httpd.Exchange).OK
			routes = append(routes, route)
		}
	}
	httpapitest.CheckAccess(t, nil, routes)
}
