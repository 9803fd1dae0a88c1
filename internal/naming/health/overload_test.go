package health

import (
	"testing"
	"time"
)

func TestOverload(t *testing.T) {
	const throttled = 80 * time.Millisecond
	for _, test := range []struct {
		name string
		// The delays of ticks are repeated for a minute. Then so many ticks come in time.
		delays []time.Duration
		calm   int
		want   bool
	}{
		{"idle", []time.Duration{0}, 0, false},
		{"a little late", []time.Duration{10 * time.Millisecond}, 0, false},
		{"a long pause now and then", []time.Duration{0, 0, 0, 0, 0, 0, 0, time.Minute}, 0, false},
		{"every other tick is late", []time.Duration{0, throttled}, 0, true},
		{"a short relief", []time.Duration{throttled}, 20, true},
		{"the load has ended", []time.Duration{throttled}, 60, false},
	} {
		c, _, _ := testClock(t)
		for n := range int(time.Minute / clockTick) {
			c.noteDelay(test.delays[n%len(test.delays)])
		}
		for range test.calm {
			c.noteDelay(0)
		}
		if got := c.IsOverloaded(); got != test.want {
			t.Errorf("%s: overloaded is %v, want %v", test.name, got, test.want)
		}
	}
}
