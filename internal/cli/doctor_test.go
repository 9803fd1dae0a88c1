package cli

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

func TestDoctor(t *testing.T) {
	t.Parallel()
	open := servertest.New(t)
	guarded := servertest.New(t, func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, "nacos" })
	// A server behind a proxy that passes HTTP/1.1 only, with a clock that is wrong.
	odd := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Date", time.Now().Add(-time.Hour).UTC().Format(http.TimeFormat))
		if r.URL.Path != "/readyz" {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	t.Cleanup(odd.Close)
	dir := t.TempDir()
	password := dir + "/password"
	if err := os.WriteFile(password, []byte("nacos\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	wide := t.TempDir()
	if err := os.Chmod(wide, 0o755); err != nil { //nolint:gosec // the fault that is looked for
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name string
		args []string
		code int
		want []string
	}{
		{
			"nothing to do",
			[]string{"--server", open.URL(), "--grpc", open.Addrs().GRPC.String(), "--data-dir", open.DataDir() + "/raft"},
			0,
			[]string{"ok       server", "only this machine can reach", "ok       gRPC port", "ok       HTTP/2", "ok       clock", "ok       data directory"},
		},
		{
			"a weak password",
			[]string{"--server", guarded.URL(), "--grpc", "off", "--user", "nacos", "--password-file", password},
			1,
			[]string{"clients have to log in", "action   password: that of nacos is weak", "rollcall users password nacos", "ok       signing key"},
		},
		{
			"nobody logged in",
			[]string{"--server", guarded.URL(), "--grpc", "off"},
			0,
			[]string{"clients have to log in", "unknown  password: not examined, nor are keys and tokens; log in"},
		},
		{
			"a wrong token",
			[]string{"--server", guarded.URL(), "--grpc", "off", "--token-file", password},
			1,
			[]string{"clients have to log in", "action   token: ", "is not valid", "rollcall tokens"},
		},
		{
			"a wrong password",
			[]string{"--server", guarded.URL(), "--grpc", "off", "--user", "alice", "--password-file", password},
			1,
			[]string{"action   password: log in as alice: ", "wrong password"},
		},
		{
			"a proxy and a clock",
			[]string{"--server", odd.URL, "--grpc", "off"},
			1,
			[]string{"action   HTTP/2", "action   clock", "by 1h0m"},
		},
		{"an open directory", []string{"--server", open.URL(), "--grpc", "off", "--data-dir", wide}, 1, []string{"action   data directory", "chmod -R go-rwx"}},
		{"JSON", []string{"--server", odd.URL, "--grpc", "off", "--json"}, 1, []string{`"check": "HTTP/2"`, `"result": "action"`, `"advice":`}},
	} {
		out := run(t, Process{}, append([]string{"doctor"}, tt.args...)...)
		if out.code != tt.code {
			t.Errorf("%s: code %d, want %d\n%s%s", tt.name, out.code, tt.code, out.stdout, out.stderr)
		}
		for _, text := range tt.want {
			if !strings.Contains(out.stdout, text) {
				t.Errorf("%s: no %q in\n%s%s", tt.name, text, out.stdout, out.stderr)
			}
		}
	}
}

// TestDoctorOfStartingServer checks that the closed gRPC port of a server that is not ready is not
// blamed on a firewall.
func TestDoctorOfStartingServer(t *testing.T) {
	t.Parallel()
	starting := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "waiting for its cluster", http.StatusServiceUnavailable)
	}))
	t.Cleanup(starting.Close)
	out := run(t, Process{}, "doctor", "--server", starting.URL, "--grpc", starting.Listener.Addr().String())
	if out.code != 1 || !strings.Contains(out.stdout, "waiting for its cluster") || strings.Count(out.stdout, "action  ") != 1 {
		t.Errorf("code %d, want 1 and a single finding:\n%s%s", out.code, out.stdout, out.stderr)
	}
}
