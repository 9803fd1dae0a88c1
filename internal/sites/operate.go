package sites

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/confirm"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// This file has the operations of administrators. Any member can do them.

// preview returns what a copy from a primary would change here. It compares all contents: by their
// checksums if the sites have one history, and otherwise in full.
func (s *Site) preview(ctx context.Context, primary *reply, r *record, selected selection) (opsv1.SitePlan, error) {
	select {
	case s.comparing <- struct{}{}:
		defer func() { <-s.comparing }()
	case <-ctx.Done():
		return opsv1.SitePlan{}, ctx.Err()
	}
	epoch := primary.Position.Epoch
	if have := r.positionFor(selected); have.Epoch == epoch && have.ID > 0 {
		plan, err := s.previewFrom(ctx, primary.url, s.newComparison(r, selected, Position{Epoch: epoch, ID: have.ID, Time: have.Time}))
		if !errors.Is(err, errDiverged) {
			return plan, err
		}
	}
	return s.previewFrom(ctx, primary.url, s.newComparison(r, selected, Position{Epoch: epoch}))
}

func (s *Site) previewFrom(ctx context.Context, url string, c *comparison) (opsv1.SitePlan, error) {
	req := s.request(Preview, c.have, c.selected)
	req.Complete = true
	answer, err := s.ask(ctx, url, req)
	if err != nil {
		return opsv1.SitePlan{}, err
	}
	defer answer.body.Close()
	if answer.Position.Epoch != c.have.Epoch {
		return opsv1.SitePlan{}, fmt.Errorf("site %s has just been restored, promoted or recreated; try again", answer.Site)
	}
	err = c.read(answer)
	return c.plan, err
}

// Promote makes a follower a primary. It objects if this site is known to lack changes of the primary, or may lack those of
// a primary that works. Unless that is accepted, the plan is not done.
func (s *Site) Promote(ctx context.Context, user string, accepted confirm.Accepted, dryRun bool) (opsv1.SitePlan, []confirm.Objection, error) {
	r, err := s.currentRecord(ctx)
	if err != nil {
		return opsv1.SitePlan{}, nil, err
	}
	state := s.deps.State
	if state.isPrimary(r) {
		return opsv1.SitePlan{}, nil, invalid("site %s is a primary already", s.Name())
	}
	plan, found := s.planPromotion(ctx, r)
	if s.deps.DescribeAccess != nil {
		plan.Access = s.deps.DescribeAccess()
	}
	if r.Role == follower {
		plan.Own = s.ownConfigs(r)
	}
	if dryRun || len(accepted.Open(found)) > 0 {
		return plan, found, nil
	}
	err = s.update(ctx, func(next *record) (bool, *bundle, error) {
		if next.Role != follower { // it has copied nothing, so its history goes on
			changed := next.Role != promoted
			next.Role = promoted
			return changed, nil, nil
		}
		data := &bundle{keepOwn: s.keepsOwn(next)}
		var own []string
		if data.keepOwn {
			own = state.namespacesExcept(next.Namespaces)
		}
		*next = record{Role: promoted, OwnNamespaces: own}
		return true, data, nil
	})
	if err != nil {
		return plan, found, err
	}
	s.log.Warn("this site was promoted to a primary", "user", user, "former_primary", r.primaryText(), "forced", plan.Refusal != "")
	plan.Done = true
	return plan, found, nil
}

// planPromotion compares a follower with its primary, if that answers.
func (s *Site) planPromotion(ctx context.Context, r *record) (plan opsv1.SitePlan, found []confirm.Objection) {
	primary, err := s.findPrimary(ctx, r, r.Position.Epoch)
	if err == nil {
		plan, err = s.preview(ctx, primary, r, r.selectionInForce(s.settings()))
	}
	if err == nil {
		if differences := plan.Added + plan.Replaced + plan.Removed; differences > 0 {
			found = missingChanges(&plan, "running", fmt.Sprintf("the primary site %s is still running, and its data differs from this site's data", plan.Primary))
		}
		return plan, found
	}
	known := s.reports(ctx)
	l := *cmp.Or(known.Link, &link{})
	status := s.primaryLink(r, known)
	plan = opsv1.SitePlan{
		Site: s.Name(), Primary: r.Primary, URL: status.URL, Unknown: err.Error(), Differences: []opsv1.SiteDifference{},
		LastContact: status.LastContact, Stopped: cmp.Or(r.Stopped, l.Stopped), CurrentAt: lastCurrent(r, l),
	}
	_, isFollower := errors.AsType[*notPrimaryError](err)
	switch {
	case s.deps.State.lacksCopy(r):
		found = missingChanges(&plan, "incomplete", "this site has no complete copy of the primary site")
	case r.Role != follower || r.Position.Namespaces == "":
		found = missingChanges(&plan, "outdated", "this site has not copied the current data of the primary site")
	case primary != nil || !IsSilent(err) && !isFollower:
		found = missingChanges(&plan, "uncompared", "the primary site may still be running, and the data of the two sites could not be compared")
	case plan.Stopped != "":
		found = missingChanges(&plan, "stopped", "replication had already stopped before this site lost contact with the primary site")
	}
	return plan, found
}

// PlanFollowing returns what [Site.Follow] would change, and the objections to that.
func (s *Site) PlanFollowing(ctx context.Context) (opsv1.SitePlan, []confirm.Objection, error) {
	r, err := s.currentRecord(ctx)
	if err != nil {
		return opsv1.SitePlan{}, nil, err
	}
	primary, err := s.findPrimary(ctx, r, r.Position.Epoch)
	if err != nil {
		return opsv1.SitePlan{}, nil, invalid("site %s cannot follow: %v", s.Name(), err)
	}
	plan, err := s.preview(ctx, primary, r, s.settings().selection())
	if err != nil {
		return plan, nil, invalid("site %s cannot follow: %v", s.Name(), err)
	}
	plan.Plan = planOf(&plan)
	return plan, losses(&plan), nil
}

// Follow confirms that this site copies the primary with an epoch, which comes from
// [Site.PlanFollowing], and with the present settings. It returns when that is stored; the leader then
// copies everything.
func (s *Site) Follow(ctx context.Context, user, epoch string) (opsv1.SitePlan, error) {
	primary, err := s.findPrimary(ctx, s.record(), epoch)
	if err != nil {
		return opsv1.SitePlan{}, invalid("site %s cannot follow: %v", s.Name(), err)
	}
	if primary.Position.Epoch != epoch {
		return opsv1.SitePlan{}, invalid("epoch: %s was restored, promoted or recreated since the preview (you confirmed epoch %.64q); run `rollcall sites follow --dry-run` again", primary.Site, epoch)
	}
	err = s.update(ctx, func(next *record) (changed bool, data *bundle, _ error) {
		if next.Role != follower {
			*next, data = s.asFollower(next)
		}
		next.confirm(primary, s.settings().selection())
		return true, data, nil
	})
	if err != nil {
		return opsv1.SitePlan{}, err
	}
	s.log.Warn("an administrator confirmed replication from the primary site", "user", user, "site", primary.Site, "url", primary.url)
	return opsv1.SitePlan{Site: s.Name(), Primary: primary.Site, URL: primary.url, Epoch: epoch, Differences: []opsv1.SiteDifference{}, Done: true}, nil
}

// Forget removes a site from the followers of a primary. If that site still runs, its next request
// adds it again.
func (s *Site) Forget(ctx context.Context, name string) error {
	err := s.update(ctx, func(next *record) (bool, *bundle, error) {
		if !slices.Contains(next.Followers, name) {
			return false, nil, invalid("site %s has no follower %.64q", s.Name(), name)
		}
		next.Followers = slices.DeleteFunc(slices.Clone(next.Followers), func(other string) bool { return other == name })
		next.Details = maps.Clone(next.Details)
		delete(next.Details, name)
		return true, nil, nil
	})
	return err
}
