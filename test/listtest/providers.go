package listtest

import (
	"slices"
	"time"
)

// provider is what the record has said about a [Provider].
type provider struct {
	Provider
	requests []*request // registrations and deregistrations
	drains   []*request
	open     *request // the one without an answer
	steady   bool
	// stoppedSDK is the SDK of its last [Stop]. It is empty while the provider runs.
	stoppedSDK SDK
	// leaveBy is when the members must have dropped it, after it has stopped and the faults have ended.
	leaveBy time.Time
	// listedBy has the machines that have listed it while it ran.
	listedBy []string
	// droppedBy has the members that have dropped it since it deregistered or stopped.
	droppedBy []*observer
	histories map[string][]Event // by machine

	conn      int
	connected time.Time // since when conn has carried messages, and had the last request
	// safeAt is when it was last connected to a current member, and the log had its last request. That was
	// requests[safeRequest].
	safeAt      time.Time
	safeRequest int
}

type request struct {
	Request
	member       *observer // nil if it is not known
	began        time.Time
	acknowledged time.Time // zero unless it has succeeded
	until        time.Time // when the next request began or the process ended
	uncertain    bool
	// mayBeProvisional is true if its member had provisional changes at the answer. Only its date then orders the request.
	mayBeProvisional bool
	// settled is since when the request is known to be provisional no longer. The log then has it at or before
	// index. That is 0 if its member has ended before, so that the request may be lost.
	settled time.Time
	index   uint64
	// shownBy has the machines that have dropped the provider since this request.
	shownBy []string
	// isLost is true for a deregistration that may have ended with its member. The provider then leaves like a dead one.
	isLost bool
}

func (r *request) String() string { return `"` + r.describe() + `" of ` + clock(r.began) }

func (r *request) registers(e Entry) bool {
	return r.Op == Register && slices.ContainsFunc(r.Entries, e.sameVersion)
}

// omits reports whether the request leaves no entry at the address of e.
func (r *request) omits(e Entry) bool {
	return r.deregisters() || !slices.ContainsFunc(r.Entries, e.sameAddress)
}

func (r *request) deregisters() bool { return r.Op == Deregister }

func (j *Judge) provider(name Provider) *provider {
	p := j.providers[name]
	if p == nil {
		p = &provider{Provider: name}
		j.providers[name] = p
		j.byService[name.Service] = append(j.byService[name.Service], p)
	}
	return p
}

// last returns the latest registration or deregistration, or nil.
func (p *provider) last() *request {
	if len(p.requests) == 0 {
		return nil
	}
	return p.requests[len(p.requests)-1]
}

// running returns the registration that the provider wants to have listed, or nil.
func (p *provider) running() *request {
	r := p.last()
	if r == nil || r.deregisters() || !r.until.IsZero() {
		return nil
	}
	return r
}

// dueAt returns when a list could first show the present state of a provider that has made a request. It is zero if
// that is not known yet.
func (p *provider) dueAt() time.Time {
	r := p.last()
	if !r.isLost && (r.until.IsZero() || r.deregisters() && !r.acknowledged.IsZero()) {
		return r.acknowledged
	}
	return p.leaveBy
}

func (f Request) apply(j *Judge) {
	p := j.provider(f.Provider)
	r := &request{Request: f, began: j.now}
	if f.Member != "" {
		r.member = j.observer(f.Member)
		r.member.ended = false // it may have started since the last Cluster
	}
	p.open = r
	if f.Op == Drain {
		p.drains = append(p.drains, r)
		return
	}
	j.outdate(p)
	p.requests = append(p.requests, r)
	p.steady = p.steady && f.Op == Register
	p.leaveBy = time.Time{}
	p.stoppedSDK = ""
}

func (j *Judge) outdate(p *provider) {
	if r := p.last(); r != nil && r.until.IsZero() {
		r.until = j.now
	}
}

func (f Answer) apply(j *Judge) {
	p := j.provider(f.Provider)
	r := p.open
	if r == nil {
		return
	}
	p.open = nil
	j.track(&r.acknowledged, f.OK)
	switch {
	case r.member == nil:
	case f.Log.Provisional:
		r.mayBeProvisional = true
		j.unsettled = append(j.unsettled, r)
	default:
		j.settle(r, f.Log.Applied)
	}
}

func (j *Judge) settle(r *request, index uint64) {
	r.settled = j.now
	r.index = index
}

func (f Stop) apply(j *Judge) {
	p := j.provider(f.Provider)
	p.steady = false
	p.stoppedSDK = f.SDK
	p.conn = 0
	p.safeAt = time.Time{}
	j.outdate(p)
	j.awaitDeparture(p)
}

// apply finds the deregistrations that no other member has shown. The last list of the stopped member can be older than
// a recent request.
func (f Exit) apply(j *Judge) {
	for _, p := range j.providers {
		r := p.last()
		if r == nil || !r.deregisters() || slices.ContainsFunc(r.shownBy, func(machine string) bool { return machine != f.Machine }) {
			continue
		}
		var isListedThere, isListedElsewhere bool
		for machine, o := range j.machines {
			isListed := len(o.entriesOf(p)) > 0
			isListedThere = isListedThere || isListed && machine == f.Machine
			isListedElsewhere = isListedElsewhere || isListed && machine != f.Machine
		}
		if isListedElsewhere && (!isListedThere || !j.lasts(r.acknowledged, FollowTime)) {
			r.isLost = true
		}
	}
}

func (f Steady) apply(j *Judge) { j.provider(f.Provider).steady = !f.Ended }

func (f Uncertain) apply(j *Judge) {
	if r := j.provider(f.Provider).last(); r != nil {
		r.uncertain = true
	}
}

func (f Connection) apply(j *Judge) { j.provider(f.Provider).conn = f.Conn }
func (f Redirect) apply(j *Judge)   { j.redirected[f.Conn] = true }
func (f Close) apply(j *Judge)      { j.closed[f.Conn] = j.now }
