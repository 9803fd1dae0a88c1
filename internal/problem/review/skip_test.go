package review

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/problem"
)

func TestOnlyTheSameLongListIsSkipped(t *testing.T) {
	var long []problem.Problem
	for n := range 1000 {
		long = append(long, problem.Problem{Kind: "disk", Subject: fmt.Sprint(n), Severity: problem.Warning})
	}
	for name, tt := range map[string]struct {
		before, now []problem.Problem
		pause       int64
		want        bool
	}{
		"the same list": {long, long, 0, true},
		"a new list":    {long, slices.Clone(long), 0, false},
		"an old look":   {long, long, 4, false},
		"a short list":  {long[:10], long[:10], 0, false},
	} {
		m := newMember(t).list(1, tt.before...).pause(tt.pause)
		m.view.Open = tt.now
		if got := m.canSkipLook(); got != tt.want {
			t.Errorf("%s: the look is skipped: %t, want %t", name, got, tt.want)
		}
	}
}
