package judge

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// recoverTime is how long a service must be well before its problem ends.
	recoverTime = 2 * minute
	// relapseTime is how soon after a recovery a new incident is a relapse. A relapse ends only after
	// that long without a bad round.
	relapseTime = int64(problem.LongestRecovery / time.Millisecond)
	// endRetention is how long the reason of an end is kept.
	endRetention = hour
	// maxEnds limits the ends that are kept.
	maxEnds = 20_000
)

// Incident is the one problem of an application. It lasts from the first bad state until all services
// have been well for [app.recoveryTime].
type Incident struct {
	App   application.Key `json:"app"`
	Since int64           `json:"since"`
	// BadTime is the total time in which a service was bad.
	BadTime int64 `json:"bad"`
	// Failures counts how often the state has turned bad.
	Failures int `json:"failures"`
	// Recovering is true if no service is bad now.
	Recovering bool `json:"recovering,omitempty"`
	// Entries has one entry for each service. State and Last are copied from the worst entry.
	Entries []*Entry   `json:"entries"`
	State   State      `json:"state"`
	Last    *Departure `json:"last"`
	// Lost and Size describe the shortage in the last bad round.
	Lost int `json:"lost,omitempty"`
	Size int `json:"size,omitempty"`
	// LongestUptime is the longest uptime of the lost instances.
	LongestUptime int64 `json:"stayed,omitempty"`
	// Hosts has the sorted IP addresses of the first instances that have left.
	Hosts []string `json:"hosts,omitempty"`

	// Suspects has the versions that instances failed with. Changed has other versions that are newer than
	// the last good start. Both have the newest first.
	Suspects []*Suspect `json:"suspects,omitempty"`
	Changed  []Version  `json:"-"`

	// Ending is set if an operator or the time has written off losses since the last round. The
	// incident then ends for that reason, and not as a recovery.
	Ending *problem.End `json:"-"`
}

// Entry is the state of one service in an incident.
type Entry struct {
	Service string `json:"service"`
	State   State  `json:"state"`
	// Clusters names the empty list. IsPartial is true if other clusters have available instances.
	Clusters  string `json:"clusters,omitempty"`
	IsPartial bool   `json:"partial,omitempty"`
	// Site serves the list, if the state is [Elsewhere].
	Site string     `json:"site,omitempty"`
	Last *Departure `json:"last"`
	// Stops counts the recent stops of the list, if they are a loop; see [list.repeatedStops].
	Stops int `json:"stops,omitempty"`
	// LastBad is the last round in which the service had the state.
	LastBad    int64 `json:"lastBad"`
	Recovering bool  `json:"recovering,omitempty"`
}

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
	end.At = j.now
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

// updateIncident opens, continues or ends the incident of an application. open has the entries of the
// incident so far, and found has the services that are bad now.
func (j *Judge) updateIncident(a *app, open map[string]*Entry, found []Entry, short *shortage, elapsed int64) {
	if a.Incident == nil && len(found) == 0 {
		return
	}
	if a.Incident == nil {
		a.Incident = &Incident{App: a.Key, Since: found[0].Last.At, Recovering: true}
		if short.lost > 0 && !found[0].State.isOfList() {
			a.Incident.Since = short.first.At
		}
		j.revision++
	}
	in := a.Incident
	for _, e := range in.Entries {
		e.Recovering = true
	}
	for _, next := range found {
		next.LastBad = j.now
		e := open[next.Service]
		if e == nil {
			in.Entries = append(in.Entries, &next)
			continue
		}
		if (e.State == Degraded) != (next.State == Degraded) {
			j.endEntry(a, e, problem.End{Reason: problem.Replaced})
		}
		*e = next
	}
	if len(found) > 0 {
		j.noteBad(a, found, short, elapsed)
	}
	in.Recovering = len(found) == 0
	ending := in.Ending
	in.Ending = nil
	j.endEntries(a, func(e *Entry) *problem.End { return j.endOf(a, e, short, ending) })
}

// noteBad records a round in which services are bad.
func (j *Judge) noteBad(a *app, found []Entry, short *shortage, elapsed int64) {
	in := a.Incident
	worst := slices.MaxFunc(found, func(a, b Entry) int { return int(a.State - b.State) })
	if in.Recovering && worst.State != Degraded || in.Failures == 0 {
		in.Failures++
	}
	in.BadTime += max(min(elapsed, j.now-worst.Last.At), 1)
	if worst.State == Degraded || worst.State == Halted {
		in.BadTime = max(in.BadTime, waitTime) // these states begin only after waitTime
	}
	in.State = worst.State
	in.Last = worst.Last
	in.Lost = short.lost
	in.Size = short.size
	in.LongestUptime = short.longestUptime
	for _, inst := range a.Instances {
		if worst.State != Degraded {
			inst.FailedStarts = 0 // a loop of all instances is an outage that repeats, not a shortage
		}
		isAffected := inst.isUnreplaced() && (inst.Left.IsLoss() || !worst.Last.IsLoss())
		if isAffected {
			in.addHost(inst.IP)
		}
	}
}

// addHost adds an IP address to Hosts, unless that is full.
func (in *Incident) addHost(ip string) {
	i, found := slices.BinarySearch(in.Hosts, ip)
	if !found && len(in.Hosts) < problem.MaxHosts {
		in.Hosts = slices.Insert(in.Hosts, i, ip)
	}
}

// isSendable reports whether the incident, which may be nil, has been bad for long enough to be sent.
func (in *Incident) isSendable() bool {
	return in != nil && in.BadTime >= problem.SendAfter.Milliseconds()
}

// recoveryTime returns how long the services of the open incident must be well before it ends. Without the longer
// times, an application that crashes every few minutes would send two messages for each crash.
func (a *app) recoveryTime() int64 {
	switch in := a.Incident; {
	case a.RecoveredAt != 0 && in.Since-a.RecoveredAt < relapseTime:
		return relapseTime
	case in.State != Degraded && in.LongestUptime+youngTime <= relapseTime:
		return max(in.LongestUptime+youngTime, recoverTime) // the new instances must outlast the lost ones
	}
	return recoverTime
}

// endOf returns why an entry ends now, or nil if it goes on.
func (j *Judge) endOf(a *app, e *Entry, short *shortage, ending *problem.End) *problem.End {
	if !e.Recovering {
		return nil
	}
	var l list
	if svc := j.services[a.serviceKey(e.Service)]; svc != nil {
		l = svc.list(e.Clusters)
	}
	switch {
	case e.State.isOfList() && l.last != nil && l.last.At == e.Last.At:
		return &problem.End{Reason: problem.Forgotten} // nothing has changed but the time
	case !e.State.isOfList() && ending != nil && !short.isHalf():
		return ending
	case j.now-e.LastBad < a.recoveryTime():
		return nil
	case a.isAlarming(short) && a.Incident.Recovering:
		return nil // new instances come, but half are still missing
	case !l.served:
		return &problem.End{Reason: problem.Forgotten} // it came back, and was then stopped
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
	if last.Reason == problem.Recovered && in.isSendable() {
		a.RecoveredAt = j.now
	}
	a.Incident = nil
}

// resolve applies the resolution of an operator: it forgets the losses of the application up to that
// time. Each round applies all resolutions again, so later losses must stay.
func (j *Judge) resolve(r *problem.Resolution) {
	a := j.apps[application.Key{Namespace: r.Namespace, Group: r.Group, Name: r.Application}]
	if a == nil || !a.needsRound {
		return
	}
	for _, inst := range a.Instances {
		if inst.Vacant && inst.Left.At <= r.Time {
			inst.Vacant = false
		}
		if inst.Up && inst.Started <= r.Time {
			inst.FailedStarts = 0
		}
	}
	for _, p := range a.Provides {
		for _, cl := range p.service.Clusters {
			if cl.Last != nil && cl.Last.At <= r.Time && cl.App == a.Key.Name {
				cl.Last = nil
			}
			if cl.App == a.Key.Name {
				cl.forgetGaps(r.Time)
			}
		}
	}
	if a.Incident != nil && a.Incident.Since <= r.Time {
		j.endEntries(a, func(*Entry) *problem.End { return &problem.End{Reason: problem.Resolved, By: r.By} })
	}
}
