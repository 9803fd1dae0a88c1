package state

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// These files in the data directory make the setting restore take effect exactly once. So it may
// stay in a unit file or manifest without undoing later changes.
const (
	restoringFile = "restoring" // the directory was created for a restore that has not succeeded yet
	restoredFile  = "restored"  // has a [FirstRestore], or is empty
)

// FirstRestore describes the restore with which a data directory began.
type FirstRestore struct {
	// Cluster made the backup, and Time is when it was restored.
	Cluster string    `json:"cluster"`
	Time    time.Time `json:"time"`
	// Made is when the backup was made.
	Made time.Time `json:"made,omitzero"`
	// Digest is the [Log.Digest] right after the restore.
	Digest string `json:"digest,omitempty"`
	// Encrypted is true if the backup was encrypted.
	Encrypted bool `json:"encrypted,omitempty"`
}

// PlanRestore reports whether a starting server has to call [Log.RestoreAtStart] or [Log.SkipRestore],
// or else [Log.CancelRestore]. The arguments are those of [RestoreIsDue]. If check returns an error, the
// directory stays as it is.
func PlanRestore(dir *datadir.Dir, isNew, wanted bool, check func() error, logger *slog.Logger) (bool, error) {
	due, err := RestoreIsDue(dir.Path("."), isNew, wanted)
	switch {
	case err != nil:
		return false, err
	case !due && wanted:
		logger.Info("the data directory was restored at an earlier start, so the backup is ignored")
		return false, nil
	case !due:
		return false, nil
	}
	if err := check(); err != nil {
		return false, err
	}
	return true, datadir.WriteFile(dir.Path(restoringFile), func(io.Writer) error { return nil })
}

// RestoreIsDue is [PlanRestore] without any change of the directory at path. wanted says whether the settings
// ask for a backup. isNew is the result of [consensus.IsNew].
func RestoreIsDue(path string, isNew, wanted bool) (bool, error) {
	switch {
	case !wanted && AwaitsRestore(path):
		return false, fmt.Errorf("%s was created for a restore that did not finish. Start again with the same --restore or --restore-if-empty flag, or delete the directory", path)
	case !wanted, hasFile(path, restoredFile):
		return false, nil
	case !isNew && !AwaitsRestore(path):
		return false, fmt.Errorf("restore: %s has data already; choose a new data directory, or start without --restore to keep that data", path)
	}
	return true, nil
}

func hasFile(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name))
	return !errors.Is(err, os.ErrNotExist)
}

// AwaitsRestore reports whether an earlier start with the directory at path has planned a restore that has not
// succeeded yet.
func AwaitsRestore(path string) bool { return hasFile(path, restoringFile) }

// CancelRestore is for a server that has found no backup to restore, and may start empty.
func (l *Log) CancelRestore() error {
	if err := os.Remove(l.cfg.Dir.Path(restoringFile)); err != nil {
		return err
	}
	return datadir.SyncDir(l.cfg.Dir.Path("."))
}

// RestoreAtStart loads the backup that [PlanRestore] has asked for. The log must be running.
// storedAs is the ID under which the backup was stored, or "" for that of the cluster that made it.
// encrypted says whether the backup was stored with encryption.
func (l *Log) RestoreAtStart(backup io.Reader, storedAs string, encrypted bool) error {
	info, err := l.restore(backup, false) // the former state is empty, or left by an interrupted attempt
	if err != nil {
		return err
	}
	first := FirstRestore{Cluster: cmp.Or(storedAs, info.Cluster), Time: time.Now().UTC(), Made: info.Time, Encrypted: encrypted}
	first.Digest, err = l.Digest()
	if err == nil {
		err = datadir.WriteFile(l.cfg.Dir.Path(restoringFile), func(w io.Writer) error { return json.NewEncoder(w).Encode(first) })
	}
	if err == nil {
		err = l.markRestored()
	}
	if err != nil {
		return fmt.Errorf("the restore is incomplete, so start the server again with the same settings: %w", err)
	}
	return nil
}

// SkipRestore is for a member that has got its data from its cluster instead of the backup.
func (l *Log) SkipRestore() error {
	l.logger.Info("this member has copied its data from the cluster, so it does not read the backup")
	return l.markRestored()
}

func (l *Log) markRestored() error {
	dir := l.cfg.Dir
	if err := os.Rename(dir.Path(restoringFile), dir.Path(restoredFile)); err != nil {
		return err
	}
	return datadir.SyncDir(dir.Path("."))
}

// FirstRestore returns the zero value unless this server has loaded a backup at its first start.
func (l *Log) FirstRestore() FirstRestore { return ReadFirstRestore(l.cfg.Dir.Path(".")) }

// ReadFirstRestore is [Log.FirstRestore] for the data directory at path.
func ReadFirstRestore(path string) (first FirstRestore) {
	text, err := os.ReadFile(filepath.Join(path, restoredFile))
	if err != nil || json.Unmarshal(text, &first) != nil {
		return FirstRestore{}
	}
	return first
}
