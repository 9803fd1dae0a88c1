package archive

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/budget"
)

// sender is a client of a budget.
type sender string

func (s sender) BeginLargeWork() string { return string(s) }
func (sender) Client() budget.Client    { return budget.Client{} }

func TestSlowUnpackingTakesTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(budget.Limits{Work: budget.DefaultWork})
		importer, other := new(b.NewRequest(t.Context(), sender("a"))), new(b.NewRequest(t.Context(), sender("b")))
		served := make(chan error, 1)
		err := budget.Compute(importer, budget.Cost{Memory: budget.DefaultWork}, func() error {
			go func() { served <- budget.Compute(other, budget.Long, func() error { return nil }) }()
			for range 60 {
				time.Sleep(time.Second)
				if _, err := (yieldingReader{importer, strings.NewReader("x")}).ReadAt(make([]byte, 1), 0); err != nil {
					return err
				}
			}
			return nil
		})
		if waited := <-served; err != nil || waited != nil {
			t.Errorf("got %v for the import and %v for another request, want no errors", err, waited)
		}
	})
}
