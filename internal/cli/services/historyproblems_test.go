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
