package server_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// operate makes a call of the operator API, and returns its answer.
func operate(t *testing.T, s *servertest.Server, status int, request, body string) string {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	answer, _ := httpapitest.Send(t, method, s.URL()+"/rollcall/v1"+path, body, "Content-Type", "application/octet-stream")
	if answer.Status != status {
		t.Fatalf("%s: status %d, want %d: %.300s", request, answer.Status, status, answer.Body)
	}
	return answer.Body
}

func wantContent(t *testing.T, s *servertest.Server, want string) {
	t.Helper()
	if got := operate(t, s, 200, "GET /config?dataId=a&raw=true", ""); got != want {
		t.Errorf("content %q, want %q", got, want)
	}
}

func TestBackupWithoutConfigurationsKeepsThem(t *testing.T) {
	t.Parallel()
	s := servertest.New(t)
	backup := operate(t, s, 200, "GET /backup", "")
	operate(t, s, 200, "PUT /config?dataId=a", "1")
	operate(t, s, 200, "POST /restore", backup)
	wantContent(t, s, "1")
	s.Stop(t)
	wantContent(t, servertest.New(t, servertest.WithDataDir(s.DataDir())), "1")
}

func TestRestoreAtStart(t *testing.T) {
	t.Parallel()
	origin := servertest.New(t)
	operate(t, origin, 200, "PUT /config?dataId=a", "1")
	if export := operate(t, origin, 200, "GET /export", ""); !strings.Contains(export, `"dataId":"a"`) {
		t.Errorf("the export lacks the configuration: %s", export)
	}
	backup := operate(t, origin, 200, "GET /backup", "")
	origin.Stop(t)
	dir, file := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "backup")
	save := func(content string) {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	refused := func(dir, file, want string) {
		t.Helper()
		cfg := server.DefaultConfig()
		cfg.Listen, cfg.DataDir, cfg.Restore = []string{"127.0.0.1:0"}, dir, file
		s, err := server.New(cfg, slog.New(slog.DiscardHandler))
		if err == nil {
			err = s.Run(t.Context())
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	refused(dir, file, "no such file")
	save(backup[:len(backup)-1])
	refused(dir, file, "backup")
	refused(dir, "", "was not loaded")
	save(backup)
	refused(origin.DataDir(), file, "has data already")

	options := []servertest.Option{servertest.WithDataDir(dir), func(c *server.Config) { c.Restore = file }}
	s := servertest.New(t, options...)
	wantContent(t, s, "1")
	operate(t, s, 200, "PUT /config?dataId=a", "2")
	s.Stop(t)
	wantContent(t, servertest.New(t, options...), "2")
}
