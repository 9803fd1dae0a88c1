package judge

import (
	"cmp"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// warningTime is how long a restart or a deployment may take before it is a warning.
	warningTime = minute
	// criticalTime is how long callers may be without an instance after stops before that is critical.
	criticalTime = 5 * minute
	// establishedTime is the uptime from which the loss of an application is critical even without callers.
	establishedTime = 10 * minute
)

// State says what is wrong with a service. Of two states with the same severity, the greater tells more.
// The values are saved.
type State int

// The states.
const (
	// InterfaceDropped is like EmptyAfterStop, for a Dubbo interface that its application has gone on without.
	InterfaceDropped State = -1
	// Degraded means that half of the processes of the application are lost, and no new ones come.
	Degraded State = iota
	// EmptyAfterStop means that a needed list is empty after stops.
	EmptyAfterStop
	// ServedElsewhere means that a needed list is empty, and another site serves it.
	ServedElsewhere
	// AllLost means that all processes of an application without callers are lost.
	AllLost
	// EmptyAfterLoss means that a needed list is empty after a loss.
	EmptyAfterLoss
)

// IsDown reports whether the state is one without an available instance.
func (s State) IsDown() bool { return s > Degraded }

// compareEntries orders the worst entry last.
func compareEntries(a, b Entry) int {
	return cmp.Or(cmp.Compare(b.Severity.Rank(), a.Severity.Rank()), cmp.Compare(a.State, b.State))
}

// evaluation has what the rules need to judge one application in one round.
type evaluation struct {
	*Judge
	app  *app
	size size
	// open has the entries of the incident so far, by service.
	open map[string]*Entry
	// hasSuspect is true if there is strong evidence against a version.
	hasSuspect bool
}

// findEntries returns the services that are bad now. An entry is a note if its time has not come yet.
func (ev *evaluation) findEntries() []Entry {
	var found []Entry
	for _, p := range ev.app.Provides {
		if e, ok := ev.judgeService(p); ok {
			found = append(found, e)
		}
	}
	ofMark := ev.judgeMark()
	found = worse(found, ofMark)
	ofSize := ev.judgeSize()
	if slices.ContainsFunc(found, func(e Entry) bool { return e.State == ServedElsewhere }) {
		return found
	}
	return worse(found, ofSize)
}

// worse returns the entries that include the worst one, and a if they are equal.
func worse(a, b []Entry) []Entry {
	if len(b) == 0 || len(a) > 0 && compareEntries(slices.MaxFunc(a, compareEntries), slices.MaxFunc(b, compareEntries)) >= 0 {
		return a
	}
	return b
}

// judgeService returns the worst entry among the empty lists of a service whose last provider was the application.
func (ev *evaluation) judgeService(p *providedService) (worst Entry, ok bool) {
	for i := range p.service.Demands {
		d := &p.service.Demands[i]
		l := p.service.list(d.Clusters)
		if l.last == nil || l.app != ev.app.Key.Name {
			continue
		}
		e := Entry{Service: p.Service, Clusters: d.Clusters, IsPartial: p.service.list("").served, Site: l.site, Last: l.last, HasCallers: d.hasCallers(ev.Now, l.last)}
		e.IsIdle = ev.Now-d.At > detectionTime
		e.HasProcess = ev.app.up > 0
		e.HasInstances = l.hasUnavailable
		e.IsLoop = e.HasInstances && ev.app.isLooping()
		isDropped := ev.hasDropped(p, &e)
		ev.judgeList(&e, d, l.last.IsLoss() && !isDropped)
		if isDropped && e.State == EmptyAfterStop {
			e.State = InterfaceDropped
		}
		if isDropped && e.Severity == problem.Critical {
			e.Severity = problem.Warning // Dubbo consumers subscribe even if they never call
		}
		// Among equal states, the list of all clusters wins: its name is empty and sorts first.
		isWorse := cmp.Or(compareEntries(e, worst), cmp.Compare(worst.Clusters, e.Clusters)) > 0
		if e.State != 0 && (!ok || isWorse) {
			worst = e
			ok = true
		}
	}
	return worst, ok
}

// judgeList applies the rules for an empty list to e. It leaves the state 0 if the list is not needed.
func (ev *evaluation) judgeList(e *Entry, d *demand, isLoss bool) {
	before := ev.openEntry(e)
	hasAsked := d.At >= e.Last.At && e.HasCallers
	waited := d.waited(ev.Now, e.Last)
	e.since = max(e.Last.At, ev.Now-waited)
	switch {
	case before == nil && ev.mayReconnect(e.Last):
		return
	case isLoss && (before != nil || d.At >= e.Last.At-callerTime-renewTime):
		e.State = EmptyAfterLoss
		e.since = e.Last.At
		e.Severity = problem.Critical
	case isLoss, !hasAsked && before == nil:
		return
	case waited >= criticalTime, waited >= warningTime && ev.hasSuspect, before != nil && before.Severity == problem.Critical:
		e.State = EmptyAfterStop
		e.Severity = problem.Critical
	case waited >= warningTime, before != nil:
		e.State = EmptyAfterStop
		e.Severity = problem.Warning
	default:
		e.State = EmptyAfterStop
		e.Severity = problem.Note
	}
	if e.Site != "" && e.Severity != problem.Note {
		e.State = ServedElsewhere
		e.Severity = problem.Warning
	}
}

// openEntry returns the entry that the incident has for the empty list of e, or nil. Only callers continue the entry
// of a mark.
func (ev *evaluation) openEntry(e *Entry) *Entry {
	before := ev.open[e.Service]
	if before == nil || before.Clusters != e.Clusters || before.State == Degraded || before.IsMarked && !e.IsMarked && !e.HasCallers {
		return nil
	}
	return before
}

// hasDropped reports whether the application has gone on without the service of Dubbo whose list e describes. While a
// process starts or stops, only a part of it is registered. So an outage turns into a dropped interface only after a
// process has run without the interface for a minute.
func (ev *evaluation) hasDropped(p *providedService, e *Entry) bool {
	if !p.IsDubbo || p.service.hasRegistrations() {
		return false
	}
	switch before := ev.openEntry(e); {
	case ev.app.up == 0:
		// The callers have waited since the interface was dropped, which would make any restart critical at once.
		return before != nil && before.State == InterfaceDropped && ev.mayBeRestarting()
	case before == nil || !before.State.IsDown():
		return true
	default:
		return ev.Now-e.Last.At >= youngTime && ev.app.runsWell(ev.Now, youngTime)
	}
}

// mayBeRestarting reports whether the last process has run well, and was stopped less than criticalTime ago.
func (ev *evaluation) mayBeRestarting() bool {
	last := ev.app.Last
	if last == nil || last.IsLoss() || ev.Now-last.At >= criticalTime {
		return false
	}
	return slices.ContainsFunc(ev.app.Instances, func(inst *instance) bool { return inst.ranAt(last.At) && inst.uptime(ev.Now) >= youngTime })
}

// judgeMark returns the entries of an application that must run and has no process. The mark is like a caller that
// never leaves.
func (ev *evaluation) judgeMark() (found []Entry) {
	a := ev.app
	markedAt, isMarked := ev.MustRun[a.Key]
	if !isMarked || a.up > 0 || a.AcceptedAt >= markedAt {
		return nil
	}
	if a.Last == nil {
		a.Last = &Departure{How: Absent, At: ev.Now}
	}
	a.Mark = cmp.Or(a.Mark, &demand{})
	a.Mark.advance(&Demand{At: ev.Now, Caller: Caller{Since: max(markedAt, 1)}}, a.Last)
	for _, name := range a.servicesSince(a.Last) {
		e := Entry{Service: name, Last: a.Last, IsMarked: true, HasCallers: true, IsLoop: a.isLooping()}
		if svc := ev.services[a.serviceKey(name)]; svc != nil {
			e.Site = svc.list("").site
		}
		ev.judgeList(&e, a.Mark, a.Last.IsLoss())
		if e.State != 0 {
			found = append(found, e)
		}
	}
	return found
}

// judgeSize returns the entries of an application that has lost half of its processes.
func (ev *evaluation) judgeSize() (found []Entry) {
	a, s := ev.app, &ev.size
	if !s.isHalfLost() {
		return nil
	}
	isContinued := a.Incident != nil && (a.up == 0 || a.Incident.State == Degraded && !a.Incident.Recovering)
	isNew := func(inst *instance) bool { return inst.Up && inst.uptime(ev.Now) < youngTime }
	isDue := isContinued || ev.Now-a.Shortage.HalfSince >= warningTime && !slices.ContainsFunc(a.Instances, isNew)
	e := Entry{State: Degraded, Severity: problem.Warning, Last: cmp.Or(a.Last, s.last), IsLoop: a.isLooping(), since: s.first.At}
	switch {
	case a.up == 0 && e.Last.IsLoss() && a.LongestUptime >= establishedTime:
		e.State = AllLost
		e.Severity = problem.Critical
	case !isDue:
		e.Severity = problem.Note
	case a.up == 0:
		e.State = AllLost
	}
	for _, name := range a.servicesSince(s.first) {
		e.Service = name
		found = append(found, e)
	}
	return found
}

// mayReconnect reports whether an instance that has timed out may still run, and be looking for a member. It gets
// the reconnect time once, however often members come and go.
func (j *Judge) mayReconnect(d *Departure) bool {
	return j.Unsettled && d.mayReturn() && j.Now-d.At < j.ReconnectTime
}
