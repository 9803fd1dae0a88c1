package cluster

import (
	"context"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// checkMembers examines the members, and mentions a second cluster secret.
func (d *doctor) checkMembers(ctx context.Context) []finding {
	var all opsv1.Members
	if err := d.Get(ctx, "/members", nil, &all); err != nil {
		return []finding{unknown("%v", err)}
	}
	if isStandalone(&all) {
		return nil
	}
	findings := memberFindings(&all)
	if all.SecondSecret != nil {
		findings = append(findings, note(secondSecretAdvice, "%s", describeSecondSecret(&all)))
	}
	return findings
}

// memberFindings counts the members that are up, and says how many more may fail. It also names settings that are
// not in force yet.
func memberFindings(all *opsv1.Members) (findings []finding) {
	down := 0
	hasProblems := false
	for _, m := range all.Members {
		if awaitsOthers(&m) {
			findings = append(findings, action(notInForceAdvice, "%s: %s", nameOf(&m), describeNotInForce(&m)))
		}
		hasProblems = hasProblems || len(m.Problems) > 0
		if m.State != "up" {
			down++
		}
	}
	total := len(all.Members)
	switch {
	case all.Leader == "": // checkServer reports a missing leader
		return findings
	case down > 0:
		// Scripts wait for this before they restart the next member, so no silence hides it.
		return append(findings, action("Do not stop another member until all members are up.", "%d of %d are up; %s", total-down, total, tolerance(all)))
	case hasProblems && all.Tolerates == 0 && total > 2:
		return append(findings, note("Do not stop a member until the members' problems are fixed.", "%s", tolerance(all)))
	case len(findings) > 0:
		return findings
	}
	return []finding{fine("all %d are up; %s", total, tolerance(all))}
}
