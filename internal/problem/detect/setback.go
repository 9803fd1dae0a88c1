package detect

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/judge"
)

// The rules measure durations on the wall clock. If that is set back by hours, everything that has happened
// meanwhile lies in the future, and no outage would be reported until the clock is there again. So the
// judge and the monitor start anew, and keep the open problems.

// noteTime corrects the state if the clock was set back since the last call.
func (m *Monitor) noteTime(now int64) {
	m.judge.FollowClock(now)
	before := m.lastNow
	m.lastNow = now
	if before-now <= judge.MaxStepBack {
		return
	}
	for _, t := range []*int64{&m.startedAt, &m.restoredAt, &m.hadLeaderAt, &m.copyAt, &m.coverage.Origin, &m.coverage.Started, &m.coverage.Since} {
		*t = min(*t, now)
	}
	m.unsettledUntil = min(m.unsettledUntil, now+m.settleTime())
	for _, p := range m.peers {
		p.answeredAt = min(p.answeredAt, now)
	}
	m.factLog = factLog{first: m.factLog.end()}
	clear(m.postponed)
	m.demandsRead = 0
	m.usesRead = 0
}

// pastResolutions leaves out the resolutions from a clock that was ahead. They would end later outages.
func pastResolutions(all []problem.Resolution, now int64) []problem.Resolution {
	isFuture := func(r problem.Resolution) bool { return r.Time > now+judge.MaxStepBack }
	if !slices.ContainsFunc(all, isFuture) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), isFuture)
}
