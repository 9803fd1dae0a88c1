package listtest

import "slices"

// checkOrder checks that a member shows no effect of a request that a later one has replaced.
//
// The later request counts only when the member has applied it. Until then the earlier one may even appear: a lagging
// member commits its own registration, and then its own deregistration. A request whose member has died with it
// never counts. A member with provisional changes is not judged, because it learns that one has lost only from its
// own proposal.
func (j *Judge) checkOrder(o *observer, service string) {
	if !o.serves || o.log.Provisional {
		return
	}
	for _, p := range j.byService[service] {
		listed := o.entriesOf(p)
		for _, e := range listed {
			if j.mayStayUntilDeadline(p, e) {
				continue
			}
			j.checkUndoing(o, p, func(r *request) bool { return r.registers(e) }, func(earlier, later *request) bool {
				return earlier.Conn == later.Conn && o.hasApplied(later) || p.returnsAfter(o.before, e, later) && !p.wasListedOn(o.before, earlier.Conn)
			})
		}
		if len(listed) > 0 {
			j.checkDrains(o, p, listed[0])
			continue
		}
		// RunningAreListed covers the missing entries of connections.
		j.checkUndoing(o, p, (*request).deregisters, func(_, later *request) bool {
			return later.HTTP && o.hasApplied(later) && !j.lasts(later.began, leaseLimit)
		})
	}
}

// mayStayUntilDeadline reports whether an entry is exempt from the order of requests. After overlapping faults, the entry or
// metadata of a former connection may stay or return. [Judge.mustHaveLeft] still limits its time.
func (j *Judge) mayStayUntilDeadline(p *provider, e Entry) bool {
	isOfFormerConnection := func(r *request) bool { return r.registers(e) && r.Conn != 0 && r.Conn != p.conn }
	return j.cluster.Overlapped && slices.ContainsFunc(p.requests, isOfFormerConnection)
}

// precedes reports whether r was acknowledged before another request began, and the members can tell: the same
// member has heard both, the log has ordered both, or more than the error of their time lies in between.
func (r *request) precedes(later *request) bool {
	wasCommitted := r.index > 0 && !r.settled.After(later.began)
	canTell := r.member == later.member || wasCommitted && !later.mayBeProvisional || later.began.Sub(r.began) > TimeError
	return !r.acknowledged.IsZero() && r.began.Before(later.began) && canTell
}

// checkUndoing reports a member's list if later requests have replaced each one that explains it.
func (j *Judge) checkUndoing(o *observer, p *provider, explains func(*request) bool, replaces func(earlier, later *request) bool) {
	var earlier, later *request
	for n, r := range slices.Backward(p.requests) {
		if !explains(r) {
			continue
		}
		rest := p.requests[n+1:]
		k := slices.IndexFunc(rest, func(next *request) bool { return r.precedes(next) && replaces(r, next) })
		if k < 0 {
			return
		}
		if earlier == nil {
			earlier = r
			later = rest[k]
		}
	}
	if earlier != nil {
		j.report(j.finding(LaterRequestWins, o, earlier, "lists %v, so %v has undone %v", o.entriesOf(p), earlier, later))
	}
}

// returnsAfter reports whether a member has added an entry after it had applied a deregistration that names it.
// That is all that can be asked across connections: the protocol does not link them, so an entry that is listed
// already may be that of another client.
func (p *provider) returnsAfter(before *snapshot, e Entry, r *request) bool {
	if before == nil || before.log.Provisional || !r.deregisters() || !before.hasApplied(r) {
		return false
	}
	return slices.ContainsFunc(r.Entries, e.sameVersion) && !slices.ContainsFunc(before.entriesOf(p), e.sameVersion)
}

// wasListedOn reports whether a member listed an entry of a connection. The log keeps the entry while the connection
// is open, and lets the connection change it.
func (p *provider) wasListedOn(before *snapshot, conn int) bool {
	return conn != 0 && slices.ContainsFunc(p.requests, func(r *request) bool {
		return r.Conn == conn && slices.ContainsFunc(before.entriesOf(p), r.registers)
	})
}

// checkDrains checks that a deregistration ends the drains before it, and none after it. Over gRPC it need not end
// a drain, because another connection of the provider may keep the instance.
func (j *Judge) checkDrains(o *observer, p *provider, e Entry) {
	if len(p.drains) == 0 {
		return
	}
	drain := p.drains[len(p.drains)-1]
	if e.Drained {
		endsAll := func(r *request) bool {
			return r.HTTP && r.deregisters() && o.hasApplied(r) && !slices.ContainsFunc(p.drains, func(d *request) bool { return !d.precedes(r) })
		}
		if n := slices.IndexFunc(p.requests, endsAll); n >= 0 {
			j.report(j.finding(LaterRequestWins, o, drain, "has %v, although %v has ended %v", e, p.requests[n], drain))
		}
		return
	}
	mayEndIt := func(r *request) bool { return r.deregisters() && !r.precedes(drain) }
	if o.hasApplied(drain) && !j.lasts(drain.began, drainLimit) && !slices.ContainsFunc(p.requests, mayEndIt) {
		j.report(j.finding(LaterRequestWins, o, drain, "has %v, although no deregistration is later than %v", e, drain))
	}
}

// checkReturns judges the order without a view of the logs. No member may list a provider again after it and a
// majority have dropped the provider.
func (j *Judge) checkReturns(o *observer, service string, before, after []Entry) {
	for _, e := range before {
		p := j.provider(Provider{service, e.Provider})
		if o.Machine == "" || p.last() == nil || slices.ContainsFunc(after, e.sameAddress) {
			continue
		}
		p.last().shownBy = append(p.last().shownBy, o.Machine)
		if p.hasLeftForGood() {
			p.droppedBy = append(p.droppedBy, o)
		}
	}
	for _, e := range after {
		p := j.provider(Provider{service, e.Provider})
		if o.Machine != "" && p.running() != nil && !slices.Contains(p.listedBy, o.Machine) {
			p.listedBy = append(p.listedBy, o.Machine)
		}
		if !slices.Contains(p.droppedBy, o) || !p.hasLeftForGood() || slices.ContainsFunc(before, e.sameAddress) || j.wasBehind(o, p) {
			continue
		}
		machines := map[string]bool{}
		for _, m := range p.droppedBy {
			machines[m.Machine] = true
		}
		if len(machines) > len(j.machines)/2 && j.lasts(p.dueAt(), 0) {
			f := j.finding(LaterRequestWins, o, p.requests[0], "lists %v again after %v", e, p.last())
			f.isReturn = true
			p.histories = nil // they cannot explain this return
			j.report(f)
		}
	}
}

// wasBehind reports whether a member had yet to get the registration that a majority had listed when its provider left.
// The member lists that entry while it catches up, even if the provider has meanwhile deregistered there.
func (j *Judge) wasBehind(o *observer, p *provider) bool {
	return len(p.listedBy) > len(j.machines)/2 && !slices.Contains(p.listedBy, o.Machine)
}

// hasLeftForGood reports whether the provider has ended its only registration. After several registrations, neither
// lists nor histories tell which one a member shows.
func (p *provider) hasLeftForGood() bool {
	if p.last() == nil || p.running() != nil {
		return false
	}
	return !slices.ContainsFunc(p.requests[1:], func(r *request) bool { return r.Op == Register })
}

// apply withdraws a return that was only a delay. A member that lags commits a registration and then the
// deregistration, both of which it has long acknowledged. The others list the instance in between.
func (f History) apply(j *Judge) {
	p := j.provider(f.Provider)
	if p.histories == nil {
		p.histories = map[string][]Event{}
	}
	p.histories[f.Machine] = f.Events
	j.findings = slices.DeleteFunc(j.findings, func(found Finding) bool {
		if !found.isReturn || found.Provider != f.Provider {
			return false
		}
		events, isKnown := p.histories[j.byName[found.Observer].Machine]
		return isKnown && (isDelay(events) || wasProvisional(events) || j.hasCaughtUp(p, events) || !p.hasLeftForGood())
	})
}

// isDelay reports whether a deregistration has ended the last registration, and none was undone. A further connection may
// repeat both requests: an SDK that reconnects while its deregistration has no answer first registers again.
func isDelay(events []Event) bool {
	var last Event
	hasDeregistered := map[string]bool{}
	for _, e := range events {
		isLate := e.Op == Register && hasDeregistered[e.Client]
		isEndedByAnother := e.Op == Deregister && len(hasDeregistered) > 0 && e.Client != last.Client
		if isLate || isEndedByAnother {
			return false
		}
		if e.Op == Deregister {
			hasDeregistered[e.Client] = true
		}
		if e.Op != "" {
			last = e
		}
	}
	return last.Op == Deregister
}

// wasProvisional reports whether an instance has only returned because the member had dropped it ahead of the log. The log
// then has the requests in the right order, but has yet to learn that the client's former connection has ended.
func wasProvisional(events []Event) bool {
	returned, ok := passingReturn(events)
	return ok && returned.Overruled
}

// hasCaughtUp reports whether an instance has only returned because the member had yet to get the registration of the client's
// former connection. A majority has had that registration in the right order, and so has seen no return.
func (j *Judge) hasCaughtUp(p *provider, events []Event) bool {
	returned, ok := passingReturn(events)
	isOfConnection := func(e Event) bool { return e.Client == returned.Client }
	if !ok || events[slices.IndexFunc(events, isOfConnection)] != returned || appearances(events)[0] == returned {
		return false
	}
	inOrder := 0
	for _, other := range p.histories {
		if len(appearances(other)) == 1 && slices.ContainsFunc(other, isOfConnection) {
			inOrder++
		}
	}
	return inOrder > len(j.machines)/2
}

// passingReturn returns the only return of an instance, if that was a connection's entry and is not the last event.
func passingReturn(events []Event) (returned Event, ok bool) {
	all := appearances(events)
	if len(all) != 2 {
		return Event{}, false
	}
	return all[1], all[1].Client != "" && events[len(events)-1].Op != Register
}

func appearances(events []Event) []Event {
	return slices.DeleteFunc(slices.Clone(events), func(e Event) bool { return e.Op != Register })
}
