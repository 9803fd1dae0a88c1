package judge

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// outline leaves out what may change late in a resting incident.
func outline(r Result) string {
	var text strings.Builder
	for _, in := range r.Incidents {
		fmt.Fprintln(&text, in.App, in.State, in.Severity, in.Since, in.LastBad, in.BadTime, in.DownTime, in.Failures, in.Recovering, in.Lost, in.Size, in.Hosts)
		for _, e := range in.Entries {
			fmt.Fprintln(&text, " ", e.Service, e.State, e.Severity, e.LastBad, e.Recovering, e.IsPartial, e.HasInstances, e.Site)
		}
	}
	fmt.Fprint(&text, len(r.Notes), len(r.Ends))
	return text.String()
}

// Two judges get the same events, and one of them never lets an incident rest.
func TestRestChangesNoIncident(t *testing.T) {
	rests := 0
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
		resting, awake := newWorld(), newWorld()
		both := func(event func(*world)) {
			event(resting)
			event(awake)
		}
		for range forgetTime / second / 2 {
			service := pick("a", "b", "c")
			switch n := random.IntN(100); {
			case n < 3:
				instance := registry.Instance{
					IP: pick("1", "2", "3"), Cluster: pick("x", "y"), Healthy: random.IntN(5) > 0, Enabled: true, Weight: 1,
					Metadata: registry.NewMetadata(map[string]string{"application": pick("", "", "shop")}),
					Rare:     &registry.Rare{Site: pick("", "", "", "west")},
				}
				both(func(w *world) { w.put(service, instance, request) })
			case n < 7 && len(awake.registered) > 0:
				id := pick(slices.Sorted(maps.Keys(awake.registered))...)
				both(func(w *world) { w.remove(id, crash) })
			case n == 7 && seed%2 == 0:
				demand := Demand{Service: serviceNamed(service), Clusters: pick("", "x"), At: awake.time}
				both(func(w *world) { w.RecordDemand(&demand) })
			case n == 8 && random.IntN(5) == 0:
				both(func(w *world) { w.DeleteService(serviceNamed(service), "alice") })
			}
			for key, a := range awake.apps {
				a.isResting = false
				if resting.apps[key].isResting {
					rests++
				}
			}
			if got, want := outline(resting.pass(second)), outline(awake.pass(second)); got != want {
				t.Fatalf("seed %d: got\n%s\nwant\n%s", seed, got, want)
			}
		}
	}
	if rests < 1000 {
		t.Errorf("incidents have rested in only %d rounds", rests)
	}
}
