package registry

import (
	"math/rand/v2"
	"testing"
	"time"
)

// The clock stands still, jumps in both directions, and is sometimes unknown.
func TestListTimes(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		w := newWorld(t)
		var last List
		for step := range 500 {
			switch random.IntN(6) {
			case 0:
				w.register(Owner{Kind: OwnerHTTP}, at("10.0.0.1", 80), weight(float64(1+step)))
			case 1:
				w.deregister(Owner{Kind: OwnerHTTP}, at("10.0.0.1", 80))
			case 2:
				w.RemoveEmpty(orders(), w.meta())
			case 3:
				w.advance(time.Duration(random.IntN(3)) * time.Second)
			}
			now := w.meta().At.RevisionTime() + []int64{0, 0, 250, -60_000}[random.IntN(4)]
			if random.IntN(10) == 0 {
				now = 0
			}
			list := w.List(orders(), now)
			switch {
			case list.Time < now, list.View != nil && list.Time < list.View.Revision:
				t.Fatalf("seed %d, step %d: the time %d is below the clock %d or the revision of %+v", seed, step, list.Time, now, list.View)
			case list.Time < last.Time, list.Time == last.Time && list.View != last.View:
				t.Fatalf("seed %d, step %d: %+v follows %+v", seed, step, list, last)
			case list.Time > w.LatestListTime():
				t.Fatalf("seed %d, step %d: the time %d is above the latest time %d", seed, step, list.Time, w.LatestListTime())
			}
			last = list
		}
	}
}

func TestListsDoNotRunAheadOfTheClock(t *testing.T) {
	w := newWorld(t)
	w.register(Owner{Kind: OwnerHTTP}, at("10.0.0.1", 80))
	w.advance(time.Minute)
	now := w.meta().At.RevisionTime()
	revision := w.View(orders()).Revision
	for range 100 {
		if list := w.List(orders(), now); list.Time != now || list.View.Revision != revision {
			t.Fatalf("the list has the time %d and the revision %d, want %d and %d", list.Time, list.View.Revision, now, revision)
		}
	}
}
