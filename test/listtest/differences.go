package listtest

import (
	"fmt"
	"slices"
	"time"
)

// Difference is something in which a list is wrong at present. It becomes a finding if it outlasts a time limit.
type Difference struct {
	Finding
	// Due is when the list could first have been right. It is zero while a request has not succeeded.
	Due time.Time

	lacks   *request // the registration that the list does not show; or else
	keeps   *request // the ended one of which it has surplus
	surplus Entry
}

// Differences returns what keeps the lists from being final. A harness waits after its faults until there is none.
func (j *Judge) Differences() (all []Difference) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, o := range j.judged() {
		all = append(all, j.differences(o)...)
	}
	return all
}

func (j *Judge) differences(o *observer) (all []Difference) {
	if o.subscription != nil {
		return j.compareWithMember(o)
	}
	for _, service := range o.services {
		found := j.compareWithProviders(o, service)
		if len(found) > 0 && o.Machine == "" && j.areMembersRight(service) {
			for n := range found {
				found[n].Guarantee = ListenersFollow
			}
		}
		all = append(all, found...)
	}
	return all
}

func (j *Judge) areMembersRight(service string) bool {
	for _, m := range j.machines {
		if len(j.compareWithProviders(m, service)) > 0 {
			return false
		}
	}
	return len(j.machines) > 0
}

func (j *Judge) compareWithProviders(o *observer, service string) (all []Difference) {
	l := o.lists[service]
	for _, p := range j.byService[service] {
		r := p.running()
		if r == nil {
			continue
		}
		for _, wanted := range r.Entries {
			if g, what := r.lackIn(l.entries, wanted); g != "" {
				all = append(all, Difference{Finding: j.finding(g, o, r, "%s after %v", what, r), Due: p.dueAt(), lacks: r})
			}
		}
	}
	for _, e := range l.entries {
		p := j.provider(Provider{service, e.Provider})
		switch r := p.source(e); {
		case r == nil:
			unknown := &request{Request: Request{Provider: p.Provider}}
			all = append(all, Difference{Finding: j.finding(StoppedLeave, o, unknown, "has %v, which nobody has registered", e), Due: l.since})
		case !r.until.IsZero():
			f := j.finding(StoppedLeave, o, r, "has %v, although %v has ended at %s", e, r, clock(r.until))
			if p.running() != nil && !p.running().omits(e) {
				f.Guarantee = LaterRequestWins
			}
			all = append(all, Difference{Finding: f, Due: p.dueAt(), keeps: r, surplus: e})
		}
	}
	return all
}

// lackIn says how a list fails to show an entry of the registration. The results are empty if it shows the entry.
func (r *request) lackIn(listed []Entry, wanted Entry) (g Guarantee, what string) {
	matches := wanted.sameVersion
	if r.uncertain {
		matches = wanted.sameAddress
	}
	switch {
	case hasHealthy(listed, matches):
		return "", ""
	case hasHealthy(listed, wanted.sameAddress):
		return LaterRequestWins, fmt.Sprint("has other metadata than ", wanted)
	}
	return RunningAreListed, describeLoss(listed, wanted)
}

func hasHealthy(listed []Entry, matches func(Entry) bool) bool {
	return slices.ContainsFunc(listed, func(e Entry) bool { return matches(e) && !e.Unhealthy })
}

func describeLoss(listed []Entry, lost Entry) string {
	if n := slices.IndexFunc(listed, lost.sameAddress); n >= 0 {
		return fmt.Sprint("has ", listed[n])
	}
	return fmt.Sprint("lacks ", lost)
}

// source returns the last registration that keeps an entry listed, or nil. Heartbeats keep any metadata.
func (p *provider) source(e Entry) *request {
	for _, r := range slices.Backward(p.requests) {
		if r.registers(e) || r.HTTP && !r.omits(e) {
			return r
		}
	}
	return nil
}

// compareWithMember returns the lists in which a listener differs from its member. A list that is too young to be
// judged counts too, without a due time.
func (j *Judge) compareWithMember(o *observer) (all []Difference) {
	f := Finding{At: j.now, Guarantee: ListenersFollow, Observer: o.Name}
	member := j.byName[o.subscription.Member]
	if !j.lasts(o.subscribed, FollowTime) || member == nil || !member.serves {
		f.What = "keeps no connection"
		return []Difference{{Finding: f}}
	}
	for _, service := range member.services {
		told := o.lists[service]
		listed := member.lists[service]
		f.Provider.Service = service
		f.from = told.since
		switch {
		case !j.lasts(listed.since, FollowTime):
			f.What = "has a member whose list keeps changing"
			all = append(all, Difference{Finding: f})
		case !sameEntries(forCallers(told.entries), forCallers(listed.entries)):
			f.What = fmt.Sprintf("has %v, and %s lists %v", told.entries, member.Name, listed.entries)
			all = append(all, Difference{Finding: f, Due: latest(o.subscribed, listed.since)})
		}
	}
	return all
}

// sameEntries reports whether two lists differ at most in their order.
func sameEntries(a, b []Entry) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(e Entry) bool { return !slices.Contains(b, e) })
}

// forCallers returns a list without drained entries. If none is healthy, the protect threshold shows all as healthy.
func forCallers(entries []Entry) []Entry {
	entries = slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool { return e.Drained })
	if !slices.ContainsFunc(entries, func(e Entry) bool { return !e.Unhealthy }) {
		for n := range entries {
			entries[n].Unhealthy = false
		}
	}
	return entries
}
