package history

import (
	"log/slog"
	"math"
)

// pushDivisor divides history.total to give the disk space for the history of pushes.
const pushDivisor = 4

// NewPushes returns the history of acknowledged pushes, in dir. It has files of its own, because a
// service with a thousand subscribers has a thousand records for each change, which would displace
// the changes themselves. cfg is that of the history of changes. Open it with [Log.OpenPushes].
func NewPushes(cfg Config, dir string, log *slog.Logger) (*Log, error) {
	cfg.Dir = dir
	cfg.TotalBytes = max(cfg.TotalBytes/pushDivisor, cfg.SegmentBytes)
	return New(cfg, log.With("history", "pushes"))
}

// OpenPushes is [Log.Open] for the history of pushes. Recovery does not need its records, so all old
// files may be deleted.
func (l *Log) OpenPushes() error {
	if err := l.Open(0); err != nil {
		return err
	}
	l.SetRecoveryFloor(math.MaxUint64)
	return nil
}
