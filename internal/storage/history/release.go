package history

import (
	"context"
	"time"
)

// ReleaseRecords keeps raising the recovery floor until ctx ends, so that old files can be deleted.
// It is for a member of a cluster, which does not need them to recover ephemeral instances.
func (l *Log) ReleaseRecords(ctx context.Context) error {
	ticker := time.NewTicker(time.Minute)
	defer ticker.Stop()
	for {
		l.SetRecoveryFloor(l.LastSeq())
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		case <-l.SnapshotWanted():
		}
	}
}
