package reconnect

import (
	"slices"
	"time"
)

// maxGaps limits the gaps that a timeline remembers.
const maxGaps = 512

// gapCause says why returns could not be heard. A value with several bits is a set of causes.
type gapCause uint8

const (
	paused   gapCause = 1 << iota // this server did not run
	noQuorum                      // this member had no leader, or no working majority
	stalled                       // this server kept calls waiting
	backlog                       // see [Cluster.HasBacklog]

	allGaps = paused | noQuorum | stalled | backlog
	// outages are the gaps to which [MaxExtension] does not apply.
	outages = paused | noQuorum
)

// gap is a time that does not count.
type gap struct {
	from, to time.Time
	causes   gapCause
}

// timeline measures time without its gaps. The zero value counts all time.
type timeline struct {
	recordedUntil time.Time // up to which the gaps are known
	gaps          []gap     // oldest first
}

// extend judges the time up to a moment. It is a gap unless causes is empty.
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

// elapsed returns the time between two moments, without the gaps that have one of the causes.
func (t *timeline) elapsed(since, now time.Time, without gapCause) time.Duration {
	counted := now.Sub(since)
	if !t.recordedUntil.IsZero() { // the time that has yet to be judged may be a gap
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

// confirmQuorum removes the gaps after a moment whose only cause is the lack of a quorum.
func (t *timeline) confirmQuorum(since time.Time) {
	for n := range t.gaps {
		if g := &t.gaps[n]; g.causes == noQuorum && g.to.After(since) {
			g.to = since
		}
	}
	t.gaps = slices.DeleteFunc(t.gaps, func(g gap) bool { return !g.to.After(g.from) })
}
