package naming

import "testing"

type fixedDates struct {
	knowsTime bool
	earliest  int64
}

func (d fixedDates) KnowsTime() bool       { return d.knowsTime }
func (d fixedDates) EarliestTime() int64   { return d.earliest }
func (d fixedDates) LatestEstimate() int64 { return d.earliest }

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

func TestMemberWithoutTheSharedTimeIgnoresItsClock(t *testing.T) {
	r := newRig(t)
	r.replica = struct{ Replica }{}
	const earliest = 5_000_000_000_000
	r.dates = fixedDates{earliest: earliest}
	r.clock.now.Wall = earliest + 600_000
	if got := r.List(orders).Time; got != earliest {
		t.Errorf("the list has the time %d, want %d", got, int64(earliest))
	}
}
