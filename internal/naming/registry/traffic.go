package registry

import (
	"cmp"
	"slices"
	"sync/atomic"
)

// Origin says who has taken an instance out of traffic, and when. It is immutable.
type Origin struct {
	// Author is the user, or the IP address of the request on a server without authentication.
	Author string `json:"author,omitempty"`
	// Since is in wall-clock milliseconds.
	Since int64 `json:"since"`
}

// TrafficState is a reason, other than its health, why an instance gets no calls.
type TrafficState uint8

// The states, in the order of their precedence.
const (
	Drained TrafficState = iota
	Disabled
	ZeroWeight
	trafficStates
)

// String returns the name of the state in the operator API and in metrics.
func (t TrafficState) String() string {
	return [trafficStates]string{"drained", "disabled", "zero-weight"}[t]
}

// trafficState returns the first state that applies to the instance. Maintenance counts as Drained.
func (i *Instance) trafficState() (state TrafficState, isOut bool) {
	switch {
	case i.Drained:
		return Drained, true
	case !i.Enabled:
		return Disabled, true
	default:
		return ZeroWeight, i.Weight <= 0
	}
}

// trafficCounts counts the instances in each state.
type trafficCounts [trafficStates]atomic.Int64

// CountOutOfTraffic counts the instances in a state. An instance counts only for its first state, and maintenance
// counts as Drained.
func (s *Store) CountOutOfTraffic(state TrafficState) int64 {
	return s.counts.outOfTraffic[state].Load()
}

// Excluded is an instance that is out of traffic.
type Excluded struct {
	Service  ServiceKey
	Instance InstanceKey
	// Absent is true if the instance is not registered. Its remembered override applies if it returns.
	Absent bool
	// Reasons is empty if the instance is only in maintenance.
	Reasons []Exclusion
}

// Exclusion is one reason why an instance is out of traffic.
type Exclusion struct {
	State TrafficState
	// ByClient is true if the client has registered the instance in this state.
	ByClient bool
	Origin         // zero if it is unknown
	Until    int64 // the time limit of a drain; 0 for none
}

// OutOfTraffic returns the instances that are out of traffic, sorted by address and service.
func (s *Store) OutOfTraffic() []Excluded {
	list := append(s.excludedRegistered(), s.excludedAbsent()...)
	slices.SortFunc(list, func(a, b Excluded) int { return cmp.Or(a.Instance.compare(b.Instance), a.Service.compare(b.Service)) })
	return list
}

// excludedAbsent returns the absent instances whose overrides would keep them out of traffic.
func (s *Store) excludedAbsent() (list []Excluded) {
	available := &Instance{Enabled: true, Weight: 1}
	s.EachOverride(func(service ServiceKey, target InstanceKey, o *Override) {
		if o.TakesOut() && s.shard(service).services[service].find(target) == nil {
			list = append(list, Excluded{Service: service, Instance: target, Absent: true, Reasons: o.exclusions(available)})
		}
	})
	return list
}

// excludedRegistered returns the registered instances that are out of traffic. If there are any, it scans all instances.
func (s *Store) excludedRegistered() (list []Excluded) {
	if s.CountOutOfTraffic(Drained)+s.CountOutOfTraffic(Disabled)+s.CountOutOfTraffic(ZeroWeight) == 0 {
		return nil
	}
	s.eachService(func(svc *service) {
		for _, r := range svc.records {
			if _, isOut := r.inst.trafficState(); !isOut {
				continue
			}
			var o Override
			if stored := s.shard(svc.key).override(svc.key, r.key()); stored != nil {
				o = stored.Override
			}
			list = append(list, Excluded{Service: svc.key, Instance: r.inst.Key(), Reasons: o.exclusions(r.registered())})
		}
	})
	return list
}

// exclusions returns the reasons why a registration with this override is out of traffic.
func (o *Override) exclusions(registered *Instance) (reasons []Exclusion) {
	unknown := &Origin{}
	for d := o.Drain; d != nil; d = d.Plain {
		reasons = append(reasons, Exclusion{State: Drained, Origin: Origin{Author: d.Author, Since: d.Since}, Until: d.Until})
	}
	if isEnabled := *cmp.Or(o.Enabled, &registered.Enabled); !isEnabled {
		reasons = append(reasons, Exclusion{State: Disabled, ByClient: !registered.Enabled, Origin: *cmp.Or(o.DisabledBy, unknown)})
	}
	if weight := *cmp.Or(o.Weight, &registered.Weight); weight <= 0 {
		reasons = append(reasons, Exclusion{State: ZeroWeight, ByClient: registered.Weight <= 0, Origin: *cmp.Or(o.ZeroedBy, unknown)})
	}
	return reasons
}
