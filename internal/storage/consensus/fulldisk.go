package consensus

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// CheckFullDisk returns an error if the existing log in dir cannot be opened because its disk is full. The caller has
// locked the data directory.
//
// The library creates an empty file among the snapshots at each start. That succeeds on a full ext4 disk, but fails
// on a full XFS disk, and on any disk without free inodes.
func CheckFullDisk(dir string) error {
	snapshots := &snapshotStore{dir: filepath.Join(dir, snapshotsName)}
	_ = snapshots.sweep() // it may make room. Opening the log reports all errors but that of a full disk
	probe, err := os.CreateTemp(snapshots.dir, datadir.TempPattern("probe"))
	if datadir.IsFull(err) {
		return datadir.Explain("create a file in", snapshots.dir, errors.Unwrap(err))
	}
	if err == nil {
		_ = errors.Join(probe.Close(), os.Remove(probe.Name())) // the next start removes it otherwise
	}
	return nil
}
