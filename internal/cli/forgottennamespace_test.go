package cli

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
)

func TestRefusalNamesTheNamespacesOfTheUser(t *testing.T) {
	t.Parallel()
	const password, advice = "the-first-password", "your permissions are in dev; choose a namespace with -n"
	w := newWorkplace(t, func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, password })
	w.write("password", password)
	w.environ = []string{"ROLLCALL_SERVER=" + w.server.URL()}
	const admin, alice = " --user nacos --password-file @password", " --user alice --password-file @password"
	w.run("users add alice --new-password-file @password"+admin, exitOK)
	w.run("roles add testers alice"+admin, exitOK)
	w.run("permissions add testers rw dev:*:*"+admin, exitOK)
	for _, command := range []string{
		"services", "applications", "instances orders", "why orders", "register orders 10.0.0.7:80",
		"config get a", "config history a", "config publish a @password", "config rollback a",
	} {
		w.run(command+alice, exitFailed, advice)
	}
	wantNoAdvice := func(command string) {
		t.Helper()
		if got := w.run(command+alice, exitFailed); strings.Contains(got.stderr, "choose a namespace") {
			t.Errorf("%s: %s", command, got.stderr)
		}
	}
	wantNoAdvice("members")
	wantNoAdvice("services -n public")
	w.run("permissions add testers r :*:*"+admin, exitOK)
	wantNoAdvice("register orders 10.0.0.7:80")
}
