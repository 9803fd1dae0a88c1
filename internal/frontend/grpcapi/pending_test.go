package grpcapi

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestPendingAnswersBehaveLikeAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	var pending pendingAnswers
	model := map[uint64]pendingAnswer{}
	var lastID uint64
	for now := range time.Duration(20_000) {
		switch step := random.IntN(20); {
		case step < 8:
			lastID += 1 + random.Uint64N(2)
			added := pendingAnswer{lastID, &serverRequest{}, now + time.Duration(random.IntN(200))}
			model[lastID] = added
			pending.add(added.id, added.request, added.deadline)
		case step < 19:
			id := lastID - random.Uint64N(min(lastID, 20)+1)
			if got := pending.take(id); got != model[id].request {
				t.Fatalf("step %d: take(%d) = %p, want %p", now, id, got, model[id].request)
			}
			delete(model, id)
		default:
			var want []answerable
			for _, id := range slices.Sorted(maps.Keys(model)) {
				if model[id].deadline <= now {
					want = append(want, model[id].request)
					delete(model, id)
				}
			}
			if got := pending.takeDue(now); !slices.Equal(got, want) {
				t.Fatalf("step %d: takeDue() = %v, want %v", now, got, want)
			}
			pending.releaseMemory()
		}
		if len(pending.list) > 2*len(model) {
			t.Fatalf("step %d: the list has %d entries for %d requests", now, len(pending.list), len(model))
		}
	}
}
