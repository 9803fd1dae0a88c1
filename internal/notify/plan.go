package notify

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// endDelay is how long a problem must be over before its end is sent.
	endDelay = 5 * time.Second
	// gatherTime is how much longer a digest waits for problems that are almost due.
	gatherTime = 2500 * time.Millisecond
	// takeOverTime is how long a new leader needs to find the problems that only a leader reports.
	takeOverTime = time.Minute
	// maxRecords limits the problems in the progress of a target. Further problems wait for room. For
	// critical problems the limit is higher by criticalRoom.
	maxRecords   = 10_000
	criticalRoom = 5000
)

// View is the state of the problems of the cluster.
type View struct {
	Open []problem.Problem
	// Ends says why problems have ended lately, by their IDs.
	Ends map[string]problem.End
	// Settled is false while problems from before the start of this server may still be missing.
	Settled bool
	// IsMember reports whether the cluster has a member with an address for members. It may be nil.
	IsMember func(address string) bool
}

// planner finds the events that a target has not been told.
type planner struct {
	target   *Target
	composer composer
	progress *progress
	now      time.Time
	// leading is when this member became the leader.
	leading time.Time
	// open has the open problems that have a record.
	open []*problem.Problem
	// shouldGather is set if a digest would soon have more problems.
	shouldGather bool
	// hasMadeRoom is set once this plan has given up the problems that are over.
	hasMadeRoom bool
}

// problemEvents records the problems that have become due or have ended, and returns the events about
// them.
func (p *planner) problemEvents(view View) (events []event) {
	isOpen := make(map[string]bool, len(view.Open))
	var soonDue, hasWaited bool
	for i := range view.Open {
		pr := &view.Open[i]
		id := pr.ID()
		r, known := p.progress.Problems[id]
		isWanted := p.wants(pr)
		if !isWanted && !r.Sent {
			delete(p.progress.Problems, id)
			continue
		}
		if !isWanted && pr.Severity == problem.Note && r.Severity != problem.Note {
			p.markEnded(id, problem.End{Reason: problem.Replaced})
			continue
		}
		pr = p.target.view(pr)
		if !known {
			wait := problem.SendAfter - cmp.Or(pr.Bad, p.now.Sub(pr.Opened))
			soonDue = soonDue || wait > 0 && wait <= gatherTime
			if wait > 0 || !p.hasRoom(pr) {
				continue
			}
			r = recordOf(pr)
		}
		p.refresh(&r, pr, isWanted)
		p.progress.Problems[id] = r
		isOpen[id] = true
		p.open = append(p.open, pr)
		if !r.due.IsZero() && !p.now.Before(r.due) {
			events = append(events, p.composer.opened(pr, r))
			hasWaited = hasWaited || p.now.Sub(r.due) >= gatherTime
		}
	}
	p.shouldGather = len(events) > 0 && soonDue && !hasWaited
	return append(events, p.endEvents(view, isOpen)...)
}

// wants reports whether the target may be told of a problem now.
func (p *planner) wants(pr *problem.Problem) bool {
	isOwnFailure := pr.Kind == opsv1.KindNotifyFailing && pr.Subject == p.target.Name
	return pr.Silence == nil && !isOwnFailure && p.target.wantsProblem(pr)
}

// hasRoom reports whether a problem can be recorded. It makes room by giving up the problems that are over.
func (p *planner) hasRoom(pr *problem.Problem) bool {
	limit := maxRecords
	if pr.Severity == problem.Critical {
		limit += criticalRoom
	}
	records := p.progress.Problems
	if before := len(records); before >= limit && !p.hasMadeRoom {
		p.hasMadeRoom = true
		maps.DeleteFunc(records, func(_ string, r record) bool { return r.Ended != 0 })
		p.progress.Dropped += before - len(records)
	}
	return len(records) < limit
}

// refresh updates the record of an open problem, and decides when it is due.
func (p *planner) refresh(r *record, pr *problem.Problem, isWanted bool) {
	if r.Ended != 0 && pr.Since.UnixMilli() >= r.Ended {
		r.earlierDownTime = r.downTime
	}
	r.Ended = 0
	r.End = problem.End{}
	r.Incident = pr.Incident
	r.seen = true
	r.processes = pr.Processes
	r.downTime = r.earlierDownTime + pr.DownTime
	hasWorsened := isWanted && pr.Severity.Rank() < r.Severity.Rank()
	switch {
	case r.Sent && !hasWorsened:
		r.due = time.Time{}
	case !r.due.IsZero(): // it keeps its time
	case r.Sent: // it has worsened, which must last as long as a new problem
		r.due = p.now.Add(problem.SendAfter)
	default:
		r.due = p.now
	}
}

// endEvents records the ends of the problems that are not open, and returns the events that are due.
func (p *planner) endEvents(view View, isOpen map[string]bool) (events []event) {
	var ended []string
	for id := range p.progress.Problems {
		if !isOpen[id] {
			ended = append(ended, id)
		}
	}
	slices.Sort(ended)
	for _, id := range ended {
		switch r := p.progress.Problems[id]; {
		case r.Ended == 0:
			if end, isKnown := p.endOf(view, id, &r); isKnown {
				p.markEnded(id, end)
			}
		case p.now.Sub(time.UnixMilli(r.Ended)).Abs() >= endDelay: // the clock may have been set back
			r.End.Reason = cmp.Or(r.End.Reason, problem.Recovered) // an earlier version has recorded the end
			events = append(events, p.composer.ended(id, r))
		}
	}
	return events
}

func (p *planner) markEnded(id string, end problem.End) {
	if r := p.progress.Problems[id]; r.Ended == 0 {
		r.Ended = p.now.UnixMilli()
		r.End = end
		p.progress.Problems[id] = r
	}
}

// endOf says why a problem is not in the list. isKnown is false if this member may just not have found it yet.
func (p *planner) endOf(view View, id string, r *record) (end problem.End, isKnown bool) {
	told, isTold := view.Ends[id]
	isOfMember := problem.KindOf(r.Kind).State.EN != ""
	switch {
	case !view.Settled && !r.seen:
		return end, false
	case isTold:
		end = told
	case r.Incident != "" && r.Kind != opsv1.KindExpiryDelayed: // the brake gives no reason for its release
		end.Reason = problem.Forgotten
	case isOfMember && view.IsMember != nil && !view.IsMember(r.Subject):
		end.Reason = problem.Deleted
	case !isOfMember && r.Service == nil && r.Config == nil && p.now.Sub(p.leading) < takeOverTime:
		return end, false
	default:
		end.Reason = problem.Recovered
	}
	return end, true
}

// withoutEarlyEnds leaves out the ends of entries whose incident goes on. A chat hears them with the end of the last entry.
func (p *planner) withoutEarlyEnds(events []event) []event {
	if len(events) == 0 {
		return nil
	}
	ending := map[string]bool{}
	for i := range events {
		ending[events[i].Data.Problem] = events[i].Type == typeEnded
	}
	goesOn := map[string]bool{}
	for id, r := range p.progress.Problems {
		key := cmp.Or(r.Incident, id)
		goesOn[key] = goesOn[key] || !ending[id]
	}
	return slices.DeleteFunc(events, func(e event) bool { return e.Type == typeEnded && goesOn[e.Data.Incident] })
}
