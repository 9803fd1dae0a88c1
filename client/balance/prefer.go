package balance

import (
	rollcall "github.com/rollcall-registry/rollcall/client"
)

// zoneKey is the metadata key for the zone of an instance.
const zoneKey = "zone"

// PreferCluster prefers the instances of a cluster; see [Prefer].
func PreferCluster(cluster string, least float64, base rollcall.Balancer) rollcall.Balancer {
	return Prefer(func(in *rollcall.Instance) bool { return in.Cluster == cluster }, least, base)
}

// PreferZone prefers the instances whose metadata has zone=<zone>; see [Prefer].
func PreferZone(zone string, least float64, base rollcall.Balancer) rollcall.Balancer {
	return Prefer(func(in *rollcall.Instance) bool { return in.Metadata[zoneKey] == zone }, least, base)
}

// Prefer lets base pick among the local instances, as long as they have at least the share
// least, 0 to 1, of the total weight that can be picked. Otherwise base picks among all
// instances. With 0, one usable local instance is enough; a larger share keeps the last
// instances of a zone from being overloaded. The result of local must depend on the instance
// only.
func Prefer(local func(*rollcall.Instance) bool, least float64, base rollcall.Balancer) rollcall.Balancer {
	return preference{local, least, base}
}

type preference struct {
	local func(*rollcall.Instance) bool
	least float64
	base  rollcall.Balancer
}

func (b preference) Build(s *rollcall.Snapshot, previous rollcall.Picker) rollcall.Picker {
	near := make([]*rollcall.Instance, 0, s.Len())
	for in := range s.All() {
		if b.local(in) {
			near = append(near, in)
		}
	}
	local := rollcall.NewSnapshot(s.Info(), near...)
	here := candidatesOf(local, options{})
	everywhere := candidatesOf(s, options{})
	if len(here.instances) > 0 && here.total() >= b.least*everywhere.total() {
		s = local
	}
	return b.base.Build(s, previous) // previous is always a picker of base
}
