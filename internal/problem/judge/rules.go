package judge

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// wantedTime is how long before a loss a demand shows that a list has callers.
	wantedTime = 5 * minute
	// waitTime is how long a restart or a deployment may take before it is a warning.
	waitTime = minute
	// callerMemory is how long the warning about a stopped list outlasts its callers.
	callerMemory = 10 * minute
	// establishedTime is how long an instance must have stayed before its application is missed even
	// without callers.
	establishedTime = 10 * minute
	// jobTime is the stay below which all instances of an application are short jobs.
	jobTime = 30 * second
	// outliveTime is how long after a provider its caller may end, and still have gone with it.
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
	// Elsewhere means that a wanted list is empty, and another site serves it.
	Elsewhere
	// Gone means that all instances of an established application are lost. It has no known callers.
	Gone
	// Down means that a wanted list is empty after a loss.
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

// judgeLists returns the worst state of the lists of a service that the application has provided last. open
// is the entry that the service already has, or nil.
func (j *Judge) judgeLists(p *provision, open *Entry, short *shortage) (worst Entry) {
	for i := range p.service.Demands {
		d := &p.service.Demands[i]
		l := p.service.list(d.Clusters)
		if l.last == nil || l.app != p.app.Key.Name {
			continue
		}
		if open == nil && j.unsettled && l.last.mayReturn() || j.isTeardown(p.app, short, l.last, d) {
			continue
		}
		hasProblem := open != nil && open.Clusters == d.Clusters
		stops := l.repeatedStops(d, hasProblem)
		state := j.judgeList(p.app, l.last, d, hasProblem && open.State == Down, stops > 0)
		if state != 0 && l.site != "" {
			state = Elsewhere
		}
		// If the whole service is empty, it does not matter which clusters its callers name.
		if state > worst.State || state != 0 && state == worst.State && d.Clusters < worst.Clusters {
			worst = Entry{Service: p.Service, State: state, Clusters: d.Clusters, Site: l.site, Last: l.last, Stops: stops}
			worst.IsPartial = p.service.list("").served
		}
	}
	return worst
}

// judgeList returns the state of an empty list, or 0 if that is no problem.
func (j *Judge) judgeList(a *app, last *Departure, d *demand, wasDown, isLooping bool) State {
	var isDown bool
	switch {
	case last.How == Deregistered && (last.Failing || a.wasFailingAt(last.At)):
		// Tests also start and stop an application again and again, but they stop its callers too.
		isDown = wasDown || d.At >= last.At && len(a.Quits) > 0 && d.Caller.Since <= a.Quits[0]
	case last.IsLoss() || last.AfterLoss:
		isDown = wasDown || d.At >= last.At-wantedTime
	}
	switch {
	case isDown && j.now-max(last.At, d.At) < day:
		return Down
	case (isLooping || d.At >= last.At+waitTime) && j.now-d.At < callerMemory && j.now-last.At < day:
		return Halted
	}
	return 0
}

// isTeardown reports whether a loss looks like the end of a test: the application had one instance and has never
// run for long, and its caller was as new and has gone with it. A problem that was sent is not taken back.
func (j *Judge) isTeardown(a *app, short *shortage, last *Departure, d *demand) bool {
	if !last.IsLoss() || short.size > 1 || a.Longest >= establishedTime || a.Incident.isDue() {
		return false
	}
	isNewCaller := d.Caller.Since == 0 || last.At-d.Caller.Since < establishedTime
	return isNewCaller && d.At <= last.At+outliveTime && d.hasEnded(j.now)
}

// shortage counts the instances of an application that are lost and not replaced.
type shortage struct {
	// lost includes the instances that are up but part of a crash loop. size includes the lost ones.
	lost, size int
	// first and last are the oldest and the newest loss.
	first, last *Departure
	// stayed is the longest stay of an instance that has left.
	stayed int64
	// timedOut is true if an instance did more than disconnect.
	timedOut bool
	// counts is false if the instances were short jobs.
	counts bool
}

func (s *shortage) isHalf() bool { return s.lost >= 2 && 2*s.lost >= s.size && s.last != nil }

// isCountedLoss reports whether a departure, which may be nil, counts for the shortage of an application.
func (j *Judge) isCountedLoss(a *app, d *Departure) bool {
	switch {
	case d == nil || !d.IsLoss():
		return false
	case d.Failing && a.Longest < establishedTime:
		return false // jobs and tests deregister young too
	}
	return a.Incident != nil || !j.unsettled || !d.mayReturn()
}

// firstLoss returns the time of the oldest loss that has left a vacancy, or 0.
func (j *Judge) firstLoss(a *app) (first int64) {
	for _, inst := range a.Instances {
		if inst.Vacant && j.isCountedLoss(a, inst.Left) && (first == 0 || inst.Left.At < first) {
			first = inst.Left.At
		}
	}
	return first
}

func (j *Judge) shortage(a *app, isHarmed bool) shortage {
	s := shortage{size: a.up, counts: a.Longest >= jobTime || isHarmed || a.Incident != nil}
	for _, inst := range a.Instances {
		d := inst.Left
		switch {
		case inst.Up && inst.Tries >= loopingTries && inst.stay(j.now) < stayTime:
			s.lost++
		case j.isCountedLoss(a, d):
			if s.last == nil || d.At > s.last.At {
				s.last = d
			}
			if !inst.isUnreplaced() {
				continue
			}
			s.lost++
			s.size++
			s.stayed = max(s.stayed, inst.stay(j.now))
			s.timedOut = s.timedOut || d.How != Disconnected
			if s.first == nil || d.At < s.first.At {
				s.first = d
			}
		}
	}
	if s.first == nil {
		s.first = s.last
	}
	return s
}

// isAlarming reports whether a shortage is a warning if it lasts.
func (a *app) isAlarming(s *shortage) bool { return s.isHalf() && s.counts && !a.isUsual(s) }

// isUsual reports whether a shortage looks like the scaling down of an application that never deregisters. The
// loss of more than two thirds is too dangerous to be taken for that.
func (a *app) isUsual(s *shortage) bool {
	isLooping := s.lost > s.size-a.up
	return a.Abrupt && 3*a.up >= s.size && !s.timedOut && !isLooping
}

// judgeSize returns the state of the whole application, or 0 if its size is no problem. The brake is a warning by
// itself, so a braked application does not wait: the release of the brake must not read like its recovery.
func (j *Judge) judgeSize(a *app, s *shortage, isBraked bool) State {
	if !s.isHalf() {
		a.ShortSince = 0
		return 0
	}
	if a.ShortSince == 0 {
		a.ShortSince = s.last.At
	}
	wasDegraded := a.Incident != nil && a.Incident.State == Degraded && !a.Incident.Recovering
	switch {
	case a.up == 0 && a.Longest >= establishedTime:
		return Gone
	case a.isAlarming(s) && (wasDegraded || isBraked || j.now-max(a.ShortSince, a.Grew) >= waitTime):
		return Degraded
	}
	return 0
}

// judgeApp applies the rules to an application and updates its incident.
func (j *Judge) judgeApp(a *app, elapsed int64, isHarmed, isBraked bool) shortage {
	a.FirstLoss = j.firstLoss(a)
	short := j.shortage(a, isHarmed)
	sizeState := j.judgeSize(a, &short, isBraked)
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
	// What callers get says more than the size does, unless it hides the loss of all instances.
	isWorse := func(e Entry) bool { return e.State > min(sizeState, Halted) }
	if sizeState != 0 && !slices.ContainsFunc(found, isWorse) {
		found = nil
		for _, name := range a.servicesSince(short.first) {
			found = append(found, Entry{Service: name, State: sizeState, Last: short.last})
		}
	}
	j.updateIncident(a, open, found, &short, elapsed)
	a.restless = a.Incident != nil || hasEmptyCluster || short.lost > 0 || len(a.vacancies) > 0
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

// Shortage says that an application has lost half of its instances. That is not a problem yet, or the
// application is known to stop without deregistering.
type Shortage struct {
	App        application.Key
	Services   []string
	Lost, Size int
	Since      int64
	// IsUsual is true if the instances have left as in earlier deployments.
	IsUsual bool
}

func (a *app) shortageNote(s shortage) Shortage {
	return Shortage{App: a.Key, Services: a.servicesSince(s.first), Lost: s.lost, Size: s.size, Since: s.first.At, IsUsual: a.isUsual(&s)}
}

// Pause says that a wanted list is empty, and that this is probably intended: the service has just been stopped, as
// for a restart.
type Pause struct {
	App application.Key
	Entry
	// IsTeardown is true if the service was lost instead, as at the end of a test; see [Judge.isTeardown].
	IsTeardown bool
}

func (j *Judge) appendPauses(pauses []Pause, a *app, short *shortage) []Pause {
	for _, p := range a.Provides {
		for _, d := range p.service.Demands {
			l := p.service.list(d.Clusters)
			if l.last == nil || l.app != a.Key.Name {
				continue
			}
			isRestart := !l.last.IsLoss() && j.now-l.last.At <= waitTime+2*second && d.At >= l.last.At
			isTeardown := j.isTeardown(a, short, l.last, &d) && j.now-l.last.At > outliveTime && d.At >= l.last.At-wantedTime
			if isRestart || isTeardown {
				e := Entry{Service: p.Service, State: Halted, Clusters: d.Clusters, IsPartial: p.service.list("").served, Last: l.last}
				pauses = append(pauses, Pause{App: a.Key, Entry: e, IsTeardown: isTeardown})
				break
			}
		}
	}
	return pauses
}
