package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/certs/certstest"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// TestAccountCommands manages users, roles, permissions, tokens and keys as an
// administrator does, and tries them.
func TestAccountCommands(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, "the-first-password" })
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	root := write("root", "the-first-password\n")
	alice := write("alice", "what-alice-chose")
	as := func(user, file string, code int, want string, args ...string) string {
		t.Helper()
		args = append(args, "--server", s.URL(), "--user", user, "--password-file", file)
		out := run(t, Process{}, args...)
		if out.code != code || !strings.Contains(out.stdout+out.stderr, want) {
			t.Errorf("%v: code %d, %s%s, want %d and %q", args, out.code, out.stdout, out.stderr, code, want)
		}
		return out.stdout
	}
	as("nacos", root, 0, "added user alice", "users", "add", "alice", "--new-password-file", alice)
	as("nacos", root, 1, "exists already", "users", "add", "alice", "--new-password-file", alice)
	as("nacos", root, 0, "gave alice the role dev", "roles", "add", "dev", "alice")
	as("nacos", root, 0, "allowed dev r on public:*:*", "permissions", "add", "dev", "r", "public:*:*")
	as("nacos", root, 1, "it must look like", "permissions", "add", "dev", "r", "orders")
	as("nacos", root, 0, "dev", "users")
	as("nacos", root, 0, "public:*:*", "permissions")
	as("alice", alice, 0, "", "services")
	as("alice", alice, 1, "", "users")
	as("alice", alice, 1, `user "alice" has no permission "w" on public:DEFAULT_GROUP:naming/orders`, "register", "orders", "10.0.0.7:80")
	as("nacos", root, 0, "allowed dev rw on dev:*:*", "permissions", "add", "dev", "rw", "dev:*:*")
	as("alice", alice, 0, "registered", "register", "orders", "10.0.0.7:80", "--namespace", "dev")
	for _, command := range []string{"clients", "calls"} {
		as("alice", alice, 0, "", command, "--namespace", "dev")
		as("alice", alice, 0, "", command)
		as("alice", alice, 1, "no permission", command, "--namespace", "other")
	}
	grpc := Process{GRPCPort: portOf(s)}
	for _, tt := range []struct{ args, want string }{
		{"register orders 10.0.0.7:80 --beat", `refuses to register: user "alice" has no permission "w" on public:DEFAULT_GROUP:naming/orders; an administrator`},
		{"watch billing@@orders --namespace other", `refuses to watch: user "alice" has no permission "r" on other:billing:naming/orders; an administrator`},
		{"services --namespace other", `"r" on other:DEFAULT_GROUP:naming/*; an administrator can grant the permission to a role of that user: rollcall permissions add ROLE r 'other:DEFAULT_GROUP:naming/*'`},
	} {
		args := append(strings.Fields(tt.args), "--via", "grpc", "--server", s.URL(), "--user", "alice", "--password-file", alice)
		if got := run(t, grpc, args...); got.code != exitFailed || !strings.Contains(got.stderr, tt.want) {
			t.Errorf("%s: %+v, want %q", tt.args, got, tt.want)
		}
	}
	drained := run(t, Process{}, "drain", "orders", "10.0.0.7:80", "--namespace", "dev", "--wait", "0s",
		"--server", s.URL(), "--user", "alice", "--password-file", alice)
	if drained.code != 0 || !strings.Contains(drained.stderr, "to end the drain") || !strings.Contains(drained.stderr, " --namespace dev orders 10.0.0.7:80\n") {
		t.Errorf("a user of one namespace drains: code %d, %s", drained.code, drained.stderr)
	}

	token := strings.TrimSpace(as("nacos", root, 0, "rollcall_", "tokens", "add", "ci", "--allow", "r dev:*:*", "--ttl", "30d"))
	if listed := as("nacos", root, 0, "r dev:*:*", "tokens"); strings.Contains(listed, token) {
		t.Errorf("the list shows the token:\n%s", listed)
	}
	for name, process := range map[string]Process{
		"token":      {Environ: []string{"ROLLCALL_TOKEN=" + token}},
		"token file": {Environ: []string{"ROLLCALL_TOKEN_FILE=" + write("token", token+"\n")}},
	} {
		if out := run(t, process, "services", "--server", s.URL(), "--namespace", "dev"); out.code != 0 {
			t.Errorf("list services with a %s: code %d, %s", name, out.code, out.stderr)
		}
		if out := run(t, process, "services", "--server", s.URL()); out.code != 1 || !strings.Contains(out.stderr, "no permission") {
			t.Errorf("list those of another namespace with a %s: code %d, %s", name, out.code, out.stderr)
		}
	}
	as("nacos", root, 0, "secretKey=", "keys", "add", "alice")
	as("nacos", root, 0, "alice", "keys")
	as("nacos", root, 0, "renewed", "keys", "rotate")
	certificate, _ := certstest.NewAuthority(t).Issue(t, 1, time.Now().Add(time.Hour)).Write(t, dir)
	as("nacos", root, 0, "CN=a test is assigned to alice", "certificates", "add", certificate, "alice")
	as("nacos", root, 1, "contains no PEM certificate", "certificates", "add", root, "alice")
	as("nacos", root, 0, "CN=a test", "certificates")
	as("nacos", root, 0, "is no longer assigned to a user", "certificates", "delete", "CN=a test")
	as("nacos", root, 0, "deleted token ci", "tokens", "delete", "ci")
	as("nacos", root, 0, "changed the password", "users", "password", "alice", "--new-password-file", root)
	as("alice", alice, 1, "", "services")
	as("nacos", root, 0, "ended the sessions", "users", "logout", "alice")
	as("nacos", root, 0, "deleted user alice", "users", "delete", "alice")
	as("nacos", root, 1, "only administrator", "users", "delete", "nacos")
}
