package consensus

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestLogClock follows the times that a member learns from entries and reports.
func TestLogClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c logClock
		if known := c.known(); known != 0 {
			t.Errorf("without an entry: %d", known)
		}
		wall := time.Now().UnixMilli()
		if now := c.now(); now != wall {
			t.Errorf("without an entry: got %d, want the wall clock, %d", now, wall)
		}
		for _, step := range []struct {
			after      time.Duration
			told, want int64
		}{
			{0, 5_000, 5_000},                // a new member takes the time of the log, whatever its wall clock says
			{2 * time.Second, 0, 7_000},      // and goes on by itself
			{time.Second, 6_500, 8_000},      // an entry that is applied late does not turn it back
			{time.Second, 600_000, 600_000},  // the member was down for minutes; a report tells it the time
			{time.Second, 601_000, 601_000},  // what it knows already changes nothing
			{time.Second, 601_500, 602_000},  // likewise
			{time.Minute, 700_000, 700_000},  // the leader's clock is faster
			{time.Millisecond, 0, 700_001},   // no time
			{time.Millisecond, -50, 700_002}, // a batch that waited for longer than the log is old
		} {
			time.Sleep(step.after)
			c.advance(step.told)
			if now := c.now(); now != step.want {
				t.Errorf("told %d: got %d, want %d", step.told, now, step.want)
			}
		}
	})
}

// TestLeaderLearnsTimeBeforeBatch lets a member propose to a leader whose clock is behind, as it is
// after that member was down.
func TestLeaderLearnsTimeBeforeBatch(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.form()
		for _, m := range c.members {
			if m == c.leader() {
				continue
			}
			synctest.Wait()
			now := m.Time() + time.Hour.Milliseconds()
			m.fsm.clock.advance(now)
			m.propose(t, "late")
			if at := m.state.at.Load(); at < now {
				t.Errorf("the command is dated %d ms before it was proposed", now-at)
			}
		}
	})
}
