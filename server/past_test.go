package server

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// TestPastOfAMemberThatWasAway changes instances while one member is stopped. After its
// restart that member must know them as they were, because it asks the others.
func TestPastOfAMemberThatWasAway(t *testing.T) {
	t.Parallel()
	var configs []Config
	m := newTeam(t, 3, func(cfg *Config) { configs = append(configs, *cfg) })
	const lasting = "&metadata=preserved.heart.beat.timeout=600000,preserved.ip.delete.timeout=600000,zone="
	const instance = "/nacos/v1/ns/instance?serviceName=orders&port=80&ip="
	m.call(0, "POST", instance+"10.0.0.1"+lasting+"a")
	m.call(0, "POST", instance+"10.0.0.2"+lasting+"a")
	latest := func() int64 {
		return read[opsv1.History](m, 0, "/rollcall/v1/history?service=orders&limit=1").Events[0].Time
	}
	first := latest()
	waittest.Until(t, "the clock goes on", func() bool { return time.Now().UnixMilli() > first })
	m.stops[2]()
	m.call(0, "DELETE", instance+"10.0.0.1")
	m.call(0, "POST", instance+"10.0.0.2"+lasting+"b")
	second := latest()
	waittest.Until(t, "the clock goes on", func() bool { return time.Now().UnixMilli() > second })
	m.call(0, "DELETE", instance+"10.0.0.2")
	m.start(2, configs[2])
	m.await(2)

	past := func(i int, query string) (got []string) {
		m.t.Helper()
		answer := read[opsv1.Past](m, i, "/rollcall/v1/past?"+query)
		for _, s := range answer.Services {
			got = append(got, fmt.Sprint(s.Service.Service, " ", s.Then, ">", s.Now))
		}
		for _, one := range answer.Instances {
			got = append(got, fmt.Sprint(one.IP, " ", one.Difference, " ", one.Then.Metadata["zone"]))
		}
		for _, u := range answer.Unanswered {
			got = append(got, fmt.Sprint("unanswered: ", u))
		}
		return got
	}
	for i := range m.members {
		for query, want := range map[string][]string{
			fmt.Sprint("at=", first):                 {"orders 2>0"},
			fmt.Sprint("at=", second):                {"orders 1>0"},
			fmt.Sprint("service=orders&at=", first):  {"orders 2>0", "10.0.0.1 removed a", "10.0.0.2 removed a"},
			fmt.Sprint("service=orders&at=", second): {"orders 1>0", "10.0.0.2 removed b"},
		} {
			var got []string
			waittest.Until(t, fmt.Sprintf("member %d answers %q to %s", i, want, query), func() bool {
				got = past(i, query) // a busy member may not answer the others in time
				return slices.Equal(got, want)
			})
		}
	}

	m.cut(2)
	answer := read[opsv1.Past](m, 2, fmt.Sprint("/rollcall/v1/past?at=", second))
	if len(answer.Unanswered) != 2 {
		t.Errorf("of a member that was cut off, got %+v; want two that did not answer", answer.Unanswered)
	}
	if local := read[opsv1.Past](m, 2, fmt.Sprint("/rollcall/v1/past?local=true&at=", second)); len(local.Unanswered) != 0 {
		t.Errorf("of one member alone, got %+v", local.Unanswered)
	}
}
