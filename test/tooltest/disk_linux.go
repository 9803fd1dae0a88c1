package tooltest

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/test/waittest"
)

// Disk mounts an empty file system of a size such as "4m" until the test ends, and returns its path.
// If the user may not mount, a short test is skipped, and any other ends as with [Missing].
func Disk(t testing.TB, size string, flags uintptr) string {
	t.Helper()
	path := t.TempDir()
	err := syscall.Mount("tmpfs", path, "tmpfs", flags, "size="+size)
	switch denied := errors.Is(err, fs.ErrPermission); {
	case denied && testing.Short():
		t.Skip("only root may mount a file system")
	case denied:
		Missing(t, "the permission to mount a file system; run as root")
	case err != nil:
		t.Fatalf("mount a file system: %v", err)
	}
	t.Cleanup(func() {
		// A process that a parallel test forks holds the open files until it calls exec.
		if err := syscall.Unmount(path, syscall.MNT_DETACH); err != nil {
			t.Errorf("unmount: %v", err)
		}
	})
	return path
}

// Remount changes the flags of a [Disk]. It waits while the disk is busy, because a forked process may still hold closed files.
func Remount(t testing.TB, path string, flags uintptr) {
	t.Helper()
	var err error
	waittest.Becomes(func() bool {
		err = syscall.Mount("", path, "", syscall.MS_REMOUNT|flags, "")
		return !errors.Is(err, syscall.EBUSY)
	})
	if err != nil {
		t.Fatalf("remount %s: %v", path, err)
	}
}
