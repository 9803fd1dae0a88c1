package arrival

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestStates(t *testing.T) {
	type status = opsv1.ConfigStatus
	behind := func(s *status) { s.Current, s.Releases[""] = 1, opsv1.ConfigCount{Total: 2, Current: 1} }
	gray := func(md5 string) func(*status) {
		return func(s *status) {
			s.Config.Releases = []opsv1.ConfigVersion{{Version: 3, MD5: md5, Gray: &opsv1.GrayRelease{Name: "beta"}}}
			s.Total, s.Current, s.Releases["beta"] = 3, 3, opsv1.ConfigCount{Total: 1, Current: 1}
		}
	}
	verdict := func(v opsv1.VersionVerdict) func(*status) {
		return func(s *status) { s.Verdicts = []opsv1.VersionVerdict{v} }
	}
	site := func(site opsv1.ConfigSite) func(*status) {
		return func(s *status) { s.Sites = []opsv1.ConfigSite{site} }
	}
	silent := func(s *status) { s.Unanswered = []opsv1.Unanswered{{}} }
	normal := Question{Version: 2}
	skipping := func(reason string) Question { return Question{Version: 2, Skip: []string{reason}} }
	for n, tt := range []struct {
		change func(*status)
		q      Question
		want   string
	}{
		{func(*status) {}, normal, "delivered"},
		{behind, normal, "waiting listeners"},
		{func(*status) {}, Question{Version: 1}, "unknown replaced"},
		{func(*status) {}, Question{Version: 3}, "waiting listeners"},
		{func(*status) {}, Question{Version: 3, Gray: "beta"}, "unknown replaced"},
		{behind, Question{Version: 3, Gray: "beta", IsDeletion: true}, "waiting listeners"},
		{gray("other"), normal, "waiting gray"},
		{gray("other"), skipping("gray"), "delivered"},
		{gray("same"), normal, "delivered"},
		{func(s *status) { behind(s); gray("other")(s); s.Current = 2 }, Question{Version: 3, Gray: "beta"}, "delivered"},
		{silent, normal, "unknown members"},
		{silent, skipping("members"), "delivered"},
		{site(opsv1.ConfigSite{State: opsv1.LinkBehind}), normal, "waiting sites"},
		{site(opsv1.ConfigSite{State: opsv1.LinkBehind}), skipping("sites"), "delivered"},
		{site(opsv1.ConfigSite{State: opsv1.SiteExcluded}), normal, "delivered"},
		{site(opsv1.ConfigSite{State: opsv1.LinkCurrent, Awaited: 1}), normal, "unknown clients"},
		{verdict(opsv1.VersionVerdict{State: opsv1.VerdictFine}), normal, "delivered"},
		{verdict(opsv1.VersionVerdict{State: opsv1.VerdictFine, Awaited: 1}), normal, "unknown clients"},
		{verdict(opsv1.VersionVerdict{State: opsv1.VerdictSuspect, Tentative: true}), normal, "unknown clients"},
		{verdict(opsv1.VersionVerdict{State: opsv1.VerdictSuspect}), normal, "failing clients"},
	} {
		all := opsv1.ConfigCount{Total: 2, Current: 2}
		s := status{Config: &opsv1.Config{}, ConfigCount: all, Releases: map[string]opsv1.ConfigCount{"": all}}
		s.Config.Version, s.Config.MD5, s.Config.Live = 2, "same", true
		tt.change(&s)
		a := Of(&s, tt.q)
		if got := strings.Join(append([]string{a.State}, a.Open...), " "); got != tt.want {
			t.Errorf("case %d, %+v: got %q, want %q", n, tt.q, got, tt.want)
		}
	}
}
