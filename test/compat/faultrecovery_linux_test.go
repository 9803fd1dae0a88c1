package compat

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// pushedBound is how long a member or a gRPC client may be wrong after the end of the faults.
	pushedBound = 10 * time.Second
	// polledBound is the same for clients of 1.x. A call that hangs costs the Java SDK up to 50 s, and
	// its next look-up follows after 10 s.
	polledBound = 60 * time.Second
	// settleLimit ends the run. Until then, it goes on measuring how long an observer is wrong.
	settleLimit = 150 * time.Second
	// calmFor is how long all observers must be right before the run believes it.
	calmFor = 3 * time.Second
	// changesFor is how long instances and configurations change again after the faults.
	changesFor = 5 * time.Second
)

// The kinds of observers, in the order of the report.
const (
	memberLists     = "lists of members"
	pushedLists     = "lists of gRPC subscribers"
	pushedListeners = "gRPC listeners of configurations"
	polledLists     = "lists of 1.x subscribers"
	polledListeners = "1.x listeners of configurations"
)

func observerKinds() []string {
	return []string{memberLists, pushedLists, pushedListeners, polledLists, polledListeners}
}

// observer is a member or a client whose lists or configurations must be right after the faults.
type observer struct {
	kind, name string
	bound      time.Duration
	// lag compares the observer with the instances of each service, or with the configurations.
	lag func(visits map[string][]*visit) lag
	// evidence returns what helps to find the cause of a lag.
	evidence func() string
}

func (r *faultRun) observers() (all []observer) {
	for _, h := range r.hosts {
		ofMember := func(visits map[string][]*visit) lag { return r.lagOfMember(h, visits) }
		all = append(all, observer{memberLists, h.name, pushedBound, ofMember, r.readiness})
	}
	for _, p := range r.programs {
		ofLists := func(visits map[string][]*visit) lag { return r.lagOfSubscriber(p, visits) }
		ofConfigs := func(map[string][]*visit) lag { return r.editor.lagOf(p.client) }
		subscriber := observer{polledLists, p.name, polledBound, ofLists, func() string { return r.lastLists(p) }}
		listener := observer{polledListeners, p.name, polledBound, ofConfigs, r.knownListeners}
		if p.driver.grpc {
			subscriber.kind = pushedLists
			subscriber.bound = pushedBound + p.driver.redo
			listener.kind = pushedListeners
			listener.bound = subscriber.bound
		}
		all = append(all, subscriber, listener)
	}
	return all
}

func (r *faultRun) lagOfMember(h *labHost, visits map[string][]*visit) (all lag) {
	o := r.current[h]
	for _, service := range r.services() {
		all.merge(service, lagOfList(o.latest(service).hosts, visits[service]))
	}
	if _, last := o.count(); time.Since(last) > 5*lookEvery {
		all.add(last, clusterRecovers, "does not answer")
	}
	return all
}

// lagOfSubscriber returns what is wrong with the lists of the last events of a client's listeners. The test
// never asks the SDK for a list: the Java SDK can have the right one without having told its listeners.
func (r *faultRun) lagOfSubscriber(p *program, visits map[string][]*visit) (all lag) {
	for _, service := range p.services {
		l := lagOfList(p.latest(service).hosts, visits[service])
		isWrong := func(h *labHost) bool {
			return len(lagOfList(r.current[h].latest(service).hosts, visits[service]).what) > 0
		}
		if len(l.what) > 0 && !slices.ContainsFunc(r.hosts, isWrong) {
			l.guarantee = listenersFollow
		}
		all.merge(service, l)
	}
	return all
}

// recovery measures how long the observers are wrong after one round of faults.
type recovery struct {
	*faultRun
	ended     time.Time
	watched   []observer
	longest   []time.Duration // for each observer
	suspects  []string        // the instances in lists that have exceeded their bound
	unbounded bool            // for the start of the clients
}

func (r *faultRun) newRecovery() *recovery {
	watched := r.observers()
	return &recovery{faultRun: r, ended: time.Now(), watched: watched, longest: make([]time.Duration, len(watched))}
}

// measure follows the observers from the end of the faults. First nothing changes, because a later push
// would hide a lost one. Then further changes show who gets no more pushes; the quiet services stay as they are.
// It returns what is still wrong
// after settleLimit; empty if nothing is.
func (m *recovery) measure() (wrong string) {
	wrong = m.settle()
	if wrong == "" {
		holds(changesFor, func() bool {
			m.work(true)
			m.observe()
			return false
		})
		wrong = m.settle()
	}
	m.printDelays()
	m.printHistories(m.suspects)
	return wrong
}

// settle waits until all calls have succeeded, all observers are right and all members are ready. It
// returns what is still wrong after settleLimit; empty if nothing is.
func (m *recovery) settle() (wrong string) {
	lastWrong := time.Now()
	holds(settleLimit, func() bool {
		m.work(false)
		wrong = m.observe()
		if wrong == "" && time.Since(lastWrong) >= calmFor {
			wrong = m.unready()
			return wrong == ""
		}
		if wrong != "" {
			lastWrong = time.Now()
		}
		return false
	})
	return wrong
}

// observe measures all observers, and reports those that exceed their bound. It returns one thing that is
// wrong; empty if nothing is.
func (m *recovery) observe() (wrong string) {
	visits := m.visitsByService()
	for n, o := range m.watched {
		now := time.Now()
		l := o.lag(visits)
		if len(l.what) == 0 {
			continue
		}
		what := strings.Join(l.what, "; ")
		wrong = o.name + ": " + what
		delay := l.delay(m.ended, now)
		if delay > o.bound && m.longest[n] <= o.bound && !m.unbounded {
			m.report(finding{l.guarantee, o.name, o.kind, now}, fmt.Sprintf("wrong for %v: %s\n%s", o.bound, what, o.evidence()))
			m.suspects = append(m.suspects, l.instances...)
		}
		m.longest[n] = max(m.longest[n], delay)
	}
	if n := slices.IndexFunc(m.programs, (*program).isCalling); n >= 0 {
		wrong = "a call of " + m.programs[n].name + " has not succeeded"
	}
	for _, q := range m.quiet {
		if q.openCall() != "" {
			wrong = "a call of " + q.name + " has not succeeded"
		}
	}
	return wrong
}

// printDelays logs the longest time of each kind of observer, and keeps it for the end of the run.
func (m *recovery) printDelays() {
	slowest := map[string]int{}
	for n, o := range m.watched {
		if before, ok := slowest[o.kind]; !ok || m.longest[n] > m.longest[before] {
			slowest[o.kind] = n
		}
	}
	text := "from the end of the faults at " + m.ended.Format(timeOfDay) + " until right:"
	for _, kind := range observerKinds() {
		if n, ok := slowest[kind]; ok {
			text += fmt.Sprintf("\n%6.1f s  %s; the last was %s", m.longest[n].Seconds(), kind, m.watched[n].name)
			m.delays[kind] = append(m.delays[kind], m.longest[n])
		}
	}
	m.t.Log(text)
}
