package reconnect

import (
	"slices"
	"sync"
	"time"
)

const (
	// Tick is how often [Clock.Advance] must be called.
	Tick = time.Second
	// stallDelay is the wait of calls from which clients may give up their connections. Their calls time out after 3 s.
	stallDelay = 2 * time.Second
	// stallMemory is how much later they may do so.
	stallMemory = 20 * time.Second
	// busyDelay is the wait of calls from which a return takes long, because it consists of dozens of calls in a row.
	busyDelay = 200 * time.Millisecond
	// returnMemory is how long after the return of a client others may still be on their way.
	returnMemory = 5 * time.Second
	// A wave consists of ticks in which at least crowd instances return, with less than waveMemory between them. SDKs
	// need less than longWave, so a longer wave is limited by the servers, even if none of them notices a delay.
	crowd      = 50
	waveMemory = 10 * time.Second
	longWave   = 6 * time.Second
	// MaxOverload limits the time that an overload adds to the waits. It ends with calmTime without overload.
	MaxOverload = 5 * time.Minute
	calmTime    = time.Minute
	// unsettledFor is how long after the loss of a server new connections are unsettled; see [End.Unsettled].
	unsettledFor = time.Minute
	// maxGaps limits the gaps that a clock remembers.
	maxGaps = 256
)

// Load is the state of the servers that clients return to.
type Load struct {
	// IsBusy is true if one is short of processor time.
	IsBusy bool
	// IsStalled is true if one keeps its clients waiting for that reason.
	IsStalled bool
}

// Clock measures how long the server has waited for a client. It leaves out the gaps in which clients cannot return: a
// pause of the server, an overload, and the time without a quorum. No fault starts a wait again.
//
// The zero value is ready for use, and counts all time until the first call of Advance. A Clock is safe for concurrent use.
type Clock struct {
	returns returns

	mu          sync.Mutex
	advancedAt  time.Time
	gaps        []gap // oldest first
	cluster     Load
	lacksQuorum bool
	stalledAt   time.Time // when calls last waited for stallDelay
	lostAt      time.Time // see NoteLoss
	returnedAt  time.Time
	// waveFrom and waveTo are the first and the latest tick of the last wave.
	waveFrom, waveTo time.Time
	// overloadedAt is the latest time of an overload, and spent how long overloads have lasted since the last calm.
	overloadedAt time.Time
	spent        time.Duration
}

// gap is a time that does not count.
type gap struct {
	from, to time.Time
	cause    gapCause
}

type gapCause uint8

const (
	noGap      gapCause = iota
	ownStall            // this server was paused, or kept calls waiting
	overload            // clients returned slowly, here or at another member
	lostQuorum          // this member had no leader, or no working majority
)

// Advance judges the time since its last call. delay is how long calls wait for this server, and isBusy whether it is
// short of processor time.
func (c *Clock) Advance(delay time.Duration, isBusy bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	from := c.advancedAt
	c.advancedAt = now
	if from.IsZero() {
		return
	}
	if delay >= stallDelay {
		c.stalledAt = now
	}
	if paused := now.Sub(from) - delay - 2*Tick; paused > 0 {
		c.addGap(gap{from, from.Add(paused), ownStall})
		from = from.Add(paused)
	}
	if c.countReturns(now) { // the whole wave has been an overload
		from = c.waveFrom.Add(-Tick)
		if len(c.gaps) > 0 && c.gaps[len(c.gaps)-1].to.After(from) {
			from = c.gaps[len(c.gaps)-1].to
		}
	}
	cause := c.overloadAt(now, isBusy || delay >= busyDelay)
	switch {
	case cause != noGap:
		c.overloadedAt = now
		c.spent += now.Sub(from)
	case now.Sub(c.overloadedAt) >= calmTime:
		c.spent = 0
	}
	if c.spent > MaxOverload {
		cause = noGap
	}
	if cause == noGap && c.lacksQuorum {
		cause = lostQuorum
	}
	if cause != noGap {
		c.addGap(gap{from, now, cause})
	}
}

// countReturns notes the returns of the tick that ends now, and reports whether they have made a wave long. The caller holds mu.
func (c *Clock) countReturns(now time.Time) bool {
	count := c.returns.take(now)
	if count > 0 {
		c.returnedAt = now
	}
	if count < crowd {
		return false
	}
	wasLong := c.isInLongWave(now)
	if now.Sub(c.waveTo) >= waveMemory {
		c.waveFrom = now
	}
	c.waveTo = now
	return !wasLong && c.isInLongWave(now)
}

func (c *Clock) isInLongWave(now time.Time) bool {
	return now.Sub(c.waveTo) < waveMemory && c.waveTo.Sub(c.waveFrom) >= longWave
}

// IsInWave reports whether many clients are returning, to any member.
func (c *Clock) IsInWave() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.waveTo) < waveMemory
}

// overloadAt returns the kind of the present overload. Busy servers alone are none: they must keep calls waiting, or
// clients must still be returning. The caller holds mu.
func (c *Clock) overloadAt(now time.Time, isBusy bool) gapCause {
	areReturning := now.Sub(c.returnedAt) < returnMemory
	switch {
	case now.Sub(c.stalledAt) < stallMemory:
		return ownStall
	case c.cluster.IsStalled, c.isInLongWave(now), areReturning && (isBusy || c.cluster.IsBusy):
		return overload
	}
	return noGap
}

func (c *Clock) addGap(g gap) {
	last := len(c.gaps) - 1
	if last >= 0 && c.gaps[last].cause == g.cause && c.gaps[last].to.Equal(g.from) {
		c.gaps[last].to = g.to
		return
	}
	if len(c.gaps) == maxGaps {
		c.gaps = slices.Delete(c.gaps, 0, 1)
	}
	c.gaps = append(c.gaps, g)
}

// Waited returns how much of the time since a moment a client has had to return.
func (c *Clock) Waited(since time.Time) time.Duration {
	return c.without(since, func(gapCause) bool { return true })
}

// WaitedHere is [Clock.Waited] for an answer on an open connection, which only this server can delay.
func (c *Clock) WaitedHere(since time.Time) time.Duration {
	return c.without(since, func(cause gapCause) bool { return cause == ownStall })
}

func (c *Clock) without(since time.Time, isLeftOut func(gapCause) bool) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	waited := time.Since(since)
	if !c.advancedAt.IsZero() { // the time that Advance has yet to judge may be a gap
		waited = min(waited, c.advancedAt.Add(Tick).Sub(since))
	}
	if isLeftOut(overload) && time.Since(c.waveTo) < returnMemory && !c.isInLongWave(time.Now()) { // and so may a wave that has just begun
		waited = min(waited, c.waveFrom.Sub(since))
	}
	for _, g := range slices.Backward(c.gaps) {
		if !g.to.After(since) {
			break
		}
		if isLeftOut(g.cause) {
			waited -= min(g.to.Sub(g.from), g.to.Sub(since))
		}
	}
	return max(waited, 0)
}

// IsStalled reports whether this server has lately kept calls waiting for so long that clients give up their connections.
// delay is how long calls wait now.
func (c *Clock) IsStalled(delay time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return delay >= stallDelay || time.Since(c.stalledAt) < stallMemory
}

// IsOverloaded reports whether the waits stand still because of an overload.
func (c *Clock) IsOverloaded() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.overloadedAt.IsZero() && c.overloadedAt.Equal(c.advancedAt) && c.spent <= MaxOverload
}

// AreHeartbeatsLate reports whether heartbeats may be waiting at a server that is stalled. It is limited by [MaxOverload].
func (c *Clock) AreHeartbeatsLate() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	isStalled := time.Since(c.stalledAt) < stallMemory || c.cluster.IsStalled
	return isStalled && c.spent <= MaxOverload
}

// NoteCluster records the state of the cluster, as far as this member knows it.
func (c *Clock) NoteCluster(load Load, hasQuorum bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cluster = load
	c.lacksQuorum = !hasQuorum
}

// ConfirmQuorum records that the cluster has had a quorum since a moment, although this member may have been cut off from it.
func (c *Clock) ConfirmQuorum(since time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for n := range c.gaps {
		if g := &c.gaps[n]; g.cause == lostQuorum && g.to.After(since) {
			g.to = since
		}
	}
	c.gaps = slices.DeleteFunc(c.gaps, func(g gap) bool { return !g.to.After(g.from) })
}

// NoteLoss records that clients are losing another member.
func (c *Clock) NoteLoss() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lostAt = time.Now()
}

// IsUnsettled reports whether the client of a connection may have closed it because of the loss of a member. That holds
// for the connections that are new. The Python SDK also closes an old one if it had left another open at the lost member,
// and so may an SDK that is not known.
func (c *Clock) IsUnsettled(sdk string, age time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	sinceLoss := time.Since(c.lostAt)
	return age < unsettledFor && sinceLoss < unsettledFor || RedoTime(sdk) == slowRedo && sinceLoss < StoppedAfter
}
