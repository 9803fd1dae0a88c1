package server

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// inbox has the messages that a target has received.
type inbox struct {
	mu       sync.Mutex
	messages []string
}

func addTarget(t *testing.T, cfg *Config, format string) *inbox {
	in := &inbox{}
	target := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		in.mu.Lock()
		defer in.mu.Unlock()
		in.messages = append(in.messages, string(body))
	}))
	t.Cleanup(target.Close)
	cfg.Notify.Targets = append(cfg.Notify.Targets, NotifyTarget{Format: format, URL: target.URL})
	return in
}

// await waits for a message that has all parts.
func (in *inbox) await(t *testing.T, parts ...string) {
	t.Helper()
	waittest.Until(t, "a message has "+strings.Join(parts, " and "), func() bool {
		in.mu.Lock()
		defer in.mu.Unlock()
		return slices.ContainsFunc(in.messages, func(message string) bool {
			return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(message, part) })
		})
	})
}

func TestRestoreEndsTheAlertsOfALostDirectory(t *testing.T) {
	t.Parallel()
	cfg := aloneWithBackups(t)
	publishAndBackUp(t, cfg, 1)
	pager := addTarget(t, &cfg, "webhook")
	chat := addTarget(t, &cfg, "slack")
	cfg.DataDir = t.TempDir()
	cfg.Restore = cfg.Backups.To
	startAlone(t, cfg)
	chat.await(t, "1 backup restored", "has restored the backup from 2", `\nhttp://`)
	for _, id := range []string{"server-waiting:", "server-holding:data", "backup-conflict:backups"} {
		pager.await(t, "problem.ended", `"problem":"`+id, `"severity":"note"`, "This closes the alert "+id)
	}
}

func TestNextProcessEndsTheAlertAboutAWait(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("make check runs it: a message follows only after several seconds")
	}
	cfg := aloneWithBackups(t)
	cfg.Backups.To = filepath.Join(cfg.Backups.To, "missing")
	chat := addTarget(t, &cfg, "slack")
	isRecorded := func() bool {
		_, err := os.Stat(filepath.Join(cfg.DataDir, announcedFile))
		return err == nil
	}
	m, _ := startAlone(t, cfg)
	waittest.Until(t, "the alert is recorded", isRecorded)
	m.stops[0]()
	cfg.Backups = backups.DefaultConfig()
	startAlone(t, cfg)
	chat.await(t, "Recovered", "The server waits")
	waittest.Until(t, "no later start repeats the all-clear", func() bool { return !isRecorded() })
}

func TestCloneWithNotifyOffHasNoTargets(t *testing.T) {
	t.Parallel()
	cfg := aloneWithBackups(t)
	cfg.Notify.Targets = []NotifyTarget{{Format: "slack", URLFile: filepath.Join(t.TempDir(), "missing")}}
	cfg.Notify.Off = true
	m, _ := startAlone(t, cfg)
	if targets := m.members[0].components.Load().notifier.Stats(); len(targets) > 0 {
		t.Errorf("the server sends to %v", targets)
	}
}
