package detect

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/judge"
)

// Making a list takes far longer than a round in which all incidents rest. So a long list stays for a few seconds, unless
// a problem may have opened, ended or become worse. Its durations, texts and silences can be that much behind.

const (
	longList     = 1000
	longListLife = 5 * second
)

// listBasis is what a list was made from.
type listBasis struct {
	at, judgedAt                   int64
	incidents, suspects, remainder int
	others                         []listedProblem
}

type listedProblem struct {
	problemID
	severity problem.Severity
}

// basisOf describes the result of a round, and the problems that are not the judge's.
func basisOf(r *judge.Result, others []problem.Problem, now int64) listBasis {
	b := listBasis{at: now, judgedAt: r.JudgedAt, incidents: len(r.Incidents), suspects: len(r.Alarms), remainder: len(r.Notes) + len(r.Unknown) + len(r.KeptOut)}
	for _, in := range r.Incidents {
		b.suspects += len(in.Suspects)
	}
	for i := range others {
		b.others = append(b.others, listedProblem{identify(&others[i]), others[i].Severity})
	}
	return b
}

// canKeepList reports whether the latest list may stand for one with another basis.
func (m *Monitor) canKeepList(next *listBasis) bool {
	last := &m.basis
	isRecent := !m.listedAt.IsZero() && last.at <= next.at && next.at-last.at < longListLife
	isAsComplete := m.list.Settled == m.isSettled(next.at) && slices.Equal(m.list.Unanswered, m.unanswered())
	return len(m.list.Problems) >= longList && isRecent && isAsComplete && next.judgedAt == last.judgedAt &&
		next.incidents == last.incidents && next.suspects == last.suspects && next.remainder == last.remainder && slices.Equal(next.others, last.others)
}
