package naming

import (
	"context"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// LastInstancesError refuses a plan that leaves services without an available instance, and is not confirmed.
type LastInstancesError struct{ Services []registry.ServiceKey }

// Error returns the text for users.
func (e *LastInstancesError) Error() string { return e.Phrase().Text }

// maxNamedServices limits the services that a [LastInstancesError] names.
const maxNamedServices = 5

// Phrase returns the text with its code.
func (e *LastInstancesError) Phrase() phrase.Phrase {
	var names []string
	for _, key := range e.Services[:min(len(e.Services), maxNamedServices)] {
		names = append(names, key.Name)
	}
	if len(e.Services) > maxNamedServices {
		names = append(names, "…")
	}
	return phrase.New("last-instances", "nothing was changed, because these services (%{count}d) would lose their last available instance: %s. To continue anyway, confirm the action (confirm=true)",
		len(e.Services), strings.Join(names, ", "))
}

// proposeGuarded proposes a change unless it empties one of the guarded services. Of two concurrent changes that
// would do so together, it refuses one: a cluster checks when it applies the entry, and a standalone server holds a lock.
func (c *Core) proposeGuarded(ctx context.Context, cmd *registry.ChangeInstances, guarded []registry.ServiceKey) error {
	if !cmd.TakesOut() {
		return c.propose(ctx, cmd)
	}
	takeOut := registry.NewTakeOut(cmd, guarded)
	if !c.IsClustered() && len(guarded) > 0 {
		takeOut.Guarded = nil
		c.takingOut.Lock()
		defer c.takingOut.Unlock()
	}
	if emptied := c.store.Emptied(cmd, guarded); len(emptied) > 0 {
		return &LastInstancesError{Services: emptied}
	}
	result, err := c.proposeForResult(ctx, takeOut)
	if err != nil || !result.Outdated {
		return err
	}
	emptied := c.store.Emptied(cmd, guarded)
	if len(emptied) == 0 { // this member lists an instance that the log did not have
		emptied = guarded
	}
	return &LastInstancesError{Services: emptied}
}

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
func (c *Core) markLastInstances(plan *Plan) {
	taken := map[targetID]bool{}
	hasInterfaces := false
	for _, step := range plan.Steps {
		taken[targetID{step.Service, step.Instance.Key()}] = true
		hasInterfaces = hasInterfaces || application.IsInterface(step.Service)
	}
	for n := range plan.Steps {
		step := &plan.Steps[n]
		view := c.store.View(step.Service)
		if view == nil || !step.Instance.IsAvailable() {
			continue
		}
		isLastWith := func(value func(*registry.Instance) string) bool {
			return step.Instance.AnyEntry(func(own *registry.Instance) bool {
				want := value(own)
				replaces := func(entry *registry.Instance) bool { return entry.IsAvailable() && value(entry) == want }
				return own.IsAvailable() && !slices.ContainsFunc(view.Instances, func(i *registry.Instance) bool {
					return !taken[targetID{step.Service, i.Key()}] && i.AnyEntry(replaces)
				})
			})
		}
		switch {
		case isLastWith(func(*registry.Instance) string { return "" }):
			step.IsLast = true
			plan.OthersDrained = max(plan.OthersDrained, countDrained(view))
		case application.IsInterface(step.Service) && isLastWith(metadataValue("protocol")):
			step.LastOf = SubsetProtocol
		case step.isDubbo() && !hasInterfaces && isLastWith(metadataValue("dubbo.metadata.revision")):
			step.LastOf = SubsetRevision
		case isLastWith(func(i *registry.Instance) string { return i.Cluster }):
			step.LastOf = SubsetCluster
		}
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
