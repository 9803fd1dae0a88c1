package notify

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/problem"
)

// withFormerIDs returns the open problems under the IDs by which the target knows them. A client problem that v0.5.0
// has sent keeps its ID until it ends. Otherwise the upgrade would look like a recovery, followed by a new problem.
//
// Remove in v0.7.0.
func (p *progress) withFormerIDs(open []problem.Problem) []problem.Problem {
	formerSubjects := map[string][]string{} // by the present ID
	for _, r := range p.Problems {
		if subject, ok := problem.ClusterSubject(r.Kind, r.Subject); ok {
			id := (&problem.Problem{Kind: r.Kind, Subject: subject}).ID()
			formerSubjects[id] = append(formerSubjects[id], r.Subject)
		}
	}
	if len(formerSubjects) == 0 {
		return open
	}
	var known []problem.Problem
	for _, entry := range open {
		subjects := formerSubjects[entry.ID()]
		if _, hasRecord := p.Problems[entry.ID()]; hasRecord || subjects == nil {
			known = append(known, entry)
		}
		slices.Sort(subjects)
		for _, subject := range subjects {
			entry.Subject = subject
			known = append(known, entry)
		}
	}
	return known
}
