package health

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// The clock records the time every clockTick. If a tick comes more than MaxGap after the
// previous one, the server did not run in between: it was stopped, its machine was
// suspended, or it got no CPU time. MaxGap is well above the delays of garbage collection
// or a busy CPU, and well below the shortest useful timeout.
const (
	clockTick = 250 * time.Millisecond
	MaxGap    = time.Second
)

// Clock provides the time of a server. Wall time is that of the machine until [Clock.SetWall] is
// called. The lease clock is the monotonic time since [NewClock], without the time in which the
// server did not run. At most a second of each pause counts. After a pause the lease clock stands
// still for Config.PauseGrace, so that all clients can send a heartbeat before leases continue to
// run. The grace is no longer than the pause, or short pauses could stop all expiry. Changes of the
// wall clock do not affect the lease clock, and it never runs backwards.
//
// The lease clock advances only while [Clock.Run] runs. Now can be called concurrently; it
// takes no lock and does not allocate.
type Clock struct {
	// BeforeTick, if set before Run, is called before each tick. Simulations block it for a pause.
	BeforeTick func()
	// Backlog, if set before Run, returns how long work waits in the server's own queues. It must take no lock.
	Backlog func() time.Duration
	grace   time.Duration
	log     *slog.Logger
	// read returns the wall clock in milliseconds since the Unix epoch, and the
	// monotonic time since an arbitrary start.
	read func() (wall int64, mono time.Duration)
	last atomic.Pointer[mark] // written by Run alone
	// agreed is nil before SetWall.
	agreed atomic.Pointer[agreedTime]

	pauses, paused, latest atomic.Int64 // count, and nanoseconds
	delay                  atomic.Int64 // see Delay
	lateScore              atomic.Int32 // see noteDelay
}

// agreedTime is the time of a cluster, in milliseconds. It is immutable.
type agreedTime struct {
	origin int64 // the wall time at monotonic time 0
	ahead  int64 // see [command.Instant]
}

// mark is the state of the clock at a tick. It is immutable.
type mark struct {
	mono       time.Duration // when
	lease      time.Duration // the lease clock then
	stillUntil time.Duration // the lease clock stands still until this monotonic time
	skips      []skip        // the latest pauses, newest first
}

// skip is the part of a pause that the lease clock has left out.
type skip struct{ lease, length time.Duration }

// maxSkips is the number of pauses that the clock remembers.
const maxSkips = 32

// NewClock returns a clock whose lease time is 0 now.
func NewClock(cfg Config, logger *slog.Logger) *Clock {
	start := time.Now()
	return newClock(cfg, logger, func() (int64, time.Duration) {
		now := time.Now()
		return now.UnixMilli() + cfg.ClockOffset.Milliseconds(), now.Sub(start)
	})
}

func newClock(cfg Config, logger *slog.Logger, read func() (int64, time.Duration)) *Clock {
	c := &Clock{grace: cfg.PauseGrace, log: logger.With("component", "clock"), read: read, Backlog: func() time.Duration { return 0 }}
	_, mono := read()
	c.last.Store(&mark{mono: mono})
	return c
}

// Now returns the current time.
func (c *Clock) Now() command.Instant {
	// Load the mark before reading the time, so that the time is never before the mark.
	m := c.last.Load()
	wall, mono := c.read()
	now := command.Instant{Wall: wall, Lease: m.leaseAt(mono)}
	if agreed := c.agreed.Load(); agreed != nil {
		now.Wall = agreed.origin + mono.Milliseconds()
		now.Ahead = agreed.ahead
	}
	return now
}

// SetWall sets the fields Wall and Ahead of [Clock.Now]. From then on the wall time advances with
// the monotonic clock, so steps of the machine's clock do not affect it. The members of a cluster
// use it to agree on one time.
func (c *Clock) SetWall(wall, ahead int64) {
	_, mono := c.read()
	c.agreed.Store(&agreedTime{origin: wall - mono.Milliseconds(), ahead: ahead})
}

// Machine returns the time of the machine's clock, in milliseconds since the Unix epoch.
func (c *Clock) Machine() int64 {
	wall, _ := c.read()
	return wall
}

// Offset returns how far the wall time is ahead of the machine's clock.
func (c *Clock) Offset() time.Duration {
	agreed := c.agreed.Load()
	if agreed == nil { // spares a standalone server the reading, for each request with a token
		return 0
	}
	machine, mono := c.read()
	return time.Duration(agreed.origin+mono.Milliseconds()-machine) * time.Millisecond
}

// Skew simulates a machine whose clock is wrong by the result of skew. It must be called before
// the clock is used.
func (c *Clock) Skew(skew func() time.Duration) {
	read := c.read
	c.read = func() (int64, time.Duration) {
		wall, mono := read()
		return wall + skew().Milliseconds(), mono
	}
}

// leaseAt returns the lease time for a monotonic time.
func (m *mark) leaseAt(mono time.Duration) time.Duration {
	since := mono - max(m.mono, m.stillUntil)
	return m.lease + min(max(since, 0), MaxGap)
}

// Run advances the lease clock until ctx ends.
func (c *Clock) Run(ctx context.Context) error {
	c.note(false) // the time since NewClock is not a pause
	ticker := time.NewTicker(clockTick)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case due := <-ticker.C:
			c.noteDelay(max(time.Since(due), c.Backlog()))
			if c.BeforeTick != nil {
				c.BeforeTick()
			}
			c.tick()
		}
	}
}

// tick records the time, and reports a pause if the previous tick is too long ago.
func (c *Clock) tick() {
	pause := c.note(true)
	if pause <= MaxGap {
		return
	}
	c.pauses.Add(1)
	c.paused.Add(int64(pause))
	c.latest.Store(int64(pause))
	c.log.Warn("the server process was paused; instance expiry is suspended for health.pause-grace, so that clients have time to send heartbeats", "pause", pause, "grace", c.grace)
}

// note stores the next mark and returns the time since the previous one. If detect is set
// and that time exceeds MaxGap, the grace period begins.
func (c *Clock) note(detect bool) time.Duration {
	m := c.last.Load()
	_, mono := c.read()
	next := &mark{mono: mono, lease: m.leaseAt(mono), stillUntil: m.stillUntil, skips: m.skips}
	gap := mono - m.mono
	if detect && gap > MaxGap {
		// The highest lease time that a concurrent reader can have computed from m, so that
		// the clock never appears to run backwards.
		next.lease = m.lease + MaxGap
		next.stillUntil = mono + min(c.grace, gap)
		next.skips = m.skipsAt(mono)
	}
	c.last.Store(next)
	return gap
}

// skipsAt returns the latest pauses at a monotonic time, with one that Run has not noticed yet.
func (m *mark) skipsAt(mono time.Duration) []skip {
	if mono-m.mono <= MaxGap {
		return m.skips
	}
	return append([]skip{{m.lease + MaxGap, mono - m.mono - MaxGap}}, m.skips[:min(len(m.skips), maxSkips-1)]...)
}

// Age returns the time since a lease time, including the pauses of the server but not their grace
// periods. Members of a cluster exchange such ages, because the others ran meanwhile.
func (c *Clock) Age(lease time.Duration) time.Duration {
	m := c.last.Load()
	_, mono := c.read()
	age := max(m.leaseAt(mono)-lease, 0)
	for _, s := range m.skipsAt(mono) {
		if s.lease > lease {
			age += s.length
		}
	}
	return age
}

// Ago is the inverse of [Clock.Age]. A moment during a pause gets the lease time of its end.
func (c *Clock) Ago(age time.Duration) (lease time.Duration) {
	m := c.last.Load()
	_, mono := c.read()
	lease = m.leaseAt(mono) - age
	for _, s := range m.skipsAt(mono) {
		if s.lease > lease {
			lease = min(lease+s.length, s.lease)
		}
	}
	return lease
}

// Paused reports whether the lease clock stands still after a pause, or will when Run has
// noticed the pause.
func (c *Clock) Paused() bool {
	m := c.last.Load()
	_, mono := c.read()
	return mono < m.stillUntil || mono-m.mono > MaxGap
}

// Pauses summarizes the times in which the server did not run.
type Pauses struct {
	Count         int64
	Total, Latest time.Duration
}

// Pauses returns the pauses since the start.
func (c *Clock) Pauses() Pauses {
	return Pauses{
		Count: c.pauses.Load(), Total: time.Duration(c.paused.Load()), Latest: time.Duration(c.latest.Load()),
	}
}
