package detect

import (
	"maps"

	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/judge"
)

// wording has the texts of an entry that do not change with time. An outage has thousands of entries in every round, so
// a wording is kept for as long as its entry is listed with the same facts.
type wording struct {
	round   uint64 // the last one that has used it
	facts   entryFacts
	subject problem.Text
	problem problem.Problem
}

// entryFacts is all that a [wording] depends on. It holds values, because the judge changes its entries in place.
type entryFacts struct {
	app         application.Key
	entry       judge.Entry // without Last
	last        judge.Departure
	lost, size  int
	refused     refusal
	isRefused   bool
	maintenance problem.Text
}

// wordings has the wordings of the listed entries.
type wordings struct {
	byEntry map[*judge.Entry]*wording
	round   uint64
	used    int // the number of wordings that this round has used
}

func (ws *wordings) beginRound() {
	ws.round++
	ws.used = 0
}

// get returns the wording of an entry with the given facts.
func (ws *wordings) get(e *judge.Entry, facts *entryFacts) *wording {
	w := ws.byEntry[e]
	if w == nil || w.round != ws.round {
		ws.used++
	}
	if w == nil || w.facts != *facts {
		w = newWording(*facts)
		if ws.byEntry == nil {
			ws.byEntry = map[*judge.Entry]*wording{}
		}
		ws.byEntry[e] = w
	}
	w.round = ws.round
	return w
}

// endRound forgets the wordings that the round has not used.
func (ws *wordings) endRound() {
	switch {
	case ws.used == 0:
		ws.byEntry = nil // a map does not shrink
	case ws.used < len(ws.byEntry):
		maps.DeleteFunc(ws.byEntry, func(_ *judge.Entry, w *wording) bool { return w.round != ws.round })
	}
}

// wordingOf returns the wording of an entry, which must not be changed.
func (m *Monitor) wordingOf(in *judge.Incident, e *judge.Entry) *wording {
	service := serviceKey(in.App, e.Service)
	facts := entryFacts{app: in.App, entry: e.Timeless(), last: *e.Last, lost: in.Lost, size: in.Size, maintenance: m.describeMaintenance(service, e.Last)}
	facts.entry.Last = nil
	if r := m.refusalOf(service, e.Last); r != nil {
		facts.refused, facts.isRefused = *r, true
	}
	return m.wordings.get(e, &facts)
}

func newWording(f entryFacts) *wording {
	e := f.entry
	e.Last = &f.last
	var refused *refusal
	if f.isRefused {
		refused = &f.refused
	}
	p, name := serviceProblem(kindOf(e.State), e.Severity, serviceKey(f.app, e.Service))
	subject := asService(name)
	p.Incident = f.app.String()
	p.Summary = summaryOf(subject, &e, f.lost, f.size)
	p.AppSummary = summaryOfApplication(f.app, &e, f.lost, f.size)
	p.Cause = causeOf(f.app, &e, refused, f.maintenance)
	p.Advice = adviceOf(&e)
	return &wording{facts: f, subject: subject, problem: p}
}
