package cli

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/tools/admin"
	"github.com/rollcall-registry/rollcall/servertest"
)

// TestImportGoesOn checks that a service with a name that only v1 accepts does not end an import.
func TestImportGoesOn(t *testing.T) {
	t.Parallel()
	from, to := servertest.New(t, servertest.WithNacosGeneration(1)), servertest.New(t, servertest.WithNacosGeneration(1))
	for _, name := range []string{"a@@first", "g@@e@@f", "z@@last"} {
		post(t, from, "/nacos/v1/ns/instance", url.Values{"serviceName": {name}, "ip": {"127.0.0.1"}, "port": {"21999"}, "ephemeral": {"false"}})
	}
	post(t, from, "/nacos/v1/ns/service", url.Values{"groupName": {"h@"}, "serviceName": {"odd"}})
	got := run(t, Process{}, "import", "--from", from.Addr(), "--server", to.Addr(), "--via", "http")
	if got.code != exitFailed || !strings.Contains(got.stdout, "2 instances") || !strings.Contains(got.stderr, "public/g/e") {
		t.Errorf("import: %+v, want a summary, and a failure that names the service", got)
	}
	if !strings.Contains(got.stderr, "public/h@/odd") {
		t.Errorf("import: %+v, want the service of group h@ named", got)
	}
}

// TestDescriptionIsKept checks the commands that need the description of a namespace, which the
// list of 1.x does not have.
func TestDescriptionIsKept(t *testing.T) {
	t.Parallel()
	from, to := servertest.New(t), servertest.New(t)
	post(t, from, admin.NamespacesV1, url.Values{"customNamespaceId": {"dev"}, "namespaceName": {"d"}, "namespaceDesc": {"for trials"}})
	for _, step := range []struct {
		server *servertest.Server
		args   string
	}{
		{to, "import --via http --from " + from.Addr()},
		{from, "namespaces rename dev --name z"},
	} {
		if got := run(t, Process{}, append(strings.Fields(step.args), "-s", step.server.Addr())...); got.code != exitOK {
			t.Fatalf("%s: %+v", step.args, got)
		}
		resp, err := http.Get(step.server.URL() + admin.NamespacesV1 + "?show=all&namespaceId=dev")
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || !strings.Contains(string(body), "for trials") {
			t.Errorf("after %s: %s, %v; want the description", step.args, body, err)
		}
	}
}
