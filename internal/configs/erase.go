package configs

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// PlanErase returns what [Store.Erase] would erase now, or its error.
func (s *Store) PlanErase(ctx context.Context, e catalog.Erase) (catalog.Erasure, error) {
	if err := checkTexts(text{"message", &e.Message, maxMessage}); err != nil {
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
	return s.catalog.PlanErase(&e)
}

// Erase removes the contents of old versions from all members of this site. It sets e.At. The caller checks that the
// author is an administrator.
func (s *Store) Erase(ctx context.Context, e catalog.Erase) (catalog.Erasure, error) {
	plan, err := s.PlanErase(ctx, e)
	if err != nil {
		return plan, err
	}
	e.At = s.Now().UnixMilli()
	_, err = s.propose(ctx, &e)
	return plan, err
}
