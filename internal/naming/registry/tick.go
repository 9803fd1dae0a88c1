package registry

import "time"

// Tick is a time on the log's own clock, in units of 16 ms. It orders the changes that clients make of
// one instance through different members of a cluster: a delayed change must not replace a later one. 0 means
// that the time is not known.
//
// Ticks repeat after 795 days, so a tick has no meaning but its [Tick.Age].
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

// Age returns the time from t to now, less any whole periods of 795 days. No tick lies in the future, so none
// is younger than a request that is made now.
func (t Tick) Age(now Tick) time.Duration {
	return (now - t).Duration()
}

// isLater reports whether t is later than u. A time that is not known is neither earlier nor later.
func (t Tick) isLater(u, now Tick) bool { return t != 0 && u != 0 && t.Age(now) < u.Age(now) }
