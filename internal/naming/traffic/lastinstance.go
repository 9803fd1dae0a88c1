package traffic

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Subset is a part of a service to which callers may limit themselves. Most callers fall back to the other
// instances, and Rollcall cannot see which do not. So the last instance of a subset causes only a warning.
type Subset string

// The subsets. SubsetRevision stands for the interfaces that only one revision of a Dubbo application may have.
const (
	SubsetCluster  Subset = "cluster"
	SubsetProtocol Subset = "protocol"
	SubsetRevision Subset = "revision"
)

// markLastInstances sets IsLast and LastOf in the steps of a plan that takes instances out of traffic, and
// [Plan.Awaited]. An awaited instance replaces no other.
func (c *Controller) markLastInstances(plan *Plan) {
	taken := map[targetID]bool{}
	hasInterfaces := false
	for _, step := range plan.Steps {
		taken[targetID{step.Service, step.Instance.Key()}] = true
		hasInterfaces = hasInterfaces || application.IsInterface(step.Service)
	}
	mayPass := true
	for n := range plan.Steps {
		step := &plan.Steps[n]
		view := c.store.View(step.Service)
		if view == nil || !step.Instance.IsAvailable() {
			continue
		}
		awaited := c.store.Awaited(step.Service)
		isLastWith := func(value func(*registry.Instance) string) bool {
			return step.Instance.AnyEntry(func(own *registry.Instance) bool {
				want := value(own)
				replaces := func(entry *registry.Instance) bool { return entry.IsAvailable() && value(entry) == want }
				return own.IsAvailable() && !slices.ContainsFunc(view.Instances, func(i *registry.Instance) bool {
					return !taken[targetID{step.Service, i.Key()}] && awaited[i.Key().Identity()] == nil && i.AnyEntry(replaces)
				})
			})
		}
		switch {
		case isLastWith(func(*registry.Instance) string { return "" }):
			step.IsLast = true
			plan.OthersDrained = max(plan.OthersDrained, countDrained(view))
			next := slices.IndexFunc(view.Instances, func(i *registry.Instance) bool {
				w := awaited[i.Key().Identity()]
				return !taken[targetID{step.Service, i.Key()}] && w != nil && mayServe(i, w)
			})
			mayPass = mayPass && next >= 0
			if mayPass {
				plan.Awaited = append(plan.Awaited, Interrupted{Service: step.Service, Instance: view.Instances[next].Key(), IsAwaited: true})
			}
		case application.IsInterface(step.Service) && isLastWith(metadataValue("protocol")):
			step.LastOf = SubsetProtocol
		case step.isDubbo() && !hasInterfaces && isLastWith(metadataValue("dubbo.metadata.revision")):
			step.LastOf = SubsetRevision
		case isLastWith(func(i *registry.Instance) string { return i.Cluster }):
			step.LastOf = SubsetCluster
		}
	}
	plan.Awaited = slices.Compact(plan.Awaited)
	if !mayPass {
		plan.Awaited = nil
	}
}

func countDrained(view *registry.View) (count int) {
	for _, i := range view.Instances {
		if i.Drained {
			count++
		}
	}
	return count
}

// metadataValue returns a function that reads one key of an instance's metadata.
func metadataValue(key string) func(*registry.Instance) string {
	return func(i *registry.Instance) string {
		value, _ := i.Metadata.Get(key)
		return value
	}
}
