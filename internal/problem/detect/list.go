package detect

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// List has the open problems and notes of the cluster. It must not be changed.
type List struct {
	// Problems has the most severe first, and then the newest first.
	Problems []problem.Problem
	// Unanswered has the members whose problems may be missing.
	Unanswered []opsv1.Unanswered
	// Settled is false for the reconnect time after this server has started. A problem that was open
	// before the start may still be missing then.
	Settled bool
	// Ends says why the problems of services and versions have ended lately, by their IDs. It also has the resolved problems of the server.
	Ends map[string]problem.End

	index     sync.Once // builds byService; most lists are replaced before anybody needs it
	byService map[registry.ServiceKey]*problem.Problem
}

// OfService returns the most severe problem of a service, or nil. It leaves out notes.
func (l *List) OfService(key registry.ServiceKey) *problem.Problem {
	l.index.Do(func() {
		l.byService = make(map[registry.ServiceKey]*problem.Problem, len(l.Problems))
		for i := range slices.Backward(l.Problems) {
			if p := &l.Problems[i]; p.IsOfService() {
				l.byService[registry.ServiceKey(*p.Service)] = p
			}
		}
	})
	return l.byService[key]
}

// newList returns a list with the first problem of each ID. Problems that were open before keep their
// times. The list overwrites the slice all, to save memory: a lost network can open a problem for every
// service. It also dates the problems that this member reports to the others.
func (m *Monitor) newList(all []problem.Problem, now int64) *List {
	before := make(map[problemID]*problem.Problem, len(m.list.Problems))
	for i := range m.list.Problems {
		before[identify(&m.list.Problems[i])] = &m.list.Problems[i]
	}
	list := &List{Problems: all[:0], Unanswered: m.unanswered(), Settled: m.isSettled(now)}
	var opened []problem.Problem
	for i := range all {
		p := &all[i]
		id := identify(p)
		old, isKnown := before[id]
		if isKnown && old == nil {
			continue
		}
		before[id] = nil // it has not ended, and is in the list now
		p.Severity = cmp.Or(p.Severity, problem.Warning)
		isDated := !p.Since.IsZero()
		if old != nil {
			p.Opened = old.Opened
			p.Since = cmp.Or(p.Since, old.Since)
		} else {
			p.Opened = time.Now()
			p.Since = cmp.Or(p.Since, time.UnixMilli(now))
			opened = append(opened, *p)
		}
		if !p.Local && len(m.peers) > 0 {
			p.Since = m.agreedSince(p.ID(), p.Since, isDated)
		}
		m.complete(p)
		list.Problems = append(list.Problems, *p)
	}
	m.order = sortByUrgency(list.Problems, m.order)
	list.date(m.shared)
	m.logChanges(opened, before)
	return list
}

// problemID is [problem.Problem.ID] in a form that needs no allocation.
type problemID struct{ kind, subject string }

func identify(p *problem.Problem) problemID { return problemID{p.Kind, p.Subject} }

// sortByUrgency establishes the order of [List.Problems]. Problems are large, so it sorts their indexes, and then moves each problem once.
// It returns the sorted indexes. last is an earlier result, or nil. Most rounds have the same problems, so it starts from there.
func sortByUrgency(problems []problem.Problem, last []int) (order []int) {
	type key struct {
		rank  int
		since time.Time
		from  int
	}
	keys := make([]key, len(problems))
	for i := range problems {
		from := i
		if len(last) == len(problems) {
			from = last[i]
		}
		keys[i] = key{rank(&problems[from]), problems[from].Since, from}
	}
	slices.SortFunc(keys, func(a, b key) int {
		if n := cmp.Or(cmp.Compare(a.rank, b.rank), b.since.Compare(a.since)); n != 0 {
			return n
		}
		p, q := &problems[a.from], &problems[b.from]
		return cmp.Or(strings.Compare(p.Subject, q.Subject), strings.Compare(p.Kind, q.Kind))
	})
	order = make([]int, len(keys))
	for i := range keys {
		order[i] = keys[i].from
	}
	for start := range keys {
		if keys[start].from == start {
			continue
		}
		first := problems[start]
		to := start
		for from := keys[to].from; from != start; from = keys[to].from { // follow one cycle of the permutation
			problems[to] = problems[from]
			keys[to].from = to
			to = from
		}
		problems[to] = first
		keys[to].from = to
	}
	return order
}

// complete sets the callers and the silence of a problem, and of its form for users who may not read its
// configuration.
func (m *Monitor) complete(p *problem.Problem) {
	p.Callers = m.callers[p.Incident]
	if m.cfg.Silence != nil {
		p.Silence = cmp.Or(m.cfg.Silence(p), p.Silence)
	}
	if p.WithoutConfig != nil {
		without := *p.WithoutConfig
		without.Silence = p.Silence
		without.Callers = p.Callers
		without.Since = p.Since
		p.WithoutConfig = &without
	}
}

// rank orders problems by severity. A critical version comes first, because it may explain the rest.
func rank(p *problem.Problem) int {
	if p.Kind == opsv1.KindHarmfulVersion && p.Severity == problem.Critical {
		return -1
	}
	return p.Severity.Rank()
}

// logChanges logs the problems of services and configurations. Other components log their own. ended may have nil values.
func (m *Monitor) logChanges(opened []problem.Problem, ended map[problemID]*problem.Problem) {
	count := 0
	admit := func(p *problem.Problem) bool {
		if p.Severity == problem.Note || p.Namespace() == "" {
			return false
		}
		count++
		return count <= maxLogged
	}
	for i := range opened {
		if p := &opened[i]; admit(p) {
			m.log.Warn("a problem has opened", "kind", p.Kind, "subject", p.Subject, "cause", p.Cause.EN)
		}
	}
	for _, p := range ended {
		if p != nil && admit(p) {
			m.log.Info("a problem has ended", "kind", p.Kind, "subject", p.Subject)
		}
	}
	if count > maxLogged {
		m.log.Warn("more problems have opened or ended", "count", count-maxLogged)
	}
}

// isSettled reports whether clients have had time to reconnect since the start.
func (m *Monitor) isSettled(now int64) bool {
	return now-m.startedAt >= m.cfg.ReconnectTime.Milliseconds()
}
