package listtest

import "slices"

// mustBeUnhealthy reports whether a member shows the entry of a dead gRPC provider as healthy after its deadline. Callers
// avoid an unhealthy entry, so this deadline, not the removal, decides how long their calls fail.
//
// The rule needs a simulation, because the deadline depends on how each connection has ended. It does not apply while the
// cluster is degraded, because the members then disagree about who is lost or slow.
func (j *Judge) mustBeUnhealthy(o *observer, p *provider, e Entry) bool {
	if e.Unhealthy || p.stoppedSDK == "" || !j.lasts(o.current, FollowTime) || j.cluster.Degraded {
		return false
	}
	// Health belongs to the address, so another provider on the same port keeps all its entries healthy.
	sharesPort := func(other Entry) bool { return other.Address == e.Address && other.Provider != e.Provider }
	if slices.ContainsFunc(o.lists[p.Service].entries, sharesPort) || j.cluster.countedSince(j.lastReturn) < quietTime+FollowTime {
		return false
	}
	return !slices.ContainsFunc(p.requests, func(r *request) bool { return j.mayKeepHealthy(r, p.stoppedSDK) })
}

// mayKeepHealthy reports whether the connection of a dead provider's request is still within its deadline for health. Each
// step of a fault and each election starts that time again, because either can change which member decides.
func (j *Judge) mayKeepHealthy(r *request, sdk SDK) bool {
	c := j.cluster
	from := latest(r.until, c.Changed, c.elected, c.leaderStarted)
	deadline, afterHang := sdk.healthDeadlines()
	switch m := r.member; {
	case j.isPastDeadLimit(r):
		return false
	case m == nil:
		return true
	case m.ended, m.isolated:
		if !m.ended || c.Silent || c.Unreached { // a machine without power looks like a member that hangs
			deadline = afterHang
		}
	case j.lasts(j.closed[r.Conn], 0) && j.lasts(m.current, 0):
		from = latest(from, j.closed[r.Conn], m.current)
	default:
		return true // its member may not have noticed the end yet
	}
	return c.countedSince(from) < deadline+RecoveryTime
}
