package judge

import (
	"cmp"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/application"
)

// No rule tells every harmless end of a client from a crash. So a tally also reports the ends that it has not counted
// as failures, for a person to judge. Nothing in this file affects a verdict.

// maxNamedExcuses limits the excuses of a tally that name an application. Further clients are counted without a name.
const maxNamedExcuses = 20

// ExcuseReason says why the end of a client is not a failure. The operator API has the same values.
type ExcuseReason string

const (
	endedAtUsualAge    ExcuseReason = "usual-age"
	wasReplaced        ExcuseReason = "replaced"
	wasStopped         ExcuseReason = "stopped"
	keptItsInstance    ExcuseReason = "instance-available"
	endedLate          ExcuseReason = "late"
	startedWithVersion ExcuseReason = "started-with-version"
	wasInNetwork       ExcuseReason = "network-maintenance"
)

// Excuse counts the clients of one application that have ended with a version, and have not failed for one reason.
type Excuse struct {
	Reason  ExcuseReason
	App     string
	Clients int
	// Ran is how long they ran. RanBefore is how long such clients ran before the version, or zero if that is unknown.
	Ran, RanBefore Range
}

// Range holds the extremes of some durations. The zero value is empty.
type Range struct{ Min, Max int64 }

func (r Range) union(other Range) Range {
	if r == (Range{}) || other == (Range{}) {
		return cmp.Or(r, other)
	}
	return Range{min(r.Min, other.Min), max(r.Max, other.Max)}
}

// excuse adds the end of the last process of a client to the tally.
func (n *counter) excuse(f *fetcher, reason ExcuseReason) { n.tally.addExcuse(n.excuseOf(f, reason)) }

// excuseIfLeft is like [counter.excuse], but skips a client that still listens or has only lost its member.
func (n *counter) excuseIfLeft(f *fetcher, reason ExcuseReason) {
	if f.last.hasLeft() {
		n.excuse(f, reason)
	}
}

// excuseGone excuses a client without a successor. Its usual age is preferred to reason, because that is what
// its predecessors were excused for.
func (n *counter) excuseGone(f *fetcher, reason ExcuseReason) {
	if f.usual.isReached(f.last.Left - f.started) {
		reason = endedAtUsualAge
	}
	n.excuseIfLeft(f, reason)
}

func (n *counter) excuseOf(f *fetcher, reason ExcuseReason) Excuse {
	life := max(n.goneAt(f.last)-f.started, 1)
	return Excuse{Reason: reason, App: f.group.Name, Clients: 1, Ran: Range{life, life}, RanBefore: f.usual.observed}
}

// noteReplacement records that the last process of a client has a successor. An unusual end is excused only later, if
// the client turns out not to have failed.
func (n *counter) noteReplacement(f *fetcher) {
	switch {
	case !f.last.hasLeft():
	case f.usual.isReached(f.last.Left - f.started):
		n.excuse(f, endedAtUsualAge)
	default:
		f.unusualEnds = append(f.unusualEnds, n.excuseOf(f, wasReplaced))
	}
}

// excuseNewcomers excuses the newcomers that have ended and continue no fetcher, such as the later runs of a job. If a
// fetcher of s has failed, the unusual ends are its crash loop, which has been counted.
func (n *counter) excuseNewcomers(s *sameClient) {
	for _, f := range n.endsAmong(s.newcomers) {
		f.usual = n.lifespanOf(f.App)
		switch life := f.Left - f.started; {
		case f.usual.isReached(life) && life <= f.usual.most:
			n.excuse(f, endedAtUsualAge)
		case n.wasDrained(f.IP, f.Key.Namespace, f.group.Name, f.started, f.Left):
			n.excuse(f, wasStopped)
		case !s.hasFailed && !n.mayBeReconnecting(f.Listen, f.Left):
			n.excuse(f, startedWithVersion)
		}
	}
}

// endsAmong returns the clients that have stopped listening and have not reconnected. listens belong to one
// [sameClient], and are sorted by Since.
func (n *counter) endsAmong(listens []*Listen) (ends []*fetcher) {
	var gone, resumed []*Listen
	for _, l := range listens {
		if n.goneAt(l) != 0 {
			gone = append(gone, l)
		}
		if l.Resumed {
			resumed = append(resumed, l)
		}
	}
	slices.SortStableFunc(gone, func(a, b *Listen) int { return cmp.Compare(n.goneAt(a), n.goneAt(b)) })
	for _, l := range gone {
		for len(resumed) > 0 && resumed[0].Since <= max(l.Since, n.goneAt(l)-returnTime) {
			resumed = resumed[1:]
		}
		switch {
		case len(resumed) > 0:
			resumed = resumed[1:]
		case l.hasLeft() && (l.Started || l.Changed || l.Left-l.born() >= second): // see [Judge.RecordLife] for shorter ones
			name, _ := application.OfClient(n.client(l))
			ends = append(ends, &fetcher{Listen: l, group: n.group(l, name), last: l, started: l.born()})
		}
	}
	return ends
}

func (t *Tally) addExcuse(e Excuse) {
	isSame := func(other Excuse) bool { return other.Reason == e.Reason && other.App == e.App }
	if len(t.Excused) >= maxNamedExcuses && !slices.ContainsFunc(t.Excused, isSame) {
		e.App = ""
	}
	i := slices.IndexFunc(t.Excused, isSame)
	if i < 0 {
		t.Excused = append(t.Excused, e)
		return
	}
	sum := &t.Excused[i]
	sum.Clients += e.Clients
	sum.Ran = sum.Ran.union(e.Ran)
	sum.RanBefore = sum.RanBefore.union(e.RanBefore)
}

// compareExcuses puts the excuse with the most clients first.
func compareExcuses(a, b Excuse) int {
	return cmp.Or(cmp.Compare(b.Clients, a.Clients), cmp.Compare(a.App, b.App), cmp.Compare(a.Reason, b.Reason))
}
