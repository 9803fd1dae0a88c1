package detect

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// abandon lets services go down just after they were looked up, as at the end of a load test. The
// registry forgets look-ups whose hashes collide, so abandon adds services until it remembers count.
func (r *rig) abandon(count int) {
	provider := r.process(0)
	core := r.members[0].core
	isForgotten := func(key registry.ServiceKey) bool {
		_, ok := core.LastLookup(key)
		return !ok
	}
	var remembered []registry.ServiceKey
	next := 0
	for len(remembered) < count {
		for range count - len(remembered) {
			key := registry.ServiceKey{Namespace: "test", Group: "g", Name: strconv.Itoa(next)}
			next++
			provider.provide(key)
			core.NoteLookup(key, "tester")
			remembered = append(remembered, key)
		}
		remembered = slices.DeleteFunc(remembered, isForgotten)
	}
	provider.exit()
}

// namesOf returns the names of the services that have a problem, sorted.
func namesOf(problems []problem.Problem) (names []string) {
	for _, p := range problems {
		if p.Kind == opsv1.KindServiceDown {
			names = append(names, p.Service.Name)
		}
	}
	slices.Sort(names)
	return names
}

func TestListIsLimited(t *testing.T) {
	simulate(t, 1, func(r *rig) {
		m := r.members[0]
		r.abandon(maxListedUnsubscribed + 20)
		r.pass(2 * time.Second)
		problems := m.problems()
		before := namesOf(problems)
		if len(before) != maxListedUnsubscribed {
			t.Fatalf("%d services are listed, want %d", len(before), maxListedUnsubscribed)
		}
		i := slices.IndexFunc(problems, func(p problem.Problem) bool { return p.Kind == opsv1.KindServicesUnlisted })
		if i < 0 {
			t.Fatal("no problem counts the other services")
		}
		r.wantText(problems[i].Summary, "At least 20 more services")
		if got := problems[i].Namespace(); got != "test" {
			t.Errorf("the count belongs to the namespace %q, so the readers of test do not see it", got)
		}

		provider := r.process(1).provide(orders)
		r.process(2).subscribe(orders)
		provider.exit()
		r.pass(2 * time.Second)
		if got, want := namesOf(m.problems()), append(before, orders.Name); !slices.Equal(got, want) {
			t.Errorf("%d services are listed, want the same %d and the one with a subscriber", len(got), len(before))
		}

		r.pass(11 * time.Minute)
		r.want(opsv1.KindServiceDown)
	})
}

func TestAbandonedServicesAreForgotten(t *testing.T) {
	simulate(t, 1, func(r *rig) {
		r.abandon(manyServices + 1000)
		r.pass(5 * time.Second)
		monitor := r.members[0].running()
		monitor.mu.Lock()
		defer monitor.mu.Unlock()
		if n := len(monitor.services.byKey); n > manyServices {
			t.Errorf("%d services are followed, want at most %d", n, manyServices)
		}
	})
}
