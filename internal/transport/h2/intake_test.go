package h2

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestIntakeQueuesNothingWhileTheServerKeepsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := newIntake(func() {}, nil)
		go in.run()
		defer in.close()
		for n := range 10 * maxQuota {
			if !in.admit() {
				t.Fatalf("call %d has to wait", n)
			}
			synctest.Wait()
		}
	})
}

func TestIntakeBeginsFewCallsWhileInputWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rounds, begun []int
		var longest time.Duration
		in := newIntake(func() {
			time.Sleep(2 * roundTime)
			rounds = append(rounds, 0)
		}, func(answer func()) { answer() })
		for range maxQuota {
			in.admit()
		}
		for n := range maxBlocked {
			if in.admit() {
				t.Fatal("a call beyond the quota is admitted")
			}
			in.put(func() {
				begun = append(begun, n)
				rounds[len(rounds)-1]++
				longest = time.Duration(in.delay.Load())
			}, time.Now())
		}
		began := time.Now()
		in.close()
		in.run()
		if len(begun) != maxBlocked || !slices.IsSorted(begun) {
			t.Errorf("%d calls have begun, want %d in their order", len(begun), maxBlocked)
		}
		if want := []int{512, 256, 128, 64, 32, 16, 16}; !slices.Equal(rounds[:len(want)], want) {
			t.Errorf("the rounds have %v calls, want %v at first", rounds, want)
		}
		if longest != time.Since(began) || in.delay.Load() != 0 {
			t.Errorf("the delay was %v and is %v, want %v and none", longest, in.delay.Load(), time.Since(began))
		}
	})
}

func TestQueuedCallsOfAConnectionKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var order callOrder
		var answered []int
		calls := []func(){order.add(func() { <-t.Context().Done() }, true)}
		for n := range 3 {
			calls = append(calls, order.add(func() { answered = append(answered, n) }, false))
		}
		for _, call := range slices.Backward(calls) {
			if !order.isWaiting() {
				t.Error("a further call would overtake")
			}
			go call()
			synctest.Wait()
		}
		if !slices.Equal(answered, []int{0, 1, 2}) || order.isWaiting() {
			t.Errorf("the calls behind one that blocks were answered as %v", answered)
		}
	})
}

func TestOtherWorkDoesNotThrottleFewCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := newIntake(func() { time.Sleep(2 * roundTime) }, func(answer func()) { answer() })
		go in.run()
		defer in.close()
		for range 10 {
			for range fewCalls - 1 {
				in.put(func() {}, time.Now())
			}
			time.Sleep(3 * roundTime)
			if left := len(in.queue); left > 0 {
				t.Errorf("%d calls wait for a further round", left)
			}
			time.Sleep(time.Second)
		}
	})
}
