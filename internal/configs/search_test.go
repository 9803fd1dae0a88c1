package configs

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/budget"
)

// searcher is a client of a budget.
type searcher string

func (s searcher) BeginLargeWork() string { return string(s) }
func (searcher) Client() budget.Client    { return budget.Client{} }

func TestLongSearchesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(budget.Limits{Work: budget.DefaultWork})
		list := func() []int { return make([]int, 60) }
		slow := func(int) bool { time.Sleep(time.Second); return true }
		done := make(chan struct{})
		go func() {
			defer close(done)
			r := new(b.NewRequest(t.Context(), searcher("a")))
			defer r.End()
			if found, err := filterInTurns(r, 0, budget.Cost{Memory: 1 << 20, Input: 2 * longSearch}, list, slow); err != nil || len(found) != len(list()) {
				t.Errorf("got %d items and %v, want all", len(found), err)
			}
		}()
		synctest.Wait()
		alone := budget.Cost{Memory: budget.DefaultWork}
		if err := budget.Compute(new(b.NewRequest(t.Context(), searcher("b"))), alone, func() error { return nil }); err != nil {
			t.Errorf("another request: %v", err)
		}
		<-done
	})
}
