package rollouts

import (
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// preview adds to plan whom the remaining steps of a prepared rollout would reach among the present listeners.
func (r *Rollout) preview(plan *opsv1.Rollout) {
	plan.State, plan.Listeners, plan.Kept = opsv1.RolloutPlanned, r.Status.Total, r.Kept()
	plan.Applications = len(r.witnesses.apps)
	all, reached := candidates(&r.Status), map[string]bool{}
	add := func(percent int) {
		s := r.selection(percent, plan.Steps, "")
		fit([]*selection{s})
		step, names := opsv1.RolloutStep{Percent: percent, Added: isAdded(percent, plan.Steps)}, map[string]bool{}
		for _, l := range all {
			if !s.rule.Selects(s.key, l.Address) {
				continue
			}
			step.Clients++
			if app := applicationOf(&l); r.witnesses.apps[app] && !reached[app] {
				reached[app], names[l.Application] = true, true
			}
		}
		delete(names, "")
		step.Applications, step.Names = len(reached), slices.Sorted(maps.Keys(names))
		step.Names = step.Names[:min(len(step.Names), maxNamedClients)]
		plan.Plan = append(plan.Plan, step)
	}
	steps := StepsFrom(r.Percent, plan.Steps)
	for _, percent := range steps {
		add(percent)
	}
	if len(reached) < plan.Applications {
		add(addedStep(steps[len(steps)-1]))
	}
}

// Kept counts the listeners that have another gray release, and keep it after the promotion.
func (r *Rollout) Kept() (n int) {
	for name, count := range r.Status.Releases {
		if name != "" && name != Release {
			n += count.Total
		}
	}
	return n
}
