package judge

import "slices"

const (
	// gapWindow is the time in which the gaps of a list add up.
	gapWindow = 10 * minute
	// loopingGaps is the number of gaps from which they are no longer taken for restarts.
	loopingGaps = 3
	// maxGaps limits the gaps that a cluster remembers.
	maxGaps = 16
)

// gap is a past time in which a cluster was empty after a deregistration.
type gap struct {
	At     int64 `json:"at"`
	Length int64 `json:"length"`
}

// markServed records that an instance of the cluster has become available.
func (cl *cluster) markServed(a *app, at int64) {
	if last := cl.Last; last != nil && last.How == Deregistered {
		cl.Gaps = append(cl.Gaps[max(len(cl.Gaps)+1-maxGaps, 0):], gap{At: last.At, Length: at - last.At})
	}
	cl.Served = true
	cl.Last = nil
	cl.App = a.Key.Name
}

// forgetGaps forgets the gaps that began up to a time.
func (cl *cluster) forgetGaps(until int64) {
	cl.Gaps = slices.DeleteFunc(cl.Gaps, func(g gap) bool { return g.At <= until })
}

// repeatedStops returns how often an empty list was stopped lately if that is a loop, and otherwise 0.
//
// In a loop, one caller has been without an instance [loopingGaps] times, and for [waitTime] in all. It
// must be one caller, because tests restart callers and providers together. While the list has a
// problem, any caller counts, so that the restart of a caller does not end the problem.
func (l *list) repeatedStops(d *demand, hasProblem bool) int {
	if l.last.How != Deregistered || d.At < l.last.At {
		return 0
	}
	stops := 1
	empty := d.At - l.last.At
	for _, g := range l.gaps {
		if l.last.At-g.At <= gapWindow && (hasProblem || g.At >= d.Caller.Since) {
			stops++
			empty += g.Length
		}
	}
	if stops < loopingGaps || empty < waitTime {
		return 0
	}
	return stops
}
