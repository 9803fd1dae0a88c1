package sites

import (
	"context"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// FollowAsPlanned is [Site.Follow], but returns [confirm.ErrChanged] if this site would lose other data than in the
// preview with ifPlan. An empty ifPlan is no condition.
func (s *Site) FollowAsPlanned(ctx context.Context, user, epoch, ifPlan string) (opsv1.SitePlan, error) {
	if ifPlan != "" {
		now, err := s.PlanFollowing(ctx)
		if err != nil {
			return opsv1.SitePlan{}, err
		}
		if err := confirm.CheckPlan(ifPlan, now.Plan); err != nil {
			return opsv1.SitePlan{}, err
		}
	}
	return s.Follow(ctx, user, epoch)
}

// planOf identifies what a site loses by following. It leaves out the news of the primary, which never end.
func planOf(p *opsv1.SitePlan) string {
	losses := slices.DeleteFunc(slices.Clone(p.Differences), func(d opsv1.SiteDifference) bool {
		return !d.OnlyHere && (d.Kind == "configuration" || d.Change == opsv1.SiteAdd)
	})
	return confirm.PlanOf(p.OnlyHere, losses, p.TotalRevoked)
}
