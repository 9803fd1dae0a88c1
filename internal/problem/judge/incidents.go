package judge

import (
	"cmp"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// recoverTime is how long a service must be healthy before its problem ends.
	recoverTime = 2 * minute
	// endRetention is how long an [End] is kept.
	endRetention = hour
	// maxEnds limits the ends that are kept.
	maxEnds = 20_000
)

// Incident is the one open problem of an application. It lasts from the first bad state until all its services have
// been healthy for recoverTime, so a crash loop is a single incident.
type Incident struct {
	App   application.Key `json:"app"`
	Since int64           `json:"since"`
	// LastBad is the time of the last round in which a service was bad, and BadTime the time from the first such round
	// until then. DownTime is the total time without an available instance.
	LastBad  int64 `json:"lastBad,omitempty"`
	BadTime  int64 `json:"bad"`
	DownTime int64 `json:"down,omitempty"`
	// Failures counts how often the state has turned bad.
	Failures int `json:"failures"`
	// Recovering is true if no service is bad now.
	Recovering bool `json:"recovering,omitempty"`
	// Entries has one entry for each service. State, Severity and Last are copied from the worst entry.
	Entries  []*Entry         `json:"entries"`
	State    State            `json:"state"`
	Severity problem.Severity `json:"severity,omitempty"`
	Last     *Departure       `json:"last"`
	// Lost and Size describe the shortage in the last bad round. Up counts the available processes now.
	Lost int `json:"lost,omitempty"`
	Size int `json:"size,omitempty"`
	Up   int `json:"-"`
	// Hosts lists the sorted IP addresses of the first instances that have left. Cluster is the cluster of the
	// instances that have left, or empty if they were in several.
	Hosts   []string `json:"hosts,omitempty"`
	Cluster string   `json:"cluster,omitempty"`

	// Suspects lists the versions with strong evidence against them. Changed lists those that were only published
	// before the failure. Both have the newest first, except that suspects which running clients have failed with
	// precede the others.
	Suspects []*Suspect `json:"suspects,omitempty"`
	Changed  []Version  `json:"-"`
}

// Entry is the state of one service in an incident.
type Entry struct {
	Service  string           `json:"service"`
	State    State            `json:"state"`
	Severity problem.Severity `json:"severity,omitempty"`
	// Clusters names the empty list. IsPartial is true if other clusters have available instances.
	Clusters  string `json:"clusters,omitempty"`
	IsPartial bool   `json:"partial,omitempty"`
	// Site serves the list, if the state is [ServedElsewhere].
	Site string     `json:"site,omitempty"`
	Last *Departure `json:"last"`
	// HasCallers is true if the list still has callers. IsMarked is true if the must-run mark takes their place.
	HasCallers bool `json:"callers,omitempty"`
	IsMarked   bool `json:"marked,omitempty"`
	// IsIdle is true if the last request is so old that its sender may have left.
	IsIdle bool `json:"-"`
	// HasProcess is true if the application has an available process, although the list is empty.
	HasProcess bool `json:"process,omitempty"`
	// HasInstances is true if unavailable instances are still registered in the empty list.
	HasInstances bool `json:"-"`
	// IsLoop is true if callers may still get instances that count as lost; see [app.isLooping].
	IsLoop bool `json:"loop,omitempty"`
	// KeptOutAt is the IP address of a process of the application that has registered in a network in maintenance, or empty.
	KeptOutAt string `json:"-"`
	// LastBad is the last round in which the service had the state.
	LastBad    int64 `json:"lastBad"`
	Recovering bool  `json:"recovering,omitempty"`
	// IsServed is true if a recovering service has an available instance.
	IsServed bool `json:"-"`

	since int64 // when the state began
}

// Timeless returns a copy of the entry without the times that advance while its state stays the same.
func (e *Entry) Timeless() Entry {
	c := *e
	c.LastBad = 0
	c.since = 0
	return c
}

// isOfList reports whether the entry is about a list, and not about the whole application.
func (e *Entry) isOfList() bool { return e.State != Degraded && e.State != AllLost && !e.IsMarked }

// End says why an entry, a suspect or an alarm has ended.
type End struct {
	problem.End
	At int64 `json:"at"`
	// Version is set for a suspect or an alarm. Service and State are set for an entry.
	Version *Version            `json:"version,omitempty"`
	Service registry.ServiceKey `json:"service,omitzero"`
	State   State               `json:"state,omitempty"`
}

func (j *Judge) addEnd(end End) {
	end.At = j.Now
	j.revision++
	j.ends = append(j.ends[max(len(j.ends)+1-maxEnds, 0):], end)
}

func (j *Judge) endEntry(a *app, e *Entry, end problem.End) {
	j.addEnd(End{End: end, Service: a.serviceKey(e.Service), State: e.State})
}

func (a *app) serviceKey(name string) registry.ServiceKey {
	return registry.ServiceKey{Namespace: a.Key.Namespace, Group: a.Key.Group, Name: name}
}

// byService indexes the entries. The incident may be nil.
func (in *Incident) byService() map[string]*Entry {
	if in == nil {
		return nil
	}
	entries := make(map[string]*Entry, len(in.Entries))
	for _, e := range in.Entries {
		entries[e.Service] = e
	}
	return entries
}

// updateIncident opens, continues or ends the incident. found holds an entry for each service that is bad now.
func (ev *evaluation) updateIncident(found []Entry) {
	a := ev.app
	if a.Incident == nil && len(found) == 0 {
		return
	}
	if a.Incident == nil {
		a.Incident = &Incident{App: a.Key, Since: found[0].since, Recovering: true}
		ev.revision++
	}
	in := a.Incident
	in.Since = min(in.Since, ev.Now) // the clock may have been set back
	for _, e := range in.Entries {
		e.Recovering = true
		e.LastBad = min(e.LastBad, ev.Now)
	}
	for _, next := range found {
		next.LastBad = ev.Now
		e := ev.open[next.Service]
		if e == nil {
			in.Entries = append(in.Entries, new(next))
			continue
		}
		if e.State.IsDown() != next.State.IsDown() {
			ev.endEntry(a, e, problem.End{Reason: problem.Replaced})
		}
		*e = next
	}
	if len(found) > 0 {
		ev.noteBad(slices.MaxFunc(found, compareEntries))
	}
	in.Recovering = len(found) == 0
	in.Up = ev.size.up
	ev.endEntries(a, ev.endOf)
	if a.Incident != nil && ev.canForgetIncident(a) {
		ev.forgetIncident(a)
	}
}

// noteBad updates the incident for a round in which a service is bad. worst is the most severe entry of that round.
func (ev *evaluation) noteBad(worst Entry) {
	a := ev.app
	in := a.Incident
	if worst.State.IsDown() && !worst.IsLoop {
		in.DownTime += max(ev.Now-max(in.LastBad, in.Since, worst.Last.At), 0)
	}
	if in.Recovering && worst.State.IsDown() || in.Failures == 0 {
		in.Failures++
	}
	in.BadTime += max(ev.Now-cmp.Or(in.LastBad, max(ev.Now-second, worst.Last.At)), 1)
	in.BadTime = max(in.BadTime, worst.Last.Waited)
	in.LastBad = ev.Now
	if !worst.Last.IsLoss() || worst.Severity == problem.Warning && worst.State != ServedElsewhere {
		in.BadTime = max(in.BadTime, warningTime) // these states begin only after warningTime
	}
	in.State = worst.State
	in.Severity = worst.Severity
	in.Last = worst.Last
	in.Lost = ev.size.lost
	in.Size = ev.size.lost + ev.size.up
	in.Cluster = worst.Last.Cluster
	known := in.Hosts // sorted like the instances, and usually complete, so one comparison spares a search
	for _, inst := range a.Instances {
		isStoppedToo := !worst.Last.IsLoss() && inst.Left != nil && worst.Last.At-inst.Left.At <= warningTime
		if !inst.Missing && !isStoppedToo {
			continue
		}
		if len(known) > 0 && known[0] == inst.IP {
			known = known[1:]
		} else {
			in.addHost(inst.IP)
		}
		if inst.Left.Cluster != in.Cluster {
			in.Cluster = ""
		}
	}
}

// addHost adds an IP address to Hosts, unless that is full. It makes a new slice, because lists of problems share the old one.
func (in *Incident) addHost(ip string) {
	if len(in.Hosts) >= problem.MaxHosts {
		return
	}
	i, found := slices.BinarySearch(in.Hosts, ip)
	if !found {
		in.Hosts = slices.Concat(in.Hosts[:i], []string{ip}, in.Hosts[i:])
	}
}

// isSendable reports whether the incident, which may be nil, has been bad for long enough to be sent.
func (in *Incident) isSendable() bool {
	return in != nil && in.BadTime >= problem.SendAfter.Milliseconds()
}

// endOf returns why an entry ends now, or nil if it stays open.
//
// An entry recovers only after recoverTime without a bad round, and only on evidence that the application runs. For
// example, it stays open while all instances are awaited, because they may all be dead.
func (ev *evaluation) endOf(e *Entry) *problem.End {
	if !e.Recovering {
		return nil
	}
	a := ev.app
	e.IsServed = a.up > 0
	if svc := ev.services[a.serviceKey(e.Service)]; svc != nil && e.isOfList() {
		e.IsServed = svc.list(e.Clusters).served
	}
	switch {
	case e.IsMarked && !ev.isMarked(a) && !e.IsServed:
		return &problem.End{Reason: problem.Resolved}
	case ev.Now-e.LastBad < recoverTime, !e.IsServed && ev.Now-e.LastBad < forgetTime:
		return nil
	case a.up > 0 && !slices.ContainsFunc(a.Instances, (*instance).isRunning):
		return nil // all instances are awaited
	case ev.size.isHalfLost() && a.Incident.Recovering:
		return nil // new instances come, but half are still missing
	case !e.IsServed:
		return &problem.End{Reason: problem.Forgotten} // it came back and was then stopped, or nobody needs it
	}
	return &problem.End{Reason: problem.Recovered}
}

// endEntries ends the entries for which reason returns an end, and the incident with the last of them.
func (j *Judge) endEntries(a *app, reason func(*Entry) *problem.End) {
	in := a.Incident
	if in == nil {
		return
	}
	var last problem.End
	in.Entries = slices.DeleteFunc(in.Entries, func(e *Entry) bool {
		end := reason(e)
		if end != nil {
			last = *end
			j.endEntry(a, e, last)
		}
		return end != nil
	})
	if len(in.Entries) > 0 {
		return
	}
	for _, s := range in.Suspects {
		j.addEnd(End{End: last, Version: &s.Version})
	}
	a.Incident = nil
}

// resolve applies an operator's resolution: it forgets the losses of the application up to the time of the resolution,
// and ends an incident that had begun by then.
//
// Invariant: later losses stay, because each round applies all resolutions again. For example, if an operator resolves
// an incident at 10:00 and a process crashes at 10:05, that loss still counts.
func (j *Judge) resolve(r *problem.Resolution) {
	a := j.apps[application.Key{Namespace: r.Namespace, Group: r.Group, Name: r.Application}]
	if a == nil || !a.needsRound {
		return
	}
	a.isResting = false
	a.acceptSize(r.Time)
	for _, p := range a.Provides {
		for _, cl := range p.service.Clusters {
			if cl.Last != nil && cl.Last.At <= r.Time && cl.App == a.Key.Name {
				cl.Last = nil
			}
		}
	}
	if a.Incident == nil || a.Incident.Since > r.Time {
		return
	}
	if a.Last != nil && a.Last.At <= r.Time {
		a.AcceptedAt = r.Time
		a.Last = nil // a later mark opens a problem that begins after the resolution
	}
	a.Mark = nil
	for _, p := range a.Provides {
		p.service.Demands = nil // the next outage counts from zero
	}
	j.endEntries(a, func(*Entry) *problem.End { return &problem.End{Reason: problem.Resolved, By: r.By} })
}

// acceptSize forgets the losses up to a time, so that the application's size at that time becomes its usual size.
func (a *app) acceptSize(at int64) {
	for _, inst := range a.Instances {
		if inst.Missing && inst.Left.At <= at {
			inst.Missing = false
		}
	}
}
