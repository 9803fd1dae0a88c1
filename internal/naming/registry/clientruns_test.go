package registry

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestRunsFollowTheirConnections(t *testing.T) {
	s := NewStore(DefaultConfig(), discard{})
	runs := []MemberRun{{Member: "a", Epoch: 1}, {Member: "a", Epoch: 2}, {Member: "b", Epoch: 1}}
	model := map[ClientID]MemberRun{}
	random := rand.New(rand.NewPCG(1, 1))
	for step := range 2000 {
		id := ClientID(fmt.Sprint(random.IntN(12)))
		if random.IntN(2) == 0 {
			_, _ = s.Apply(&CloseClient{Client: id})
			delete(model, id)
		} else {
			run := runs[random.IntN(len(runs))]
			s.OpenClientAt(id, run)
			if _, isOpen := model[id]; !isOpen {
				model[id] = run
			}
		}
		for _, run := range runs {
			var want []ClientID
			for id, have := range model {
				if have == run {
					want = append(want, id)
				}
			}
			slices.Sort(want)
			if got := s.ClientsOf(run); !slices.Equal(got, want) || slices.Contains(s.MemberRuns(), run) != (len(want) > 0) {
				t.Fatalf("step %d: %v of the runs %v has the connections %v, want %v", step, run, s.MemberRuns(), got, want)
			}
		}
	}
}
