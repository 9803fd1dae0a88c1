package health

import "time"

// The one measure of a shortage of processor time is how long work waits: [Clock.Delay]. A tick with a delay of
// more than lateTick adds lateWeight to a score, and any other tick subtracts 1. So the score grows if more than a third
// of the ticks are late, but hardly by one long pause.
const (
	lateTick   = 30 * time.Millisecond
	lateWeight = 2
	// overloadedScore takes 1.5 s to reach at least. From maxScore, it takes 12 s to fall below it.
	overloadedScore = 12
	maxScore        = 60
)

// noteDelay records the delay at a tick. Only [Clock.Run] calls it.
func (c *Clock) noteDelay(delay time.Duration) {
	c.delay.Store(int64(delay))
	score := c.lateScore.Load() - 1
	if delay > lateTick {
		score += 1 + lateWeight
	}
	c.lateScore.Store(min(max(score, 0), maxScore))
}

// Delay returns how long timers or calls waited for a processor at the last tick.
func (c *Clock) Delay() time.Duration { return time.Duration(c.delay.Load()) }

// IsOverloaded reports whether the server is short of processor time: it has lately had to wait for
// a processor again and again.
func (c *Clock) IsOverloaded() bool { return c.lateScore.Load() >= overloadedScore }
