package review

import (
	"cmp"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	second = int64(1000)
	minute = 60 * second

	// confirmTime is how long a member must list a problem after an absence to end the doubt. Members that disagree settle that sooner.
	confirmTime = 30 * second
	// longAbsence is the absence after which a member cannot tell when a problem ended, or whether a problem of the server is still the same.
	longAbsence = 5 * minute
	// takeOverTime is how long a new leader or a restarted member may need to find a problem of the server again.
	takeOverTime = minute
	// witnessTime is how long a member must have a leader while it misses another member, to confirm that the fault is not its own.
	// A member that is cut off notices the loss of its leader and of the others some seconds apart, and likewise their return.
	witnessTime = 10 * second

	// A problem that opens again within flapTime is flapping. After maxFlaps such problems, further ones are counted in the last.
	flapTime = 10 * minute
	maxFlaps = 5
	// After promptWrites records of one problem, its changes are written once in writePause.
	promptWrites = 20
	writePause   = 5 * minute
	// rewriteTime is the age at which the record of an open problem is repeated, so that it does not expire.
	rewriteTime = 12 * 60 * minute
)

// track follows one problem in the list, and stays for flapTime after its end.
type track struct {
	Record
	isClosed   bool
	recovering bool
	lastEntry  problem.Problem // that spoke for the problem
	lastLook   uint64          // the last of [Recorder.looks] at which it was listed
	listedAt   int64           // 0 if it was not listed since the last absence
	doubtedAt  int64           // when the last absence ended
	flaps      int             // earlier problems in a row with this key
	// earlierDownTime is that of the repeats before the present one.
	earlierDownTime time.Duration
	// ledSince is the time since which the member has both listed the problem and had a leader, or 0.
	ledSince int64
	// isConfirmed is true once that has lasted for witnessTime.
	isConfirmed bool

	isDirty   bool
	writes    int
	writtenAt int64
}

func (t *track) isOfApplication() bool { return t.lastEntry.Incident != "" }

func isOfMember(p *problem.Problem) bool { return problem.KindOf(p.Kind).State.EN != "" }

// mayNeedLeader reports whether the problem may belong to a task of the leader, such as backups.
func (t *track) mayNeedLeader() bool {
	return !t.isOfApplication() && !isOfMember(&t.lastEntry) && !t.lastEntry.Local
}

func (t *track) doubt(now int64) {
	t.InDoubt = true
	t.doubtedAt = now
}

// isSame reports whether a listed problem that began at since is the one of t, which is not closed.
func (t *track) isSame(since int64) bool {
	if t.isOfApplication() { // its beginning outlasts a restart
		return since <= max(t.Seen, t.listedAt, t.Since+slack)
	}
	return t.IsOpen && !t.InDoubt || since <= t.Seen+longAbsence
}

// takesRepeat reports whether a problem that opens after the end of t is counted in t.
func (t *track) takesRepeat(now int64) bool {
	if t.End.Reason == problem.Resolved || t.Ended == 0 {
		return false
	}
	mayHaveMoved := !t.isOfApplication() && !isOfMember(&t.lastEntry) && now-t.Ended <= takeOverTime
	return mayHaveMoved || t.flaps+1 >= maxFlaps
}

func (t *track) reopen() {
	t.Repeats++
	t.ledSince = 0
	t.Ended = 0
	t.End = problem.End{}
	t.InDoubt = false
	t.earlierDownTime = t.DownTime
	t.isClosed = false
	t.isDirty = true
}

// update records what the list says about the problem now.
func (t *track) update(incident problem.Incident, view *View, now int64) {
	lead := incident.Lead()
	t.IsOpen = true
	t.listedAt = now
	t.lastEntry = problem.Problem{Kind: lead.Kind, Subject: lead.Subject, Local: lead.Local, Incident: lead.Incident}
	if view.IsCutOff && t.isOfApplication() {
		t.doubt(now)
	}
	t.InDoubt = t.InDoubt && (!view.Settled || now-t.doubtedAt < confirmTime)
	if !t.InDoubt {
		t.Seen = max(now, t.Since) // the clock may have been set back
	}
	changed := t.addEntries(incident.Entries, true)
	for _, p := range incident.Entries {
		changed = t.addSuspectsOf(p) || changed
		t.DownTime = max(t.DownTime, t.earlierDownTime+p.DownTime)
	}
	changed = t.addCallers(lead.Callers) || changed
	t.addHosts(lead.Hosts)
	suspected := *cmp.Or(lead.Config, &problem.Config{})
	silenced := t.Silenced && lead.Silence != nil
	recovering := lead.Recovering && !slices.ContainsFunc(incident.Entries, func(p *problem.Problem) bool { return p.Service != nil && !p.Recovering })
	if changed || t.Severity != lead.Severity || t.Suspected != suspected || t.Silenced != silenced || t.recovering != recovering {
		t.isDirty = true
	}
	t.Severity = lead.Severity
	t.Suspected = suspected
	t.Silenced = silenced
	t.recovering = recovering
	t.noteRecovery(recovering && lead.Processes > 0, now)
	if isLossOfContact(lead) {
		t.noteLeader(view, now)
	}
}

// noteRecovery updates [Record.RanAgain], unless the list may be outdated.
func (t *track) noteRecovery(runs bool, now int64) {
	if t.InDoubt || runs == (t.RanAgain != 0) {
		return
	}
	t.RanAgain = 0
	if runs {
		t.RanAgain = now
	}
	t.isDirty = true
}

func isLossOfContact(p *problem.Problem) bool {
	return p.Kind == opsv1.KindMemberPrefix+opsv1.ProblemDown || p.Kind == opsv1.KindMemberPrefix+opsv1.ProblemUnreachable
}

// noteLeader updates [Record.Unconfirmed].
func (t *track) noteLeader(view *View, now int64) {
	if view.IsCutOff {
		t.ledSince = 0
	} else {
		t.ledSince = cmp.Or(t.ledSince, now)
		t.isConfirmed = t.isConfirmed || now-t.ledSince >= witnessTime
	}
	unconfirmed := !t.isConfirmed && (t.Unconfirmed || view.IsCutOff)
	t.isDirty = t.isDirty || unconfirmed != t.Unconfirmed
	t.Unconfirmed = unconfirmed
}

// close records that the problem has left the list. It sets an end only if this member has watched it happen, or a resolution dates it.
func (t *track) close(view *View, now int64) {
	end := view.endOf(&t.lastEntry)
	wasOutdated := t.InDoubt && now-t.Seen > longAbsence
	switch {
	case t.InDoubt && end.Reason == problem.Resolved: // perhaps during the absence
		if i := slices.IndexFunc(view.Resolutions, t.isResolvedBy); i >= 0 {
			t.Ended = view.Resolutions[i].Time
			t.End = problem.End{Reason: problem.Resolved, By: view.Resolutions[i].By}
		}
	case t.listedAt != 0 && end.Reason != "" && !wasOutdated:
		t.Ended = max(now, t.Since)
		t.End = end
	}
	t.IsOpen = false
	t.isClosed = true
	t.isDirty = true
}

// isResolvedBy reports whether r names the problem, and was made after it was last seen open.
func (t *track) isResolvedBy(r problem.Resolution) bool {
	return r.Time >= max(t.Since, t.Seen-slack) && slices.ContainsFunc(t.Entries, func(p problem.Problem) bool {
		switch id, _ := r.ServerProblem(); {
		case id != "":
			return id == p.ID()
		case p.Service != nil:
			return r.Namespace == p.Namespace() && r.Group == p.Group() && r.Application == p.App()
		case p.Config != nil:
			return r.Config != nil && r.Config.Namespace == p.Namespace() && r.Config.Group == p.Group() && r.Config.DataID == p.Config.DataID
		}
		return false
	})
}

// endOf says why an entry has left the list. The reason is empty if it is unknown, as after the member has taken over the list of another.
func (v *View) endOf(p *problem.Problem) problem.End {
	end, isTold := v.Ends[p.ID()]
	switch {
	case isTold, p.Incident != "" && p.Kind != opsv1.KindExpiryDelayed: // the brake gives no reason for its release
		return end
	case isOfMember(p) && !v.IsMember(p.Subject):
		return problem.End{Reason: problem.Deleted}
	}
	return problem.End{Reason: problem.Recovered}
}

// isDue reports whether a record should be written now.
func (t *track) isDue(now int64) bool {
	age := max(now-t.writtenAt, t.writtenAt-now)
	if !t.isDirty {
		return t.IsOpen && age >= rewriteTime
	}
	return t.writes < promptWrites || age >= writePause || t.isClosed && t.Repeats == 0
}
