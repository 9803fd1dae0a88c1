package state

import (
	"fmt"
	"path/filepath"

	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// CheckDir reports whether a server could use the data directory at path, and describes it. raftDir
// is the subdirectory of the log. CheckDir changes nothing.
func CheckDir(path, raftDir string) (string, error) {
	report, err := datadir.Check(path)
	switch {
	case err != nil:
		return "", consensus.WithRoleAdvice(err, filepath.Join(path, raftDir))
	case !report.Exists:
		return fmt.Sprintf("the data directory %s does not exist and can be made", path), nil
	case report.InUse:
		return fmt.Sprintf("the data directory %s is in use by a running server", path), nil
	}
	if report.ReadOnly != nil {
		found := fmt.Sprintf("the data directory %s is read-only: a server would read a copy of it and refuse persistent changes (%v)",
			path, report.ReadOnly)
		return found, nil //nolint:nilerr // the reason is part of what was found
	}
	if err := consensus.Check(filepath.Join(path, raftDir)); err != nil {
		return "", err
	}
	space, err := datadir.SpaceOf(path)
	if err != nil {
		return "", err
	}
	if report.Migrates {
		return fmt.Sprintf("the data directory %s has format %d and will be migrated, after a copy", path, report.Format) + spaceWarning(space), nil
	}
	return fmt.Sprintf("the data directory %s can be used", path) + spaceWarning(space), nil
}

// spaceWarning returns a warning to append if the disk is almost full, or "".
func spaceWarning(space datadir.Space) string {
	if !space.Low() {
		return ""
	}
	return fmt.Sprintf(", but only %d bytes are free on its disk: persistent changes will be refused when it is full", space.Free)
}
