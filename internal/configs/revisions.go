package configs

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// RevisionPause returns the time between two looks at the Dubbo revisions that are in use.
func (c Config) RevisionPause() time.Duration {
	return min(max(c.HistoryAge/20, time.Second), time.Minute)
}

// revisionPeriod returns the time between two entries in the log about these revisions.
func (c Config) revisionPeriod() time.Duration {
	return min(c.HistoryAge/10, time.Hour)
}

// Revisions returns the groups of the Dubbo revisions that exist. The result is not nil.
func (s *Store) Revisions() []string {
	groups := []string{}
	for _, c := range s.catalog.Revisions() {
		groups = append(groups, c.Key.Group)
	}
	return groups
}

// RemoveUnusedRevisions deletes the Dubbo revisions that no instance has named for [Config.HistoryAge]. It
// returns when ctx ends. Only the leader calls it, once in each term.
//
// inUse returns the revisions that instances name now. If known is false, there may be more, and no
// revision becomes older.
func (s *Store) RemoveUnusedRevisions(ctx context.Context, inUse func() (revisions []string, known bool)) {
	pause := s.cfg.RevisionPause()
	ticker := time.NewTicker(pause)
	defer ticker.Stop()
	named := map[string]bool{}
	var watched time.Duration // counted in ticks, so that a pause of the server adds nothing
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		revisions, known := inUse()
		if !known {
			continue
		}
		for _, revision := range revisions {
			named[revision] = true
		}
		watched += pause
		if watched < s.cfg.revisionPeriod() {
			continue
		}
		s.ageRevisions(ctx, named, watched)
		watched = 0
		clear(named)
	}
}

// ageRevisions stores which revisions instances have named during a period.
func (s *Store) ageRevisions(ctx context.Context, named map[string]bool, period time.Duration) {
	stored := s.Revisions()
	if len(stored) == 0 {
		return
	}
	inUse := slices.DeleteFunc(stored, func(revision string) bool { return !named[revision] })
	slices.Sort(inUse)
	_, err := s.propose(ctx, &catalog.AgeRevisions{
		At: s.opts.Now().UnixMilli(), Period: period.Milliseconds(), MaxUnused: s.cfg.HistoryAge.Milliseconds(), InUse: inUse,
	})
	if err != nil && ctx.Err() == nil {
		s.opts.Logger.Warn("unused Dubbo revisions were not removed; trying again later", "err", err)
	}
}
