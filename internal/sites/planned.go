package sites

import (
	"cmp"
	"context"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// FollowAsPlanned is [Site.Follow] with guards. It returns [confirm.ErrChanged] if this site would lose other data than in the
// preview with ifPlan, and [*confirm.Objections] for the losses that are not accepted. An empty ifPlan or epoch is no condition.
func (s *Site) FollowAsPlanned(ctx context.Context, user, epoch, ifPlan string, accepted confirm.Accepted) (opsv1.SitePlan, error) {
	if epoch != "" && ifPlan == "" && accepted.CoversAll(confirm.SiteData) { // a comparison reads all contents
		return s.Follow(ctx, user, epoch)
	}
	now, found, err := s.PlanFollowing(ctx)
	if err != nil {
		return opsv1.SitePlan{}, err
	}
	if err := cmp.Or(confirm.CheckPlan(ifPlan, now.Plan), confirm.Check(found, accepted)); err != nil {
		return opsv1.SitePlan{}, err
	}
	return s.Follow(ctx, user, cmp.Or(epoch, now.Epoch))
}

// planOf identifies what a site loses by following.
func planOf(p *opsv1.SitePlan) string {
	lost := slices.DeleteFunc(slices.Clone(p.Differences), func(d opsv1.SiteDifference) bool { return !isLoss(d) })
	return confirm.PlanOf(p.OnlyHere, lost, p.TotalRevoked)
}
