package datadir

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/test/tooltest"
)

func TestReadOnlyDirectoryIsNamed(t *testing.T) {
	mount := tooltest.Disk(t, "1m", syscall.MS_RDONLY)
	for _, path := range []string{mount, filepath.Join(mount, "data")} {
		for name, open := range map[string]func() error{
			"Open":  func() error { _, err := Open(path, quiet()); return err },
			"Check": func() error { _, err := Check(path); return err },
		} {
			err := open()
			if !errors.Is(err, syscall.EROFS) || !strings.Contains(err.Error(), path) ||
				!strings.Contains(err.Error(), "choose another data directory") {
				t.Errorf("%s(%s) = %v, want the path and the remedy", name, path, err)
			}
		}
	}
}

// TestReadOnlyDataIsServedFromACopy remounts a data directory read-only.
func TestReadOnlyDataIsServedFromACopy(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	mount := tooltest.Disk(t, "1m", 0)
	path := filepath.Join(mount, "data")
	first := mustOpen(t, path, nil)
	for _, name := range []string{"raft/log", "history/1", "history/2", "history/3", "before-restore-x"} {
		put(t, first.Path(name), name)
	}
	first.Close()
	tooltest.Remount(t, mount, syscall.MS_RDONLY)

	if report, err := Check(path); err != nil || !errors.Is(report.ReadOnly, syscall.EROFS) {
		t.Errorf("Check = %+v, %v, want the reason for which it is read-only", report, err)
	}
	var log bytes.Buffer
	_, cause := Open(path, quiet())
	if _, ok := errors.AsType[*ReadOnlyError](cause); !ok {
		t.Fatalf("Open = %v, want a ReadOnlyError", cause)
	}
	d, err := OpenCopy(path, cause, slog.New(slog.NewTextHandler(&log, nil)), "history", "absent")
	if err != nil {
		t.Fatal(err)
	}
	if !errors.Is(d.ReadOnly(), syscall.EROFS) || d.ID() != first.ID() || !strings.Contains(log.String(), path) {
		t.Errorf("ReadOnly = %v, ID %s, want %s; log:\n%s", d.ReadOnly(), d.ID(), first.ID(), &log)
	}
	for _, name := range []string{"raft/log", "history/1", "history/2", "history/3"} {
		if got := content(t, d.Path(name)); got != name {
			t.Errorf("%s holds %q", name, got)
		}
	}
	put(t, d.Path("history/3"), "newer") // a copy, not a link to the read-only file
	if _, err := OpenCopy(path, cause, quiet()); !errors.Is(err, ErrLocked) {
		t.Errorf("opening it a second time: %v, want ErrLocked", err)
	}
	if err := d.Close(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(d.Path()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the copy is still there: %v", err)
	}
	tooltest.Remount(t, mount, 0)
	if again := mustOpen(t, path, nil); again.ReadOnly() != nil || content(t, again.Path("history/3")) != "history/3" {
		t.Errorf("writable again: %v", again.ReadOnly())
	}
}

func TestFullDiskKeepsTheOldFile(t *testing.T) {
	path := filepath.Join(tooltest.Disk(t, "256k", 0), "mark")
	fill := func(n int) error {
		return WriteFile(path, func(w io.Writer) error {
			_, err := w.Write(bytes.Repeat([]byte("x"), n))
			return err
		})
	}
	if err := fill(100 << 10); err != nil {
		t.Fatal(err)
	}
	err := fill(200 << 10)
	if !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "free some space") {
		t.Errorf("WriteFile on a full disk = %v, want the remedy", err)
	}
	if info, err := os.Stat(path); err != nil || info.Size() != 100<<10 {
		t.Errorf("the old file has %v, %v", info, err)
	}
	if err := fill(50 << 10); err != nil {
		t.Errorf("WriteFile after making room: %v", err)
	}
}
