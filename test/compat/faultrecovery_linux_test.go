package compat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/test/listtest"
)

const (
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
	// lag returns in what the observer is wrong. It gets the lags of the lists, by observer.
	lag func(ofLists map[string]lag) lag
	// promise is what a lag beyond the bound breaks. It is empty for lists, which have their own judge.
	promise listtest.Guarantee
	// evidence returns what helps to find the cause of a lag.
	evidence func() string
}

func (r *faultRun) observers() (all []observer) {
	for _, h := range r.hosts {
		o := r.current[h]
		ofLists := func(lags map[string]lag) lag { return lags[o.name] }
		ofAnswers := func(map[string]lag) (l lag) {
			if _, last := o.count(); time.Since(last) > 5*lookEvery {
				l.add(last, "does not answer")
			}
			return l
		}
		all = append(all,
			observer{memberLists, o.name, listtest.RecoveryTime, ofLists, "", r.readiness},
			observer{memberLists, o.name, listtest.RecoveryTime, ofAnswers, clusterRecovers, r.readiness})
	}
	for _, p := range r.programs {
		ofLists := func(lags map[string]lag) lag { return lags[p.name] }
		ofConfigs := func(map[string]lag) lag { return r.editor.lagOf(p.client) }
		bound := listtest.RecoveryTime + p.delay()
		subscriber := observer{polledLists, p.name, bound, ofLists, "", r.readiness}
		listener := observer{polledListeners, p.name, bound, ofConfigs, configsArrive, r.knownListeners}
		if p.driver.grpc {
			subscriber.kind = pushedLists
			listener.kind = pushedListeners
		}
		all = append(all, subscriber)
		if !p.driver.listensLate {
			all = append(all, listener)
		}
	}
	return all
}

// lagsOfLists has the lists judged, and returns their differences by observer.
func (r *faultRun) lagsOfLists() map[string]lag {
	r.record.Add(listtest.Check{})
	lags := map[string]lag{}
	for _, d := range r.record.Differences() {
		l := lags[d.Observer]
		l.add(cmp.Or(d.Due, d.At), d.Provider.Service+" "+d.What)
		lags[d.Observer] = l
	}
	return lags
}

// recovery measures how long the observers are wrong after one round of faults.
type recovery struct {
	*faultRun
	ended     time.Time
	watched   []observer
	longest   []time.Duration // for each observer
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
	now := time.Now()
	ofLists := m.lagsOfLists()
	for n, o := range m.watched {
		l := o.lag(ofLists)
		if len(l.what) == 0 {
			continue
		}
		what := strings.Join(l.what, "; ")
		wrong = o.name + ": " + what
		delay := l.delay(m.ended, now)
		if delay > o.bound && m.longest[n] <= o.bound && !m.unbounded {
			if o.promise == "" {
				m.record.Add(listtest.Note{Observer: o.name, Text: o.evidence()})
			} else {
				m.reportf(o.promise, "%s is wrong for %v: %s\n%s", o.name, o.bound, what, o.evidence())
			}
		}
		m.longest[n] = max(m.longest[n], delay)
	}
	if n := slices.IndexFunc(m.programs, (*program).isCalling); n >= 0 {
		wrong = "a call of " + m.programs[n].name + " has not succeeded"
	}
	for _, q := range m.quiet {
		if q.open {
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
