package cluster

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

func TestCrashLoopIsNotCalledRecovering(t *testing.T) {
	loop := opsv1.Problem{Severity: opsv1.SeverityCritical, Recovering: true, Relapsed: true}
	var got strings.Builder
	new(table.Output).PrintProblem(&got, &loop, 50_000)
	if want := "critical for 50s, unstable:"; !strings.HasPrefix(got.String(), want) {
		t.Errorf("got %q, want it to begin with %q", got.String(), want)
	}
}

func TestProblemsArePrintedByApplication(t *testing.T) {
	incident := func(summary string) opsv1.Incident {
		return opsv1.Incident{Problem: opsv1.Problem{Severity: opsv1.SeverityCritical, ProblemTexts: opsv1.ProblemTexts{Summary: summary}}}
	}
	shop := incident("Application shop is down.")
	shop.Recovering = true
	shop.Services = []opsv1.Service{{Service: "A"}, {Service: "B"}, {Service: "C"}, {Service: "D"}}
	shop.TotalServices = 19
	orders := incident("Service orders is down.")
	orders.Silence = &opsv1.ProblemSilence{ID: 3, By: "alice", Reason: "moving"}
	list := &opsv1.Problems{Time: 50_000, Incidents: []opsv1.Incident{shop, orders}, TotalIncidents: 3, Silenced: 1, Shared: "All are in prod."}

	var got strings.Builder
	got.WriteString(describeProblemCount(list) + "\n")
	printProblems(new(table.Output), &got, list)
	const want = `3 open, 1 silenced

All are in prod.

critical for 50s, recovering: Application shop is down.
  Services: A, B, C and 16 more.

critical for 50s, silenced: Service orders is down.
  Silenced until 1970-01-01T00:00:00Z (silence 3 by alice): moving

and 1 more; see ` + "`rollcall problems`\n"
	if got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", got.String(), want)
	}
	if findingOf(&shop.Problem, nil).Result != "action" || findingOf(&orders.Problem, nil).Result != "note" {
		t.Error("the doctor must ask for action only about the problem that is not silenced")
	}
	if got := findingOf(&opsv1.Problem{Severity: "note"}, nil).Result; got != "note" {
		t.Errorf("a note has the result %q", got)
	}
}
