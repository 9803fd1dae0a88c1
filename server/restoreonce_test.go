package server

import (
	"context"
	"log/slog"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// startEmpty starts and stops a server with a new directory. It returns the number of its configurations.
func startEmpty(t *testing.T, cfg Config) (configs int, err error) {
	t.Helper()
	cfg.DataDir = t.TempDir()
	s, err := New(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	select {
	case err := <-done:
		return 0, err
	case <-s.Ready():
	}
	configs = s.components.Load().configState.Usage().Configs
	cancel()
	return configs, <-done
}

func TestForgottenChoiceOfBackupCountsOnce(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{"restore-time", "file"} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			cfg := aloneWithBackups(t)
			publishAndBackUp(t, cfg, 1)
			files, _ := filepath.Glob(filepath.Join(cfg.Backups.To, "*.backup"))
			cfg.Restore = files[len(files)-1]
			if setting == "restore-time" {
				cfg.Restore = cfg.Backups.To
				cfg.RestoreOptions.Time = time.Now().Format(time.RFC3339Nano)
			}
			cfg.DataDir = t.TempDir()
			publishAndBackUp(t, cfg, 2)
			m, _ := startAlone(t, cfg) // a restart ignores the settings
			m.publishAndBackUp(0, "b", 3)
			line := read[opsv1.BackupStatus](m, 0, "/rollcall/v1/backups/status").Last.Cluster
			m.stops[0]()

			configs, err := startEmpty(t, cfg)
			if err == nil || !strings.Contains(err.Error(), "remove --restore-time") || !strings.Contains(err.Error(), "--start-empty "+line) {
				t.Fatalf("the second restore has %d configurations and the error %v, want a refusal with both ways out", configs, err)
			}
			for _, tt := range []struct {
				name    string
				change  func(*Config)
				configs int
			}{
				{"a drill", func(c *Config) { c.Backups.To = "" }, 1},
				{"the newest backup", func(c *Config) { c.Restore, c.RestoreOptions = c.Backups.To, RestoreConfig{} }, 3},
				{"the same backup on purpose", func(c *Config) { c.StartEmpty = []string{line} }, 1},
			} {
				changed := cfg
				tt.change(&changed)
				if got, err := startEmpty(t, changed); got != tt.configs || err != nil {
					t.Errorf("%s: got %d configurations and %v, want %d", tt.name, got, err, tt.configs)
				}
			}
		})
	}
}

func TestRestoreMayBeRepeatedUntilSomethingChanges(t *testing.T) {
	t.Parallel()
	cfg := aloneWithBackups(t)
	publishAndBackUp(t, cfg, 1)
	files, _ := filepath.Glob(filepath.Join(cfg.Backups.To, "*.backup"))
	cfg.Restore = files[len(files)-1]
	for round := range 2 {
		cfg.DataDir = t.TempDir()
		m, _ := startAlone(t, cfg)
		waittest.Until(t, "the restored data has a backup", func() bool {
			return read[opsv1.BackupStatus](m, 0, "/rollcall/v1/backups/status").Last != nil
		})
		changes := round == 1
		if changes {
			m.publishAndBackUp(0, "b", 2)
		}
		m.stops[0]()
		_, err := startEmpty(t, cfg)
		if (err != nil) != changes || changes && !strings.Contains(err.Error(), "was restored before") {
			t.Fatalf("got %v, want a refusal: %t", err, changes)
		}
	}
}

// The line that began with the restore may no longer be the one to keep.
func TestRefusedRestoreAdvisesNoReplacedLine(t *testing.T) {
	t.Parallel()
	cfg := aloneWithBackups(t)
	publishAndBackUp(t, cfg, 1)
	files, _ := filepath.Glob(filepath.Join(cfg.Backups.To, "*.backup"))
	cfg.Restore = files[len(files)-1]
	cfg.DataDir = t.TempDir()
	m, cfg := onOldCopyOf(t, cfg)
	m.call(0, http.MethodPost, "/rollcall/v1/settings/apply?confirm=true")
	waittest.Until(t, "the server no longer holds", func() bool { return !isHolding(m.members[0]) })
	m.publishAndBackUp(0, "b", 2)
	m.publishAndBackUp(0, "c", 3)
	m.stops[0]()

	_, err := startEmpty(t, cfg)
	if err == nil || !strings.Contains(err.Error(), "was restored before") {
		t.Fatalf("got %v, want a refusal", err)
	}
	cfg.Restore = cfg.Backups.To
	if named := regexp.MustCompile(`--restore-cluster ([0-9a-f]{32})`).FindStringSubmatch(err.Error()); named != nil {
		cfg.RestoreOptions.Cluster = named[1]
	}
	if got, again := startEmpty(t, cfg); got != 3 || again != nil {
		t.Errorf("got %d configurations and %v, want 3 after the advice: %v", got, again, err)
	}
}

func TestRestoreTimeIsNoAge(t *testing.T) {
	t.Parallel()
	cfg := aloneWithBackups(t)
	publishAndBackUp(t, cfg, 1)
	cfg.Restore = cfg.Backups.To
	cfg.RestoreOptions.Time = "1ms"
	if _, err := startEmpty(t, cfg); err == nil || !strings.Contains(err.Error(), "is an age") {
		t.Errorf("got %v, want a refusal of the age", err)
	}
	cfg.Backups.To = ""
	if got, err := startEmpty(t, cfg); got != 1 || err != nil {
		t.Errorf("without backup-to, got %d configurations and %v", got, err)
	}
}
