package sites

import "context"

// This file lets a follower go on with another history of its primary, if an operator would have nothing to decide.

// resume confirms the epoch of a primary if that is harmless, and reports whether it has. It compares the sites
// once for each epoch, because that reads all data.
func (p *puller) resume(ctx context.Context, r *record, primary *reply) (bool, error) {
	s := p.site
	epoch := primary.Position.Epoch
	if p.differsFrom == epoch {
		return false, nil
	}
	c := s.newComparison(r, s.settings().selection(), Position{Epoch: epoch})
	if _, err := s.previewFrom(ctx, primary.url, c); err != nil {
		return false, err
	}
	if !c.isHarmless() {
		p.differsFrom = epoch
		return false, nil
	}
	next := *r
	next.confirm(primary, c.selected)
	if err := s.commit(ctx, r, next, nil); err != nil {
		return false, err
	}
	s.log.Info("the primary site's history has changed. Replication continues without confirmation, because no local data is lost", "site", primary.Site)
	return true, nil
}

// isHarmless reports whether the copy that c has compared needs no confirmation: it changes nothing, or it only
// brings a site without a copy up to date.
func (c *comparison) isHarmless() bool {
	if c.plan.Added+c.plan.Replaced+c.plan.Removed == 0 {
		return true
	}
	return c.record.Incomplete && c.plan.OnlyHere+c.ownLosses+c.setbacks+len(c.plan.Revoked) == 0
}

// confirm changes the record of a follower so that its next request copies everything of a primary's epoch.
func (r *record) confirm(primary *reply, selected selection) {
	r.Incomplete = r.Incomplete || r.awaitsFirstCopy()
	r.Settings = selected.String()
	r.Primary = primary.Site
	r.URL = primary.url
	r.Position = Position{Epoch: primary.Position.Epoch}
}
