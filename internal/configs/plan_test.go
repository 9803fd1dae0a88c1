package configs_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// racedLog lets another write pass just before the next proposal.
type racedLog struct {
	configs.Log
	state *configs.State
	first func()
}

func (l *racedLog) IsClustered() bool { return false }

func (l *racedLog) Propose(_ context.Context, data []byte) (any, error) {
	if first := l.first; first != nil {
		l.first = nil
		first()
	}
	result := l.state.Apply(data, 0, 0)
	return result.Value, result.Err
}

// TestPlanHoldsUntilTheWrite makes another change after the preview, and again between the check and the log.
func TestPlanHoldsUntilTheWrite(t *testing.T) {
	type changes = []catalog.Change
	a, b := key("a"), key("b")
	step := func(content string, percent int) catalog.Change {
		return catalog.Change{Key: a, Content: content, Gray: &catalog.Rule{Percent: percent}}
	}
	var (
		publish = catalog.Change{Key: a, Content: "mine"}
		stop    = catalog.Change{Action: catalog.Delete, Key: a, GrayName: "percent"}
		promote = catalog.Change{Action: catalog.Promote, Key: a, GrayName: "percent"}
		remove  = catalog.Change{Action: catalog.Delete, Key: a}
		hotfix  = catalog.Change{Key: a, Content: "hotfix"}
		tagged  = catalog.Change{Key: a, Content: "tagged", Gray: &catalog.Rule{Tag: "t"}}
		otherB  = catalog.Change{Key: b, Content: "theirs"}
	)
	for _, tt := range []struct {
		name                 string
		confirmed, meanwhile changes
		want                 catalog.Op // of the last change, or empty for a refusal
	}{
		{"publish after a publish", changes{publish}, changes{hotfix}, ""},
		{"publish after a step", changes{publish}, changes{step("new", 50)}, ""},
		{"publish after a new release", changes{publish}, changes{tagged}, ""},
		{"publish after a stop", changes{publish}, changes{stop}, ""},
		{"publish after another key", changes{publish}, changes{otherB}, catalog.Updated},
		{"gray release after a publish", changes{tagged}, changes{hotfix}, ""},
		{"gray release after another key", changes{tagged}, changes{otherB}, catalog.Created},
		{"rollback after a step", changes{{Action: catalog.Rollback, Key: a, ToVersion: 1}}, changes{step("new", 50)}, ""},
		{"unchanged after a publish", changes{otherB, {Key: a, Content: "2"}}, changes{hotfix}, ""},
		{"skipped after a deletion", changes{{Key: a, Content: "mine", KeepExisting: true}}, changes{remove}, ""},
		{"skipped after another key", changes{{Key: a, Content: "mine", KeepExisting: true}}, changes{otherB}, catalog.Skipped},
		{"creation after a creation", changes{{Key: b, Content: "mine", KeepExisting: true}}, changes{otherB}, ""},
		{"two changes of a key", changes{publish, tagged}, changes{otherB}, catalog.Created},
		{"deletion after a step", changes{remove}, changes{step("new", 50)}, ""},
		{"deletion after another key", changes{remove}, changes{otherB}, catalog.Deleted},
		{"stop after a step", changes{stop}, changes{step("new", 50)}, catalog.Deleted},
		{"stop after another release", changes{stop}, changes{tagged}, catalog.Deleted},
		{"stop after a publish", changes{stop}, changes{hotfix}, ""},
		{"stop after a stop", changes{stop}, changes{stop}, ""},
		{"stop after the next rollout", changes{stop}, changes{promote, step("newer", 10)}, ""},
		{"stop after an equal rollout", changes{stop}, changes{stop, step("new", 10)}, ""},
		{"promotion after a step", changes{promote}, changes{step("new", 50)}, catalog.Updated},
		{"promotion after an edit", changes{promote}, changes{step("edited", 10)}, ""},
		{"promotion after a stop", changes{promote}, changes{stop}, ""},
	} {
		for _, isRace := range []bool{false, true} {
			log := &racedLog{state: configs.NewState(configs.DefaultConfig())}
			store := configs.New(log.state, log, configs.Unlimited{}, configs.Options{})
			var versions int // of a, after the last write of somebody else
			write := func(list changes) {
				if _, err := store.Write(t.Context(), configs.Request{Changes: slices.Clone(list)}); err != nil {
					t.Fatalf("%s: %v", tt.name, err)
				}
				versions = len(store.Peek(a).Versions)
			}
			submission := func(ifPlan string) configs.Submission {
				return configs.Submission{Request: configs.Request{Changes: slices.Clone(tt.confirmed)}, Permissions: administrator{}, IfPlan: ifPlan}
			}
			write(changes{{Key: a, Content: "1"}, {Key: a, Content: "2"}, step("new", 10)})
			preview, err := store.Preview(t.Context(), submission(""))
			if err != nil {
				t.Fatalf("%s: %v", tt.name, err)
			}
			if isRace {
				log.first = func() { write(tt.meanwhile) }
			} else {
				write(tt.meanwhile)
			}

			outcomes, err := store.Submit(t.Context(), submission(preview.Plan))
			switch {
			case tt.want == "" && (!errors.Is(err, confirm.ErrChanged) || len(store.Peek(a).Versions) != versions):
				t.Errorf("%s, race %v: got %v, want a refusal without an effect", tt.name, isRace, err)
			case tt.want != "" && (err != nil || len(outcomes) != len(tt.confirmed) || outcomes[len(outcomes)-1].Op != tt.want):
				t.Errorf("%s, race %v: got %+v, %v, want %s", tt.name, isRace, outcomes, err, tt.want)
			}
		}
	}
}
