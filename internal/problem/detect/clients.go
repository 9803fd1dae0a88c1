package detect

import (
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// isOfClients reports whether a problem is about refused or looping clients. Clients move between members, so their
// problems belong to the cluster.
func isOfClients(p *problem.Problem) bool {
	return !p.Local && (p.Kind == opsv1.KindLogin || p.Kind == opsv1.KindConfigLoop)
}

// clientProblems returns the problems of clients, each with the causes that all members have reported. While
// clients may be looking for a member, the open ones stay: the next member needs some requests to notice a client.
func (m *Monitor) clientProblems(reported []problem.Problem, now int64) (list []problem.Problem) {
	reported = slices.DeleteFunc(slices.Clone(reported), func(p problem.Problem) bool { return !isOfClients(&p) })
	slices.SortStableFunc(reported, func(a, b problem.Problem) int { return strings.Compare(a.Cause.EN, b.Cause.EN) })
	for _, p := range reported {
		i := slices.IndexFunc(list, func(other problem.Problem) bool { return other.ID() == p.ID() })
		switch {
		case i < 0:
			p.Since = time.Time{} // it keeps the time at which the first member listed it
			list = append(list, p)
		case !strings.Contains(list[i].Cause.EN, p.Cause.EN):
			list[i].Cause = problem.Join(list[i].Cause, p.Cause)
		}
	}
	for i := range m.list.Problems {
		if p := &m.list.Problems[i]; now < m.unsettledUntil && isOfClients(p) {
			kept := *p
			kept.Silence = nil
			list = append(list, kept)
		}
	}
	return list
}
