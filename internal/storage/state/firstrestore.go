package state

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// These files in the data directory make the setting restore take effect exactly once. So it may
// stay in a unit file or manifest without undoing later changes.
const (
	restoringFile = "restoring" // the directory was created for a restore that has not succeeded yet
	restoredFile  = "restored"
)

// PlanRestore reports whether a starting server has to call [Log.RestoreAtStart] for the backup in
// file, which may be empty. It must be called before the log creates its subdirectory logDir.
func PlanRestore(dir *datadir.Dir, logDir, file string, logger *slog.Logger) (bool, error) {
	has := func(name string) bool {
		_, err := os.Stat(dir.Path(name))
		return !errors.Is(err, os.ErrNotExist)
	}
	switch {
	case file == "" && has(restoringFile):
		return false, fmt.Errorf("%s was created for a backup that was not loaded; start with --restore again, or delete the directory", dir.Path("."))
	case file == "":
		return false, nil
	case has(restoredFile):
		logger.Info("the data directory was restored at an earlier start, so the backup is ignored", "file", file)
		return false, nil
	case has(logDir) && !has(restoringFile):
		return false, fmt.Errorf("restore: %s has data already; choose a new data directory, or start without --restore and run rollcall restore", dir.Path("."))
	}
	if _, err := os.Stat(file); err != nil {
		return false, fmt.Errorf("restore: %w", err)
	}
	return true, datadir.WriteFile(dir.Path(restoringFile), func(io.Writer) error { return nil })
}

// RestoreAtStart loads the backup that [PlanRestore] has asked for. The log must be running.
func (l *Log) RestoreAtStart(file string) error {
	backup, err := os.Open(file)
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	defer backup.Close()
	if _, _, err := l.Restore(backup); err != nil {
		return fmt.Errorf("restore %s: %w", file, err)
	}
	dir := l.cfg.Dir
	if err := os.Rename(dir.Path(restoringFile), dir.Path(restoredFile)); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	return datadir.SyncDir(dir.Path("."))
}
