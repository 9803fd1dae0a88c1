package judge

import "github.com/rollcall-registry/rollcall/internal/problem"

// convertVacancies derives the shortage from a state of v0.4.0 or v0.5.0. These releases also mark stopped instances as
// missing, and do not mark the lost ones that a newer instance has preceded.
func (a *app) convertVacancies() {
	for _, inst := range a.Instances {
		d := inst.Left
		isLost := d != nil && d.IsLoss() && (inst.Missing || d.Preceded && a.Incident != nil && d.At >= a.Incident.Since)
		inst.Missing = false
		if isLost {
			d.Preceded = false
			a.noteLoss(inst)
			a.Shortage.Usual = int(a.up) + a.Shortage.Lost
		}
	}
}

// renewalInRelease4 is the longest time after which v0.4.0 renews the demand of a caller that is still there.
const renewalInRelease4 = minute + 15*second

// completeRelease4 completes an incident that v0.4.0 has saved. The severities follow from the states, and the
// times from BadTime.
func (j *Judge) completeRelease4(a *app) {
	in := a.Incident
	in.Severity = severityInRelease4(in.State)
	for _, e := range in.Entries {
		e.Severity = severityInRelease4(e.State)
		down := in.BadTime
		if in.Failures == 1 {
			down = min(down, e.LastBad-e.Last.At) // it may have been degraded before
		}
		if e.State.IsDown() {
			in.DownTime = max(in.DownTime, down)
		}
		svc := j.services[a.serviceKey(e.Service)]
		if svc == nil || e.State != EmptyAfterStop {
			continue
		}
		for i := range svc.Demands {
			if d := &svc.Demands[i]; d.Clusters == e.Clusters && e.LastBad-d.At <= renewalInRelease4 {
				d.Waited = down
				d.WaitedAt = e.LastBad
				d.At = max(d.At, e.LastBad)
			}
		}
	}
}

func severityInRelease4(s State) problem.Severity {
	if s >= AllLost {
		return problem.Critical
	}
	return problem.Warning
}
