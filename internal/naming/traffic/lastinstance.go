package traffic

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/application"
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

// markLastInstances sets IsLast and LastOf in the steps of a plan that takes instances out of traffic.
// An awaited instance replaces no other.
func (c *Controller) markLastInstances(plan *Plan) {
	taken := map[targetID]bool{}
	hasInterfaces := false
	for _, step := range plan.Steps {
		taken[targetID{step.Service, step.Instance.Key()}] = true
		hasInterfaces = hasInterfaces || application.IsInterface(step.Service)
	}
	remainders := map[registry.ServiceKey]*remainder{}
	for n := range plan.Steps {
		step := &plan.Steps[n]
		if remainders[step.Service] == nil {
			remainders[step.Service] = c.remainderOf(step.Service, taken)
		}
		switch rest := remainders[step.Service]; {
		case rest == nil || !step.Instance.IsAvailable():
		case len(rest.available) == 0:
			step.IsLast = true
			plan.OthersDrained = max(plan.OthersDrained, rest.drained)
			step.awaited = rest.awaited
		case application.IsInterface(step.Service) && rest.lacks(SubsetProtocol, step.Instance):
			step.LastOf = SubsetProtocol
		case step.isDubbo() && !hasInterfaces && rest.lacks(SubsetRevision, step.Instance):
			step.LastOf = SubsetRevision
		case rest.lacks(SubsetCluster, step.Instance):
			step.LastOf = SubsetCluster
		}
	}
}

// remainder is what a plan leaves of a service. It is computed once, because a network may take thousands of instances.
type remainder struct {
	available []*registry.Instance // the available entries that are not awaited
	awaited   *registry.Instance   // an instance that would serve if its client returned, or nil
	drained   int                  // counts the instances that are drained already
	has       map[subsetValue]bool // what [remainder.lacks] has found so far
}

type subsetValue struct {
	subset Subset
	value  string
}

// remainderOf returns what stays of a service without the taken instances; nil if there is no such service.
func (c *Controller) remainderOf(service registry.ServiceKey, taken map[targetID]bool) *remainder {
	view := c.store.View(service)
	if view == nil {
		return nil
	}
	rest := &remainder{has: map[subsetValue]bool{}}
	awaited := c.store.Awaited(service)
	for _, i := range view.Instances {
		switch w := awaited[i.Key().Identity()]; {
		case i.Drained:
			rest.drained++
		case taken[targetID{service, i.Key()}]:
		case w == nil:
			rest.available = slices.AppendSeq(rest.available, i.Entries())
		case rest.awaited == nil && mayServe(i, w):
			rest.awaited = i
		}
	}
	rest.available = slices.DeleteFunc(rest.available, func(entry *registry.Instance) bool { return !entry.IsAvailable() })
	return rest
}

// lacks reports whether an available entry of an instance has no replacement in its subset.
func (r *remainder) lacks(subset Subset, i *registry.Instance) bool {
	return i.AnyEntry(func(own *registry.Instance) bool {
		want := subsetValue{subset, subset.valueOf(own)}
		if _, isKnown := r.has[want]; !isKnown {
			r.has[want] = slices.ContainsFunc(r.available, func(entry *registry.Instance) bool { return subset.valueOf(entry) == want.value })
		}
		return own.IsAvailable() && !r.has[want]
	})
}

// valueOf returns the cluster, the protocol or the revision of an entry.
func (s Subset) valueOf(entry *registry.Instance) (value string) {
	switch s {
	case SubsetCluster:
		value = entry.Cluster
	case SubsetProtocol:
		value, _ = entry.Metadata.Get("protocol")
	case SubsetRevision:
		value, _ = entry.Metadata.Get("dubbo.metadata.revision")
	}
	return value
}
