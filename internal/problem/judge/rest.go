package judge

import "slices"

// A lost network can leave thousands of applications down for hours. Their incidents rest: a round only advances their
// times, and applies the rules again after an event that concerns them, or after the next sweep. So time alone may
// change their wording, or make the judge forget them, up to sweepEvery late.

// canRest reports whether the application has lost all its instances, and time alone cannot make its incident worse. Call
// it after the rules were applied without a note.
func (ev *evaluation) canRest() bool {
	a := ev.app
	if !a.Incident.isSendable() || a.up > 0 || len(a.Waits) > 0 || ev.Unsettled || ev.isMarked(a) {
		return false
	}
	hasDemands := slices.ContainsFunc(a.Provides, func(p *providedService) bool { return len(p.service.Demands) > 0 })
	return !slices.ContainsFunc(a.Incident.Entries, func(e *Entry) bool {
		return e.Recovering || e.State != EmptyAfterLoss && (e.State != AllLost || hasDemands)
	})
}

// rest advances the incident of a resting application like [evaluation.noteBad]. It returns false if the rules must be applied.
func (j *Judge) rest(a *app) bool {
	in := a.Incident
	if !a.isResting || in == nil || a.up > 0 || j.Now < in.LastBad || j.isMarked(a) {
		return false
	}
	in.DownTime += j.Now - in.LastBad
	in.BadTime += max(j.Now-in.LastBad, 1)
	in.LastBad = j.Now
	for _, e := range in.Entries {
		e.LastBad = j.Now
	}
	return true
}

// isResting reports whether a service has had callers, and all its providers rest. Their incidents are then critical already.
func (svc *service) isResting() bool {
	isAwake := func(p *providedService) bool { return !p.app.isResting }
	return len(svc.Demands) > 0 && len(svc.providers) > 0 && !slices.ContainsFunc(svc.providers, isAwake)
}

// wakeProviders ends the rest of the applications that provide a service.
func (svc *service) wakeProviders() {
	for _, p := range svc.providers {
		p.app.isResting = false
	}
}
