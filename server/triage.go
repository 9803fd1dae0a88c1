package server

import (
	"cmp"
	"time"

	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/triage"
)

// triageDesk returns the API for silences, resolutions and the mark "must run".
func (c *alerting) triageDesk() *triage.Desk {
	return &triage.Desk{
		State: c.triageState, Marks: c.mustRun, ServicesOf: c.problems.ServicesOf, Log: c.log, Now: c.clusterTime, Stored: c.problems.Invalidate,
		Open: func() []problem.Problem { return c.problems.List().Problems },
	}
}

// silenceOf returns the silence that a user has set for a problem, or else the one that its source has set.
func (c *base) silenceOf(p *problem.Problem) *problem.Silence {
	return cmp.Or(c.triageState.Covering(p, c.clusterTime()), p.Silence)
}

func (c *base) clusterTime() time.Time { return time.UnixMilli(c.clock.Now().Wall) }
