package server

import (
	"context"
	"fmt"
	"time"

	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// checkRepeatedDrill looks at a start that ignores the setting restore, because an earlier one has loaded a backup. If the
// setting now selects another backup, a drill would seem to pass without having read it. A drill has no backup-to, and it has
// notify-off. Without notify-off the server may be a real one, which must start, so it only warns.
func (s *Server) checkRepeatedDrill(ctx context.Context) error {
	loaded := state.ReadFirstRestore(s.cfg.DataDir).Made
	if s.cfg.Restore == "" || s.cfg.Backups.Enabled() || loaded.IsZero() {
		return nil
	}
	selected, err := s.selectedBackupTime(ctx)
	if err != nil {
		s.logger.Warn("cannot read the backup that restore selects; the server has the data of an earlier restore", "err", err)
		return nil
	}
	if selected.Equal(loaded) {
		return nil
	}
	err = fmt.Errorf("restore: %s was restored from the backup of %s, so the backup of %s would not be read. "+
		"Choose a new data directory to restore it, or start without --restore to keep the data",
		s.cfg.DataDir, loaded.UTC().Format(time.RFC3339), selected.UTC().Format(time.RFC3339))
	if s.cfg.Notify.Off {
		return err
	}
	s.logger.Warn("restore selects another backup than the one that was restored, and is ignored", "why", err)
	return nil
}

// selectedBackupTime returns when the backup was made that the setting restore selects.
func (s *Server) selectedBackupTime(ctx context.Context) (time.Time, error) {
	source, err := s.restoreSource()
	if err != nil {
		return time.Time{}, err
	}
	var info consensus.BackupInfo
	var readErr error
	visitor := backups.StartVisitor(ctx, func(ctx context.Context) {
		var backup *backups.Backup
		backup, readErr = backups.Open(ctx, source)
		if readErr == nil {
			defer backup.Close()
			info, _, readErr = consensus.PeekBackup(backup)
		}
	})
	defer s.stopVisitor(visitor)
	if !visitor.Wait(ctx, checkTime) {
		return time.Time{}, fmt.Errorf("its location has not answered within %v", checkTime)
	}
	return info.Time, readErr
}
