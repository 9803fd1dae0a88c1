package rollouts

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// judges is a [Target] that knows only which members cannot report failures.
type judges struct {
	Target
	unanswered []opsv1.Unanswered
	err        error
}

func (j judges) Unjudged(context.Context) ([]opsv1.Unanswered, error) {
	return slices.Clone(j.unanswered), j.err
}

func TestRolloutNeedsServersThatJudge(t *testing.T) {
	old := judges{unanswered: []opsv1.Unanswered{{ID: "m3", Server: "127.0.0.3:8848", Problem: "its version does not support this call; upgrade it"}}}
	for name, tt := range map[string]struct {
		target judges
		ignore bool
		want   string // in the error
	}{
		"all members judge":    {judges{}, false, ""},
		"the server fails":     {judges{err: errors.New("not found")}, false, "cannot report client failures"},
		"a member is old":      {old, false, "127.0.0.3:8848 cannot tell"},
		"the member is let go": {old, true, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &Rollout{target: tt.target, options: Options{IgnoreUnanswered: tt.ignore}}
			if err := r.checkJudges(t.Context()); (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("%s: got %v, want an error with %q", name, err, tt.want)
			}
		})
	}
}
