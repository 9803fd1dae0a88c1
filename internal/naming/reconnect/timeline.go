package reconnect

import (
	"slices"
	"time"
)

// maxGaps limits the gaps that a timeline remembers.
const maxGaps = 512

// gapCause says why a return could have gone unnoticed. A value with several bits is a set of causes.
type gapCause uint8

const (
	paused   gapCause = 1 << iota // this server did not run
	noQuorum                      // this member had no leader, or no working majority
	stalled                       // this server kept calls waiting
	backlog                       // see [Cluster.HasBacklog]

	allGaps = paused | noQuorum | stalled | backlog
	// outages are the gaps that extend a wait without limit. [MaxExtension] applies only to the others.
	outages = paused | noQuorum
)

// gap is a period that does not count toward deadlines.
type gap struct {
	from, to time.Time
	causes   gapCause
}

// timeline measures elapsed time, leaving out gaps. The zero value counts all time.
type timeline struct {
	recordedUntil time.Time // the gaps are known up to this time
	gaps          []gap     // oldest first
}

// extend records the period from the previous call until to. The period is a gap unless causes is empty.
func (t *timeline) extend(to time.Time, causes gapCause) {
	from := t.recordedUntil
	t.recordedUntil = to
	if causes == 0 || from.IsZero() {
		return
	}
	last := len(t.gaps) - 1
	if last >= 0 && t.gaps[last].causes == causes && t.gaps[last].to.Equal(from) {
		t.gaps[last].to = to
		return
	}
	if len(t.gaps) == maxGaps {
		t.gaps = slices.Delete(t.gaps, 0, 1)
	}
	t.gaps = append(t.gaps, gap{from, to, causes})
}

// elapsed returns the time from since to now, less the gaps that have any of the causes in without.
//
// Invariant: at most one Tick counts beyond what extend has recorded, because the rest may turn out to be a gap. For
// example, if the server resumes after an hour's pause and [Waits.Due] runs before [Waits.Advance], only a second of
// that hour counts.
func (t *timeline) elapsed(since, now time.Time, without gapCause) time.Duration {
	counted := now.Sub(since)
	if !t.recordedUntil.IsZero() { // the time that is not recorded yet may be a gap
		counted = min(counted, t.recordedUntil.Add(Tick).Sub(since))
	}
	for _, g := range slices.Backward(t.gaps) {
		if !g.to.After(since) {
			break
		}
		if g.causes&without != 0 {
			counted -= min(g.to.Sub(g.from), g.to.Sub(since))
		}
	}
	return max(counted, 0)
}

// confirmQuorum cuts off, at since, the gaps whose only cause is the lack of a quorum.
func (t *timeline) confirmQuorum(since time.Time) {
	for n := range t.gaps {
		if g := &t.gaps[n]; g.causes == noQuorum && g.to.After(since) {
			g.to = since
		}
	}
	t.gaps = slices.DeleteFunc(t.gaps, func(g gap) bool { return !g.to.After(g.from) })
}
