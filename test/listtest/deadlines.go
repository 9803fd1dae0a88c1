package listtest

import (
	"cmp"
	"slices"
	"time"
)

// checkTimeLimits reports the differences of an observer that have lasted too long.
func (j *Judge) checkTimeLimits(o *observer) {
	missing := map[*request]time.Time{}
	for _, d := range j.differences(o) {
		switch {
		case j.outlastsRecovery(o, d), o.subscription != nil && j.lasts(d.Due, FollowTime):
			j.report(d.Finding)
		case d.lacks != nil && j.lasts(j.providers[d.Provider].connected, 0) && !j.awaitsBandwidth(o, d.lacks):
			missing[d.lacks] = cmp.Or(o.missing[d.lacks], j.now)
			if j.mustBeListed(o, d.lacks, missing[d.lacks]) {
				d.Guarantee = RunningAreListed
				j.report(d.Finding)
			}
		case d.keeps != nil && j.mustHaveLeft(o, d.keeps, d.surplus):
			d.Guarantee = StoppedLeave
			j.report(d.Finding)
		case d.keeps != nil && j.mustBeUnhealthy(o, j.providers[d.Provider], d.surplus):
			d.What += "; the entry is healthy after its deadline"
			j.report(d.Finding)
		}
	}
	o.missing = missing
}

func (j *Judge) outlastsRecovery(o *observer, d Difference) bool {
	limit := RecoveryTime + o.Delay
	return j.lasts(j.calm, limit) && j.lasts(d.Due, limit)
}

// awaitDeparture sets the time by which a stopped provider must leave, once the faults have ended.
func (j *Judge) awaitDeparture(p *provider) {
	r := p.last()
	if r == nil || r.until.IsZero() && !r.isLost || j.calm.IsZero() || !p.leaveBy.IsZero() {
		return
	}
	limit := DepartureLimit
	if r.HTTP {
		limit = expiryLimit
	}
	p.leaveBy = j.now.Add(limit - RecoveryTime) // outlastsRecovery allows the rest
}

// mustBeListed has the limit for a connected provider during faults. The entry may be missing for FollowTime although
// both members are current: a command from the time of a fault can remove it late, and nobody can repair that in advance.
//
// Other members get the entry through the log, so their time starts again with each new leader: the provider's member must
// send its open proposals again. Being current does not cover that, because a transfer of the leadership can fit between two samples.
func (j *Judge) mustBeListed(o *observer, r *request, missing time.Time) bool {
	conditions := []time.Time{missing, j.providers[r.Provider].connected, r.member.current, o.current}
	if o != r.member {
		conditions = append(conditions, j.cluster.elected)
	}
	return !slices.ContainsFunc(conditions, func(since time.Time) bool { return !j.lasts(since, FollowTime) })
}

// awaitsBandwidth reports whether a request cannot have reached another member yet. The log keeps its order, so on a
// slow link the request waits for all large entries before it, although no member is behind.
func (j *Judge) awaitsBandwidth(o *observer, r *request) bool {
	return j.cluster.Throttled && r.settled.IsZero() && o != r.member
}

// mustHaveLeft has the limits for an entry of an ended registration during faults. The member must have been ready for
// long enough to apply the log.
func (j *Judge) mustHaveLeft(o *observer, r *request, e Entry) bool {
	if !j.lasts(o.ready, FollowTime) {
		return false
	}
	if r.HTTP {
		return j.mustHaveExpired(r.until)
	}
	c := j.cluster
	mayKeepIt := func(r *request) bool {
		closed := j.closed[r.Conn]
		return r.registers(e) && !(j.lasts(closed, closeTime) && closed.After(c.disturbed))
	}
	if !c.Disturbed && !slices.ContainsFunc(j.providers[r.Provider].requests, mayKeepIt) {
		return true
	}
	return j.isPastDeadLimit(r)
}

// isPastDeadLimit reports whether an ended request is too old to keep an entry, however its connection has ended. No fault
// starts that time again. But a leader knows nothing about the time before its own start.
func (j *Judge) isPastDeadLimit(r *request) bool {
	c := j.cluster
	first := len(c.withQuorum) - int(deadLimit/time.Second)
	return first >= 0 && !c.withQuorum[first].Before(r.until) && c.leaderStarted.Before(c.withQuorum[first]) && !j.areOthersReturning(r)
}

func (f Return) apply(j *Judge) {
	j.returns[f.Instance] = append(j.returns[f.Instance], j.now)
	j.lastReturn = j.now
}

// areOthersReturning reports whether a recent return postpones the deadline of an ended registration. Each instance counts
// once after the wait has begun.
func (j *Judge) areOthersReturning(r *request) bool {
	waitBegan := r.until.Add(silenceTime + giveUpTime)
	seconds := j.cluster.withQuorum
	recently := seconds[len(seconds)-int((quietTime+FollowTime)/time.Second)]
	for _, times := range j.returns {
		if n := slices.IndexFunc(times, waitBegan.Before); n >= 0 && !times[n].Before(recently) {
			return true
		}
	}
	return false
}

// mustHaveExpired reports whether an HTTP instance must be gone. Each step of a fault and each loss of the majority
// starts its time again.
func (j *Judge) mustHaveExpired(stopped time.Time) bool {
	c := j.cluster
	limit := lateExpiryTime + FollowTime
	from := latest(stopped, c.Changed)
	if c.Silent {
		limit = hungExpiryTime + FollowTime
	} else if c.Unreached { // a new leader does not know the heartbeats of a member that it cannot ask
		from = latest(from, c.elected)
	}
	return j.lasts(from, limit) && j.lasts(c.majority, limit)
}
