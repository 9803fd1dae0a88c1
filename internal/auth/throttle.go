package auth

import (
	"maps"
	"net/netip"
	"sync"
	"time"
)

// The limits of failed logins. Each may be used up at once, and comes back evenly within
// throttleWindow. The count of a user is separate for each address, so that guesses from elsewhere
// do not lock the user out. A new password resets it.
const (
	throttleWindow = time.Minute
	userFailures   = 10 // for one user from one address
	addrFailures   = 60 // from one address
	// reserveFailures are further failures for a user who has logged in from the address before.
	// So the user's clients keep working beside a few mistakes behind the same NAT, but a
	// guesser there meets a limit, too.
	reserveFailures = 60
)

// throttle counts failed logins. It has entries only for the passwords that were compared in the
// last two windows. The zero value is ready to use.
type throttle struct {
	mu    sync.Mutex
	swept time.Time
	// clearAt is when all failures of a limit will have been forgiven.
	clearAt map[limit]time.Time
}

// limit is a number of failures in a window, for a user at an address, or for the whole address if
// user is empty.
type limit struct {
	failures   int
	user       string
	generation uint64 // of the user's password; 0 for an unknown user
	addr       netip.Prefix
}

// cost is the time in which one failure is forgiven.
func (l limit) cost() time.Duration { return throttleWindow / time.Duration(l.failures) }

// attempt is a login of a user from an address.
type attempt struct {
	user User
	addr netip.Prefix
	// familiar is true if the current password of the user has worked from addr.
	familiar bool
}

// HostPrefix returns the addresses that count as one client. A host usually has all addresses of
// an IPv6 /64.
func HostPrefix(addr netip.Addr) netip.Prefix {
	addr = addr.Unmap().WithZone("")
	bits := addr.BitLen()
	if addr.Is6() {
		bits = 64
	}
	prefix, _ := addr.Prefix(bits) // the zero Prefix for an unknown address
	return prefix
}

func (a attempt) limits() []limit {
	return []limit{{userFailures, a.user.Name, a.user.Generation, a.addr}, {failures: addrFailures, addr: a.addr}}
}

func (a attempt) reserve() limit {
	return limit{reserveFailures, a.user.Name, a.user.Generation, a.addr}
}

// wait returns how long a login with a password that is known to be correct must wait; 0 if it is
// allowed now.
func (t *throttle) wait(a attempt, now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	wait := t.waitFor(now, a.limits()...)
	if wait > 0 && a.familiar {
		return min(wait, t.waitFor(now, a.reserve()))
	}
	return wait
}

// take counts a login as failed before its password is compared, so that concurrent guesses cannot
// exceed the limit. It returns 0 if the password may be compared, and otherwise how long to wait.
func (t *throttle) take(a attempt, now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sweep(now)
	wait := t.waitFor(now, a.limits()...)
	switch {
	case wait == 0:
		t.add(1, now, a.limits()...)
	case a.familiar && t.waitFor(now, a.reserve()) == 0:
		// The correct password would have passed, so this refusal tells a guesser something.
		t.add(1, now, a.reserve())
	}
	return wait
}

// refund undoes [throttle.take] for a login that has not failed.
func (t *throttle) refund(a attempt, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.add(-1, now, a.limits()...)
}

// waitFor returns how long it takes until each of the limits allows one more failure. The caller
// holds mu.
func (t *throttle) waitFor(now time.Time, limits ...limit) (wait time.Duration) {
	for _, l := range limits {
		if at, ok := t.clearAt[l]; ok {
			wait = max(wait, at.Sub(now)+l.cost()-throttleWindow)
		}
	}
	return wait
}

// add counts n failures. The caller holds mu.
func (t *throttle) add(n int, now time.Time, limits ...limit) {
	for _, l := range limits {
		if at := now.Add(max(t.clearAt[l].Sub(now), 0) + time.Duration(n)*l.cost()); at.After(now) {
			t.clearAt[l] = at
		} else {
			delete(t.clearAt, l)
		}
	}
}

// sweep removes the limits without failures, once in a window. The caller holds mu.
func (t *throttle) sweep(now time.Time) {
	switch age := now.Sub(t.swept); {
	case t.clearAt == nil, age < 0: // the clock was set back
		t.clearAt = make(map[limit]time.Time)
		t.swept = now
	case age >= throttleWindow:
		maps.DeleteFunc(t.clearAt, func(_ limit, at time.Time) bool { return !at.After(now) })
		t.swept = now
	}
}
