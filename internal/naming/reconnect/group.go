package reconnect

import (
	"hash/maphash"
	"maps"
	"net/netip"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// QuietTime is how long no client of a group must have returned before a deadline falls due.
	QuietTime = 10 * time.Second
	// largeGroup is the number of returned instances from which a group is a load for the servers.
	largeGroup = 500
)

// group records the returns of the clients that servers have cut off, or one proxy. It lasts while it has waits or returns.
type group struct {
	seed          maphash.Seed
	returned      map[uint64]time.Time // the latest return of each instance, by its hash
	recent        map[cohort]time.Time // the latest return of each cohort, for QuietTime
	begun, latest time.Time
}

// cohort stands for the returns that hold the same deadlines. Its times are in whole ticks, so there are few cohorts.
type cohort struct {
	sdk      registry.SDKKind
	cutOff   time.Time
	previous time.Time // when the instances had last returned; zero if never
}

// postpones reports whether the returns of a cohort postpone the deadlines of a connection. They do so only if they
// suggest that its client is still on its way too. For example, a slow SDK that returns after 40 s says nothing about
// a quick one, which would have been back long ago.
func (c cohort) postpones(a *awaited) bool {
	isAsQuick := RedoTime(c.sdk) <= RedoTime(a.SDK)
	isFirstReturn := c.previous.Before(a.At) // so a crash loop counts once
	overlaps := !a.isUnhealthy() || c.cutOff.Before(a.unhealthyAt)
	return isAsQuick && isFirstReturn && overlaps
}

// isServerCause reports whether a server has caused a wait.
func isServerCause(cause registry.WaitCause) bool {
	return !cause.IsProxy() && cause != registry.WaitMirror
}

// groupKey returns the address of the proxy or the mirror. All waits that servers have caused share the zero address.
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

// truncateToTick rounds a time. Unlike [time.Time.Truncate], it keeps the reading of the monotonic clock.
func (g *group) truncateToTick(t time.Time) time.Time {
	return g.begun.Add(t.Sub(g.begun).Truncate(Tick))
}

// postponement returns for how much longer the returns of a group postpone the deadlines of a connection. The caller holds mu.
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

// NoteReturn records that another connection has taken an instance over. former has the client of the former connection.
// If another member awaits that client, former also has its SDK, and the cause and the beginning of its wait.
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

// IsLargeGroupReturning reports whether many clients are returning.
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

// pruneGroups forgets the groups that have ended, and the returns that hold no deadline. The caller holds mu.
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
