package consensus

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSweepRemovesOnlyUnfinishedSnapshots(t *testing.T) {
	s := &snapshotStore{dir: t.TempDir()}
	stays := map[string]bool{"2-9-9.tmp": false, "2-9-9": true, "2-9-9-copy.tmp": true, "saved.tmp": true}
	for name := range stays {
		makeDir(t, filepath.Join(s.dir, name))
	}
	if err := s.sweep(); err != nil {
		t.Fatal(err)
	}
	for name, want := range stays {
		if _, err := os.Stat(filepath.Join(s.dir, name)); (err == nil) != want {
			t.Errorf("%s should stay: %v, but Stat returns %v", name, want, err)
		}
	}
}
