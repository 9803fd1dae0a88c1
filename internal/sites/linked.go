package sites

import (
	"context"
	"slices"
)

// LinkedSites returns the names of the followers of this site, or that of its primary. It does no I/O.
func (s *Site) LinkedSites() []string {
	r := s.record()
	if !s.deps.State.isPrimary(r) && r.Primary != "" {
		return []string{r.Primary}
	}
	return r.Followers
}

// AccountFollowers returns the followers that copy the accounts of this site. A follower that has not asked since
// the start may copy them.
func (s *Site) AccountFollowers(ctx context.Context) (names []string) {
	r := s.record()
	if len(r.Followers) == 0 || !s.deps.State.isPrimary(r) {
		return nil
	}
	known := s.reports(ctx)
	mayCopy := func(c contact) bool { return c.WithAccounts || c.At.IsZero() }
	for _, name := range r.Followers {
		if slices.ContainsFunc(known.contactsOf(name, r.Details[name].Added), mayCopy) {
			names = append(names, name)
		}
	}
	return names
}
