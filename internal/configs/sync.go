package configs

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

const (
	// syncWait covers an election, and ends before the 3 s after which SDKs give up a read.
	syncWait = 2500 * time.Millisecond
	// syncPause separates attempts to sync.
	syncPause = 50 * time.Millisecond
)

// Sync waits until this member has applied all acknowledged writes, and reports whether it has.
// It returns false at once while the member is behind. Reads call it themselves.
func (s *Store) Sync(ctx context.Context) bool {
	if !s.log.IsClustered() {
		return true
	}
	if s.behind.Load() {
		return false
	}
	err := s.syncWithin(ctx)
	if err != nil && ctx.Err() == nil && s.behind.CompareAndSwap(false, true) {
		s.opts.Logger.Warn("this member cannot confirm that its configurations are current; it serves those that it has and holds back notifications", "err", err)
		signal(s.resync)
	}
	return err == nil
}

// syncWithin tries to sync for up to syncWait.
func (s *Store) syncWithin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, syncWait)
	defer cancel()
	for {
		if err := s.log.Sync(ctx); err == nil || !sleep(ctx, syncPause) {
			return err
		}
	}
}

// catchUp ends each period in which the member is behind.
func (s *Store) catchUp(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.resync:
		}
		for s.syncWithin(ctx) != nil {
			if ctx.Err() != nil {
				return
			}
		}
		s.behind.Store(false)
		s.opts.Logger.Info("this member's configurations are current again")
		signal(s.table.compareAll)
	}
}

// errBehind replaces "not found" while the member is not known to be current.
func errBehind() error {
	return command.Refuse(command.Unavailable, "", "", "this member has no contact with a leader, so it cannot tell whether the configuration exists; try again or ask another member")
}

// sleep reports whether d passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}
