package reconnect

import (
	"hash/maphash"
	"maps"
	"net/netip"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// QuietTime is how long a return postpones the deadlines of the other connections in its group.
	QuietTime = 10 * time.Second
	// largeGroup is the number of returned instances from which a group puts a noticeable load on the servers.
	largeGroup = 500
)

// group records the returns of clients that were disconnected together: either by any of the servers, or by one proxy
// or mirror. It exists while one of its connections is awaited, and for QuietTime after its latest return.
type group struct {
	seed          maphash.Seed
	returned      map[uint64]time.Time // the latest return of each instance, by its hash
	recent        map[cohort]time.Time // the latest return of each cohort, kept for QuietTime
	begun, latest time.Time
}

// cohort identifies the returns that postpone the same deadlines, so that only the latest of them must be kept. Its
// times are truncated to whole ticks, which keeps the number of cohorts small.
type cohort struct {
	sdk      registry.SDKKind
	cutOff   time.Time // when the connections ended
	previous time.Time // when the same instances had returned before; zero if never
}

// postpones reports whether the returns of a cohort postpone the deadlines of a connection.
//
// Invariant: a return postpones a deadline only if it suggests that the awaited client is still on its way too. That
// takes three conditions:
//
//   - The SDK that returned is at least as quick as the awaited one. A slow SDK that returns after 40 s says nothing
//     about a quick one, which would have been back long ago.
//   - The instance has not returned before during this wait. Otherwise one provider in a crash loop would keep
//     postponing the deadlines of a dead one.
//   - If the awaited instances are unhealthy already, the client that returned was disconnected before they became so.
//     The returns after a later fault therefore do not delay their removal.
func (c cohort) postpones(a *awaited) bool {
	isAsQuick := RedoTime(c.sdk) <= RedoTime(a.SDK)
	isFirstReturn := c.previous.Before(a.At) // a crash loop counts only once
	overlaps := !a.isUnhealthy() || c.cutOff.Before(a.unhealthyAt)
	return isAsQuick && isFirstReturn && overlaps
}

// isServerCause reports whether a wait is due to a server, and not to a proxy or the mirror.
func isServerCause(cause registry.WaitCause) bool {
	return !cause.IsProxy() && cause != registry.WaitMirror
}

// groupKey returns the key of the connection's group, which is the address of its proxy or mirror. All waits that
// servers have caused share the zero address.
func (e *End) groupKey() netip.Addr {
	if isServerCause(e.Cause) {
		return netip.Addr{}
	}
	return e.Via
}

// add records that an instance of an ended connection has returned.
func (g *group) add(now time.Time, ref registry.InstanceRef, e *End) {
	hash := maphash.Comparable(g.seed, ref)
	g.recent[cohort{e.SDK, g.truncateToTick(e.At), g.returned[hash]}] = now
	g.returned[hash] = g.truncateToTick(now)
	g.latest = now
}

// truncateToTick truncates t to a whole number of ticks since the group began. Unlike [time.Time.Truncate], it keeps
// the reading of the monotonic clock.
func (g *group) truncateToTick(t time.Time) time.Time {
	return g.begun.Add(t.Sub(g.begun).Truncate(Tick))
}

// postponement returns for how much longer the returns of a group postpone the deadlines of a connection. g may be nil.
// The caller holds mu.
func (w *Waits) postponement(now time.Time, g *group, a *awaited) time.Duration {
	if g == nil {
		return 0
	}
	var latest time.Time
	for c, at := range g.recent {
		if at.After(latest) && c.postpones(a) {
			latest = at
		}
	}
	return max(min(QuietTime, w.reconnectTime)-w.timeline.elapsed(latest, now, allGaps), 0)
}

// NoteReturn records that a new connection has taken over an instance. former.Client identifies the former connection.
//
// If another member awaits that connection, former must also have its SDK, Cause and At. Such a return counts only if a
// server caused the wait. A takeover from a connection that nobody awaits is ignored.
func (w *Waits) NoteReturn(now time.Time, ref registry.InstanceRef, former End) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if a := w.awaited[former.Client]; a != nil {
		former = a.End
	} else if former.At.IsZero() || !isServerCause(former.Cause) {
		return
	}
	if former.Cause == registry.WaitRedirect {
		w.redirectedAt = now
	}
	g := w.groups[former.groupKey()]
	if g == nil {
		g = &group{seed: maphash.MakeSeed(), begun: now, returned: map[uint64]time.Time{}, recent: map[cohort]time.Time{}}
		w.groups[former.groupKey()] = g
	}
	g.add(now, ref, &former)
}

// IsLargeGroupReturning reports whether many instances of one group have returned, the latest within [QuietTime].
func (w *Waits) IsLargeGroupReturning(now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, g := range w.groups {
		if len(g.returned) >= largeGroup && now.Sub(g.latest) < QuietTime {
			return true
		}
	}
	return false
}

// pruneGroups forgets the groups that have ended, and the returns that are too old to postpone a deadline. The caller
// holds mu.
func (w *Waits) pruneGroups(now time.Time) {
	hasWaits := map[netip.Addr]bool{}
	for _, a := range w.awaited {
		hasWaits[a.groupKey()] = true
	}
	for key, g := range w.groups {
		if !hasWaits[key] && now.Sub(g.latest) >= QuietTime {
			delete(w.groups, key)
		}
		maps.DeleteFunc(g.recent, func(_ cohort, at time.Time) bool {
			return now.Sub(at) > MaxExtension || w.timeline.elapsed(at, now, allGaps) >= QuietTime
		})
	}
}
