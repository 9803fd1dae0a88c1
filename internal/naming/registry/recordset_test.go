package registry

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// Random additions and removals have the same effect on a record set and on a map.
func TestRecordSet(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var set recordSet
	places := map[*record]uint32{}
	for range 10_000 {
		if len(places) > 0 && random.IntN(100) < 52 {
			r := slices.Collect(maps.Keys(places))[random.IntN(len(places))]
			if !set.remove(r, places[r]) || set.remove(r, places[r]) {
				t.Fatal("a record must be removed once")
			}
			delete(places, r)
		} else {
			r := &record{}
			places[r] = set.add(r)
		}
		if set.len() != len(places) {
			t.Fatalf("got %d records, want %d", set.len(), len(places))
		}
	}
	got := map[*record]bool{}
	for r := range set.all() {
		got[r] = true
	}
	if len(got) != len(places) {
		t.Errorf("got %d different records, want %d", len(got), len(places))
	}
	for r := range places {
		if !got[r] {
			t.Error("a record is missing")
		}
	}
}
