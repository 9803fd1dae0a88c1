package server

import (
	"context"
	"errors"
	"io"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/ops"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// backups implements ops.Durable with the log.
type backups struct{ log *state.Log }

// catchUp waits until this member has all acknowledged changes. Without a leader it gives up after
// a few seconds, because a copy of the last member that runs is worth most then.
func (b backups) catchUp() { _ = b.log.Sync(context.Background()) }

// Backup implements ops.Durable.
func (b backups) Backup(w io.Writer) (opsv1.BackupInfo, error) {
	b.catchUp()
	info, err := b.log.Backup(w)
	return wireBackup(info, ""), err
}

// Restore implements ops.Durable.
func (b backups) Restore(r io.Reader) (made opsv1.BackupInfo, sound bool, err error) {
	info, replaced, err := b.log.Restore(r)
	switch {
	case errors.Is(err, state.ErrClustered):
		return made, true, ops.ErrCluster
	case err != nil:
		return made, !errors.Is(err, consensus.ErrBadBackup), err
	}
	return wireBackup(info, replaced), true, nil
}

// Export implements ops.Durable.
func (b backups) Export(w io.Writer) error {
	b.catchUp()
	return b.log.Export(w)
}

func wireBackup(i consensus.BackupInfo, replaced string) opsv1.BackupInfo {
	return opsv1.BackupInfo{Index: i.Index, ID: i.ID, Time: i.Time.UnixMilli(), Replaced: replaced}
}
