package cli

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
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

func TestRepeatedImportKeepsDeletionsAndRegistrations(t *testing.T) {
	t.Parallel()
	from, to := servertest.New(t), servertest.New(t)
	target := &importTarget{t, []string{"--server", to.Addr()}, "import --from " + from.Addr()}
	register := func(s *servertest.Server, port, weight string) {
		post(t, s, "/nacos/v1/ns/instance", url.Values{"serviceName": {"db"}, "ip": {"127.0.0.1"}, "port": {port}, "weight": {weight}, "ephemeral": {"false"}})
	}
	register(from, "21001", "1")
	register(from, "21002", "1")
	post(t, from, "/nacos/v1/ns/service", url.Values{"serviceName": {"retired"}})
	post(t, from, admin.NamespacesV1, url.Values{"customNamespaceId": {"old"}, "namespaceName": {"old"}})
	target.want(target.from, exitOK, "1 namespace", "2 services", "2 instances")

	target.want("deregister db 127.0.0.1:21001", exitOK)
	register(to, "21002", "5")
	target.want("services delete retired", exitOK)
	target.want("namespaces delete old", exitOK)
	register(from, "21003", "1")
	post(t, from, "/nacos/v1/ns/service", url.Values{"serviceName": {"late"}, "namespaceId": {"old"}})
	for _, mode := range []string{" --dry-run", ""} {
		target.want(target.from+mode, exitFailed, "1 instance", "21001/DEFAULT", "weight is 5 instead of 1", "retired", "--overwrite-only namespaces")
	}
	target.want(target.from+" --overwrite-only namespaces,services", exitOK, "1 namespace", "2 services", "2 instances")
	target.want(target.from, exitOK, "imported nothing")
}

// The history of the target has room for one version, so a deleted configuration leaves it at once.
func TestImportKeepsADeletionThatHasLeftTheHistory(t *testing.T) {
	t.Parallel()
	from := servertest.New(t)
	w := newWorkplace(t, func(c *server.Config) { c.Configs.HistorySize = 1 }).with("ROLLCALL_NAMESPACE=")
	publish := func(dataID string) {
		post(t, from, "/nacos/v1/cs/configs", url.Values{"group": {"g"}, "dataId": {dataID}, "content": {"x"}})
	}
	publish("secret")
	command := "import --from " + from.Addr()
	w.run(command, exitOK, "1 configuration")
	w.run("config delete g/secret", exitOK)
	waittest.Until(t, "the history has lost the deletion", func() bool { return !strings.Contains(w.run("config list --deleted", exitOK).stdout, "secret") })
	publish("new")
	w.run(command, exitFailed, "imported 1 configuration", "g/secret", "was deleted")
	w.run(command+" --overwrite-only configs", exitOK, "1 configuration")
}

// A backup has no history.
func TestImportAfterARestoreKnowsTheDeletions(t *testing.T) {
	t.Parallel()
	from, lost := servertest.New(t), newWorkplace(t).with("ROLLCALL_NAMESPACE=")
	register := func(port string) {
		post(t, from, "/nacos/v1/ns/instance", url.Values{"serviceName": {"db"}, "ip": {"127.0.0.1"}, "port": {port}, "ephemeral": {"false"}})
	}
	register("21001")
	post(t, from, "/nacos/v1/ns/service", url.Values{"serviceName": {"retired"}})
	post(t, from, admin.NamespacesV1, url.Values{"customNamespaceId": {"old"}, "namespaceName": {"old"}})
	command := "import --from " + from.Addr()
	lost.run(command, exitOK, "1 instance")
	lost.run("deregister db 127.0.0.1:21001", exitOK)
	lost.run("services delete retired", exitOK)
	lost.run("namespaces delete old", exitOK)
	register("21002")
	lost.run("backup @backup", exitOK)
	backup := lost.words("@backup")[0]

	atStart := newWorkplace(t, func(c *server.Config) { c.Restore = backup }).with("ROLLCALL_NAMESPACE=")
	running := newWorkplace(t).with("ROLLCALL_NAMESPACE=")
	running.run("restore --yes "+backup, exitOK)
	for _, w := range []*workplace{atStart, running} {
		w.run(command, exitFailed, "imported 1 instance", "21001/DEFAULT", "was deleted", "retired", "--overwrite-only namespaces")
		w.run(command+" --overwrite-only services,namespaces", exitOK, "1 namespace", "1 instance")
	}
}
