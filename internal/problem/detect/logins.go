package detect

import (
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// Refused clients move between members, so their problem belongs to the cluster.

func isOfRefusedClients(p *problem.Problem) bool { return p.Kind == opsv1.KindLogin && !p.Local }

// loginProblems returns the problems of refused clients, each with the causes that all members have reported. While
// clients may be looking for a member, the open ones stay: the next member needs some refusals to notice a client.
func (m *Monitor) loginProblems(reported []problem.Problem, now int64) (list []problem.Problem) {
	reported = slices.DeleteFunc(slices.Clone(reported), func(p problem.Problem) bool { return !isOfRefusedClients(&p) })
	slices.SortStableFunc(reported, func(a, b problem.Problem) int { return strings.Compare(a.Cause.EN, b.Cause.EN) })
	for _, p := range reported {
		i := slices.IndexFunc(list, func(other problem.Problem) bool { return other.Subject == p.Subject })
		switch {
		case i < 0:
			p.Since = time.Time{} // it keeps the time at which the first member listed it
			list = append(list, p)
		case !strings.Contains(list[i].Cause.EN, p.Cause.EN):
			list[i].Cause = problem.Join(list[i].Cause, p.Cause)
		}
	}
	for i := range m.list.Problems {
		if p := &m.list.Problems[i]; now < m.unsettledUntil && isOfRefusedClients(p) {
			kept := *p
			kept.Silence = nil
			list = append(list, kept)
		}
	}
	return list
}
