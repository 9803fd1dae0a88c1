package server

import (
	"context"
	"log/slog"
	"math"

	"github.com/rollcall-registry/rollcall/internal/frontend/inspect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// pushShare divides history.total to give the disk space for the history of pushes.
const pushShare = 4

// pushHistory records which subscriber acknowledged which push. It has files of its own,
// because a service with a thousand subscribers has a thousand records for each change,
// which would displace the changes themselves. A nil pushHistory records nothing.
type pushHistory struct{ *history.Log }

// newPushHistory returns the history of pushes in dir. Its settings are those of the
// history, except for the size. It does no I/O.
func newPushHistory(cfg history.Config, dir string, log *slog.Logger) (*pushHistory, error) {
	cfg.Dir = dir
	cfg.TotalBytes = max(cfg.TotalBytes/pushShare, cfg.SegmentBytes)
	l, err := history.New(cfg, log.With("history", "pushes"))
	if err != nil {
		return nil, err
	}
	return &pushHistory{l}, nil
}

// open prepares the history for writing. Recovery does not need these records, so all old
// files may be deleted.
func (h *pushHistory) open() error {
	if h == nil {
		return nil
	}
	if err := h.Open(0); err != nil {
		return err
	}
	h.SetRecoveryFloor(math.MaxUint64)
	return nil
}

// sink returns h as a sink, or a nil interface if h is nil.
func (h *pushHistory) sink() registry.Sink {
	if h == nil {
		return nil
	}
	return h
}

// reader returns h as a readable history, or a nil interface if h is nil.
func (h *pushHistory) reader() inspect.History {
	if h == nil {
		return nil
	}
	return h
}

// saveEphemeral returns the function that saves ephemeral instances for the next start.
func (p *parts) saveEphemeral() func(context.Context) error {
	if p.node != nil {
		return p.history.ReleaseRecords
	}
	return p.snapshotter.Run
}
