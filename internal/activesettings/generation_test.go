package activesettings

import (
	"context"
	"errors"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/confirm"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// giveGenerations gives each member its setting, and returns the value in the data, which begins as 1.
func (r *rig) giveGenerations(own ...int) *int {
	stored := 1
	set := func(_ context.Context, _ command.Cause, value int) error {
		stored = value
		return nil
	}
	for i, k := range r.keepers {
		k.deps.Generation = Generation{Own: own[i], InForce: func() int { return stored }, Set: set}
	}
	return &stored
}

func TestGenerationNeedsAllVoters(t *testing.T) {
	for _, tt := range []struct {
		own               []int
		want, differences int // the differences of the leader
	}{
		{[]int{0, 0, 0}, 1, 0},
		{[]int{2, 2, 0}, 1, 1},
		{[]int{2, 1, 2}, 1, 1},
		{[]int{2, 2, 2}, 2, 0},
	} {
		r := newRig(t, "", "", "")
		stored := r.giveGenerations(tt.own...)
		r.expect("")
		if list, _ := r.keepers[0].Differences(); *stored != tt.want || len(list) != tt.differences {
			t.Errorf("%v: got generation %d and the differences %v, want %d and %d", tt.own, *stored, list, tt.want, tt.differences)
		}
	}
}

func TestApplyChangesTheGenerationIfConfirmed(t *testing.T) {
	r := newRig(t, "", "", "")
	stored := r.giveGenerations(0, 2, 0)
	r.expect("")
	if _, _, err := r.keepers[0].Apply(t.Context(), Order{Member: "1"}, command.Cause{}); !errors.As(err, new(*confirm.Objections)) || *stored != 1 {
		t.Errorf("without a confirmation: got %v and generation %d, want a refusal", err, *stored)
	}
	for _, member := range []string{"1", "2"} { // the second one has no setting
		if _, _, err := r.keepers[0].Apply(t.Context(), Order{Member: member, Accepted: confirm.Everything()}, command.Cause{}); err != nil || *stored != 2 {
			t.Errorf("member %s: got %v and generation %d, want 2", member, err, *stored)
		}
	}
}
