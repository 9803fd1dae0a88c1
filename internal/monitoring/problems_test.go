package monitoring

import (
	"maps"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

func TestProblemSeriesHaveTheSeveritiesOfTheirKinds(t *testing.T) {
	got := map[string]float64{}
	for _, s := range countProblems([]problem.Problem{
		{Kind: opsv1.KindBackupOld, Severity: problem.Critical},
		{Kind: opsv1.KindLogin, Severity: problem.Warning, Silence: &problem.Silence{}},
		{Kind: opsv1.KindBackupRetention, Severity: problem.Note},
	}) {
		if strings.HasPrefix(s.Labels[0], "backup-old") || s.Labels[0] == opsv1.KindBackupRetention || s.Labels[0] == opsv1.KindLogin {
			got[strings.Join(s.Labels, " ")] = s.Value
		}
	}
	if want := map[string]float64{"backup-old critical": 1, "login warning": 0}; !maps.Equal(got, want) {
		t.Errorf("got the series %v, want %v", got, want)
	}
}

func TestUnknownProblemOfAMemberIsCritical(t *testing.T) {
	got := memberProblem(&opsv1.Member{Address: "b:7848"}, opsv1.MemberProblem{Kind: "of-a-later-version", Text: "it fails"})
	if got.Kind != "member-of-a-later-version" || got.Severity != problem.Critical || got.Cause.EN != "It fails." {
		t.Errorf("got %+v, want a critical problem with the member's text", got)
	}
}
