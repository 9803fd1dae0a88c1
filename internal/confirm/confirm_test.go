package confirm

import (
	"errors"
	"testing"
)

func TestCheck(t *testing.T) {
	seen := PlanOf("a", "bc", map[string]int{"x": 1, "y": 2}, new(3))
	for _, tt := range []struct {
		name, ifPlan, plan string
		want               error
	}{
		{"equal facts", seen, PlanOf("a", "bc", map[string]int{"y": 2, "x": 1}, new(3)), nil},
		{"no condition", "", seen, nil},
		{"another value", seen, PlanOf("a", "bc", map[string]int{"x": 1, "y": 2}, new(4)), ErrChanged},
		{"another boundary", seen, PlanOf("ab", "c", map[string]int{"x": 1, "y": 2}, new(3)), ErrChanged},
		{"no facts", PlanOf(), seen, ErrChanged},
	} {
		if err := CheckPlan(tt.ifPlan, tt.plan); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, err, tt.want)
		}
	}
}
