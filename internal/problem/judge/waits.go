package judge

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Invariant: a single wait is evidence of nothing. An awaited instance opens no problem, ends none, and proves no
// version. If its wait expires, it counts as lost since the wait began.
//
// A return proves little, because a restart by a supervisor looks the same. So repeated waits behind a proxy count as a
// loss, except for those after which a listener has shown that the process only reconnected. For example, the providers
// behind a NAT address crash together every minute, and are restarted at once. Their first two waits look like
// reconnections, but they count as lost as soon as the third begins.

const (
	// loopTime is how long a wait counts toward a crash loop.
	loopTime = 10 * minute
	// loopWaits is the number of waits behind an untrusted proxy or NAT that indicates a crash loop. trustedLoopWaits
	// applies behind a trusted proxy. It is higher because such a proxy may restart often, and there is a limit at all
	// because the crash of most of its clients looks like its restart. Waits that a server has caused never count.
	loopWaits        = 3
	trustedLoopWaits = 10
)

// waitLog records the recent waits of a registered instance.
type waitLog struct {
	// Since is the beginning of the present wait. It is 0 unless all registrations of the instance are awaited.
	Since int64 `json:"since,omitempty"`
	// IsLoss is true if the present wait counts as a loss.
	IsLoss bool `json:"loss,omitempty"`
	// ReturnedAt is when the last wait ended with a return, or 0.
	ReturnedAt int64 `json:"returned,omitempty"`
	// Counted lists the latest waits that a proxy has caused, oldest first.
	Counted []countedWait `json:"counted,omitempty"`

	// awaited has the awaited registrations. [Judge.Sync] restores it.
	awaited map[registration]*registry.Wait
}

// countedWait is a wait that counts toward a crash loop.
type countedWait struct {
	Since int64 `json:"since"`
	// IsGuess is true if the proxy is not a trusted one, so that a crash looks the same; see
	// [registry.WaitCause.IsGuess].
	IsGuess bool `json:"guess,omitempty"`
	// HasResumed is true if a listener has shown that the process only reconnected.
	HasResumed bool `json:"resumed,omitempty"`
}

// waits returns the recent waits of an instance, or nil.
func (i *instance) waits() *waitLog {
	if i.registrations == 0 && !i.Up { // the log at its address is that of its successor
		return nil
	}
	return i.app.Waits[i.address()]
}

// isAwaited reports whether an instance counts as available, but all its registrations are awaited, so that it may be
// dead.
func (i *instance) isAwaited() bool {
	log := i.waits()
	return i.Up && log != nil && log.Since != 0
}

// isRunning reports whether an instance is known to be available.
func (i *instance) isRunning() bool { return i.Up && !i.isAwaited() }

// isAvailableAfter reports whether a registration counts as available after a change. inst is the instance that has it
// so far, or nil.
//
// An awaited registration that has become unhealthy still counts as available until its removal, because a server may
// be to blame for the delay. Behind a proxy, it does not. A registration in a crash loop is unavailable during the
// whole wait.
func isAvailableAfter(c *Change, inst *instance, wasAvailable bool) bool {
	if c.Wait == nil || inst == nil {
		return c.Instance.IsAvailable()
	}
	if log := inst.waits(); log != nil && log.IsLoss {
		return false
	}
	return c.Instance.IsAvailable() || wasAvailable && c.Wait.OutlastsHealth() && c.Instance.IsInTraffic()
}

// noteWait records whether a registration of an instance is awaited. w is nil if it is not, or if it was removed.
func (j *Judge) noteWait(r registration, inst *instance, w *registry.Wait, at int64) {
	a := inst.app
	log := a.Waits[r.address]
	switch {
	case inst.registrations == 0:
		delete(a.Waits, r.address)
		return
	case w != nil:
		log = a.waitLogAt(r.address)
		log.awaited[r] = w
	case log == nil:
		return
	default:
		delete(log.awaited, r)
	}
	switch isAwaited := len(log.awaited) == int(inst.registrations); {
	case isAwaited && log.Since == 0:
		j.beginWait(inst, log, at)
	case !isAwaited && log.Since != 0:
		log.Since = 0
		log.IsLoss = false
		log.ReturnedAt = at
	}
	if len(log.awaited) == 0 {
		log.awaited = nil // frees its memory
	}
}

// waitLogAt returns the log for an address. It creates the log and its map of registrations if necessary.
func (a *app) waitLogAt(at address) *waitLog {
	if a.Waits == nil {
		a.Waits = map[address]*waitLog{}
	}
	log := a.Waits[at]
	if log == nil {
		log = &waitLog{}
		a.Waits[at] = log
	}
	if log.awaited == nil {
		log.awaited = map[registration]*registry.Wait{}
	}
	return log
}

// beginWait records that all registrations of an instance are awaited. In a crash loop, the instance is lost at once.
func (j *Judge) beginWait(inst *instance, log *waitLog, at int64) {
	var latest registry.Wait
	for _, w := range log.awaited {
		if w.Since >= latest.Since {
			latest = *w
		}
	}
	log.Since = min(max(latest.Since, log.ReturnedAt, inst.Started), at)
	if !inst.Up || !latest.Cause.IsProxy() {
		return
	}
	log.count(countedWait{Since: log.Since, IsGuess: latest.Cause.IsGuess()})
	if !log.isLoop() {
		return
	}
	log.IsLoss = true
	for r := range log.awaited {
		if _, isAvailable := r.instance(); isAvailable {
			r.cluster.available.remove(inst)
			r.cluster.unavailable.add(inst)
			j.removeAvailable(r, inst, Departure{How: Disconnected, At: log.Since, IP: inst.IP, Port: inst.Port, Cluster: r.cluster.Name, IsLoop: true})
		}
	}
}

// count adds a wait, and drops the waits that no longer count.
func (log *waitLog) count(next countedWait) {
	log.Counted = slices.DeleteFunc(log.Counted, func(w countedWait) bool { return w.HasResumed || next.Since-w.Since > loopTime })
	log.Counted = append(log.Counted[max(len(log.Counted)+1-trustedLoopWaits, 0):], next)
}

func (log *waitLog) isLoop() bool {
	guesses := 0
	for _, w := range log.Counted {
		if w.IsGuess {
			guesses++
		}
	}
	return guesses >= loopWaits || len(log.Counted) >= trustedLoopWaits
}

// isLooping reports whether an instance of the application counts as lost only because its connections keep ending.
// Callers still get such an instance.
func (a *app) isLooping() bool {
	for _, log := range a.Waits {
		if log.IsLoss {
			return true
		}
	}
	return false
}

// noteResume records that a listener has reconnected at a time, so that the wait before it was no crash. log may be nil.
func (log *waitLog) noteResume(at int64) {
	if log == nil || len(log.Counted) == 0 {
		return
	}
	if last := &log.Counted[len(log.Counted)-1]; last.Since <= at+clockSlack && at-last.Since <= resumeWindow {
		last.HasResumed = true
	}
}

// hasUnexplained reports whether a counted wait has begun at or after since, and no listener has shown it to be a mere
// reconnection.
func (log *waitLog) hasUnexplained(since int64) bool {
	return slices.ContainsFunc(log.Counted, func(w countedWait) bool { return !w.HasResumed && w.Since >= since })
}

// secondUntrustedWait returns the start of the second wait between from and to that neither a trusted proxy nor a
// reconnected listener explains. It returns 0 if there is none.
func (log *waitLog) secondUntrustedWait(from, to int64) int64 {
	hasFirst := false
	for _, w := range log.Counted {
		if !w.IsGuess || w.HasResumed || w.Since < from || w.Since > to {
			continue
		}
		if hasFirst {
			return w.Since
		}
		hasFirst = true
	}
	return 0
}

// sweepWaits forgets the waits that no longer count.
func (j *Judge) sweepWaits(a *app) {
	maps.DeleteFunc(a.Waits, func(_ address, log *waitLog) bool { return len(log.awaited) == 0 && j.Now-log.ReturnedAt > loopTime })
	if len(a.Waits) == 0 {
		a.Waits = nil
	}
}

// MarshalText lets an address be a key in the saved state.
func (a address) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%d %s", a.port, a.ip), nil }

// UnmarshalText is the inverse of [address.MarshalText].
func (a *address) UnmarshalText(text []byte) error {
	digits, ip, _ := strings.Cut(string(text), " ")
	port, err := strconv.ParseInt(digits, 10, 32)
	*a = address{ip, int32(port)}
	return err
}
