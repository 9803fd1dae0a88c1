package push

import "time"

// While a fleet starts, most changes add an instance to a list that already has some. Subscribers
// can work without it for a moment, so a busy server holds such changes and pushes several at once.

const (
	// holdFactor is the ratio of the longest hold to [Config.MaxWindow], and maxHold its upper limit.
	holdFactor = 6
	maxHold    = 3 * time.Second
	// growthMemory is how long after a push of additions a service counts as growing.
	growthMemory = 10 * time.Second
	// removalMemory is how long after a removal additions are not held, because they may replace it.
	removalMemory = time.Minute
)

// growth has the recent changes of a service.
type growth struct {
	added   time.Time // of the last push, if it had only additions
	removed time.Time // of the last removal
}

// notePush records a push to all subscribers.
func (g *growth) notePush(j *job, now time.Time) {
	g.added = time.Time{}
	if j.additions {
		g.added = now
	}
}

// isGrowing reports whether the service has lately gained instances, and lost none.
func (g *growth) isGrowing(now time.Time) bool {
	return now.Sub(g.added) < growthMemory && now.Sub(g.removed) >= removalMemory
}

// load decides how long additions are held. It is a leaky bucket: each push of any service adds
// [costFactor] times its cost to a backlog that time reduces. So nothing is held for long unless all
// pushes together take more than a tenth of a core.
type load struct {
	longest   time.Duration // limits the backlog
	busyUntil time.Time     // when the backlog will be 0
	holdsEnd  time.Time
}

func newLoad(cfg Config) load { return load{longest: min(holdFactor*cfg.MaxWindow, maxHold)} }

// add counts a push that has ended now.
func (l *load) add(cost time.Duration, now time.Time) {
	backlog := max(l.busyUntil.Sub(now), 0) + costFactor*cost
	l.busyUntil = now.Add(min(backlog, l.longest))
}

// holdEnd returns when a hold that begins now ends; it is not after now if the server is idle. The
// holds of all services end together, so that a client gets their lists in one batch.
func (l *load) holdEnd(now time.Time) time.Time {
	if !l.holdsEnd.After(now) {
		l.holdsEnd = l.busyUntil
	}
	return l.holdsEnd
}

// holdAddition delays the push of a service whose first pending change is an addition, if the
// service is growing and the server is busy. The caller holds p.mu.
func (p *Pusher) holdAddition(s *service) {
	now := time.Now()
	if !s.growth.isGrowing(now) {
		return
	}
	end := p.load.holdEnd(now)
	if end.After(now) {
		s.hold = &alarm{at: end, service: s}
		p.setAlarm(s.hold)
	}
}
