package rollouts

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Plan is what a person has asked of a rollout.
type Plan = catalog.Plan

// lineOf returns the versions from which the step of c stems, the newest first: those of its gray release, and the
// earlier ones with its content and rule, which a rollback may have brought back. own counts the former.
func lineOf(c *catalog.Config, step *catalog.Version) (line []*catalog.Version, own int) {
	isOwn := true
	for _, v := range slices.Backward(c.Versions) {
		switch {
		case v.Number > step.Number || v.GrayName() != Release:
		case v.Op == catalog.Deleted:
			isOwn = false
		case isOwn:
			line = append(line, v)
			own++
		case v.MD5 == step.MD5 && *v.Gray == *step.Gray:
			line = append(line, v)
		}
	}
	return line, own
}

// isStep reports whether a version for a percentage is part of a rollout, whoever has stored it.
// A person who chooses a percentage without a rollout needs no watcher.
func isStep(c *catalog.Config, v *catalog.Version) bool {
	line, _ := lineOf(c, v)
	return slices.ContainsFunc(line, func(v *catalog.Version) bool {
		_, ok := v.Step()
		return ok
	})
}

// planOf returns as much of the plan of a step as the versions have.
func planOf(c *catalog.Config, step *catalog.Version) Plan {
	line, _ := lineOf(c, step)
	for _, v := range line {
		if plan, _ := v.Step(); plan.Steps != nil && v.MD5 == step.MD5 {
			return plan
		}
	}
	if step.Author().API == API {
		return Plan{Message: step.Message}
	}
	return Plan{}
}

// baseOf returns the normal version at the beginning of the gray release of a step, or nil.
func baseOf(c *catalog.Config, step *catalog.Version) *catalog.Version {
	line, own := lineOf(c, step)
	return c.NormalBefore(line[own-1])
}

// stepsAround returns the percentages that were published up to a step, and then the planned ones.
func stepsAround(c *catalog.Config, step *catalog.Version, planned []int) []int {
	steps := StepsFrom(step.Gray.Percent, planned)
	line, own := lineOf(c, step)
	for _, v := range line[:own] {
		if v.MD5 == step.MD5 && v.Gray.Percent < steps[0] {
			steps = slices.Insert(steps, 0, v.Gray.Percent)
		}
	}
	return steps
}
