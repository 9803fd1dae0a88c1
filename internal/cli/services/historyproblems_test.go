package services

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestDescribeCourse(t *testing.T) {
	for want, p := range map[string]opsv1.RecordedProblem{
		"Down for 5s. The problem ended": {State: opsv1.RecordedEnded, Reason: "recovered", DownMillis: 5000},
		"Down for at least 5s.":          {State: opsv1.RecordedEnded, Reason: "resolved", DownMillis: 5000},
		": resolved by mia.":             {State: opsv1.RecordedEnded, Reason: "resolved", By: "mia"},
		"without a recovery":             {State: opsv1.RecordedEnded, Reason: "forgotten"},
		"The end was not seen.":          {State: opsv1.RecordedUnknown, LastSeen: 1000},
		"still open. It opened 8 times":  {State: opsv1.RecordedOpen, Repeats: 7},
	} {
		if got := describeCourse(&p); !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
}

func TestEventsBeforeTheRecordsOfProblems(t *testing.T) {
	for begins, want := range map[int64]bool{0: false, 1001: false, 3_600_000: true} {
		var out strings.Builder
		answer := historyAnswer{Events: []*opsv1.Event{{Time: 1000}}, ProblemsBegin: begins}
		answer.printProblems(&out, nil)
		if strings.Contains(out.String(), "reach back to") != want {
			t.Errorf("records since %d: got %q, want their beginning named: %v", begins, out.String(), want)
		}
	}
}
