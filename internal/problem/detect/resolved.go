package detect

import (
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/problem"
)

// resolutionOf returns the resolution that ends a problem of the server, or nil.
func (m *Monitor) resolutionOf(p *problem.Problem) *problem.Resolution {
	if p.Occurrence == "" || m.cfg.Resolutions == nil {
		return nil
	}
	all := m.cfg.Resolutions()
	for i := range all {
		if _, occurrence := all[i].ServerProblem(); occurrence == p.Occurrence {
			return &all[i]
		}
	}
	return nil
}

// withoutResolved removes the resolved problems from those that members report, and tells the sources of this member's own.
// It remembers each end until the problem opens again, so that nobody announces it as a recovery.
func (m *Monitor) withoutResolved(reported []problem.Problem) []problem.Problem {
	for i := range m.list.Problems { // another member may have stopped reporting its problem already
		p := &m.list.Problems[i]
		if r := m.resolutionOf(p); r != nil && p.Namespace() == "" { // OwnEnds has the others
			m.resolved[p.ID()] = problem.End{Reason: problem.Resolved, By: r.By}
		}
	}
	return slices.DeleteFunc(reported, func(p problem.Problem) bool {
		if m.resolutionOf(&p) == nil {
			delete(m.resolved, p.ID())
			return false
		}
		if p.Accept != nil {
			p.Accept()
		}
		return true
	})
}

// withOtherEnds returns the ends of the judge together with those of the resolved problems of the server, and of the member's own view.
func (m *Monitor) withOtherEnds(judged map[string]problem.End) map[string]problem.End {
	var own map[string]problem.End
	if m.cfg.OwnEnds != nil {
		own = m.cfg.OwnEnds()
	}
	if len(m.resolved)+len(own) == 0 {
		return judged
	}
	all := maps.Clone(m.resolved)
	maps.Copy(all, own)
	maps.Copy(all, judged)
	return all
}
