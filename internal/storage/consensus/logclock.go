package consensus

import (
	"sync/atomic"
	"time"
)

// logClock is the log clock, in milliseconds. A batch holds the time at which its sender
// made it, which the leader computes as its own time minus the batch's age. The times of
// consecutive entries can therefore decrease.
//
// Members follow the leader through the times of entries and reports, and continue with
// their monotonic clocks, so differences and jumps of wall clocks have no effect. The
// clock never goes back. It is safe for concurrent use.
type logClock struct{ last atomic.Pointer[logTime] }

// logTime is a time of the leader and the local time at which it was learned.
type logTime struct {
	millis int64
	seen   time.Time
}

func (t *logTime) now() int64 { return t.millis + time.Since(t.seen).Milliseconds() }

// advance moves the clock forward to millis, a time from another member. It ignores 0, and any time that the clock
// has passed, such as that of an entry that is applied late.
func (c *logClock) advance(millis int64) {
	for {
		last := c.last.Load()
		if millis == 0 || last != nil && millis <= last.now() {
			return
		}
		if c.last.CompareAndSwap(last, &logTime{millis: millis, seen: time.Now()}) {
			return
		}
	}
}

// now returns the current time. If the log has no entries, this is the wall clock.
func (c *logClock) now() int64 {
	if millis := c.known(); millis != 0 {
		return millis
	}
	return time.Now().UnixMilli()
}

// known returns the current time, or 0 if the log has no entries.
func (c *logClock) known() int64 {
	if last := c.last.Load(); last != nil {
		return last.now()
	}
	return 0
}

// Time returns the current time on the log clock in milliseconds, or 0 if it is not known yet.
// [FSM.Apply] gets the times of entries on this clock.
func (l *Log) Time() int64 { return l.fsm.clock.known() }
