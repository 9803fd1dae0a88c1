package compat

import (
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// finding is one wrong thing that one observer has seen.
type finding struct {
	guarantee, observer, instance string
	begin                         time.Time
}

// report fails the test with a finding, unless it is known.
func (r *faultRun) report(f finding, detail string) {
	if !r.findings[f] {
		r.findings[f] = true
		r.t.Errorf("%s BROKEN: %s: %s, %s: %s", f.begin.Format(timeOfDay), f.guarantee, f.observer, f.instance, detail)
	}
}

// reportGaps reports the times in which a running instance had a wrong state, such as missing.
func (r *faultRun) reportGaps(state, observer, instance string, spans []span) {
	for _, s := range spans {
		detail := state + " to the last list"
		if !s.end.IsZero() {
			detail = fmt.Sprint(state, " for ", s.end.Sub(s.begin).Round(time.Millisecond))
		}
		r.report(finding{moveMakesNoGap, observer, instance, s.begin}, detail)
	}
}

// judge reports what is wrong with all lists so far.
func (r *faultRun) judge() {
	for _, p := range r.programs {
		r.judgeSteady(p.name, p.lists(steadyService))
	}
	for _, o := range r.lookups {
		r.judgeSteady(o.host.name, o.lists(steadyService))
	}
	changing := map[*lookups]lists{}
	for _, o := range r.lookups {
		changing[o] = o.lists(changingService)
	}
	for _, v := range r.visitsByService()[changingService] {
		if v.left.IsZero() || time.Since(v.left) <= 2*settleLimit { // earlier rounds have judged the others
			r.judgeVisit(changing, v)
		}
	}
}

// judgeSteady checks that each list has a healthy instance of each client.
func (r *faultRun) judgeSteady(observer string, seen lists) {
	seen = slices.DeleteFunc(seen, func(c change) bool { return c.at.Before(r.began) })
	for _, p := range r.programs {
		r.reportGaps("missing", observer, p.name, seen.spans(lacks(p.steady.addr())))
		r.reportGaps("unhealthy", observer, p.name, seen.spans(hasUnhealthy(p.steady.addr())))
	}
}

// judgeVisit checks that no member drops an instance before its deregistration, or lists it again
// after a majority has dropped it. Subscribers are not judged: they may move to a member that is
// cut off, and has not learned of either change.
func (r *faultRun) judgeVisit(changing map[*lookups]lists, v *visit) {
	name := v.addr()
	dropped := map[*labHost]time.Time{} // when each member first lacked it after the deregistration
	ended := map[*lookups][]span{}
	for _, o := range r.lookups {
		for _, s := range changing[o].removals(v.addr()) {
			if v.leaving.IsZero() || s.begin.Before(v.leaving) {
				r.reportGaps("missing", o.host.name, name, []span{s})
				continue
			}
			ended[o] = append(ended[o], s)
			if dropped[o.host].IsZero() {
				dropped[o.host] = s.begin
			}
		}
	}
	for o, spans := range ended {
		for _, s := range spans {
			members := 0
			for _, at := range dropped {
				if at.Before(s.end) {
					members++
				}
			}
			if members > labMembers/2 && !v.left.IsZero() && s.end.After(v.left) && !r.wasDelayed(o.host, v) {
				r.report(finding{laterRequestWins, o.host.name, name, s.end}, "listed again after its deregistration at "+v.left.Format(timeOfDay))
			}
		}
	}
}

// wasDelayed reports whether the history of a member explains the return of an instance with a harmless delay.
func (r *faultRun) wasDelayed(h *labHost, v *visit) bool {
	events, err := r.historyOf(v.addr())
	if err != nil {
		r.t.Logf("history of %s: %v", v.addr(), err)
	}
	if isDelay(slices.DeleteFunc(slices.Clone(events), func(e opsv1.Event) bool { return !slices.Contains(e.Members, h.addr) })) {
		return true
	}
	for _, e := range events {
		r.t.Logf("history of %s: %s at %v: %s, %s; %s", v.addr(), time.UnixMilli(e.Time).Format(timeOfDay), e.Members, e.Kind, e.Cause.Text, e.Client)
	}
	return false
}

// judgeHistory reports the removals of steady instances that the members have recorded, with their
// causes. It also finds those that are too short for a list. All members must run.
func (r *faultRun) judgeHistory() {
	for _, e := range r.removals(steadyService) {
		for _, member := range e.Members {
			r.report(finding{moveMakesNoGap, member, addrOf(e.Instance.IP, e.Instance.Port), time.UnixMilli(e.Time)}, "removed: "+e.Cause.Text)
		}
	}
}

// printCounts logs what the run has done and found.
func (r *faultRun) printCounts() {
	var pushed, visits, quiet, answers int
	for _, p := range r.programs {
		for _, service := range p.services {
			pushed += len(p.lists(service))
		}
		visits += len(p.visits)
	}
	for _, q := range r.quiet {
		quiet += q.changed
	}
	for _, o := range r.lookups {
		n, _ := o.count()
		answers += n
	}
	found := map[string]int{}
	for f := range r.findings {
		found[f.guarantee]++
	}
	text := fmt.Sprintf("seed %d, %v, %d clients\n", r.seed, time.Since(r.began).Round(time.Second), len(r.programs)+len(r.quiet))
	row := func(n int, what string) { text += fmt.Sprintf("%7d  %s\n", n, what) }
	for _, f := range labFaults() {
		row(r.faults[f.name], "times "+f.name)
	}
	row(visits, "instances registered during the faults")
	row(quiet, "changes of quiet services")
	row(pushed, "lists that subscribers got")
	row(answers, "look-ups answered")
	row(r.editor.count(), "contents published")
	for _, guarantee := range guarantees() {
		row(found[guarantee], "times broken: "+guarantee)
	}
	text += "  median  longest  from the end of the faults until right\n"
	for _, kind := range observerKinds() {
		if delays := r.delays[kind]; len(delays) > 0 {
			text += describeDelays(delays) + "  " + kind + "\n"
		}
	}
	r.t.Log(text)
}
