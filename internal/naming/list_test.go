package naming

import "testing"

type fixedDates struct{ knowsTime bool }

func (d fixedDates) KnowsTime() bool { return d.knowsTime }

func TestTimeOfLists(t *testing.T) {
	const age = 60_000 // of the revision
	for name, tt := range map[string]struct {
		dates                ListDates // nil for a standalone server
		lookup, subscription int64     // since the revision
	}{
		"standalone":                     {nil, age, age},
		"member":                         {fixedDates{knowsTime: true}, age, age + subscriptionLead.Milliseconds()},
		"member without the shared time": {fixedDates{}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.Open("c1")
			r.publish(slot(key("10.0.0.1", 1, "DEFAULT")))
			revision := r.store.View(orders).Revision
			r.clock.now.Wall = revision + age
			if tt.dates != nil {
				r.replica = struct{ Replica }{}
				r.dates = tt.dates
			}
			if got := r.List(orders).Time - revision; got != tt.lookup {
				t.Errorf("a push is dated %d ms after the revision, want %d", got, tt.lookup)
			}
			for n, want := range []int64{tt.lookup, tt.subscription} {
				list, err := r.ListFor(orders, "", n == 1)
				if got := list.Time - revision; err != nil || got != want {
					t.Errorf("answer %d is dated %d ms after the revision (error: %v), want %d", n, got, err, want)
				}
			}
		})
	}
}

// The other members may have given lists for a moment longer, and their subscribers come here.
func TestRestartedMemberContinuesTheTimeOfItsLists(t *testing.T) {
	r := newRig(t)
	r.replica = struct{ Replica }{}
	r.dates = fixedDates{}
	const before = 5_000_000_000_000
	r.store.ResumeLists(before, before-r.clock.now.Wall)
	r.clock.now.Wall += 30_000
	if got := r.List(orders).Time - before; got != 30_000 {
		t.Errorf("30 s after the last list of the earlier run, a list is dated %d ms after it", got)
	}
}
