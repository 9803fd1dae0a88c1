package server

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// startAlone starts a standalone server as a team of one, and reports whether it has become ready
// instead of waiting for its data.
func startAlone(t *testing.T, cfg Config) (m *team, ready bool) {
	t.Helper()
	s, err := New(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	stop := func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	waittest.Until(t, "the server is ready or has a reason to wait", func() bool {
		select {
		case <-s.Ready():
			ready = true
		default:
		}
		return ready || s.whyEmpty() != nil
	})
	return &team{t: t, members: []*Server{s}, stops: []func(){stop}}, ready
}

func TestStandaloneServerWithoutData(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		choose  func(c *Config, lost string)
		configs int
	}{
		"restore":          {func(c *Config, _ string) { c.Restore = c.Backups.To }, 1},
		"restore-if-empty": {func(c *Config, _ string) { c.RestoreOptions.IfEmpty = true }, 1},
		"start-empty":      {func(c *Config, lost string) { c.StartEmpty = []string{lost} }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := DefaultConfig()
			cfg.Listen = []string{"127.0.0.1:0"}
			cfg.GRPCListen = grpcOff
			cfg.UDP.Host = "127.0.0.1"
			cfg.DataDir = t.TempDir()
			cfg.Backups.To = t.TempDir()
			first, _ := startAlone(t, cfg)
			first.call(0, http.MethodPost, "/nacos/v1/cs/configs?group=G&content=1&dataId=a")
			first.stops[0]()
			first, _ = startAlone(t, cfg) // a start writes a backup at once
			var last *opsv1.StoredBackup
			waittest.Until(t, "a backup has the configuration", func() bool {
				last = read[opsv1.BackupStatus](first, 0, "/rollcall/v1/backups/status").Last
				return last != nil && last.Contents.Configs == 1
			})
			first.stops[0]()

			cfg.DataDir = filepath.Join(t.TempDir(), "new")
			cfg.StartEmpty = []string{"another"}
			waiting, ready := startAlone(t, cfg)
			if ready {
				t.Fatal("the server has started empty")
			}
			waiting.stops[0]()

			tt.choose(&cfg, last.Cluster)
			for range 2 { // the choice may stay
				m, _ := startAlone(t, cfg)
				<-m.members[0].Ready()
				if got := m.members[0].components.Load().configState.Usage().Configs; got != tt.configs {
					t.Errorf("%d configurations, want %d", got, tt.configs)
				}
				m.stops[0]()
			}
		})
	}
}

// aloneWithBackups returns the settings of a standalone server that writes backups.
func aloneWithBackups(t *testing.T) Config {
	cfg := DefaultConfig()
	cfg.Listen = []string{"127.0.0.1:0"}
	cfg.GRPCListen = grpcOff
	cfg.UDP.Host = "127.0.0.1"
	cfg.DataDir = t.TempDir()
	cfg.Backups.To = t.TempDir()
	cfg.Backups.Interval = time.Second
	return cfg
}

// publishAndBackUp runs a server until a backup has its nth configuration.
func publishAndBackUp(t *testing.T, cfg Config, n int) {
	t.Helper()
	m, ready := startAlone(t, cfg)
	if !ready {
		t.Fatal("the server waits")
	}
	m.call(0, http.MethodPost, "/nacos/v1/cs/configs?group=G&content=1&dataId=a"+strconv.Itoa(n))
	waittest.Until(t, "a backup has the configuration", func() bool {
		last := read[opsv1.BackupStatus](m, 0, "/rollcall/v1/backups/status").Last
		return last != nil && last.Contents.Configs == n
	})
	m.stops[0]()
}

func TestOldCopyOfDiskWaits(t *testing.T) {
	t.Parallel()
	cfg := aloneWithBackups(t)
	publishAndBackUp(t, cfg, 1)
	oldCopy := t.TempDir()
	if err := os.CopyFS(oldCopy, os.DirFS(cfg.DataDir)); err != nil {
		t.Fatal(err)
	}
	publishAndBackUp(t, cfg, 2)

	cfg.DataDir = oldCopy
	m, ready := startAlone(t, cfg)
	if ready {
		t.Fatal("the server serves data that is older than its backups")
	}
	if err := os.Remove(filepath.Join(oldCopy, "last-backup")); err != nil {
		t.Fatal(err)
	}
	<-m.members[0].Ready()
}

func TestRestoreToNewPlaceStaysEncrypted(t *testing.T) {
	t.Parallel()
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	lost := aloneWithBackups(t)
	lost.Backups.Recipients = []string{key.Recipient().String()}
	publishAndBackUp(t, lost, 1)

	cfg := aloneWithBackups(t)
	cfg.Restore = lost.Backups.To
	cfg.RestoreOptions.Identity = filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(cfg.RestoreOptions.Identity, []byte(key.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	m, _ := startAlone(t, cfg)
	var status opsv1.BackupStatus
	waittest.Until(t, "the server has tried a backup", func() bool {
		status = read[opsv1.BackupStatus](m, 0, "/rollcall/v1/backups/status")
		return status.Last != nil || status.Error != ""
	})
	if status.Last != nil {
		t.Errorf("the server has written %s", status.Last.File)
	}
}
