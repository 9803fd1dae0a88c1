package socket

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestMonitorRearms checks that steady traffic does not postpone the timer, and that the next
// request after it sets a new one.
func TestMonitorRearms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Monitor
		for round := range 3 {
			for _, want := range []bool{true, false} {
				m.Arm()
				time.Sleep(monitorSleep / 2)
				synctest.Wait()
				if got := m.armed.Load(); got != want {
					t.Fatalf("round %d: timer pending = %v, want %v", round, got, want)
				}
			}
		}
	})
}

func TestMonitorReusesItsTimer(t *testing.T) {
	var m Monitor
	if n := testing.AllocsPerRun(100, func() { m.armed.Store(false); m.Arm() }); n != 0 {
		t.Errorf("%v allocations to set the timer, want 0", n)
	}
}
