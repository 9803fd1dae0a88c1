package server

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// simFollow is the time that the guarantees give a current member to list an entry, and a listener to get a list.
	simFollow = 5 * time.Second
	// simTimeError is the error that the members' shared time may have. A member learns the time from a round
	// trip, so it errs by up to half of the longest one, which takes 700 ms.
	simTimeError = 500 * time.Millisecond
	// simLease is a time in which no HTTP instance expires, with a margin to the delete timeout of 30 s.
	simLease = 20 * time.Second
	// simDrainMemory is a time for which a drain outlasts its instance, with a margin to the manual's 60 s.
	simDrainMemory = 50 * time.Second
)

// mustHaveLeft has the limits of "stopped providers leave" during faults. It reports whether an entry that nobody
// has wanted since a time must be gone.
//
// An entry of gRPC may take 80 s: its member notices the silence after 25 s, and waits 45 s more if it has asked the
// client to move. The rest is for reports and commits. Only time with a quorum counts, and no fault starts the time again.
// But a leader knows nothing about the time before its own start.
//
// An HTTP instance may take 60 s, or 100 s while a member is silent, because Java clients wait for such a member. Each
// step of a fault and each loss of the majority starts that time again.
func (w *world) mustHaveLeft(stopped time.Time, usesGRPC bool) bool {
	if usesGRPC {
		first, _ := slices.BinarySearchFunc(w.withQuorum, stopped, time.Time.Compare)
		return len(w.withQuorum)-first >= 80 && w.leaderStarted.Before(w.withQuorum[len(w.withQuorum)-80])
	}
	limit := 60 * time.Second
	anySilent := slices.ContainsFunc(w.machines, (*simMachine).isSilent)
	if anySilent {
		limit = 100 * time.Second
	}
	if time.Since(stopped) < limit || time.Since(w.changed) < limit || !w.majority.lasts(limit) {
		return false
	}
	// A new leader does not know the heartbeats of a member that it cannot ask, so it counts from its election.
	return anySilent || time.Since(w.elected) >= limit || !slices.ContainsFunc(w.machines, func(s *simMachine) bool {
		open, _ := w.net.Path(w.lastLeader.address(), s.address())
		return !open
	})
}

// moveTime has the limits of "a move makes no gap". It returns for how long after [simProvider.safeAt] the entries
// of a provider must stay. requests are those since then.
//
// That is recovery.reconnect-time, less 5 s: a member's silence begins with its last message, which can be before
// safeAt. But a member cannot tell a dead client from one that does not reach it. It evicts such a client 25 s after
// its last health check, which is up to 5 s before safeAt. And a client that closes a connection unasked gives its
// entries up.
func moveTime(requests []*simRequest, present *simConn) time.Duration {
	limit := 40 * time.Second
	for _, r := range requests {
		switch {
		case r.conn == present || r.conn.redirected.Load():
		case r.conn.hungUp.lasts(0):
			return 0
		case !r.run.ended.Load():
			limit = 15 * time.Second
		}
	}
	return limit
}

// guarantees returns the invariants of the workload. They judge the samples of the present second.
func (l *listWorkload) guarantees() []invariant {
	return []invariant{
		{
			name:   "running providers are listed",
			always: l.eachProvider((*simProvider).isListedInTime), settled: l.eachProvider((*simProvider).isListed),
		},
		{name: "the later request wins", always: l.eachProvider((*simProvider).laterRequestWins)},
		{name: "the later request wins, for drains", always: l.eachProvider((*simProvider).laterDrainWins)},
		{name: "listeners follow their member", always: l.listenersFollow, settled: l.listenersAreJudged},
		{
			name:   "stopped providers leave",
			always: l.eachProvider((*simProvider).leavesInTime), settled: l.eachProvider((*simProvider).hasLeft),
		},
		{name: "a move makes no gap", always: l.gap.err},
		{name: "no repair without a fault", settled: l.noRepairs},
	}
}

// eachProvider returns a function that calls check for each provider and member, with mu held.
func (l *listWorkload) eachProvider(check func(*simProvider, *memberSample) error) func() error {
	return func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, m := range l.samples {
			for _, s := range l.services {
				for _, p := range s.providers {
					if err := check(p, m); err != nil {
						return err
					}
				}
			}
		}
		return nil
	}
}

// entriesAt returns the entries of the provider that a member lists.
func (p *simProvider) entriesAt(m *memberSample) (own []simEntry) {
	for _, e := range m.lists[p.listedService].entries {
		if e.provider == p.name {
			own = append(own, e)
		}
	}
	return own
}

// lazyError builds its text only when it is reported. While a cluster settles, most errors are dropped.
type lazyError struct {
	lists *listWorkload
	build func() error
}

func (e lazyError) Error() string {
	e.lists.mu.Lock()
	defer e.lists.mu.Unlock()
	return e.build().Error()
}

// wrongf returns an error about a member's list, with the history since a request.
func (p *simProvider) wrongf(m *memberSample, since *simRequest, format string, args ...any) error {
	return lazyError{p.listWorkload, func() error {
		return p.failuref(since.began, nil, "machine %d lists %v, %s", m.run.machine.number, m.lists[p.listedService].entries, fmt.Sprintf(format, args...))
	}}
}

// isListed checks that a member lists what a running provider has last registered, and as healthy. Heartbeats keep
// the former metadata alive if a provisional registration is lost, so any metadata counts over HTTP.
func (p *simProvider) isListed(m *memberSample) error {
	r := p.last()
	if r == nil || !r.until.IsZero() {
		return nil
	}
	listed := p.entriesAt(m)
	for _, port := range r.ports {
		if !slices.ContainsFunc(listed, func(e simEntry) bool { return e.port == port && !e.unhealthy && (r.has(e) || p.kind == overHTTP) }) {
			return p.wrongf(m, r, "although the provider runs after %v", r)
		}
	}
	return nil
}

// isListedInTime is [simProvider.isListed] for a connected provider, once its member and the listing member have
// been current for simFollow. An entry may be missing for that time too: a command from the time of a fault can
// remove it late, and nobody can repair that in advance.
func (p *simProvider) isListedInTime(m *memberSample) error {
	if !p.connected.lasts(0) {
		return nil
	}
	r := p.last()
	err := p.isListed(m)
	if err == nil || !r.acknowledged {
		delete(r.missing, m.run)
		return nil
	}
	if r.missing == nil {
		r.missing = map[*simRun]time.Time{}
	}
	r.missing[m.run] = cmp.Or(r.missing[m.run], time.Now())
	if time.Since(r.missing[m.run]) < simFollow || !p.connected.lasts(simFollow) || !r.run.current.lasts(simFollow) || !m.run.current.lasts(simFollow) {
		return nil
	}
	return err
}

// precedes reports whether r was acknowledged before another request began, and the members can tell: the same
// member has heard both, the log had r by then, or more than the error of their time lies in between.
func (r *simRequest) precedes(later *simRequest) bool {
	wasCommitted := r.index > 0 && !r.settled.After(later.began)
	return r.acknowledged && r.began.Before(later.began) && (r.run == later.run || wasCommitted || later.began.Sub(r.began) > simTimeError)
}

// laterRequestWins checks that a member shows no effect of a request that a later one has replaced.
//
// The later request counts only when the member has applied it. Until then the earlier one may even appear: a lagging
// member commits its own registration, and then its own deregistration. A request whose member has died with it
// never counts. A member with provisional changes is not judged, because it learns that one has lost only from its
// own proposal.
func (p *simProvider) laterRequestWins(m *memberSample) error {
	if m.provisional {
		return nil
	}
	listed := p.entriesAt(m)
	for _, e := range listed {
		replaces := func(earlier, later *simRequest) bool {
			return earlier.conn == later.conn && m.hasApplied(later) || p.returnsAfter(m, e, later) && !p.wasListedOn(m.before, earlier.conn)
		}
		earlier, later := p.undoing(func(r *simRequest) bool { return r.has(e) }, replaces)
		if earlier != nil {
			return p.wrongf(m, earlier, "so %v has undone %v", earlier, later)
		}
	}
	if p.kind != overHTTP || len(listed) > 0 {
		return nil // "running providers are listed" covers the missing entries of connections
	}
	earlier, later := p.undoing((*simRequest).deregisters, func(_, later *simRequest) bool {
		return m.hasApplied(later) && time.Since(later.began) < simLease
	})
	if earlier != nil {
		return p.wrongf(m, earlier, "so %v has undone %v", earlier, later)
	}
	return nil
}

// undoing looks for a request that explains what a member lists, and that no later one replaces. If there are only
// replaced ones, it returns the last of them and its replacement. Otherwise it returns nil.
func (p *simProvider) undoing(explains func(*simRequest) bool, replaces func(earlier, later *simRequest) bool) (earlier, later *simRequest) {
	for n, r := range slices.Backward(p.requests) {
		if !explains(r) {
			continue
		}
		rest := p.requests[n+1:]
		k := slices.IndexFunc(rest, func(next *simRequest) bool { return r.precedes(next) && replaces(r, next) })
		if k < 0 {
			return nil, nil
		}
		if earlier == nil {
			earlier, later = r, rest[k]
		}
	}
	return earlier, later
}

// returnsAfter reports whether a member has added an entry after it had applied a deregistration that names it.
// That is all that can be asked across connections: the protocol does not link them, so an entry that is listed
// already may be that of another client.
func (p *simProvider) returnsAfter(m *memberSample, e simEntry, r *simRequest) bool {
	if m.before == nil || m.before.provisional || !r.deregisters() || !m.before.hasApplied(r) {
		return false
	}
	named := simWish{version: r.version, ports: []int32{simPort}}
	return named.has(e) && !slices.ContainsFunc(p.entriesAt(m.before), named.has)
}

// wasListedOn reports whether a member listed an entry of a connection. The log keeps the entry while the connection
// is open, and lets the connection change it.
func (p *simProvider) wasListedOn(m *memberSample, conn *simConn) bool {
	return conn != nil && slices.ContainsFunc(p.requests, func(r *simRequest) bool {
		return r.conn == conn && slices.ContainsFunc(p.entriesAt(m), r.has)
	})
}

// laterDrainWins checks that a deregistration ends the drains before it, and none after it. Over gRPC it need not end
// a drain, because another connection of the provider may keep the instance.
func (p *simProvider) laterDrainWins(m *memberSample) error {
	listed := p.entriesAt(m)
	if m.provisional || len(listed) == 0 || len(p.drains) == 0 {
		return nil
	}
	drain := p.drains[len(p.drains)-1]
	if listed[0].drained {
		for _, r := range slices.Backward(p.requests) {
			isLater := func() bool { return !slices.ContainsFunc(p.drains, func(d *simRequest) bool { return !d.precedes(r) }) }
			if p.kind == overHTTP && r.deregisters() && m.hasApplied(r) && isLater() {
				return p.wrongf(m, drain, "although %v has ended %v", r, drain)
			}
		}
		return nil
	}
	mayEndIt := func(r *simRequest) bool { return r.deregisters() && !r.precedes(drain) }
	if m.hasApplied(drain) && time.Since(drain.began) < simDrainMemory && !slices.ContainsFunc(p.requests, mayEndIt) {
		return p.wrongf(m, drain, "although no deregistration is later than %v", drain)
	}
	return nil
}

// listenersFollow checks that a listener has been told its member's list, when that and the subscription are
// simFollow old.
func (l *listWorkload) listenersFollow() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.subscribers {
		if !s.connected.lasts(simFollow) || l.samples[s.subscribedOn.run] == nil {
			continue
		}
		for service, list := range l.samples[s.subscribedOn.run].lists {
			cache := s.caches[service]
			if time.Since(list.since) >= simFollow && !sameEntries(forCallers(cache.told), forCallers(list.entries)) {
				return service.failuref(cache.toldAt, s, "%s has %v, and its machine %d lists %v",
					s.name, cache.told, s.subscribedOn.run.machine.number, list.entries)
			}
		}
	}
	return nil
}

// sameEntries reports whether two lists differ at most in their order.
func sameEntries(a, b []simEntry) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(e simEntry) bool { return !slices.Contains(b, e) })
}

// forCallers returns a list without drained entries. If none is healthy, the protect threshold shows all as healthy.
func forCallers(list []simEntry) []simEntry {
	list = slices.DeleteFunc(slices.Clone(list), func(e simEntry) bool { return e.drained })
	if !slices.ContainsFunc(list, func(e simEntry) bool { return !e.unhealthy }) {
		for n := range list {
			list[n].unhealthy = false
		}
	}
	return list
}

// listenersAreJudged keeps the cluster from counting as settled before [listWorkload.listenersFollow] has seen each last list.
func (l *listWorkload) listenersAreJudged() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.subscribers {
		if !s.connected.lasts(simFollow) || l.samples[s.subscribedOn.run] == nil {
			return fmt.Errorf("%s keeps no connection", s.name)
		}
		for service, list := range l.samples[s.subscribedOn.run].lists {
			if time.Since(list.since) < simFollow {
				return fmt.Errorf("the list of %s keeps changing at machine %d", service.key.Name, s.subscribedOn.run.machine.number)
			}
		}
	}
	return nil
}

// stopped returns the last request that has registered an entry, if the provider no longer wants the entry. Over
// HTTP the metadata does not matter, as in [simProvider.isListed].
func (p *simProvider) stopped(e simEntry) *simRequest {
	for _, r := range slices.Backward(p.requests) {
		switch {
		case r.deregisters() || p.kind != overHTTP && !r.has(e):
		case r.until.IsZero():
			return nil
		default:
			return r
		}
	}
	return nil
}

// hasLeft checks that a member lists only entries that the provider wants.
func (p *simProvider) hasLeft(m *memberSample) error {
	for _, e := range p.entriesAt(m) {
		if r := p.stopped(e); r != nil {
			return p.wrongf(m, r, "although %v has ended at %s", e, clockOf(r.until))
		}
	}
	return nil
}

// leavesInTime is [simProvider.hasLeft] for the entries whose time is over. Without a fault, that is 300 ms after the
// close of their connections. A member must have been healthy for long enough to apply the log.
func (p *simProvider) leavesInTime(m *memberSample) error {
	for _, e := range p.entriesAt(m) {
		r := p.stopped(e)
		if r == nil || !m.run.healthy.lasts(simCatchUp) {
			continue
		}
		mayKeepIt := func(r *simRequest) bool {
			return r.has(e) && (r.conn == nil || !r.conn.hungUp.lasts(300*time.Millisecond))
		}
		isClosed := !p.world.disturbed.Load() && !slices.ContainsFunc(p.requests, mayKeepIt)
		if isClosed || p.world.mustHaveLeft(r.until, p.kind != overHTTP) {
			return p.wrongf(m, r, "although %v has ended at %s", e, clockOf(r.until))
		}
	}
	return nil
}

// checkGap is called when a member has removed the provider's last entry of a port. It reports that if the provider
// has wanted the port throughout, and is connected or still has time to move. A member that is not current can
// promise nothing.
func (p *simProvider) checkGap(run *simRun, e simEntry) {
	m := p.samples[run]
	if p.safeAt.IsZero() || m == nil || !run.current.lasts(simFollow) {
		return
	}
	requests := p.requests[p.safeRequest:]
	omitsPort := func(r *simRequest) bool { return !slices.Contains(r.ports, e.port) }
	if !m.hasApplied(requests[0]) || slices.ContainsFunc(requests, omitsPort) || time.Since(p.safeAt) >= moveTime(requests, p.conn) {
		return
	}
	// The other client of a shared port may take it over or deregister it. The protocol does not tell that client
	// from this one on a new connection.
	mayTakeOver := func(r *simRequest) bool { return r.settled.IsZero() || p.safeAt.Sub(r.settled) < simFollow }
	for _, other := range p.providers {
		if other != p && slices.ContainsFunc(other.requests, mayTakeOver) {
			return
		}
	}
	p.gap.reportf("%v", p.failuref(requests[0].began, nil, "machine %d removed %v, whose provider was connected at %s", run.machine.number, e, clockOf(p.safeAt)))
}

// noRepairs checks that no member has had to repair the log before the first fault.
func (l *listWorkload) noRepairs() error {
	if l.world.disturbed.Load() {
		return nil
	}
	series := regexp.MustCompile(`(?m)^rollcall_repairs_total(?:\{.*\})? (\S+)$`)
	for _, run := range l.world.serving() {
		var text strings.Builder
		if _, err := run.components.observer.Metrics.Write(&text); err != nil {
			return err
		}
		for _, match := range series.FindAllStringSubmatch(text.String(), -1) {
			count, err := strconv.ParseFloat(match[1], 64)
			if err != nil || count > 0 {
				return fmt.Errorf("machine %d reports %s", run.machine.number, match[0])
			}
		}
	}
	return nil
}
