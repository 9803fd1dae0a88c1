package fallback

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// maxDemands limits the different lists that are remembered for the look-ups of one service.
const maxDemands = 32

// demand is the list that a caller asks for: the names of clusters, separated by commas, as in a request.
// Without a name it is the whole service.
type demand string

// has reports whether the list contains the instances of a cluster. It does not allocate.
func (d demand) has(cluster string) bool {
	named := false
	for name := range strings.SplitSeq(string(d), ",") {
		name = strings.TrimSpace(name)
		if name != "" && name == cluster {
			return true
		}
		named = named || name != ""
	}
	return !named
}

// isShownIn reports whether a view, which may be nil, has an available instance for d without the mark
// of a copy. It is quicker than a look at the owners.
func (d demand) isShownIn(view *registry.View) bool {
	return view != nil && slices.ContainsFunc(view.Instances, func(i *registry.Instance) bool {
		if !i.IsAvailable() || !d.has(i.Cluster) {
			return false
		}
		_, copied := i.Metadata.Get(registry.SiteKey)
		return !copied
	})
}

// lookups has the time of the last look-up of each list of a service that found no local instance.
type lookups map[demand]time.Time

// add notes a look-up, and reports whether its list is new. The oldest list makes room.
func (l lookups) add(d demand) (isNew bool) {
	_, known := l[d]
	if !known && len(l) >= maxDemands {
		delete(l, slices.MinFunc(slices.Collect(maps.Keys(l)), func(a, b demand) int { return l[a].Compare(l[b]) }))
	}
	l[demand(strings.Clone(string(d)))] = time.Now()
	return !known
}

// expire forgets the old look-ups, and reports whether there were any.
func (l lookups) expire() bool {
	before := len(l)
	maps.DeleteFunc(l, func(_ demand, at time.Time) bool { return time.Since(at) > lookupMemory })
	return len(l) < before
}

// demands returns the lists of a service that the clients of this server ask for, sorted.
func (c *Copier) demands(key registry.ServiceKey) []demand {
	asked := map[demand]bool{}
	for _, clusters := range c.core.SubscribedClusters(key) {
		asked[demand(clusters)] = true
	}
	c.mu.Lock()
	for d := range c.lookups[key] {
		asked[d] = true
	}
	c.mu.Unlock()
	return slices.Sorted(maps.Keys(asked))
}

// localInstances is what this site has of a service.
type localInstances struct {
	// unserved has the demands without an available local instance. The rest is set only if there are any.
	unserved  []demand
	addresses map[registry.InstanceKey]bool // of all local instances, available or not
	ownCopies int
}

func addressOf(i *registry.Instance) registry.InstanceKey {
	return registry.InstanceKey{IP: registry.CanonicalIP(i.IP), Port: i.Port}
}

func (c *Copier) localInstances(key registry.ServiceKey, demands []demand) localInstances {
	view := c.core.Service(key)
	l := localInstances{unserved: slices.DeleteFunc(slices.Clone(demands), func(d demand) bool { return d.isShownIn(view) })}
	if len(l.unserved) == 0 {
		return l
	}
	l.addresses = map[registry.InstanceKey]bool{}
	for _, status := range c.core.InstanceStatuses(key, c.core.Now()) {
		local, available := localState(&status)
		if local {
			l.addresses[addressOf(status.Instance)] = true
		}
		if available {
			l.unserved = slices.DeleteFunc(l.unserved, func(d demand) bool { return d.has(status.Instance.Cluster) })
		}
		if slices.ContainsFunc(status.Owners, func(o registry.OwnerStatus) bool { return o.Client == c.id }) {
			l.ownCopies++
		}
	}
	return l
}
