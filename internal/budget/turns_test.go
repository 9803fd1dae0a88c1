package budget

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const longStep = 3 * time.Second

// workLong is a request that needs all memory of computations for many steps.
func workLong(r *Request, steps int) error {
	defer r.End()
	if err := errors.Join(BeginLong(r, 4*mib), Reserve(r, 4*mib)); err != nil {
		return err
	}
	return Compute(r, Cost{Memory: 100 * mib}, func() error {
		for range steps {
			if err := Yield(r, nil, nil); err != nil {
				return err
			}
			time.Sleep(longStep)
		}
		return nil
	})
}

func TestLongRequestsDelayOthersByOneStep(t *testing.T) {
	for _, clients := range []int{1, 20} {
		synctest.Test(t, func(t *testing.T) {
			b := newBudget()
			var all sync.WaitGroup
			for i := range 20 {
				all.Go(func() {
					if err := workLong(request(t.Context(), b, fmt.Sprint(i%clients)), 30); err != nil {
						t.Errorf("long request %d of %d clients: %v", i, clients, err)
					}
				})
			}
			for _, name := range []string{"0", "other", "0", "other"} {
				time.Sleep(time.Minute + time.Second)
				r, start := request(t.Context(), b, name), time.Now()
				err := errors.Join(Reserve(r, 10*mib), Compute(r, Cost{Memory: mib}, func() error { return nil }))
				if waited := time.Since(start); err != nil || waited > longStep {
					t.Errorf("%q beside %d clients: got %v after %v, want at most %v", name, clients, err, waited, longStep)
				}
				r.End()
			}
			all.Wait()
			wantEmpty(t, b)
		})
	}
}

// A long query makes the transport reserve memory before the handler knows that the request is long.
func TestLongRequestsWithMemoryWaitForAdmission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		var all sync.WaitGroup
		for range 10 {
			all.Go(func() {
				r := request(t.Context(), b, "a")
				if err := errors.Join(Reserve(r, 2*mib), workLong(r, 30)); err != nil {
					t.Error(err)
				}
			})
		}
		time.Sleep(time.Minute)
		if used := b.Usage()[Work].Used; used != 4*mib {
			t.Errorf("the requests of one client have %d MiB, want the 4 MiB of one", used/mib)
		}
		all.Wait()
		wantEmpty(t, b)
	})
}

func TestLongRequestEndsOnBusyServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		ctx, stop := context.WithTimeout(t.Context(), time.Hour)
		var all sync.WaitGroup
		for i := range 5 {
			all.Go(func() {
				for r := request(ctx, b, fmt.Sprint(i)); ctx.Err() == nil; {
					_ = Compute(r, Cost{Memory: mib}, func() error { time.Sleep(time.Second); return nil })
				}
			})
		}
		if err := workLong(request(ctx, b, "long"), 30); err != nil {
			t.Error(err)
		}
		stop()
		all.Wait()
		wantEmpty(t, b)
	})
}

func TestLongRequestsEndWithTheirClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		ctx, stop := context.WithTimeout(t.Context(), 10*time.Second)
		defer stop()
		var all sync.WaitGroup
		for _, name := range []string{"a", "a", "b"} { // one computes, one has yielded, and one has not begun
			all.Go(func() {
				if err := workLong(request(ctx, b, name), 30); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("got %v, want the error of the context", err)
				}
			})
		}
		all.Wait()
		wantEmpty(t, b)
		if len(b.long.admitted) > 0 {
			t.Errorf("still admitted: %v", b.long.admitted)
		}
	})
}

func TestUsageTellsTurnsFromMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		for _, c := range []struct {
			room       int64
			lackedTurn bool
		}{{1000 * mib, true}, {100 * mib, false}} {
			b.room = c.room
			err := Compute(request(t.Context(), b, "a"), Cost{Memory: 100 * mib}, func() error {
				return Compute(request(t.Context(), b, "b"), Cost{Memory: mib}, func() error { return nil })
			})
			if got := b.Usage()[Computation].LackedTurn; err == nil || got != c.lackedTurn {
				t.Errorf("with %d bytes: got %v and LackedTurn %t, want a refusal and %t", c.room, err, got, c.lackedTurn)
			}
		}
	})
}
