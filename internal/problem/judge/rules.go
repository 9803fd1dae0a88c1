package judge

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// demandWindow is how long before a loss a demand still counts as a caller of the list.
	demandWindow = 5 * minute
	// waitTime is how long a restart or a deployment may take before it is a warning.
	waitTime = minute
	// haltedTime is how long a list stays [Halted] after its last demand.
	haltedTime = 10 * minute
	// establishedTime is the uptime from which an application is established: its loss is a problem
	// even without callers.
	establishedTime = 10 * minute
	// jobTime is the uptime below which the instances of an application are taken for short jobs.
	jobTime = 30 * second
	// outliveTime is how long a caller may outlive its provider, and still count as having ended with
	// it.
	outliveTime = 5 * second
)

// State says what is wrong with a service. Later states are worse.
type State int

// The states.
const (
	// Degraded means that half of the instances of the application are lost, and no new ones come.
	Degraded State = iota + 1
	// Halted means that a list is empty after stops, and still has callers.
	Halted
	// Elsewhere means that a list with callers is empty, and another site serves it.
	Elsewhere
	// Gone means that all instances of an established application are lost. It has no known callers.
	Gone
	// Down means that a list with callers is empty after a loss.
	Down
)

// Severity returns the severity of a state.
func (s State) Severity() problem.Severity {
	if s >= Gone {
		return problem.Critical
	}
	return problem.Warning
}

// isOfList reports whether the state is that of a list, and not of the whole application.
func (s State) isOfList() bool { return s != Degraded && s != Gone }

// judgeLists returns the worst state among the lists of a service whose last provider was the
// application of p. open is the entry of the service in the open incident, or nil.
func (j *Judge) judgeLists(p *provision, open *Entry, short *shortage) (worst Entry) {
	for i := range p.service.Demands {
		d := &p.service.Demands[i]
		l := p.service.list(d.Clusters)
		if l.last == nil || l.app != p.app.Key.Name {
			continue
		}
		mayReconnect := open == nil && j.unsettled && l.last.mayReturn()
		if mayReconnect || j.isTeardown(p.app, short, l.last, d) {
			continue
		}
		hasProblem := open != nil && open.Clusters == d.Clusters
		stops := l.repeatedStops(d, hasProblem)
		wasDown := hasProblem && open.State == Down
		state := j.judgeList(p.app, l.last, d, wasDown, stops > 0)
		if state != 0 && l.site != "" {
			state = Elsewhere
		}
		// Among equal states, the list of all clusters wins: its name is empty and sorts first.
		winsTie := state != 0 && state == worst.State && d.Clusters < worst.Clusters
		if state > worst.State || winsTie {
			worst = Entry{Service: p.Service, State: state, Clusters: d.Clusters, Site: l.site, Last: l.last, Stops: stops}
			worst.IsPartial = p.service.list("").served
		}
	}
	return worst
}

// judgeList returns the state of an empty list, or 0 if that is no problem. last is the departure that
// has emptied the list, and d is its latest demand.
func (j *Judge) judgeList(a *app, last *Departure, d *demand, wasDown, isLooping bool) State {
	var isDown bool
	switch {
	case last.How == Deregistered && (last.InCrashLoop || a.wasCrashLoopingAt(last.At)):
		// Tests also restart an application again and again, but they restart its callers too.
		callerSawAllExits := d.At >= last.At && len(a.EarlyExits) > 0 && d.Caller.Since <= a.EarlyExits[0]
		isDown = wasDown || callerSawAllExits
	case last.IsLoss() || last.AfterLoss:
		isDown = wasDown || d.At >= last.At-demandWindow
	}
	hasWaited := d.At >= last.At+waitTime // the caller has asked again after the time for a restart
	switch {
	case isDown && j.now-max(last.At, d.At) < day:
		return Down
	case (isLooping || hasWaited) && j.now-d.At < haltedTime && j.now-last.At < day:
		return Halted
	}
	return 0
}

// isTeardown reports whether a loss looks like the end of a test: the application had one instance and
// is not established, and its caller was new as well and has ended with it. It returns false once the
// incident may have been sent.
func (j *Judge) isTeardown(a *app, short *shortage, last *Departure, d *demand) bool {
	if !last.IsLoss() || short.size > 1 || a.LongestUptime >= establishedTime || a.Incident.isSendable() {
		return false
	}
	isNewCaller := d.Caller.Since == 0 || last.At-d.Caller.Since < establishedTime
	return isNewCaller && d.At <= last.At+outliveTime && d.hasEnded(j.now)
}

// judgeApp applies the rules to an application and updates its incident.
func (j *Judge) judgeApp(a *app, elapsed int64, hasSuspect, isHeld bool) shortage {
	a.FirstLoss = j.firstLoss(a)
	short := j.shortage(a, hasSuspect)
	sizeState := j.judgeSize(a, &short, isHeld)
	open := a.Incident.byService()
	var found []Entry
	hasEmptyCluster := false
	for _, p := range a.Provides {
		if slices.ContainsFunc(p.service.Clusters, func(cl *cluster) bool { return cl.Last != nil }) {
			hasEmptyCluster = true
			if e := j.judgeLists(p, open[p.Service], &short); e.State != 0 {
				found = append(found, e)
			}
		}
	}
	// An empty list tells operators more than Degraded does. But Gone replaces Halted, which would
	// hide that all instances are lost.
	isWorse := func(e Entry) bool { return e.State > min(sizeState, Halted) }
	if sizeState != 0 && !slices.ContainsFunc(found, isWorse) {
		found = nil
		for _, name := range a.servicesSince(short.first) {
			found = append(found, Entry{Service: name, State: sizeState, Last: short.last})
		}
	}
	j.updateIncident(a, open, found, &short, elapsed)
	a.needsRound = a.Incident != nil || hasEmptyCluster || short.lost > 0 || len(a.vacancies) > 0
	return short
}

// servicesSince returns the services that have lost a registration of the application since a departure.
func (a *app) servicesSince(first *Departure) (names []string) {
	for _, p := range a.Provides {
		if p.Departed >= first.At-togetherTime {
			names = append(names, p.Service)
		}
	}
	return names
}

// Pause says that a list with callers is empty, and that this is probably intended: the service has
// just been stopped, as for a restart.
type Pause struct {
	App application.Key
	Entry
	// IsTeardown is true if the service was lost instead, as at the end of a test; see [Judge.isTeardown].
	IsTeardown bool
}

// appendPauses appends at most one pause for each service of an application without an incident.
func (j *Judge) appendPauses(pauses []Pause, a *app, short *shortage) []Pause {
	for _, p := range a.Provides {
		for _, d := range p.service.Demands {
			l := p.service.list(d.Clusters)
			if l.last == nil || l.app != a.Key.Name {
				continue
			}
			isRestart := !l.last.IsLoss() && j.now-l.last.At <= waitTime+2*second && d.At >= l.last.At
			isTeardown := j.isTeardown(a, short, l.last, &d) && j.now-l.last.At > outliveTime && d.At >= l.last.At-demandWindow
			if isRestart || isTeardown {
				e := Entry{Service: p.Service, State: Halted, Clusters: d.Clusters, IsPartial: p.service.list("").served, Last: l.last}
				pauses = append(pauses, Pause{App: a.Key, Entry: e, IsTeardown: isTeardown})
				break
			}
		}
	}
	return pauses
}
