package notify

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// relapseAfter is the time of health after which a new loss is news.
	relapseAfter = time.Minute
	// urgentPause is the shortest time between two messages about the new critical problems of one namespace, and
	// digestPause between two messages about its other problems and their ends.
	urgentPause = 15 * time.Second
	digestPause = 5 * time.Minute
)

// condition is what a message says about an incident.
type condition struct {
	severity problem.Severity // empty if no entry is bad
	down     bool
}

// with returns the condition of an incident that has a further entry.
func (c condition) with(kind string, severity problem.Severity) condition {
	if c.severity == "" || severity.Rank() < c.severity.Rank() {
		c.severity = severity
	}
	c.down = c.down || kind == opsv1.KindServiceDown
	return c
}

func (c condition) isWorseThan(other condition) bool {
	if c.severity != other.severity {
		return c.severity.Rank() < other.severity.Rank()
	}
	return c.down && !other.down
}

// standing compares an incident with what a chat has heard of it. The records that are marked as sent
// make up the last message about the incident.
type standing struct {
	records      []string // IDs
	heard, found condition
	// bad has the open entries that are not recovering. Their condition is found.
	bad []*problem.Problem
	// processes counts the available processes of the application.
	processes int
	// isMuted is true if the chat has heard of an entry that is now silenced, or no longer passes its filters.
	isMuted bool
}

// standings returns the incidents that have records, by their keys.
func (p *planner) standings() map[string]*standing {
	all := map[string]*standing{}
	for id, r := range p.progress.Problems {
		key := cmp.Or(r.Incident, id)
		s := cmp.Or(all[key], &standing{})
		all[key] = s
		s.records = append(s.records, id)
		if r.Sent {
			s.heard = s.heard.with(r.Kind, r.Severity)
		}
	}
	for _, entry := range p.open {
		s := all[entry.Key()]
		s.processes = max(s.processes, entry.Processes)
		switch {
		case !p.wants(entry):
			s.isMuted = true
		case !entry.Recovering:
			s.bad = append(s.bad, entry)
			s.found = s.found.with(entry.Kind, entry.Severity)
		}
	}
	return all
}

// course follows an incident between two messages.
type course struct {
	checked time.Time
	// wellSince is zero unless the incident is recovering, and processes is the most that it has had since.
	// hasRelapsed is true if it has then lost some again. A recovery may also end because no more have come.
	wellSince   time.Time
	processes   int
	hasRelapsed bool
	// worse adds up the times in which the incident was worse than the chat has heard. better is the time
	// for which it has been better without a break.
	worse, better time.Duration
}

// advance brings the course up to now, and reports whether the incident has changed for long enough to say so.
func (c *course) advance(s *standing, now time.Time) (hasChanged bool) {
	elapsed := now.Sub(c.checked)
	c.checked = now
	if len(s.bad) == 0 {
		c.wellSince = cmp.Or(c.wellSince, now)
		c.processes = max(c.processes, s.processes)
		c.better = 0
		return false
	}
	hasLost := s.found.down || s.processes < c.processes
	if hasLost && !c.wellSince.IsZero() && now.Sub(c.wellSince) >= relapseAfter {
		c.hasRelapsed = true
	}
	c.wellSince = time.Time{}
	c.processes = 0
	switch {
	case c.hasRelapsed || s.found.isWorseThan(s.heard):
		c.worse += elapsed
		c.better = 0
		return c.worse >= problem.SendAfter
	case s.found != s.heard:
		c.better += elapsed
		return c.better >= problem.SendAfter
	}
	c.better = 0
	return false
}

// remark says how a follow-up differs from the last message, unless its summary does.
func (c *course) remark(s *standing) problem.Text {
	switch {
	case c.hasRelapsed:
		return problem.Textf("The problem has returned after a recovery.", "此前曾恢复正常，现在再次发生故障。")
	case s.heard.severity == problem.Note:
	case s.heard.down && !s.found.down:
		return problem.Textf("It is no longer down.", "已不再是完全不可用。")
	case s.heard.severity == problem.Critical && s.found.severity != problem.Critical:
		return problem.Textf("It is no longer critical.", "已不再是严重问题。")
	}
	return problem.Text{}
}

// pacer decides what a chat hears of incidents, and when. People need one message for an incident, a follow-up
// when that is no longer true, and one for its end. The times of a pacer are not in the log, so a new leader may
// send a message early.
type pacer struct {
	courses map[string]*course // of the incidents that the chat has heard of, by their keys
	// nextMessage has the time until which the messages of each queue wait.
	nextMessage map[queue]time.Time
}

// queue identifies the items that share messages.
type queue struct {
	namespace string
	pause     time.Duration
}

// queueOf returns the queue of an item about a problem.
func queueOf(it item) queue {
	e := &it.events[0]
	if e.Type == typeOpened && e.about.Severity == problem.Critical {
		return queue{e.about.Namespace(), urgentPause}
	}
	return queue{e.about.Namespace(), digestPause}
}

func newPacer() *pacer {
	return &pacer{courses: map[string]*course{}, nextMessage: map[queue]time.Time{}}
}

// news replaces the events about the entries of known incidents with the follow-ups that are due.
func (pc *pacer) news(plan *planner, events []event) []event {
	maps.DeleteFunc(pc.nextMessage, func(_ queue, until time.Time) bool { return !plan.now.Before(until) })
	standings := plan.standings()
	maps.DeleteFunc(standings, func(_ string, s *standing) bool { return s.heard.severity == "" })
	maps.DeleteFunc(pc.courses, func(key string, _ *course) bool { return standings[key] == nil })

	hasNewEntries := map[string]bool{} // or ended ones
	for i := range events {
		hasNewEntries[events[i].Data.Incident] = true
	}
	events = slices.DeleteFunc(plan.withoutEarlyEnds(events), func(e event) bool {
		return e.Type == typeOpened && standings[e.Data.Incident] != nil
	})
	for i := range events {
		if e := &events[i]; e.Type == typeOpened && e.about.Recovering {
			plan.recordAsWell(e)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(standings)) {
		s := standings[key]
		if pc.courses[key] == nil {
			pc.courses[key] = &course{checked: plan.now}
		}
		switch hasChanged := pc.courses[key].advance(s, plan.now); {
		case s.isMuted:
		case hasChanged:
			events = append(events, pc.followUp(plan, key, s)...)
		case s.found == s.heard && hasNewEntries[key]:
			for _, e := range plan.restate(s) {
				e.done(plan.progress) // the last message is true of these entries too
			}
		}
	}
	return events
}

// recordAsWell makes the opening of a recovering problem count as a note. The chat hears that the application runs
// again, so its next failure is a rise in severity.
func (p *planner) recordAsWell(e *event) {
	id := e.Data.Problem
	e.afterDone(func() {
		r := p.progress.Problems[id]
		r.Severity = problem.Note
		p.progress.Problems[id] = r
	})
}

// followUp returns the events of a follow-up. Critical ones cannot flood a chat: a relapse needs a minute of health,
// and the downgrade between two escalations waits for a digest.
func (pc *pacer) followUp(plan *planner, key string, s *standing) []event {
	c := pc.courses[key]
	events := plan.restate(s)
	for i := range events {
		events[i].remark = c.remark(s)
	}
	events[0].afterDone(func() { *c = course{checked: c.checked} })
	return events
}

// restate returns events about the bad entries of an incident. Once they are done, only these entries count as sent.
func (p *planner) restate(s *standing) (events []event) {
	isBad := map[string]bool{}
	for _, entry := range s.bad {
		isBad[entry.ID()] = true
		events = append(events, p.composer.opened(entry, p.progress.Problems[entry.ID()]))
	}
	events[0].afterDone(func() {
		for _, id := range s.records {
			switch r := p.progress.Problems[id]; {
			case r.Ended != 0:
				delete(p.progress.Problems, id)
			case !isBad[id]:
				r.Sent = false
				p.progress.Problems[id] = r
			}
		}
	})
	return events
}

// withoutWaiting leaves out the problems of the queues that have just had a message, so that these share the
// next one. A message that has been tried does not wait.
func (pc *pacer) withoutWaiting(items []item, box *outbox) (due []item) {
	for _, it := range items {
		if it.events[0].about != nil {
			q := queueOf(it)
			if _, waits := pc.nextMessage[q]; waits && !box.hasTried(it.key) {
				continue
			}
			it.events[0].afterDone(func() { pc.nextMessage[q] = time.Now().Add(q.pause) })
		}
		due = append(due, it)
	}
	return due
}
