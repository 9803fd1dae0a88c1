package configs

import (
	"context"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// PlanErase returns what [Store.Erase] would erase now, or its error.
func (s *Store) PlanErase(ctx context.Context, e catalog.Erase) (catalog.Erasure, error) {
	if err := checkTexts(text{"message", &e.Message, MaxMessage}); err != nil {
		return catalog.Erasure{}, err
	}
	if err := s.CheckHold(); err != nil { // the restore that ends a hold would bring the contents back
		return catalog.Erasure{}, err
	}
	if err := s.CheckCurrent(ctx); err != nil {
		return catalog.Erasure{}, err
	}
	const versionBytes = 40 // in the lists of keys and of duplicates
	usage := s.catalog.Usage()
	if err := budget.Reserve(ctx, versionBytes*int64(usage.Configs+usage.OldVersions)); err != nil {
		return catalog.Erasure{}, err
	}
	e.Versions = withoutDeletions(s.catalog.Get(e.Key), e.Versions)
	return s.catalog.PlanErase(&e)
}

// withoutDeletions leaves out the versions that never had a content, such as the end of a gray release, so that people
// can name a run of versions. If no other version remains, it keeps them, and the catalog refuses them. c may be nil.
func withoutDeletions(c *catalog.Config, numbers []int64) []int64 {
	if c == nil {
		return numbers
	}
	kept := slices.DeleteFunc(slices.Clone(numbers), func(number int64) bool {
		v := c.Version(number)
		return v != nil && v.Op == catalog.Deleted
	})
	if len(kept) == 0 {
		return numbers
	}
	return kept
}

// Erase removes the contents of old versions from all members of this site, which then purge their files; see [Store.AwaitPurges].
// It sets e.At. The caller checks that the author is an administrator.
func (s *Store) Erase(ctx context.Context, e catalog.Erase) (catalog.Erasure, error) {
	s.erasing.RLock()
	defer s.erasing.RUnlock()
	plan, err := s.PlanErase(ctx, e)
	if err != nil {
		return plan, err
	}
	e.Versions = withoutDeletions(plan.Config, e.Versions)
	e.At = s.Now().UnixMilli()
	_, err = s.propose(ctx, &e)
	return plan, err
}

// RepeatErasure is [Store.Erase] for a follower site that has found the versions itself.
func (s *Store) RepeatErasure(ctx context.Context, e catalog.Erase) error {
	s.erasing.RLock()
	defer s.erasing.RUnlock()
	e.At = s.Now().UnixMilli()
	_, err := s.propose(ctx, &e)
	return err
}
