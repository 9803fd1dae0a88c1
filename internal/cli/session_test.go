package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

const testPassword = "the-first-password"

func withLogin(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, testPassword }

func passwordFile(t *testing.T, password string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(path, []byte(password), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestSession(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withLogin)
	home := t.TempDir()
	right := passwordFile(t, testPassword)
	wrong := passwordFile(t, "another")
	environ := []string{"HOME=" + home, "ROLLCALL_SERVER=" + s.URL()}
	runSteps(t, environ,
		step{"status", exitFailed, "or run `rollcall login`"},
		step{"ready --user nacos --password-file " + wrong, exitOK, "is ready"},
		step{"login", exitUsage, "the user is missing"},
		step{"login nacos", exitFailed, "pass the password with --password-file"},
		step{"login nacos --password-file " + wrong, exitFailed, "check the user name and the password"},
		step{"login nacos --password-file " + right, exitOK, "logged in to " + s.URL() + " as nacos until "},
		step{"status", exitOK, "nacos, administrator"},
		step{"services --user nacos", exitOK, "no services"},
		step{"services --user bob", exitUsage, "the password of bob is missing"},
		step{"users add bob --new-password-file " + right, exitOK, "added"},
		step{"roles add dev bob", exitOK, "gave"},
		step{"permissions add dev rw prod:*:*", exitOK, `warning: there is no namespace with the ID "prod"`},
	)
	path := filepath.Join(home, ".config", "rollcall", "sessions.json")
	text, err := os.ReadFile(path)
	if info, _ := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 || strings.Contains(string(text), testPassword) {
		t.Errorf("got %v, %v, %s; want a file with mode 0600 and without the password", info, err, text)
	}

	other := newFakeServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Error("the session was sent to another server")
		}
		http.NotFound(w, r)
	}))
	t.Cleanup(other.Close)
	runSteps(t, environ,
		step{"users -s " + other.URL + "," + s.URL(), exitFailed, "404"},
		step{"login bob --password-file " + right, exitOK, "as bob"},
		step{"register -n prod orders 127.0.0.1:80", exitOK, "registered"},
		step{"disable -n prod orders 127.0.0.1:81", exitFailed, "there is no instance"},
		step{"drain -n prod --wait 0s orders 127.0.0.1:80", exitOK, "drained"},
		step{"status", exitOK, "bob, with permissions in prod"},
		step{"status -n prod", exitOK, "1 in prod"},
		step{"history --kind access-refused --actor bob --user nacos --password-file " + right, exitOK, "no events match"},
		step{"users logout bob --user nacos --password-file " + right, exitOK, "ended"},
		step{"status", exitFailed, "the session of bob has ended; run `rollcall login`"},
		step{"services -n prod", exitFailed, "the session of bob has ended"},
		step{"logout", exitOK, "logged bob out"},
		step{"logout", exitOK, "there is no session"},
		step{"login -s " + servertest.New(t).URL(), exitOK, "requires no login"},
	)
}
