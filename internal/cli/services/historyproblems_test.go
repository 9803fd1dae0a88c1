package services

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

func TestDescribeCourse(t *testing.T) {
	recovering := opsv1.Incident{Problem: opsv1.Problem{Recovering: true}}
	relapsed := opsv1.Incident{Problem: opsv1.Problem{Recovering: true, Relapsed: true}}
	for want, p := range map[string]opsv1.RecordedProblem{
		"Down for 5s. The problem ended": {State: opsv1.RecordedEnded, Reason: "recovered", DownMillis: 5000},
		"Down for at least 5s.":          {State: opsv1.RecordedEnded, Reason: "resolved", DownMillis: 5000},
		": resolved by mia.":             {State: opsv1.RecordedEnded, Reason: "resolved", By: "mia"},
		"Down for 5s. The application":   {State: opsv1.RecordedOpen, Incident: recovering, DownMillis: 5000},
		"The application is unstable":    {State: opsv1.RecordedOpen, Incident: relapsed},
		"without a recovery":             {State: opsv1.RecordedEnded, Reason: "forgotten"},
		"The end was not seen.":          {State: opsv1.RecordedUnknown, LastSeen: 1000},
		"5s. The application ran again":  {State: opsv1.RecordedUnknown, DownMillis: 5000, RanAgain: 900},
		"still open. It opened 8 times":  {State: opsv1.RecordedOpen, Repeats: 7},
	} {
		if got := describeCourse(&p); !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
}

func TestNoteSearched(t *testing.T) {
	for _, tt := range []struct{ namespace, service, want string }{
		{"", "pay", `the service "pay" in the namespace "public"`},
		{"mall", "pay", `the service "pay" in the namespace "mall"`},
		{"mall", "", ""},
	} {
		var notes strings.Builder
		f := historyFlags{service: tt.service}
		c := remote.Client{Namespace: tt.namespace}
		c.Notes = &notes
		f.noteSearched(&c)
		if got := notes.String(); !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%q in %q: got %q, want %q", tt.service, tt.namespace, got, tt.want)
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
