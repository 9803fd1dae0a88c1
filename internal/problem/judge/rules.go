package judge

import (
	"cmp"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// demandWindow is how long before a loss a caller makes a list needed.
	demandWindow = 5 * minute
	// waitTime is how long a restart or a deployment may take before it is a warning.
	waitTime = minute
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
	// Dropped is like Halted, for a Dubbo interface that its application has gone on without.
	Dropped State = -1
	// Degraded means that half of the processes of the application are lost, and no new ones come.
	Degraded State = iota
	// Halted means that a needed list is empty after stops.
	Halted
	// Elsewhere means that a needed list is empty, and another site serves it.
	Elsewhere
	// Gone means that all processes of an application without callers are lost.
	Gone
	// Down means that a needed list is empty after a loss.
	Down
)

// IsDown reports whether the state is one without an available instance.
func (s State) IsDown() bool { return s > Degraded }

// compareEntries orders the worst entry last.
func compareEntries(a, b Entry) int {
	return cmp.Or(cmp.Compare(b.Severity.Rank(), a.Severity.Rank()), cmp.Compare(a.State, b.State))
}

// trial has what the rules need to judge one application in one round.
type trial struct {
	*Judge
	app  *app
	size size
	// open has the entries of the incident so far, by service.
	open map[string]*Entry
	// hasSuspect is true if there is strong evidence against a version.
	hasSuspect bool
	// isHeld is true if the brake holds one of the services.
	isHeld bool
}

// findEntries returns the services that are bad now. An entry is a note if its time has not come yet.
func (t *trial) findEntries() []Entry {
	var found []Entry
	for _, p := range t.app.Provides {
		if e, ok := t.judgeService(p); ok {
			found = append(found, e)
		}
	}
	ofMark := t.judgeMark()
	found = worse(found, ofMark)
	ofSize := t.judgeSize()
	if slices.ContainsFunc(found, func(e Entry) bool { return e.State == Elsewhere }) {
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
func (t *trial) judgeService(p *provision) (worst Entry, ok bool) {
	for i := range p.service.Demands {
		d := &p.service.Demands[i]
		l := p.service.list(d.Clusters)
		if l.last == nil || l.app != t.app.Key.Name {
			continue
		}
		e := Entry{Service: p.Service, Clusters: d.Clusters, IsPartial: p.service.list("").served, Site: l.site, Last: l.last, HasCallers: d.hasCallers(t.Now)}
		e.HasProcess = t.app.up > 0
		isDropped := t.hasDropped(p, l.last)
		t.judgeList(&e, d, l.last.IsLoss() && !isDropped)
		if isDropped && e.State == Halted {
			e.State = Dropped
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
func (t *trial) judgeList(e *Entry, d *demand, isLoss bool) {
	before := t.openEntry(e)
	wasHalted := before != nil && !before.Recovering && before.IsMarked == e.IsMarked
	hasAsked := d.At >= e.Last.At && e.HasCallers
	e.waited = d.waited(t.Now, e.Last)
	switch {
	case before == nil && t.mayReconnect(e.Last):
		return
	case isLoss && (before != nil || d.At >= e.Last.At-demandWindow):
		e.State = Down
		e.Severity = problem.Critical
	case isLoss, !hasAsked && !wasHalted:
		return
	case e.waited >= criticalTime, e.waited >= waitTime && t.hasSuspect, before != nil && before.Severity == problem.Critical:
		e.State = Halted
		e.Severity = problem.Critical
	case e.waited >= waitTime, before != nil:
		e.State = Halted
		e.Severity = problem.Warning
	default:
		e.State = Halted
		e.Severity = problem.Note
	}
	if e.Site != "" && e.Severity != problem.Note {
		e.State = Elsewhere
		e.Severity = problem.Warning
	}
}

// openEntry returns the entry that the incident has for the empty list of e, or nil.
func (t *trial) openEntry(e *Entry) *Entry {
	before := t.open[e.Service]
	if before == nil || before.Clusters != e.Clusters || before.State == Degraded {
		return nil
	}
	return before
}

// hasDropped reports whether the application has gone on without a service of Dubbo, which last has emptied.
func (t *trial) hasDropped(p *provision, last *Departure) bool {
	a := t.app
	hasGoneOn := a.up > 0 || a.Last != nil && a.Last.At-last.At > waitTime
	return p.IsDubbo && hasGoneOn && !p.service.hasRegistrations()
}

// judgeMark returns the entries of an application that must run and has no process. The mark is like a caller that
// never leaves.
func (t *trial) judgeMark() (found []Entry) {
	a := t.app
	markedAt, isMarked := t.MustRun[a.Key]
	if !isMarked || a.up > 0 || a.AcceptedAt >= markedAt {
		return nil
	}
	if a.Last == nil {
		a.Last = &Departure{How: Absent, At: t.Now}
	}
	a.Mark = cmp.Or(a.Mark, &demand{})
	a.Mark.advance(&Demand{At: t.Now, Caller: Caller{Since: max(markedAt, 1)}}, a.Last)
	for _, name := range a.servicesSince(a.Last) {
		e := Entry{Service: name, Last: a.Last, IsMarked: true, HasCallers: true}
		if svc := t.services[a.serviceKey(name)]; svc != nil {
			e.Site = svc.list("").site
		}
		t.judgeList(&e, a.Mark, a.Last.IsLoss())
		if e.State != 0 {
			found = append(found, e)
		}
	}
	return found
}

// judgeSize returns the entries of an application that has lost half of its processes. If the brake holds one of its
// services, they do not wait. Otherwise the end of the warning about the brake would look like a recovery.
func (t *trial) judgeSize() (found []Entry) {
	a, s := t.app, &t.size
	if !s.isHalf() {
		return nil
	}
	isContinued := a.Incident != nil && (a.up == 0 || a.Incident.State == Degraded && !a.Incident.Recovering)
	isNew := func(inst *instance) bool { return inst.Up && inst.uptime(t.Now) < youngTime }
	isDue := isContinued || t.isHeld || t.Now-a.Shortage.HalfSince >= waitTime && !slices.ContainsFunc(a.Instances, isNew)
	e := Entry{State: Degraded, Severity: problem.Warning, Last: cmp.Or(a.Last, s.last)}
	switch {
	case a.up == 0 && e.Last.IsLoss() && a.LongestUptime >= establishedTime:
		e.State = Gone
		e.Severity = problem.Critical
	case !isDue:
		e.Severity = problem.Note
	case a.up == 0:
		e.State = Gone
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
