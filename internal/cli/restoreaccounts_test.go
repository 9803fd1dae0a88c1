package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/confirm"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// TestRestoreAndAccounts checks that a restore asks before it replaces accounts, and that it revives
// neither a deleted token nor a password that its user has changed.
func TestRestoreAndAccounts(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, "the-first-password" })
	dir := t.TempDir()
	first := filepath.Join(dir, "first")
	second := filepath.Join(dir, "second")
	backup := filepath.Join(dir, "backup")
	for _, path := range []string{first, second} {
		if err := os.WriteFile(path, []byte("the-"+filepath.Base(path)+"-password \r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	as := func(user, file string, code int, want string, args ...string) string {
		t.Helper()
		out := run(t, Process{}, append(args, "--server", s.URL(), "--user", user, "--password-file", file)...)
		if out.code != code || !strings.Contains(out.stdout+out.stderr, want) {
			t.Errorf("%v: %+v, want code %d and %q", args, out, code, want)
		}
		return out.stdout
	}
	as("nacos", first, 0, "wrote", "backup", backup)
	as("nacos", first, 0, "restored", "restore", backup)
	token := strings.TrimSpace(as("nacos", first, 0, "rollcall_", "tokens", "add", "ci", "--allow", "r *"))
	as("nacos", first, exitFailed, "replaced-data accounts", "restore", backup)

	as("nacos", first, 0, "added", "users", "add", "alice", "--new-password-file", first)
	as("nacos", first, 0, "wrote", "backup", backup)
	as("nacos", first, 0, "deleted", "tokens", "delete", "ci")
	as("alice", first, 0, "changed", "users", "password", "alice", "--new-password-file", second)
	as("nacos", first, 0, "kept its present users", "restore", backup, "--yes")
	if out := run(t, Process{Environ: []string{"ROLLCALL_TOKEN=" + token}}, "services", "--server", s.URL()); out.code != exitFailed {
		t.Errorf("the deleted token works again: %+v", out)
	}
	as("alice", second, 0, "changed", "users", "password", "alice", "--new-password-file", second)
}

func TestRestoreIsInTheHistory(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t).with("ROLLCALL_NAMESPACE=")
	for _, name := range []string{"changed", "quiet", "deleted"} {
		w.pipe("1", "config publish "+name, exitOK)
	}
	w.run("backup @b", exitOK)
	w.pipe("2", "config publish changed", exitOK)
	w.pipe("2", "config publish new", exitOK)
	w.run("config delete deleted", exitOK)
	w.run("restore --yes @b", exitOK)
	got := w.run("history --json", exitOK, "backup restored", "configurations changed: 3", "restored: version 1 of public/DEFAULT_GROUP/changed",
		"restored: version 1 of public/DEFAULT_GROUP/deleted", "deleted: version 1 of public/DEFAULT_GROUP/new")
	if strings.Count(got.stdout, "DEFAULT_GROUP/quiet") != 1 {
		t.Errorf("the restore names a configuration that it has not changed:\n%s", got.stdout)
	}
}

func TestRestoreSaysThatItUndoesAPromotion(t *testing.T) {
	t.Parallel()
	east := newWorkplace(t)
	west := newWorkplace(t, func(c *server.Config) {
		c.Sites.Name = "west"
		c.Sites.Follow = []string{east.server.URL()}
	})
	east.pipe("1", "config publish a", exitOK)
	waittest.Until(t, "west has a copy", func() bool {
		return run(t, Process{Environ: west.environ}, "config", "get", "a").code == exitOK
	})
	west.run("backup @before", exitOK)
	west.run("sites promote --force", exitOK)
	west.run("backup @after", exitOK)
	if got := west.run("restore --yes @after", exitOK); strings.Contains(got.stdout, "promote") {
		t.Errorf("a backup from after the promotion has a note about it:\n%s", got.stdout)
	}
	west.run("restore --yes @before", exitOK, "follows the primary site main ("+east.server.URL(), "`rollcall sites promote`")
}

func TestRestoreRevivesNothingThatHasEnded(t *testing.T) {
	t.Parallel()
	withLogin := func() *workplace {
		w := newWorkplace(t, func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, "the-first-password" })
		w.write("password", "the-first-password")
		return w.with("ROLLCALL_NAMESPACE=", "ROLLCALL_USER=nacos", "ROLLCALL_PASSWORD_FILE="+filepath.Join(w.dir, "password"))
	}
	w := withLogin()
	for _, user := range []string{"carol", "dave"} {
		w.run("users add "+user+" --new-password-file @password", exitOK)
		w.run("roles add ROLE_ADMIN "+user, exitOK)
	}
	w.pipe("leaked", "config publish old", exitOK)
	w.pipe("mended", "config publish old", exitOK)
	w.pipe("leaked", "config publish served", exitOK)
	w.run("backup @b", exitOK)
	w.pipe("mended", "config publish served", exitOK)
	w.pipe("a mistake", "config publish old", exitOK)
	for _, line := range []string{"users delete carol", "roles delete ROLE_ADMIN dave", "config erase old 1 --yes", "config erase served 1 --yes"} {
		w.run(line, exitOK)
	}
	wantEnded := func() {
		t.Helper()
		w.run("users --user carol", exitFailed)
		w.run("users --user dave", exitFailed)
		w.run("config get old 1", exitFailed, "erased")
		w.run("config get served 1", exitFailed, "erased")
		w.wantContent("old", "mended")
		w.wantContent("served", "mended")
	}
	w.run("restore --yes @b", exitOK, "kept its present users", "public/DEFAULT_GROUP/served was not restored")
	wantEnded()

	other := withLogin()
	other.run("users add erin --new-password-file @password", exitOK)
	other.run("backup "+filepath.Join(w.dir, "foreign"), exitOK)
	var answer opsv1.Restored
	if err := json.Unmarshal([]byte(w.run("restore --yes @foreign --json", exitOK).stdout), &answer); err != nil {
		t.Fatal(err)
	}
	w.run("users", exitOK, "erin")
	w.run("restore --yes @b", exitOK, "were not restored", `user "carol"`, `role "ROLE_ADMIN" of user "dave"`)
	w.run("users --user carol", exitFailed)
	w.run("users --user dave", exitFailed)
	w.run("restore --yes "+answer.Replaced, exitOK)
	if got := w.run("users", exitOK, "dave"); strings.Contains(got.stdout, "erin") {
		t.Errorf("the undo has kept the other server's users:\n%s", got.stdout)
	}
	w.run("restore --yes @b", exitOK)
	wantEnded()
}

func TestRestoreLeavesThePermissionsOfANamespaceOver(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	backup := filepath.Join(t.TempDir(), "backup")
	s.want("backup "+backup, exitOK)
	s.want("namespaces add stage", exitOK)
	s.addUser("ann", "team")
	s.want("permissions add team r stage:*:*", exitOK)
	s.want("permissions add team r planned:*:*", exitOK)
	s.want("restore --yes "+backup, exitOK)
	s.want("namespaces add stage", exitFailed, "left-over-permission team r stage:")
	s.want("namespaces add planned", exitOK)
}

func TestRestoreObjectsToMustRunMarks(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t).with("ROLLCALL_NAMESPACE=")
	w.run("backup @b", exitOK)
	w.run("must-run gateway", exitOK)
	w.run("restore @b", exitFailed, "replaced-data services")
	w.run("restore --yes @b", exitOK)
	w.run("restore @b", exitOK) // the list of marks is now empty
}

func restoreObjections() []objectionCase {
	return []objectionCase{{confirm.ReplacedData, func(t *testing.T) (Process, []string, func()) {
		w := newWorkplace(t).with("ROLLCALL_NAMESPACE=")
		w.run("backup @b", exitOK)
		w.pipe("1", "config publish a", exitOK)
		return Process{Environ: w.environ}, w.words("restore @b"), func() { w.run("register --persistent db 127.0.0.1:1", exitOK) }
	}}}
}
