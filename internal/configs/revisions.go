package configs

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

const (
	// RevisionPause is the time between two looks at the Dubbo revisions that are in use.
	RevisionPause = time.Minute
	// revisionPeriod is the time between two entries in the log that make revisions older.
	revisionPeriod = time.Hour
	// minRevisionAge is the least time for which an unused revision is kept. A provider that returns after a
	// pause registers again, but does not publish its revision again.
	minRevisionAge = 30 * 24 * time.Hour
	// maxExpired limits the revisions that one round deletes. The server's log would suppress further lines.
	maxExpired = 50
)

// Revisions returns the groups of the Dubbo revisions that exist. The result is not nil.
func (s *Store) Revisions() []string {
	groups := []string{}
	for _, c := range s.catalog.Revisions() {
		groups = append(groups, c.Key.Group)
	}
	return groups
}

// RemoveUnusedRevisions deletes the Dubbo revisions that no instance has named for 30 days, or for
// [Config.HistoryAge] if that is longer. It returns when ctx ends. Only the leader calls it, once in each term.
//
// inUse returns the revisions that instances name now. If known is false, there may be more, and no
// revision becomes older.
func (s *Store) RemoveUnusedRevisions(ctx context.Context, inUse func() (revisions []string, known bool)) {
	ticker := time.NewTicker(RevisionPause)
	defer ticker.Stop()
	named := map[string]bool{}
	hasFailed := false
	var watched time.Duration // counted in ticks, so that a pause of the server adds nothing
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		revisions, known := inUse()
		before := len(named)
		for _, revision := range revisions {
			named[revision] = true
		}
		if known {
			watched += RevisionPause
		}
		var err error
		switch {
		case watched >= revisionPeriod:
			err = s.AgeRevisions(ctx, slices.Collect(maps.Keys(named)), watched)
			watched = 0
			if err == nil {
				named = setOf(revisions)
			}
		case len(named) > before || hasFailed: // the next leader must know of this use, even if it is brief
			err = s.AgeRevisions(ctx, slices.Collect(maps.Keys(named)), 0)
		}
		if err != nil && !hasFailed && ctx.Err() == nil {
			s.opts.Logger.Warn("cannot run the cleanup of unused Dubbo metadata revisions; trying again later", "err", err)
		}
		hasFailed = err != nil
	}
}

// AgeRevisions is one round of [Store.RemoveUnusedRevisions]. It stores which revisions instances have named
// during a period. Unless the period is 0, it also deletes the expired revisions and logs each deletion.
func (s *Store) AgeRevisions(ctx context.Context, named []string, period time.Duration) error {
	stored := s.Revisions()
	if len(stored) == 0 {
		return nil
	}
	isNamed := setOf(named)
	inUse := slices.DeleteFunc(stored, func(revision string) bool { return !isNamed[revision] })
	slices.Sort(inUse)
	maxUnused := max(s.cfg.HistoryAge, minRevisionAge)
	age := &catalog.AgeRevisions{At: s.opts.Now().UnixMilli(), Period: period.Milliseconds(), MaxUnused: maxUnused.Milliseconds(), InUse: inUse}
	if period > 0 && !s.holds.Load() {
		age.Delete = s.withoutListeners(ctx, s.catalog.ExpiredRevisions(age.MaxUnused))
	}
	result, err := s.propose(ctx, age)
	deleted, _ := result.([]catalog.Outcome)
	for _, d := range deleted {
		s.opts.Logger.Info("deleted an unused Dubbo revision; `rollcall config rollback` restores it",
			"namespace", d.Key.Namespace, "group", d.Key.Group, "data_id", d.Key.DataID, "unused_for", maxUnused)
	}
	return err
}

// withoutListeners returns the sorted version IDs of the revisions that have no listener at any member.
func (s *Store) withoutListeners(ctx context.Context, revisions []*catalog.Config) (ids []int64) {
	ctx, cancel := context.WithTimeout(ctx, RevisionPause/6) // the list of revisions in use must stay fresh
	defer cancel()
	for _, c := range revisions {
		listeners := s.Report(ctx, ListenQuery{Key: c.Key, Limit: 1})
		if len(listeners.Missing) > 0 || len(ids) == maxExpired || ctx.Err() != nil {
			break
		}
		if listeners.Total == 0 {
			ids = append(ids, c.Current.ID)
		}
	}
	slices.Sort(ids)
	return ids
}
