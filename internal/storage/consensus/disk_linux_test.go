package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// fillDisk fills the disk with a file and returns its path.
func fillDisk(t *testing.T, mount string) string {
	t.Helper()
	path := filepath.Join(mount, "filler")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for err == nil {
		_, err = f.Write(make([]byte, 4096))
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	return path
}

// proposeUntilFull proposes until the disk is full. It returns the acknowledged
// commands and the one that failed.
func proposeUntilFull(t *testing.T, r *running, prefix string) (acked []string, refused string) {
	t.Helper()
	for i := range 100_000 {
		cmd := fmt.Sprint(prefix, i, strings.Repeat(".", 1000))
		_, err := r.Propose(t.Context(), []byte(cmd))
		if err == nil {
			acked = append(acked, cmd)
			continue
		}
		var disk *datadir.DiskError
		if !errors.As(err, &disk) || !errors.Is(err, syscall.ENOSPC) ||
			!strings.Contains(err.Error(), logfile.Name) || !strings.Contains(err.Error(), "free some space") {
			t.Fatalf("Propose on a full disk = %v, want the path and the remedy", err)
		}
		return acked, cmd
	}
	t.Fatal("the disk did not become full")
	return nil, ""
}

func TestFullDisk(t *testing.T) {
	t.Parallel()
	mount := tooltest.Disk(t, "4m", 0)
	cfg := DefaultConfig(filepath.Join(mount, "raft"), "member-1")
	r := start(t, cfg)
	r.propose(t, "first")
	var acked, refused []string
	for round := range 2 {
		filler := fillDisk(t, mount)
		got, not := proposeUntilFull(t, r, fmt.Sprint("round ", round, ", "))
		acked = append(acked, got...)
		refused = append(refused, not)

		if r.Health() == nil || r.Stats().Healthy {
			t.Error("Health = nil on a full disk, want an error")
		}
		if r.state.count("first") != 1 {
			t.Error("the state is incomplete on a full disk")
		}
		var backup bytes.Buffer
		if _, err := r.Backup(&backup); err != nil {
			t.Errorf("Backup on a full disk: %v", err)
		}
		if _, err := r.Restore(&backup); !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrBadBackup) {
			t.Errorf("Restore on a full disk = %v", err)
		}
		if err := r.Compact(); err == nil {
			t.Error("Compact on a full disk succeeded, want an error")
		}
		if round == 1 { // close while the disk is full
			break
		}
		stays(t, r)
		if err := os.Remove(filler); err != nil {
			t.Fatal(err)
		}
		recovered(t, r)
	}
	if err := r.stop(); err != nil {
		t.Errorf("stop on a full disk: %v", err)
	}
	if err := os.Remove(filepath.Join(mount, "filler")); err != nil {
		t.Fatal(err)
	}
	r = start(t, cfg)
	for _, cmd := range acked {
		if r.state.count(cmd) != 1 {
			t.Fatalf("the acknowledged command %.20q was applied %d times, want 1", cmd, r.state.count(cmd))
		}
	}
	for _, cmd := range refused {
		if r.state.count(cmd) != 0 {
			t.Errorf("the failed command %.20q was applied", cmd)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(cfg.Dir, snapshotsName, "*"+unfinished)); len(left) > 0 {
		t.Errorf("unfinished snapshots remain: %v", left)
	}
	if err := r.stop(); err != nil {
		t.Error(err)
	}
}

// stays proposes on a full disk for as long as an election takes. Proposals must fail
// without ending the process or hanging.
func stays(t *testing.T, r *running) {
	t.Helper()
	for until := time.Now().Add(5 * heartbeat / 2); time.Now().Before(until); runtime.Gosched() {
		if _, err := r.Propose(t.Context(), make([]byte, 1000)); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("Propose on a full disk = %v", err)
		}
	}
}

// recovered waits until a proposal succeeds.
func recovered(t *testing.T, r *running) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for {
		_, err := r.Propose(t.Context(), []byte("again"))
		if err == nil && r.Health() == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("Propose after freeing space = %v", err)
		}
	}
}

func TestReadOnlyDisk(t *testing.T) {
	mount := tooltest.Disk(t, "4m", 0)
	cfg := DefaultConfig(filepath.Join(mount, "raft"), "member-1")
	r := start(t, cfg)
	r.propose(t, "a")
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	tooltest.Remount(t, mount, syscall.MS_RDONLY)
	for _, dir := range []string{cfg.Dir, filepath.Join(mount, "other")} {
		cfg.Dir = dir
		_, err := tryStart(t, cfg, newCounts())
		if !errors.Is(err, syscall.EROFS) || !strings.Contains(err.Error(), dir) {
			t.Errorf("start in %s = %v, want a read-only error", dir, err)
		}
	}
}

// TestStartOnFullDisk starts with less disk space than the library needs to become
// leader. The log must serve its data, refuse changes, and accept them again when
// there is space.
func TestStartOnFullDisk(t *testing.T) {
	t.Parallel()
	mount := tooltest.Disk(t, "4m", 0)
	cfg := DefaultConfig(filepath.Join(mount, "raft"), "member-1")
	r := start(t, cfg)
	r.propose(t, "before the snapshot")
	if err := r.Compact(); err != nil {
		t.Fatal(err)
	}
	proposeMany(t, r, 0, 300)
	filler := fillDisk(t, mount)
	acked, refused := proposeUntilFull(t, r, "")
	for leads := true; leads; leads = r.Stats().Leader { // each start uses some of the free space inside the log file
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		r = start(t, cfg)
	}
	holds := func() {
		t.Helper()
		if got, want := r.state.total(), uint64(1+300+len(acked)); got != want || r.state.count(refused) != 0 {
			t.Fatalf("the state holds %d commands, want %d; it holds the failed one %d times, want 0", got, want, r.state.count(refused))
		}
	}
	holds()
	stays(t, r)
	var backup bytes.Buffer
	if _, err := r.Backup(&backup); err != nil {
		t.Errorf("Backup on a full disk: %v", err)
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	recovered(t, r)
	acked = append(acked, "again")
	holds() // no command was applied twice
	if err := r.Compact(); err != nil {
		t.Errorf("Compact after freeing space = %v", err)
	}
	r = restart(t, r)
	holds()
}
