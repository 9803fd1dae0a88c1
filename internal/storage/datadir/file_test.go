package datadir

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// Only a power failure would show the lack of a sync otherwise.
func TestCopySyncsEachCompleteDirectory(t *testing.T) {
	src, dst := t.TempDir(), filepath.Join(t.TempDir(), "copy")
	for _, name := range []string{"raft/snapshots/1/state", "raft/snapshots/2/state", "skipped/file"} {
		put(t, filepath.Join(src, name), name)
	}
	skip := func(rel string) bool { return rel == "skipped" }
	synced := map[string]int{} // the number of names at the last sync
	err := copyTreeWith(func(dir string) error {
		names, err := os.ReadDir(dir)
		synced[filepath.Base(dir)] = len(names)
		return err
	}, src, dst, skip)
	if want := map[string]int{"copy": 1, "raft": 1, "snapshots": 2, "1": 1, "2": 1}; err != nil || !maps.Equal(synced, want) {
		t.Errorf("the copy has synced %v and returned %v, want %v", synced, err, want)
	}
	if err := copyTreeWith(func(string) error { return syscall.EIO }, src, dst, skip); !errors.Is(err, syscall.EIO) {
		t.Errorf("a copy with a failed sync = %v, want that error", err)
	}
}
