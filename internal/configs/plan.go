package configs

import (
	"cmp"
	"context"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// planAttempts limits how often a write is checked and tried again after a version has overtaken it, such as the next
// step of the rollout that it stops.
const planAttempts = 3

// PlanOf returns the plan of a write to one key: its normal version and the versions of its gray releases. c may be nil.
func PlanOf(key catalog.Key, c *catalog.Config) string {
	d := confirm.NewDigest()
	addLive(d, key, c)
	return d.Plan()
}

// EndPlanOf returns the plan of a promotion or an abort of a gray release: that release and the normal version. All steps
// of one rollout have the same plan. release may be nil.
func EndPlanOf(c *catalog.Config, release *catalog.Version) string {
	if release == nil {
		return confirm.PlanOf()
	}
	return confirm.PlanOf(c.Key, c.Current.Stamp(), release.GrayName(), firstStep(c, release).Stamp())
}

// firstStep returns the oldest version from which a release has come to v only by changes of its percentage.
func firstStep(c *catalog.Config, v *catalog.Version) *catalog.Version {
	for v.Gray.Percent != 0 {
		before := c.Before(v)
		if before == nil || before.MD5 != v.MD5 || before.DataKey != v.DataKey || before.Attributes() != v.Attributes() {
			break
		}
		v = before
	}
	return v
}

func addLive(d confirm.Digest, key catalog.Key, c *catalog.Config) {
	stamps := []catalog.VersionStamp{c.Live("").Stamp()}
	if c != nil {
		for _, v := range c.Gray {
			stamps = append(stamps, v.Stamp())
		}
	}
	d.Add(key, stamps)
}

// basis has the keys of a submission as one reader saw them. A key without versions has the value nil.
type basis map[catalog.Key]*catalog.Config

// readBasis returns the current state of the keys of a submission, and its plan. It returns nil if nothing depends on that state.
func (s *Store) readBasis(ctx context.Context, sub *Submission) (b basis, plan string, _ error) {
	changes := sub.Changes
	isNeeded, needsBases := sub.DryRun || sub.IfPlan != "", false
	for i := range changes {
		isNeeded = isNeeded || sub.compares(i)
		needsBases = needsBases || sub.keepsHotfixes(i)
	}
	if !isNeeded {
		return nil, "", nil
	}
	if err := s.CheckCurrent(ctx); err != nil {
		return nil, "", err
	}
	if needsBases && s.IsUpgraded() {
		if err := s.CheckUpgraded(ctx); err != nil {
			return nil, "", err
		}
	}
	b = make(basis, len(changes))
	d := confirm.NewDigest()
	for i := range changes {
		key := changes[i].Key
		if _, seen := b[key]; !seen {
			b[key] = s.catalog.Get(key)
			addLive(d, key, b[key])
		}
	}
	plan = d.Plan()
	if len(changes) == 1 && endsRelease(&changes[0]) {
		c := b[changes[0].Key]
		plan = EndPlanOf(c, endedRelease(c, &changes[0]))
	}
	return b, plan, confirm.CheckPlan(sub.IfPlan, plan)
}

func endsRelease(change *catalog.Change) bool {
	return change.Action == catalog.Promote || change.Action == catalog.Delete && (change.GrayName != "" || change.Gray != nil)
}

// endedRelease returns the current version of the gray release that a change ends, or nil.
func endedRelease(c *catalog.Config, change *catalog.Change) *catalog.Version {
	if c == nil {
		return nil
	}
	v, _ := c.Release(cmp.Or(change.Gray.Name(), change.GrayName))
	return v
}

// isOvertaken reports whether a key of b has got a version since.
func (s *Store) isOvertaken(b basis) bool {
	for key, c := range b {
		if c.NewestStamp() != s.catalog.Get(key).NewestStamp() {
			return true
		}
	}
	return false
}

// requireAll makes changes take effect only while their keys are as in b.
func (s *Store) requireAll(changes []catalog.Change, b basis) {
	isRequired := make(map[catalog.Key]bool, len(b))
	for i := range changes {
		if key := changes[i].Key; !isRequired[key] {
			s.require(&changes[i], b[key])
			isRequired[key] = true
		}
	}
}

// require makes a change take effect only while its key is c, which may be nil.
func (s *Store) require(change *catalog.Change, c *catalog.Config) {
	change.IfNewest = new(c.NewestStamp())
	if s.IsUpgraded() {
		return
	}
	replaced := c.Live(change.Gray.Name()) // members of v1.4 can only compare this version
	if endsRelease(change) {
		replaced = endedRelease(c, change)
	}
	change.IfVersion = cmp.Or(change.IfVersion, new(replaced.Stamp().Number))
}
