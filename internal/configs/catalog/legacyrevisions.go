package catalog

import (
	"cmp"
	"slices"
	"strings"
)

// This file has the rules of the command "config/age-revisions", which the logs of v0.5.0 contain. They must
// not change, because all members must get the same result from an entry.

// keptUnobserved is the number of revisions that an application keeps if no instance has ever named one of
// them.
const keptUnobserved = 10

// legacyDeletable returns what [AgeRevisions.Delete] would be for a legacy command.
func (a *AgeRevisions) legacyDeletable(revisions []*Config) (ids []int64) {
	byApplication := map[Key][]*Config{}
	for _, c := range revisions {
		byApplication[c.application()] = append(byApplication[c.application()], c)
	}
	for _, list := range byApplication {
		isObserved := slices.ContainsFunc(list, func(c *Config) bool { return c.wasNamed || a.names(c) })
		slices.SortFunc(list, func(x, y *Config) int {
			return cmp.Or(cmp.Compare(x.unused, y.unused), cmp.Compare(y.Current.ID, x.Current.ID))
		})
		for i, c := range list {
			if isObserved || i >= keptUnobserved && strings.Contains(c.Current.Content, `"`+c.Key.Group+`"`) {
				ids = append(ids, c.Current.ID)
			}
		}
	}
	slices.Sort(ids)
	return ids
}
