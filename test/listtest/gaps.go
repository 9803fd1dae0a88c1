package listtest

import (
	"slices"
	"time"
)

// checkSteady checks that a list has each steady provider as healthy.
func (j *Judge) checkSteady(o *observer, service string) {
	l := o.lists[service]
	for _, p := range j.byService[service] {
		if l.since.IsZero() || !j.owesSteady(o, p) {
			continue
		}
		for _, e := range p.running().Entries {
			if !hasHealthy(l.entries, e.sameAddress) {
				j.report(j.finding(MoveMakesNoGap, o, p.running(), "%s", describeLoss(l.entries, e)))
			}
		}
	}
}

// owesSteady reports whether a provider is steady, and the observer must show that. In a simulation, a provider can
// become steady while a member is cut off.
func (j *Judge) owesSteady(o *observer, p *provider) bool {
	return p.steady && p.running() != nil && (j.cluster == nil || j.lasts(o.ready, FollowTime))
}

// checkLosses checks that a list keeps each entry of the list before as healthy, unless its provider has ever given the
// address up. Without a view of the connections, the judge takes it that each provider reaches a member in time.
func (j *Judge) checkLosses(o *observer, service string, before, after []Entry) {
	for _, e := range slices.Concat(before, after) {
		p := j.provider(Provider{service, e.Provider})
		if p.running() != nil && !hasHealthy(after, e.sameAddress) && wantedThroughout(p.requests, e) {
			j.report(j.finding(MoveMakesNoGap, o, p.running(), "%s", describeLoss(after, e)))
		}
	}
}

func wantedThroughout(requests []*request, e Entry) bool {
	return !slices.ContainsFunc(requests, func(r *request) bool { return r.omits(e) })
}

func (f Change) apply(j *Judge) {
	o := j.observer(f.Member)
	if l := o.lists[f.Service]; !l.since.IsZero() { // the next sample misses a change that is undone
		o.hold(f.Service, list{l.entries, j.now})
	}
	for _, e := range slices.Concat(f.Before, f.After) {
		p := j.provider(Provider{f.Service, e.Provider})
		switch {
		case j.owesSteady(o, p) && !hasHealthy(f.After, e.sameAddress):
			j.report(j.finding(MoveMakesNoGap, o, p.running(), "%s: %s", describeLoss(f.After, e), f.Cause))
		case !slices.ContainsFunc(f.After, e.sameAddress) && j.mustWait(o, p, e):
			j.report(j.finding(MoveMakesNoGap, o, p.requests[p.safeRequest], "removed %v, whose provider was connected at %s", e, clock(p.safeAt)))
		}
	}
}

// mustWait reports whether a member must keep an entry, because its provider is connected or still has time to move.
// A member that is not current can promise nothing.
func (j *Judge) mustWait(o *observer, p *provider, e Entry) bool {
	if p.safeAt.IsZero() || !o.serves || !j.lasts(o.current, FollowTime) {
		return false
	}
	requests := p.requests[p.safeRequest:]
	if !o.hasApplied(requests[0]) || !wantedThroughout(requests, e) || j.lasts(p.safeAt, j.moveTime(requests, p.conn)) {
		return false
	}
	// The other client of a shared port may take it over or deregister it. The protocol does not tell that client
	// from this one on a new connection.
	mayTakeOver := func(r *request) bool {
		namesPort := slices.ContainsFunc(r.Entries, func(named Entry) bool { return named.Address == e.Address })
		return namesPort && (r.settled.IsZero() || p.safeAt.Sub(r.settled) < FollowTime)
	}
	return !slices.ContainsFunc(j.byService[p.Service], func(other *provider) bool {
		return other != p && slices.ContainsFunc(other.requests, mayTakeOver)
	})
}

// moveTime returns for how long after [provider.safeAt] the entries of a provider must stay. requests are those since then.
func (j *Judge) moveTime(requests []*request, present int) time.Duration {
	limit := moveLimit
	for _, r := range requests {
		switch {
		case r.Conn == present || j.redirected[r.Conn]:
		case j.lasts(j.closed[r.Conn], 0):
			return 0 // a client that closes a connection unasked gives its entries up
		case r.member == nil || !r.member.ended:
			limit = unreachableLimit
		}
	}
	return limit
}
