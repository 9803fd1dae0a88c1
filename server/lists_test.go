package server_test

import (
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/lists"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
	"github.com/rollcall-registry/rollcall/servertest"
)

// TestListRoutesExist checks that a renamed route does not lose its limit.
func TestListRoutesExist(t *testing.T) {
	t.Parallel()
	routes := servertest.New(t).Routes()
	for _, path := range lists.Paths() {
		if !slices.ContainsFunc(routes, func(r httpd.Route) bool { return r.Path == path && r.Action == httpd.Read }) {
			t.Errorf("package lists limits %s, but there is no such route", path)
		}
	}
}
