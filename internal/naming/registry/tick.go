package registry

import "time"

// Tick is a time on the log's own clock, in units of 16 ms. It orders the changes that
// HTTP clients make of one instance through different members of a cluster: a delayed change must not
// replace a later one. Ticks wrap around after two years, so they are compared by [Tick.Before]. 0
// means that the time is not known.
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

// Before reports whether t is earlier than u. A time that is not known is neither
// earlier nor later.
func (t Tick) Before(u Tick) bool { return t != 0 && u != 0 && int32(t-u) < 0 }

// Since returns the time from u to t; 0 when u is not earlier.
func (t Tick) Since(u Tick) time.Duration {
	if !u.Before(t) {
		return 0
	}
	return time.Duration(t-u) * tickMillis * time.Millisecond
}
