package v3

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern/moderntest"
)

func TestNamespaceRefusals(t *testing.T) {
	s := moderntest.New(t, newAPI).Start(t)
	const admin, console = "/v3/admin/core/namespace", "/v3/console/core/namespace"
	long := strings.Repeat("a", 129)
	for _, tt := range []struct{ path, form, want string }{
		// The check of names reads namespaceId, but the namespace gets the other ID.
		{console, "namespaceId=ok&customNamespaceId=x/y&namespaceName=n", "namespaceId [x/y] mismatch the pattern"},
		{admin, "namespaceId=ok&namespaceName=" + long, "Param 'namespaceName' is illegal, it has 129"},
		// Of several faults, the description comes first, then the ID, then the name.
		{admin, "namespaceId=x/y&namespaceName=a@b&namespaceDesc=" + long + long, "Param 'namespaceDesc' is illegal, it has 258"},
		{admin, "namespaceName=a@b&namespaceId=" + long, "too long namespaceId, over 128"},
		{admin, "namespaceId=public&namespaceName=a@b", "namespaceName [a@b] contains illegal char"},
	} {
		got := s.Call(t, "POST", tt.path, tt.form)
		if got.Status != 400 || !strings.Contains(got.Body, tt.want) {
			t.Errorf("%.60s: got %d %s, want 400 with %q", tt.form, got.Status, got.Body, tt.want)
		}
	}
}
