package registry

import "time"

// Tick is a time on the log clock, in units of 16 ms. It orders the requests for one instance that reach different
// members of a cluster: a delayed request must not replace a later one. 0 means that the time is not known.
//
// Ticks wrap around after 795 days, so compare them only by their [Tick.Age].
type Tick uint32

// tickMillis is the length of a tick in milliseconds. Changes that follow each other
// more quickly count in the order of the log.
const tickMillis = 16

// TickOf returns the tick of a time in milliseconds; 0 for 0.
func TickOf(millis int64) Tick {
	if millis == 0 {
		return 0
	}
	return max(Tick(uint64(millis)/tickMillis), 1)
}

// Duration returns the length of t ticks.
func (t Tick) Duration() time.Duration { return time.Duration(t) * tickMillis * time.Millisecond }

// Age returns the time from t to now, modulo 795 days. It never takes t for a time in the future, so no stored tick can
// be later than a request that is made now.
func (t Tick) Age(now Tick) time.Duration {
	return (now - t).Duration()
}

// isLater reports whether t is later than u. A time that is not known is neither earlier nor later.
func (t Tick) isLater(u, now Tick) bool { return t != 0 && u != 0 && t.Age(now) < u.Age(now) }
