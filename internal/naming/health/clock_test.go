package health

import (
	"bytes"
	"context"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// machine is a machine's clock that a test turns.
type machine struct{ wall, mono atomic.Int64 }

func (m *machine) read() (int64, time.Duration) {
	return m.wall.Load(), time.Duration(m.mono.Load())
}

func (m *machine) pass(d time.Duration) {
	m.mono.Add(int64(d))
	m.wall.Add(d.Milliseconds())
}

// run lets d pass with the clock's ticks in time.
func (m *machine) run(c *Clock, d time.Duration) {
	for ; d >= clockTick; d -= clockTick {
		m.pass(clockTick)
		c.tick()
	}
	m.pass(d)
}

func testClock(t *testing.T) (*Clock, *machine, *bytes.Buffer) {
	t.Helper()
	m := &machine{}
	log := &bytes.Buffer{}
	m.wall.Store(1_700_000_000_000)
	return newClock(DefaultConfig(), slog.New(slog.NewTextHandler(log, nil)), m.read), m, log
}

func wantLease(t *testing.T, c *Clock, want time.Duration) {
	t.Helper()
	if got := c.Now().Lease; got != want {
		t.Errorf("lease clock shows %v, want %v", got, want)
	}
}

func TestLeaseClockFollowsTime(t *testing.T) {
	c, m, log := testClock(t)
	m.run(c, 10*time.Second+100*time.Millisecond)
	wantLease(t, c, 10*time.Second+100*time.Millisecond)
	if got := c.Now().Wall; got != 1_700_000_010_100 {
		t.Errorf("wall clock shows %d", got)
	}
	if c.Paused() || log.Len() > 0 {
		t.Errorf("paused %v, logged %q without a pause", c.Paused(), log)
	}
}

func TestPauseCountsForASecondAndGrantsGrace(t *testing.T) {
	c, m, log := testClock(t)
	m.run(c, time.Minute)
	m.pass(45 * time.Second)
	wantLease(t, c, time.Minute+time.Second) // before the clock itself wakes
	c.tick()
	wantLease(t, c, time.Minute+time.Second)
	if !c.Paused() {
		t.Error("no grace after a pause")
	}
	m.run(c, 5*time.Second)
	wantLease(t, c, time.Minute+time.Second)
	m.run(c, 3*time.Second)
	wantLease(t, c, time.Minute+4*time.Second)
	if c.Paused() {
		t.Error("grace does not end")
	}
	want := Pauses{Count: 1, Total: 45 * time.Second, Latest: 45 * time.Second}
	if got := c.Pauses(); got != want {
		t.Errorf("pauses %+v, want %+v", got, want)
	}
	if strings.Count(log.String(), "was paused") != 1 {
		t.Errorf("log: %s", log)
	}
}

func TestPauseInTheGraceStartsItAnew(t *testing.T) {
	c, m, _ := testClock(t)
	m.run(c, time.Minute)
	m.pass(10 * time.Second)
	c.tick()
	m.run(c, 2*time.Second)
	m.pass(20 * time.Second) // 3 s of it grace, then a second counts
	c.tick()
	wantLease(t, c, time.Minute+2*time.Second)
	m.run(c, 5*time.Second)
	wantLease(t, c, time.Minute+2*time.Second)
	m.run(c, time.Second)
	wantLease(t, c, time.Minute+3*time.Second)
}

func TestLateTickWithinASecondIsNoPause(t *testing.T) {
	c, m, _ := testClock(t)
	m.pass(MaxGap)
	c.tick()
	m.run(c, time.Second)
	wantLease(t, c, 2*time.Second)
	if c.Pauses().Count != 0 {
		t.Error("counted as a pause")
	}
}

func TestWallClockStepsDoNotMatter(t *testing.T) {
	c, m, _ := testClock(t)
	for _, step := range []time.Duration{time.Hour, -24 * time.Hour} {
		before := c.Now()
		m.wall.Add(step.Milliseconds())
		m.run(c, time.Second)
		now := c.Now()
		if now.Lease-before.Lease != time.Second || now.Wall-before.Wall != (step+time.Second).Milliseconds() {
			t.Errorf("step of %v: from %+v to %+v", step, before, now)
		}
	}
}

func TestLeaseClockNeverRunsBackwards(t *testing.T) {
	c, m, _ := testClock(t)
	random := rand.New(rand.NewPCG(1, 2))
	done := make(chan struct{})
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			var last time.Duration
			for {
				select {
				case <-done:
					return
				default:
				}
				now := c.Now().Lease
				if now < last {
					t.Errorf("lease clock went from %v to %v", last, now)
					return
				}
				last = now
			}
		})
	}
	for range 20_000 {
		d := time.Duration(random.Int64N(int64(400 * time.Millisecond)))
		if random.IntN(50) == 0 {
			d *= 40
		}
		before := c.Now().Lease
		m.pass(d)
		if random.IntN(4) > 0 {
			c.tick()
		}
		now := c.Now().Lease
		if _, mono := m.read(); now < before || now > mono {
			t.Fatalf("after %v of %v the lease clock went from %v to %v", d, mono, before, now)
		}
	}
	close(done)
	readers.Wait()
}

func TestClockRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewClock(DefaultConfig(), slog.New(slog.DiscardHandler))
		time.Sleep(time.Minute) // a slow start
		wantLease(t, c, time.Second)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- c.Run(ctx) }()
		time.Sleep(time.Hour)
		wantLease(t, c, time.Hour+time.Second)
		if c.Pauses().Count != 0 {
			t.Error("the start counts as a pause")
		}
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		time.Sleep(time.Hour)
		wantLease(t, c, time.Hour+2*time.Second)
	})
}

func BenchmarkClockNow(b *testing.B) {
	c := NewClock(DefaultConfig(), slog.New(slog.DiscardHandler))
	b.ReportAllocs()
	for b.Loop() {
		_ = c.Now()
	}
}

func TestAgesIncludePauses(t *testing.T) {
	c, m, _ := testClock(t)
	const s = time.Second
	m.run(c, 10*s)
	m.pass(61 * s)
	if age := c.Age(8 * s); age != 63*s {
		t.Errorf("before the clock has noticed the pause, the age is %v, want 63s", age)
	}
	c.tick()
	m.run(c, c.grace+4*s)
	m.pass(21 * s)
	c.tick()
	m.run(c, c.grace+2*s)
	wantLease(t, c, 18*s) // with pauses at 11 s and 16 s
	for lease, age := range map[time.Duration]time.Duration{18 * s: 0, 16 * s: 2 * s, 12 * s: 26 * s, 11 * s: 27 * s, 8 * s: 90 * s} {
		if c.Age(lease) != age || c.Ago(age) != lease {
			t.Errorf("Age(%v) = %v and Ago(%v) = %v", lease, c.Age(lease), age, c.Ago(age))
		}
	}
	if lease := c.Ago(50 * s); lease != 11*s {
		t.Errorf("a moment during the first pause has the lease time %v, want 11s", lease)
	}
}

func TestWallTimeOfACluster(t *testing.T) {
	c, m, _ := testClock(t)
	m.run(c, time.Second)
	if got := c.Offset(); got != 0 {
		t.Errorf("a standalone server has the offset %v", got)
	}
	agreed := m.wall.Load() - 60_000
	c.SetWall(agreed, 0)
	m.run(c, time.Second)
	m.wall.Add(3_600_000) // a step of the machine's clock
	if got, offset := c.Now().Wall, c.Offset(); got != agreed+1000 || offset != -61*time.Minute {
		t.Errorf("%d ms have passed, and the offset is %v", got-agreed, offset)
	}
}

func TestPauseCountsBeforeItIsNoticed(t *testing.T) {
	c, m, _ := testClock(t)
	m.pass(MaxGap)
	if c.Paused() {
		t.Error("a late tick is a pause")
	}
	m.pass(1)
	if !c.Paused() {
		t.Error("a pause counts only after the next tick")
	}
}
