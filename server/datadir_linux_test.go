package server_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// logOfStart runs a server until it is ready or has failed, and returns its log.
func logOfStart(t *testing.T, cfg server.Config) (string, error) {
	t.Helper()
	var log bytes.Buffer // the handler has a lock
	s, err := server.New(cfg, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	done := make(chan error)
	go func() { done <- s.Run(ctx) }()
	select {
	case <-s.Ready():
		stop()
		err = <-done
	case err = <-done:
	}
	return log.String(), err
}

// A member would vote and acknowledge writes from a copy, and delete them when it stops.
func TestMemberRefusesAReadOnlyDirectory(t *testing.T) {
	t.Parallel()
	mount := tooltest.Disk(t, "64m", 0)
	var member server.Config
	servertest.NewCluster(t, 1, servertest.WithDataDir(filepath.Join(mount, "member")), func(c *server.Config) { member = *c })[0].Stop(t)
	founder := member
	founder.DataDir = filepath.Join(mount, "standalone")
	servertest.New(t, servertest.WithDataDir(founder.DataDir)).Stop(t)
	forgetful := member
	forgetful.Cluster = server.ClusterConfig{}
	tooltest.Remount(t, mount, syscall.MS_RDONLY)

	wantRefusal := func(what, log string, err error) {
		t.Helper()
		if !errors.Is(err, syscall.EROFS) || !strings.Contains(err.Error(), "needs a writable data directory") || strings.Contains(log, "copy") {
			t.Errorf("%s: %v; want a refusal with the cause, and no copy. The log:\n%s", what, err, log)
		}
	}
	for name, cfg := range map[string]server.Config{"a member": member, "a founder": founder, "a member without its settings": forgetful} {
		log, err := logOfStart(t, cfg)
		wantRefusal("the start of "+name, log, err)
		_, err = server.Check(cfg)
		wantRefusal("the check of "+name, "", err)
	}
	report, err := datadir.Check(member.DataDir)
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	err = server.RecoverMembers(forgetful, []string{report.ID}, slog.New(slog.NewTextHandler(&log, nil)))
	wantRefusal("the recovery", log.String(), err)

	tooltest.Remount(t, mount, 0)
	if _, err := logOfStart(t, member); err != nil {
		t.Errorf("the start on a writable disk: %v", err)
	}
}

func TestChangesOfAStartInATemporaryCopyGetAWarning(t *testing.T) {
	t.Parallel()
	files := t.TempDir()
	backup := filepath.Join(t.TempDir(), "backup")
	if err := errors.Join(
		os.WriteFile(filepath.Join(files, "app.yaml"), []byte("a: 1\n"), 0o600),
		os.WriteFile(backup, []byte(call(t, "GET", servertest.New(t).URL()+"/rollcall/v1/backup")), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	importing := func(c *server.Config) { c.ImportConfigs = []string{files} }
	restoring := func(c *server.Config) { c.Restore = backup }
	for name, test := range map[string]struct {
		before servertest.Option // the settings of an earlier run; nil if the directory has no log yet
		now    servertest.Option
		change string // empty if the start changes nothing
	}{
		"reset-admin":      {withAuth, func(c *server.Config) { withAuth(c); c.Auth.ResetAdmin = true }, "new password"},
		"import":           {func(*server.Config) {}, importing, "the import"},
		"restore":          {nil, restoring, "the restore"},
		"earlier import":   {importing, importing, ""},
		"earlier restore":  {restoring, restoring, ""},
		"earlier password": {withAuth, withAuth, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mount := tooltest.Disk(t, "64m", 0)
			cfg := local(t)
			cfg.DataDir = filepath.Join(mount, "data")
			if test.before != nil {
				servertest.New(t, servertest.WithDataDir(cfg.DataDir), test.before).Stop(t)
			} else if dir, err := datadir.Open(cfg.DataDir, slog.New(slog.DiscardHandler)); err != nil || dir.Close() != nil {
				t.Fatalf("create the directory: %v", err)
			}
			test.now(&cfg)
			const warning = "only in the temporary copy"
			tooltest.Remount(t, mount, syscall.MS_RDONLY)
			log, err := logOfStart(t, cfg)
			if err != nil || strings.Contains(log, warning) != (test.change != "") || !strings.Contains(log, test.change) {
				t.Errorf("Run = %v; want a start, and a warning only of %q. The log:\n%s", err, test.change, log)
			}
			tooltest.Remount(t, mount, 0)
			if log, err := logOfStart(t, cfg); err != nil || strings.Contains(log, warning) {
				t.Errorf("Run on a writable disk = %v; want no warning. The log:\n%s", err, log)
			}
		})
	}
}
