package logfile

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"
)

func TestCommitFileKeepsTheHighestIndex(t *testing.T) {
	dir := t.TempDir()
	check := func(when string, want uint64) {
		t.Helper()
		if found, err := Inspect(dir, 0); err != nil || found.Committed != want {
			t.Errorf("%s: entry %d is committed (%v), want %d", when, found.Committed, err, want)
		}
	}
	// A member that starts applies earlier entries again.
	for _, indexes := range [][]uint64{{5, 7, 6}, {1, 2}} {
		f, err := OpenCommitFile(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, index := range indexes {
			f.Store(index)
		}
		check(fmt.Sprint("after ", indexes), 7)
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(dir, commitName)
	flip(t, path, 1)
	check("with a damaged file", 0)
	flip(t, path, 1)
	if err := errors.Join(RemoveCommitFile(dir), RemoveCommitFile(dir)); err != nil {
		t.Fatal(err)
	}
	check("after the removal", 0)
}
