package judge

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// maxLists limits the lists of one service for which demands are recorded.
	maxLists = 16
	// maxUnknown limits the recorded services that have subscribers but have never had an instance.
	maxUnknown = 200
	// registerTime is how long a provider may need from subscribing to its own service to registering.
	registerTime = 5 * second
	// restoreTime is how long after a restore a subscriber is taken as evidence that its service had instances before.
	restoreTime = 10 * minute
	// callerTime is how long a look-up counts as a caller. A list is also needed if it had a caller within that time
	// before a loss.
	callerTime = 2 * minute
	// renewTime is how often the demand for a served list is renewed.
	renewTime = minute
	// pollTime replaces callerTime for a possible provider. One such look-up causes no warning, but those of a client that polls do.
	pollTime = 45 * second
	// maxOutageGap is the longest time between two outages whose durations are added up.
	maxOutageGap = 10 * minute
)

// Caller identifies who has asked for a list. It is zero for a look-up over HTTP or DNS.
type Caller struct {
	// Connection is the [registry.ClientID.Hash] of a gRPC client. Other subscribers are identified by IP.
	Connection uint64 `json:"connection,omitempty"`
	IP         string `json:"ip,omitempty"`
	// Since is when it subscribed, and 0 for a look-up.
	Since int64 `json:"since,omitempty"`
}

// isPossibleProvider reports whether the caller is a [problem.PossibleProvider].
func (c Caller) isPossibleProvider() bool {
	return c.Connection == registry.ClientID(problem.PossibleProvider).Hash()
}

// Demand says that a caller wanted the instances of some clusters of a service at a time.
type Demand struct {
	Service  registry.ServiceKey `json:"service"`
	Clusters string              `json:"clusters,omitempty"`
	At       int64               `json:"at"`
	Caller   Caller              `json:"caller,omitzero"`
}

// demand holds the latest [Demand] for a list, and a summary of the earlier ones.
type demand struct {
	Clusters string `json:"clusters,omitempty"`
	At       int64  `json:"at"`
	Caller   Caller `json:"caller,omitzero"`
	// Waited is the total time for which the list has been empty while it had callers, up to WaitedAt. It is reset when
	// the subscribers from before the stop have gone, or when the list has been served for maxOutageGap.
	Waited   int64 `json:"waited,omitempty"`
	WaitedAt int64 `json:"waitedAt,omitempty"`
}

// lookupEnd returns when the demand stops counting as a caller if it is a look-up, and 0 if it is a subscription. last
// is the departure that emptied the list, or nil.
//
// A subscription that began after last is treated as a look-up, because its client may be unable to start without the
// service, and keep trying.
func (d *demand) lookupEnd(last *Departure) int64 {
	if d.Caller.isPossibleProvider() {
		return d.At + pollTime
	}
	if d.Caller.Since != 0 && (last == nil || d.Caller.Since < last.At) {
		return 0
	}
	return min(cmp.Or(d.Caller.Since, d.At), d.At) + callerTime
}

// hasCallers reports whether the list counts as having a caller at a time.
func (d *demand) hasCallers(at int64, last *Departure) bool {
	return at <= max(d.lookupEnd(last), d.At+renewTime)
}

// waited returns how long callers have waited for the list by now. last is the departure that emptied it.
func (d *demand) waited(now int64, last *Departure) int64 {
	if d.At < last.At {
		return 0
	}
	return d.Waited + max(min(now, d.lookupEnd(last))-d.At, 0)
}

// advance records a later demand. last is the departure that emptied the list, or nil if the list is served.
//
// Invariant: Waited grows only while the list is empty and has a caller, and a brief recovery does not reset it. For
// example, a subscriber waits for 40 s, the service runs for 5 minutes, and is stopped again. After another 20 s, the
// subscriber has waited for a minute, which causes a warning.
func (d *demand) advance(next *Demand, last *Departure) {
	arrived := cmp.Or(next.Caller.Since, next.At)
	if d.lookupEnd(last) == 0 && !d.hasCallers(arrived, last) {
		d.Waited = 0
	}
	if last != nil && next.At >= last.At {
		if last.At-d.WaitedAt > maxOutageGap {
			d.Waited = 0
		}
		from := max(d.At, last.At)
		withoutCallers := max(arrived-max(from, d.lookupEnd(last)), 0)
		d.Waited += max(next.At-from-withoutCallers, 0)
		d.WaitedAt = next.At
	}
	d.At = next.At
	d.Caller = next.Caller
}

// precision returns the shortest interval at which demands for the list are recorded, which is how exactly the rules
// need to know their time. last is as for [demand.advance].
func (d *demand) precision(last *Departure) int64 {
	switch {
	case last == nil:
		return renewTime
	case d.At < last.At:
		return 1
	case d.Waited >= criticalTime:
		return 20 * second
	}
	return 2 * second
}

// IsOwn reports whether the caller is a provider of the service. Dubbo's providers and older Spring
// applications look up their own services and subscribe to them.
func (j *Judge) IsOwn(d *Demand) bool {
	svc := j.services[d.Service]
	return svc != nil && j.isOwn(svc, d.Caller, d.At)
}

func (j *Judge) isOwn(svc *service, c Caller, at int64) bool {
	if c.Connection != 0 {
		inst := j.clients[c.Connection]
		return inst != nil && inst.app.provided(svc) != nil
	}
	return slices.ContainsFunc(j.hosts.at(c.IP), func(inst *instance) bool { return inst.ranAt(at) && inst.app.provided(svc) != nil })
}

// dropOwnDemands forgets the callers that have turned out to be providers of the service. Providers subscribe before
// they register, so they look like callers at first.
func (j *Judge) dropOwnDemands(svc *service) {
	svc.Demands = slices.DeleteFunc(svc.Demands, func(d demand) bool { return j.isOwn(svc, d.Caller, d.At) })
}

// MayBeProvider reports whether a demand must wait before it is recorded: its caller has just subscribed to an empty
// list, as a provider does before it registers, or is a possible provider that has just looked it up.
func (j *Judge) MayBeProvider(d *Demand, now int64) bool {
	svc := j.services[d.Service]
	since := d.Caller.Since
	if d.Caller.isPossibleProvider() {
		since = d.At
	}
	return svc != nil && now-since < registerTime && !svc.list(d.Clusters).served
}

// HasFreshDemand reports whether a list is served and has so recent a demand that [Judge.RecordDemand] would ignore another.
func (j *Judge) HasFreshDemand(service registry.ServiceKey, clusters string, now int64) bool {
	svc := j.services[service]
	isFresh := func(d demand) bool { return d.Clusters == clusters && now-d.At < renewTime }
	return svc != nil && slices.ContainsFunc(svc.Demands, isFresh) && svc.list(clusters).served
}

// RecordDemand records a demand. It reports whether the other members need to learn of it.
func (j *Judge) RecordDemand(next *Demand) bool {
	svc := j.services[next.Service]
	if svc == nil {
		return j.recordUnknownDemand(next)
	}
	if j.isOwn(svc, next.Caller, next.At) {
		return false
	}
	isNoted := next.Caller.Since != 0 && svc.keptOutAt() != "" && j.noteUnknown(next)
	l := svc.list(next.Clusters)
	if next.Caller.isPossibleProvider() && (l.last == nil || next.At < l.last.At) {
		return false
	}
	d := svc.demandFor(next)
	if d == nil || next.At-d.At < d.precision(l.last) {
		return isNoted
	}
	d.advance(next, l.last)
	svc.wakeProviders()
	return true
}

// demandFor returns the record for the list of a demand, which may be new. It returns nil if there are too many.
func (svc *service) demandFor(next *Demand) *demand {
	i := slices.IndexFunc(svc.Demands, func(known demand) bool { return known.Clusters == next.Clusters })
	if i >= 0 {
		return &svc.Demands[i]
	}
	if len(svc.Demands) == maxLists {
		svc.Demands = slices.DeleteFunc(svc.Demands, func(d demand) bool { return next.At-d.At >= callerTime })
	}
	if len(svc.Demands) >= maxLists {
		return nil
	}
	svc.Demands = append(svc.Demands, demand{Clusters: next.Clusters})
	return &svc.Demands[len(svc.Demands)-1]
}

// recordUnknownDemand is [Judge.RecordDemand] for a service that the judge does not know. Only subscribers count.
func (j *Judge) recordUnknownDemand(d *Demand) bool {
	if d.Caller.Since == 0 || application.IsConsumers(d.Service) {
		return false
	}
	if j.restoredAt != 0 && d.At-j.restoredAt < restoreTime && !application.IsInterface(d.Service) {
		// A backup has no ephemeral instances, so only the subscribers know what is missing.
		name, _, _ := strings.Cut(d.Clusters, ",")
		j.RecordOutage(d.Service, name, &Departure{How: Restored, At: d.At})
		return j.services[d.Service] != nil
	}
	return j.noteUnknown(d)
}

// noteUnknown adds the service of a demand to j.unknown, or renews it. It reports whether it has done so.
func (j *Judge) noteUnknown(d *Demand) bool {
	asked, isKnown := j.unknown[d.Service]
	isFresh := isKnown && d.At-asked < unknownRetention/3
	isOverLimit := !isKnown && len(j.unknown) >= maxUnknown
	if isFresh || isOverLimit {
		return false
	}
	j.unknown[d.Service] = d.At
	return true
}

// unknownServices returns [Result.Unknown] and [Result.KeptOut].
func (j *Judge) unknownServices() (unknown []registry.ServiceKey, keptOut map[registry.ServiceKey]string) {
	keptOut = map[registry.ServiceKey]string{}
	for key := range j.unknown {
		switch svc := j.services[key]; {
		case svc == nil:
			unknown = append(unknown, key)
		case svc.keptOutAt() != "":
			keptOut[key] = svc.keptOutAt()
		}
	}
	return unknown, keptOut
}
