package judge

import "github.com/rollcall-registry/rollcall/internal/problem"

// convertVacancies derives the shortage from a state that v0.4.0 or v0.5.0 has saved. Those releases set
// [instance.Missing] differently: they also set it for stopped instances, and do not set it for a lost instance whose
// replacement had started before the loss.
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

// convert completes an incident that v0.4.0 or v0.5.0 has saved at a time. Neither has LastBad, and v0.4.0 has
// no severities and no DownTime.
func (in *Incident) convert(savedAt int64) {
	in.LastBad = savedAt
	if in.Severity != "" {
		return
	}
	in.Severity = severityInRelease4(in.State)
	for _, e := range in.Entries {
		e.Severity = severityInRelease4(e.State)
		if e.State.IsDown() {
			in.DownTime = max(in.DownTime, e.LastBad-e.Last.At)
		}
	}
}

func severityInRelease4(s State) problem.Severity {
	if s >= AllLost {
		return problem.Critical
	}
	return problem.Warning
}
