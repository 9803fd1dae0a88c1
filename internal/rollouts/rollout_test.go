package rollouts

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// fixedStatus is a [Target] that only has a status.
type fixedStatus struct {
	Target
	status opsv1.ConfigStatus
}

func (f fixedStatus) Status(context.Context, Query) (opsv1.ConfigStatus, error) { return f.status, nil }

// quietVoice counts the warnings.
type quietVoice struct {
	Voice
	warnings *int
}

func (v quietVoice) Warn(phrase.Phrase) { *v.warnings++ }

func TestRolloutObjectsToWhatItCannotWatch(t *testing.T) {
	silent, starting := opsv1.Unanswered{ID: "m2", Server: "127.0.0.2:8848"}, opsv1.Unanswered{ID: "m3", Server: "127.0.0.3:8848"}
	all := []string{"unwatched-member 127.0.0.2:8848", "unwatched-member 127.0.0.3:8848", "unwatched-site west"}
	for name, tt := range map[string]struct {
		accepted confirm.Accepted
		options  Options
		want     []string
	}{
		"nothing is accepted": {nil, Options{}, all},
		"one is accepted":     {all[:1], Options{}, all[1:]},
		"all are accepted":    {all, Options{}, nil},
		"another site":        {confirm.Accepted{"unwatched-member", "unwatched-site north"}, Options{}, all[2:]},
		"sites are skipped":   {nil, Options{SkipSites: true}, all[:2]},
	} {
		synctest.Test(t, func(t *testing.T) {
			status := opsv1.ConfigStatus{
				Unanswered: []opsv1.Unanswered{silent}, RollCall: &opsv1.RollCall{Unjudged: []opsv1.Unanswered{silent, starting}},
				Sites: []opsv1.ConfigSite{
					{Site: "west", State: opsv1.LinkUnknown},
					{Site: "north", State: opsv1.LinkCurrent, RollCall: new(opsv1.SiteRollCall)},
					{Site: "south", State: opsv1.SiteExcluded},
				},
			}
			warnings := 0
			r := &Rollout{voice: quietVoice{warnings: &warnings}, target: fixedStatus{status: status}, Status: status, options: tt.options, accepted: tt.accepted}
			r.dropAccepted(&r.Status)
			var got []string
			if objections, ok := errors.AsType[*confirm.Objections](r.checkSight(t.Context())); ok {
				for _, o := range objections.List {
					got = append(got, o.Acceptance())
				}
			}
			if !slices.Equal(got, tt.want) || !tt.options.SkipSites && warnings != len(all)-len(got) {
				t.Errorf("%s: got the objections %q and %d warnings, want %q and a warning for each other", name, got, warnings, tt.want)
			}
		})
	}
}
