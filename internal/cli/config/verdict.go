package config

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// The server judges whether a version harms its clients. The commands only show its verdict.

// confirmTime is how long a version must be suspect before a command gives up. Clients that only move
// to another member are back sooner.
const confirmTime = 1500 * time.Millisecond

// suspicion says since when a command has seen a suspect version.
type suspicion struct{ since time.Time }

// confirms records the newest verdict, which may be nil, and reports whether the command should give up.
func (s *suspicion) confirms(v *opsv1.VersionVerdict) bool {
	switch {
	case v == nil || v.State == opsv1.VerdictFine:
		s.since = time.Time{}
		return false
	case s.since.IsZero():
		s.since = time.Now()
	}
	return v.State == opsv1.VerdictHarmful || time.Since(s.since) >= confirmTime
}

func (s *suspicion) isPending() bool { return !s.since.IsZero() }

// failingVerdict returns a verdict against one of the outcomes, or nil.
func failingVerdict(verdicts []opsv1.VersionVerdict, outcomes []opsv1.ConfigOutcome) *opsv1.VersionVerdict {
	for i := range verdicts {
		v := &verdicts[i]
		isAwaited := func(o opsv1.ConfigOutcome) bool { return o.ConfigKey == v.ConfigKey && o.Gray == v.Gray }
		if v.State != opsv1.VerdictFine && slices.ContainsFunc(outcomes, isAwaited) {
			return v
		}
	}
	return nil
}

// describeLoss says how many clients of a version went away.
func (s *session) describeLoss(v *opsv1.VersionVerdict) string {
	return fmt.Sprintf("%d of %s fetched version %d of %s and went away", v.Failed, count(v.Fetched, "client"), v.Version, s.name(v.ConfigKey))
}

// wayBack says how a version is taken back.
func (s *session) wayBack(v *opsv1.VersionVerdict) string {
	switch {
	case v.Gray != "":
		return "to take it back: " + s.hint("abort", v.ConfigKey, []string{"--gray", v.Gray})
	case v.RollbackTo != 0:
		return "to go back: " + s.hint("rollback", v.ConfigKey, nil, number(v.RollbackTo))
	}
	return "there is no earlier version to go back to"
}

// explainLoss names the clients that went away, and returns an error with the way back.
func (s *session) explainLoss(v *opsv1.VersionVerdict) error {
	_ = (&table.Layout{Width: s.Width}).Print(s.Notes, func(w io.Writer) { failureRows(w, v.Failures) }) // the error below matters more
	return fmt.Errorf("the change is stored, but %s; %s", s.describeLoss(v), s.wayBack(v))
}

// describeVerdicts prints the clients that went away after fetching a current version.
func (s *session) describeVerdicts(w io.Writer, verdicts []opsv1.VersionVerdict) {
	for i := range verdicts {
		v := &verdicts[i]
		switch {
		case v.Failed == 0:
		case v.State == opsv1.VerdictFine:
			fmt.Fprintf(w, "%s; %d now listen with it.\n", s.describeLoss(v), v.Listening)
		default:
			fmt.Fprintf(w, "\n%s\n", s.paint(red, s.describeLoss(v)+":"))
			failureRows(w, v.Failures)
			fmt.Fprintf(w, "%s\n\n", s.wayBack(v))
		}
	}
}

// judgeByServer returns the server's verdict on the content of a rollout.
func (r *rollout) judgeByServer() verdict {
	i := slices.IndexFunc(r.status.Verdicts, func(v opsv1.VersionVerdict) bool { return v.Gray == rolloutRelease })
	if i < 0 {
		// Clients that have had the content since before a restart of the server are in no verdict.
		tested := r.status.Releases[rolloutRelease].Current
		if !slices.ContainsFunc(r.status.Listeners, isTester) {
			tested = 0
		}
		return verdict{Fetched: tested, Others: r.status.Total - tested}
	}
	v := &r.status.Verdicts[i]
	isHarmful := r.suspicion.confirms(v)
	// A minority that has failed does not stop the rollout, but it goes on only when they are replaced.
	isShort := v.Failed > 0 && v.Listening < v.Fetched && v.Failed*cmp.Or(v.Others, 1) > v.OthersFailed*v.Fetched
	return verdict{
		Fetched: max(v.Fetched, v.Listening), Failed: v.Failed, Failures: v.Failures, Others: v.Others, OthersFailed: v.OthersFailed,
		harmful: isHarmful, undecided: isShort || r.suspicion.isPending(),
	}
}

// isTester reports whether a listener is an application that has the content of a rollout.
func isTester(l opsv1.ConfigListener) bool {
	hasContent := l.Gray == rolloutRelease && l.Current
	l.Gray = ""
	return hasContent && canTest(l)
}
