package server

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// These files in the data directory make the setting restore take effect exactly once. So it may
// stay in a unit file or manifest without undoing later changes.
const (
	restoringFile = "restoring" // the directory was created for a restore that has not succeeded yet
	restoredFile  = "restored"
)

// planRestore reports whether this start has to load a backup. It must be called before the log
// is opened.
func (s *Server) planRestore(dir *datadir.Dir) (bool, error) {
	has := func(name string) bool {
		_, err := os.Stat(dir.Path(name))
		return !errors.Is(err, os.ErrNotExist)
	}
	switch {
	case s.cfg.Restore == "" && has(restoringFile):
		return false, fmt.Errorf("%s was created for a backup that was not loaded; start with --restore again, or delete the directory", s.cfg.DataDir)
	case s.cfg.Restore == "":
		return false, nil
	case has(restoredFile):
		s.log.Info("the data directory was restored at an earlier start, so the backup is ignored", "file", s.cfg.Restore)
		return false, nil
	case has(raftDir) && !has(restoringFile):
		return false, fmt.Errorf("restore: %s has data already; choose a new data directory, or start without --restore and run rollcall restore", s.cfg.DataDir)
	}
	if _, err := os.Stat(s.cfg.Restore); err != nil {
		return false, fmt.Errorf("restore: %w", err)
	}
	return true, datadir.WriteFile(dir.Path(restoringFile), func(io.Writer) error { return nil })
}

// restoreAtStart loads the backup into the running log.
func (s *Server) restoreAtStart(p *parts) error {
	file, err := os.Open(s.cfg.Restore)
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	defer file.Close()
	if _, _, err := p.log.Restore(file); err != nil {
		return fmt.Errorf("restore %s: %w", s.cfg.Restore, err)
	}
	if err := os.Rename(p.dir.Path(restoringFile), p.dir.Path(restoredFile)); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	return datadir.SyncDir(p.dir.Path("."))
}
