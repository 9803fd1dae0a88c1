package configs

import (
	"cmp"
	"context"
	"errors"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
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
	return confirm.PlanOf(c.Key, stampOf(c.Current), release.GrayName(), stampOf(firstStep(c, release)))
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
	stamps := []stamp{stampOf(c.Live(""))}
	if c != nil {
		for _, v := range c.Gray {
			stamps = append(stamps, stampOf(v))
		}
	}
	d.Add(key, stamps)
}

// stamp identifies a version of a key. It includes the time, because numbers are used again after a restore.
type stamp struct{ Number, At int64 }

func stampOf(v *catalog.Version) stamp {
	if v == nil {
		return stamp{}
	}
	return stamp{v.Number, v.At}
}

// basis has the keys of a submission as one reader saw them. A key without versions has the value nil.
type basis map[catalog.Key]*catalog.Config

// readBasis returns the current state of the keys of changes, and its plan.
func (s *Store) readBasis(ctx context.Context, changes []catalog.Change) (basis, string, error) {
	if err := s.CheckCurrent(ctx); err != nil {
		return nil, "", err
	}
	b := make(basis, len(changes))
	d := confirm.NewDigest()
	for i := range changes {
		key := changes[i].Key.Canonical()
		if _, seen := b[key]; !seen {
			b[key] = s.catalog.Get(key)
			addLive(d, key, b[key])
		}
	}
	if len(changes) == 1 && endsRelease(&changes[0]) {
		c := b[changes[0].Key.Canonical()]
		return b, EndPlanOf(c, endedRelease(c, &changes[0])), nil
	}
	return b, d.Plan(), nil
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
	newest := func(c *catalog.Config) stamp {
		if c == nil {
			return stamp{}
		}
		return stampOf(c.Versions[len(c.Versions)-1])
	}
	for key, c := range b {
		if newest(c) != newest(s.catalog.Get(key)) {
			return true
		}
	}
	return false
}

// writer stores a request.
type writer func(Request) ([]catalog.Outcome, error)

// writeAsPlanned calls write with a request that takes effect only while its keys have the plan ifPlan.
func (s *Store) writeAsPlanned(ctx context.Context, r Request, ifPlan string, write writer) ([]catalog.Outcome, error) {
	for range planAttempts {
		b, plan, err := s.readBasis(ctx, r.Changes)
		if err != nil {
			return nil, err
		}
		if err := confirm.CheckPlan(ifPlan, plan); err != nil {
			return nil, err
		}
		r.basis = b
		outcomes, err := write(r)
		if !errors.Is(err, confirm.ErrChanged) && !command.HasCode(err, command.ConfigConflict) && !command.HasCode(err, command.ConfigNotFound) {
			return outcomes, err
		}
		if s.Sync(ctx) && !s.isOvertaken(b) {
			return nil, err
		}
	}
	return nil, confirm.ErrChanged
}

// pin gives w conditions with which the log refuses it if its keys no longer are as in b. Some conditions are further
// changes without an effect, so pin returns the indexes of the others.
func (s *Store) pin(ctx context.Context, w *catalog.Write, b basis) (places []int, err error) {
	outcomes, err := s.catalog.Plan(w)
	if err != nil {
		return nil, err
	}
	if s.isOvertaken(b) {
		return nil, confirm.ErrChanged
	}
	var pinned []catalog.Change
	require := func(key catalog.Key, v *catalog.Version) {
		if v != nil {
			pinned = append(pinned, keeping(key, v))
		}
	}
	isPinned := make(map[catalog.Key]bool, len(b))
	for i, change := range w.Changes {
		outcome := &outcomes[i]
		change.Key = outcome.Key
		c := b[change.Key]
		replaced := outcome.Before
		switch {
		case isPinned[change.Key]:
		case endsRelease(&change):
			replaced = endedRelease(c, &change)
			require(change.Key, c.Live(""))
		case change.Action == catalog.Delete && c.Exists():
			for _, v := range c.Gray {
				require(change.Key, v)
			}
		}
		if !isPinned[change.Key] {
			change.IfVersion = new(stampOf(replaced).Number)
			change.KeepExisting = outcome.Op == catalog.Skipped
			isPinned[change.Key] = true
		}
		places = append(places, len(pinned))
		pinned = append(pinned, change)
		// All releases of a key share one count. So a new version gets its planned number only if no other came first.
		if outcome.Op == catalog.Created || outcome.Op == catalog.Updated {
			require(change.Key, outcome.Version)
		}
	}
	w.Changes = pinned
	var size int64
	for i := range pinned {
		size += int64(len(pinned[i].Content))
	}
	return places, budget.Reserve(ctx, WriteMemory(len(pinned), size))
}

// keeping returns a change that has no effect, and fails unless v is the current version of its release.
func keeping(key catalog.Key, v *catalog.Version) catalog.Change {
	if v.Gray == nil {
		return catalog.Change{Action: catalog.Rollback, Key: key, ToVersion: v.Number, IfVersion: new(v.Number)}
	}
	return catalog.Change{Key: key, Content: v.Content, DataKey: v.DataKey, Gray: v.Gray, IfVersion: new(v.Number)}
}

// outcomesAt returns the outcomes with the indexes that [Store.pin] has returned.
func outcomesAt(outcomes []catalog.Outcome, places []int) []catalog.Outcome {
	for i, place := range places {
		outcomes[i] = outcomes[place]
	}
	return outcomes[:len(places)]
}
