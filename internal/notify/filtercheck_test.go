package notify

import (
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// withFilters returns a webhook with filters such as "kinds=a,b severities=note".
func withFilters(filters string) Target {
	t := target("webhook")
	lists := map[string]*[]string{
		"namespaces": &t.Namespaces, "except-namespaces": &t.ExceptNamespaces, "applications": &t.Applications,
		"except-applications": &t.ExceptApplications, "kinds": &t.Kinds, "except-kinds": &t.ExceptKinds, "severities": &t.Severities,
	}
	for filter := range strings.FieldsSeq(filters) {
		key, entries, _ := strings.Cut(filter, "=")
		*lists[key] = strings.Split(entries, ",")
	}
	return t
}

func TestContradictions(t *testing.T) {
	for filters, want := range map[string]string{
		"":                                 "",
		"namespaces=* except-namespaces=*": "",
		"namespaces=prod,(server) severities=critical":                        "",
		"namespaces=prod,(server) applications=shop":                          "",
		"namespaces=p* except-namespaces=p,public,p*x":                        "",
		"applications=shop* except-applications=shop?*":                       "",
		"applications=shop-[ab],pay? except-namespaces=dev":                   "",
		"kinds=*,config-changed severities=critical applications=shop":        "",
		"kinds=member-down severities=critical,warning":                       "",
		"kinds=service-shrunk,backup-retention":                               "",
		"kinds=harmful-version except-applications=*":                         "",
		"kinds=config-changed namespaces=prod":                                "",
		"namespaces=public except-namespaces=public":                          `namespaces, "public" can match no message, because it conflicts with the filter except-namespaces.`,
		"namespaces=prod,dev-* except-namespaces=d*":                          `namespaces, "dev-*" can match no message, because it conflicts with the filter except-namespaces.`,
		"namespaces=prod,(server) kinds=service-down":                         `namespaces, "(server)" can match no message, because it conflicts with the filter kinds.`,
		"applications=shop except-applications=sh*":                           `applications, "shop" can match no message, because it conflicts with the filter except-applications.`,
		"applications=shop namespaces=(server)":                               `applications, "shop" can match no message, because it conflicts with the filter namespaces.`,
		"applications=shop kinds=config-changed":                              `applications, "shop" can match no message, because it conflicts with the filter kinds.`,
		"kinds=service-down severities=note":                                  `kinds, "service-down" can match no message, because it conflicts with the filter severities.`,
		"kinds=service-down except-kinds=service-*":                           `kinds, "service-down" can match no message, because it conflicts with the filter except-kinds.`,
		"kinds=service-down except-applications=*":                            `kinds, "service-down" can match no message, because it conflicts with the filter except-applications.`,
		"kinds=service-down,member-* namespaces=prod":                         `kinds, "member-*" can match no message, because it conflicts with the filter namespaces.`,
		"kinds=service-down,config-loop applications=shop":                    `kinds, "config-loop" can match no message, because it conflicts with the filter applications.`,
		"kinds=service-down,login severities=critical namespaces=prod":        `kinds, "login" can match no message, because it conflicts with the other filters.`,
		"kinds=service-shr*":                                                  `kinds, "service-shr*" can match no message, because it matches only problems with the severity note, which the severities filter excludes.`,
		"except-kinds=*":                                                      "No message can pass all filters of this target.",
		"except-namespaces=*,(server)":                                        "No message can pass all filters of this target.",
		"severities=note except-kinds=serv*,backup-*,member-*,notify-f*g,an*": "No message can pass all filters of this target.",
	} {
		hook := withFilters(filters)
		if got := strings.TrimPrefix(problem.Join(hook.contradictions()...).EN, "In the filter "); got != want {
			t.Errorf("%s: got %q, want %q", filters, got, want)
		}
	}
}

func TestFilterThatMatchesNothingIsReported(t *testing.T) {
	for filters, want := range map[string]string{
		"namespaces=7f3a,pub*,(server) except-namespaces=dev": "",
		"applications=sh* except-applications=pay":            "",
		"namespaces=prod":                    `warning: In the filter namespaces, "prod" is the display name of a namespace; write its ID, 7f3a.`,
		"namespaces=public,prdo":             `warning: In the filter namespaces, "prdo" does not match any namespace ID.`,
		"except-namespaces=pro*":             `warning: In the filter except-namespaces, "pro*" is the display name of a namespace; write its ID, 7f3a.`,
		"namespaces=prdo applications=shop":  `warning: In the filter namespaces, "prdo" does not match any namespace ID.`,
		"namespaces=a,b,c,d,e,f,g":           `warning: In the filter namespaces, "a" … "e" does not match any namespace ID. Other entries that match nothing: 2.`,
		"kinds=service-down severities=note": `warning: In the filter kinds, "service-down" can match no message, because it conflicts with the filter severities.`,
		"applications=shop,sohp":             `note: In the filter applications, "sohp" matches no known application.`,
		"applications=shop namespaces=pub*":  `note: In the filter applications, "shop" has no effect: other filters, such as namespaces, exclude…`,
	} {
		simulate(t, func(r *rig) {
			r.adjust = func(d *Deps) {
				d.Names = func() Names {
					return Names{map[string]string{"public": "public", "7f3a": "prod"}, []application.Key{{Namespace: "7f3a", Name: "shop"}}}
				}
			}
			n, _ := r.start(withFilters(filters))
			var got, cause string
			for _, p := range n.Problems() {
				got += string(p.Severity) + ": " + p.Cause.EN
				cause += p.Cause.EN
			}
			beginning, end, isCut := strings.Cut(want, "…")
			if isCut && strings.HasPrefix(got, beginning) && strings.HasSuffix(got, end) {
				want = got
			}
			results, err := n.Test(r.t.Context(), "", "alice")
			if err != nil || got != want || results[0].Warning != cause {
				t.Errorf("%s: got the problem %q and the test %+v, %v; want %q", filters, got, results, err, want)
			}
		})
	}
}

func TestNoteEndsWhenTheApplicationComes(t *testing.T) {
	simulate(t, func(r *rig) {
		var names Names
		r.adjust = func(d *Deps) { d.Names = func() Names { return names } }
		n, _ := r.start(withFilters("applications=shop"))
		if got := n.Problems(); len(got) != 1 || got[0].Severity != problem.Note {
			t.Errorf("a new server has the problems %+v, want a note", got)
		}
		names.Applications = []application.Key{{Namespace: "public", Name: "shop"}}
		time.Sleep(namesMaxAge)
		if got := n.Problems(); len(got) != 0 {
			t.Errorf("got the problems %+v, want none", got)
		}
	})
}
