package registry

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// DrainTimer decides when drains and marks reach their time limits. A limit is a wall time, so it survives a
// restart. But a wall clock that jumps ahead must not send calls to a machine under repair. So the timer
// also waits, on the lease clock, for the time that was left when it first saw the limit.
//
// The zero value is ready for use. It is not safe for concurrent use.
type DrainTimer struct {
	waitEnds map[int64]time.Duration // for each limit, on the lease clock
}

// Overdue returns an [EndDrains] if a time limit in the store has passed on both clocks, and otherwise nothing.
// Call it regularly, also on members that do not lead, because a wait begins with the first call that sees its limit.
func (t *DrainTimer) Overdue(s *Store, now command.Instant) []Command {
	waitEnds := map[int64]time.Duration{}
	var passed []int64
	for until, since := range s.timeLimits() {
		waitEnd, isKnown := t.waitEnds[until]
		if !isKnown {
			left := until - max(now.Wall, since) // a clock that is behind must not lengthen the wait
			waitEnd = now.Lease + time.Duration(left)*time.Millisecond
		}
		waitEnds[until] = waitEnd
		if until <= now.Wall && waitEnd <= now.Lease {
			passed = append(passed, until)
		}
	}
	t.waitEnds = waitEnds
	if len(passed) == 0 {
		return nil
	}
	slices.Sort(passed)
	cause := command.Cause{Kind: command.CauseExpiry}.Because(phrase.New("drain-over", "the time limit of the drain has passed", "摘流的时限已到"))
	return []Command{&EndDrains{Meta: Meta{At: now, Cause: cause}, Limits: passed}}
}

// timeLimits maps each time limit to the latest beginning of a drain or mark that has it.
func (s *Store) timeLimits() map[int64]int64 {
	limits := map[int64]int64{}
	add := func(since, until int64) {
		if until != 0 {
			limits[until] = max(limits[until], since)
		}
	}
	for _, m := range s.marks.Load().all() {
		add(m.Since, m.Until)
	}
	s.EachOverride(func(_ ServiceKey, _ InstanceKey, o *Override) {
		for d := o.Drain; d != nil; d = d.Plain {
			add(d.Since, d.Until)
		}
	})
	return limits
}
