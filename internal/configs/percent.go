package configs

import "github.com/rollcall-registry/rollcall/internal/configs/catalog"

// keepSelected completes a plain percentage that replaces the step of a rollout, so that no client of the step loses the
// gray release unless the percentage is lower.
func (s *Store) keepSelected(c *catalog.Change) {
	if c.Gray == nil || c.Gray.Percent == 0 || *c.Gray != c.Gray.Shared() || c.Original != nil || c.Action == catalog.Delete {
		return
	}
	switch step := s.catalog.Get(c.Key).Live(c.Gray.Name()); {
	case step == nil || step.Gray.Percent > c.Gray.Percent:
	case step.Gray.Percent == c.Gray.Percent:
		c.Gray = new(*step.Gray)
	default:
		c.Gray = new(catalog.Rule{Percent: c.Gray.Percent, RankBy: step.Gray.RankBy}.Including(c.Key, *step.Gray))
	}
}
