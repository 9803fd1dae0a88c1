package rollouts

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// stepFor returns a step for the hosts from first to last.
func stepFor(dataID string, rule catalog.Rule, first, last int) *selection {
	s := &selection{key: catalog.Key{Namespace: "prod", Group: "G", DataID: dataID}, rule: rule}
	for host := first; host <= last; host++ {
		s.testers = append(s.testers, opsv1.ConfigListener{Address: fmt.Sprint("10.0.0.", host), Application: fmt.Sprint("app-", host/10)})
	}
	return s
}

func selectedBy(s *selection) []string {
	return slices.DeleteFunc(addressesOf(s.testers), func(address string) bool { return !s.rule.Selects(s.key, address) })
}

func TestStepsOfOneApplySelectTheSameClients(t *testing.T) {
	for n := range 50 {
		rule := catalog.Rule{Percent: 25, RankBy: catalog.Key{DataID: fmt.Sprint(n)}.Ranking()}
		certificate, key, route := stepFor("shop.crt", rule, 1, 20), stepFor("shop.key", rule, 1, 20), stepFor("route", rule, 19, 20)
		unrelated := stepFor("till", rule, 21, 24)
		fit([]*selection{certificate, unrelated, key, route})
		all, some := selectedBy(certificate), selectedBy(route)
		if !slices.Equal(all, selectedBy(key)) || len(all) < 5 || len(all) > 6 {
			t.Fatalf("%v get the certificate and %v the key, want the same five or six", all, selectedBy(key))
		}
		want := slices.DeleteFunc(addressesOf(route.testers), func(a string) bool { return !slices.Contains(all, a) })
		if len(some) == 0 || !slices.Equal(some, want) {
			t.Fatalf("%v get the route and %v the certificate, want the same ones and at least one", some, want)
		}
		if got := selectedBy(unrelated); len(got) != 1 {
			t.Fatalf("25%% of four other clients are %v", got)
		}
	}
}

func TestAddedStepReachesEachApplication(t *testing.T) {
	for n := range 50 {
		first, added := stepFor(fmt.Sprint(n), catalog.Rule{Percent: 1}, 0, 49), stepFor(fmt.Sprint(n), catalog.Rule{Percent: 2}, 0, 49)
		fit([]*selection{first})
		added.last, added.apps = &first.rule, map[string]bool{"app-0": true, "app-1": true, "app-2": true, "app-3": true, "app-4": true}
		fit([]*selection{added})
		got := selectedBy(added)
		if len(got) != 5 || !slices.Contains(got, selectedBy(first)[0]) {
			t.Fatalf("the added step selects %v, want %v and one client of each other application", got, selectedBy(first))
		}
	}
}
