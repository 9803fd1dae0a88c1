package inspect

import (
	"cmp"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// The warnings of the overview are the form in which earlier releases reported problems.

// maxWarnings limits the warnings about held services, and those that repeat the list of problems.
const maxWarnings = 100

// warningOf returns a problem as a warning.
func warningOf(p *problem.Problem) opsv1.Warning {
	w := opsv1.Warning{
		Kind: cmp.Or(problem.KindOf(p.Kind).Warning, p.Kind), Text: cmp.Or(p.Brief.Text, p.Summary.EN), Time: p.Brief.Time, Free: p.Brief.Free,
	}
	if !p.Since.IsZero() {
		w.Time = p.Since.UnixMilli()
	}
	if p.Service != nil {
		w.Service = new(wireService(serviceKey(p.Service)))
	}
	return w
}

// warnings returns the warnings of the kinds that each member gives for itself: of the server first,
// then of services. The overview adds those of the other members.
func (in *Inspector) warnings() []opsv1.Warning {
	var problems []problem.Problem
	if in.cfg.OwnProblems != nil {
		problems = slices.DeleteFunc(in.cfg.OwnProblems(), func(p problem.Problem) bool { return problem.KindOf(p.Kind).Warning == "" })
	}
	held := in.cfg.Naming.HeldServices()
	for _, key := range held[:min(len(held), maxWarnings)] {
		problems = append(problems, problem.Problem{
			Kind: opsv1.KindExpiryDelayed, Service: &problem.Service{Namespace: key.Namespace, Group: key.Group, Name: key.Name},
			Brief: problem.Brief{Text: "many instances of " + key.Grouped() + " stopped sending heartbeats at once; their removal is delayed"},
		})
	}
	list := []opsv1.Warning{}
	for i := range problems {
		list = append(list, warningOf(&problems[i]))
	}
	return list
}

// problemWarnings returns the warnings of all other kinds, from the list of the cluster.
func (in *Inspector) problemWarnings() (warnings []opsv1.Warning) {
	list := in.problems()
	visible := in.problemFilter()
	for i := range list.Problems {
		p := visible(&list.Problems[i])
		if p != nil && p.Severity != problem.Note && problem.KindOf(p.Kind).Warning == "" && len(warnings) < maxWarnings {
			warnings = append(warnings, warningOf(p))
		}
	}
	return warnings
}
