package cli

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/rollcall-registry/rollcall/server"
)

func TestBackupByHandUsesTheKeyOfTheServer(t *testing.T) {
	t.Parallel()
	identity, err := age.GenerateX25519Identity() //nolint:staticcheck // users have such keys
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	w := newWorkplace(t, func(c *server.Config) {
		c.Backups.To, c.Backups.Recipients = folder, []string{identity.Recipient().String()}
	})
	w.write("key", identity.String())
	w.pipe("a: hunter2", "config publish a.yaml", exitOK)
	w.run("backup @file", exitOK, "encrypting for the server's backup-recipient")
	w.run("restore --yes @file", exitFailed, "is encrypted")
	w.run("restore --yes @file --identity @key", exitOK, "restored the backup")
	for line, isPlain := range map[string]bool{"backup -": false, "backup --unencrypted -": true} {
		if got := w.run(line, exitOK); strings.Contains(got.stdout, "hunter2") != isPlain {
			t.Errorf("%s: got %.80q", line, got.stdout)
		}
	}
	other := w.newKey("other")
	w.run("backup @file --recipient "+other, exitOK)
	w.run("restore --yes @file --identity @key", exitFailed, "was not encrypted for a key")
	w.run("backup @file --unencrypted --recipient "+other, exitUsage, "cannot be combined")

	withoutKey := newWorkplace(t)
	withoutKey.run("backup @file.age", exitUsage, "would not be encrypted")
	withoutKey.run("backup @file", exitOK, "wrote")
	withoutKey.run("restore --yes @file", exitOK, "restored the backup")
}

// newLoggedInWorkplace returns a workplace whose commands log in as the administrator.
func newLoggedInWorkplace(t *testing.T) *workplace {
	t.Helper()
	const password = "plum tree in winter"
	w := newWorkplace(t, func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, password })
	w.write("password", password)
	return w.with("ROLLCALL_USER=nacos", "ROLLCALL_PASSWORD_FILE="+filepath.Join(w.dir, "password"))
}

func TestRedirectedSecretsArePrivate(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no such modes")
	}
	w := newLoggedInWorkplace(t)
	for _, tt := range []struct {
		line, before string
		want         os.FileMode
	}{
		{"backup -", "", 0o600},
		{"export", "", 0o600},
		{"keys add nacos", "", 0o600},
		{"tokens add ci --allow r~*", "", 0o600},
		{"keys add nacos", "a shared file", 0o644},
		{"users", "", 0o644},
	} {
		file, err := os.Create(filepath.Join(t.TempDir(), "output"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = file.Close() })
		if _, err := file.WriteString(tt.before); err != nil || file.Chmod(0o644) != nil {
			t.Fatalf("prepare the file: %v", err)
		}
		args := strings.Fields(tt.line)
		args[len(args)-1] = strings.ReplaceAll(args[len(args)-1], "~", " ")
		args = append(args, "-s", w.server.URL(), "--user", "nacos", "--password-file", filepath.Join(w.dir, "password"))
		var stderr bytes.Buffer
		code := Run(t.Context(), Process{Args: args, Stdout: file, Stderr: &stderr, SDKTimeout: patience})
		info, err := file.Stat()
		if err != nil {
			t.Fatal(err)
		}
		if code != exitOK || info.Mode().Perm() != tt.want || strings.Contains(stderr.String(), "chmod 600") != (tt.before != "") {
			t.Errorf("%s: exit code %d, mode %v and %q, want mode %v", tt.line, code, info.Mode(), &stderr, tt.want)
		}
	}
}

func TestDisplayNamesCauseNoRefusal(t *testing.T) {
	t.Parallel()
	w := newLoggedInWorkplace(t)
	w.run("namespaces add p1 --name Production", exitOK)
	w.pipe("a: 1", "config publish -n Production a.yaml", exitOK)
	w.run("config get -n p1 a.yaml", exitOK, "a: 1")
	if got := w.run("history -n *", exitOK); strings.Contains(got.stdout, "refused") {
		t.Errorf("the history is %s", got.stdout)
	}

	logins := make(chan struct{}, 10)
	refusing := newFakeServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/login") {
			logins <- struct{}{}
		}
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(refusing.Close)
	w.run("services -n Production -s "+refusing.URL, exitFailed, "check the user name and the password")
	if len(logins) != 1 {
		t.Errorf("a wrong password was tried %d times", len(logins))
	}
}
