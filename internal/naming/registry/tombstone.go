package registry

import (
	"iter"
	"maps"
	"slices"
	"time"
)

const (
	// TombstoneTTL is how long a tombstone makes the log ignore older requests. It counts from the time of the request
	// that left the tombstone.
	TombstoneTTL = 60 * time.Second
	// longTombstoneTTL is the lifetime of a tombstone that must outlast a partition. There are two such cases:
	//
	//   - The lease of an HTTP client has expired. The tombstone tells a member that was cut off whether the heartbeats
	//     that it has received belong to the latest registration.
	//   - A connection has deregistered an instance that has other owners. The tombstone removes the registration of
	//     the client's former connection once that is detached; see [Committed.removeDeregistered].
	longTombstoneTTL = time.Hour
	// sweepInterval is the least time between two runs of [Committed.sweep].
	sweepInterval = 10 * time.Second
	// maxTombstones limits the tombstones that connections leave for one instance. Beyond it, the oldest is dropped. It
	// only keeps the search short, and is far above what a program in a crash loop leaves.
	maxTombstones = 256
)

// tombstone keeps the time of a client's last request after its registration was removed, so that an older request that
// arrives late cannot bring the registration back. laterwins.go has an example.
type tombstone struct {
	changed      Tick // when the client last registered or deregistered
	longTTLStart Tick // when longTombstoneTTL began; 0 if TombstoneTTL applies
	// client and scope are zero for an HTTP client.
	client ClientID
	scope  Farewell
}

// isUnexpired reports whether the tombstone still counts at now, which is 0 if the log has no time yet.
func (t tombstone) isUnexpired(now Tick) bool {
	if t.longTTLStart != 0 {
		return t.longTTLStart.Age(now) <= longTombstoneTTL
	}
	return now == 0 || t.changed.Age(now) <= TombstoneTTL
}

// tombstonesOf yields the unexpired tombstones of an instance, in the order in which they were added.
func (c *Committed) tombstonesOf(ref InstanceRef) iter.Seq[tombstone] {
	return func(yield func(tombstone) bool) {
		for _, t := range c.tombstones[ref] {
			if t.isUnexpired(TickOf(c.now)) && !yield(t) {
				return
			}
		}
	}
}

// addTombstone adds a tombstone. It replaces an earlier one with the same owner and the same entries.
func (c *Committed) addTombstone(ref InstanceRef, added tombstone) {
	list := slices.DeleteFunc(c.tombstones[ref], func(t tombstone) bool {
		return !t.isUnexpired(TickOf(c.now)) || t.client == added.client && slices.Equal(t.scope.Entries, added.scope.Entries)
	})
	if len(list) > maxTombstones {
		oldest := slices.IndexFunc(list, func(t tombstone) bool { return t.client != "" })
		list = slices.Delete(list, oldest, oldest+1)
	}
	c.tombstones[ref] = append(list, added)
}

// dropTombstones removes the tombstones of an instance for which drop returns true.
func (c *Committed) dropTombstones(ref InstanceRef, drop func(tombstone) bool) {
	list := slices.DeleteFunc(c.tombstones[ref], drop)
	if len(list) == 0 {
		delete(c.tombstones, ref)
		return
	}
	c.tombstones[ref] = list
}

// LastChange returns when an HTTP client last registered or deregistered an instance, or 0 if that is not known.
func (c *Committed) LastChange(ref InstanceRef) Tick {
	if h := c.ownership(ref.httpRegistration()); h != nil {
		return h.changed
	}
	for t := range c.tombstonesOf(ref) {
		if t.client == "" {
			return t.changed
		}
	}
	return 0
}

// isChangedAfter reports whether an HTTP client has registered or deregistered an instance after the given time. A
// tombstone counts only for [TombstoneTTL] here, even if it is kept for longer.
func (c *Committed) isChangedAfter(ref InstanceRef, requested Tick) bool {
	now := TickOf(c.now)
	last := c.LastChange(ref)
	hasEnded := c.ownership(ref.httpRegistration()) == nil
	if hasEnded && last.Age(now) > TombstoneTTL {
		return false
	}
	return last.isLater(requested, now)
}

// sweep frees expired tombstones and other data that no command reads any more. Members sweep at different log entries,
// for example after one has loaded a snapshot, so the time of a sweep must have no effect on the state.
func (c *Committed) sweep() {
	if c.now-c.sweptAt < sweepInterval.Milliseconds() {
		return
	}
	c.sweptAt = c.now
	for ref := range c.tombstones {
		c.dropTombstones(ref, func(t tombstone) bool { return !t.isUnexpired(TickOf(c.now)) })
	}
	maps.DeleteFunc(c.overrideChanged, func(ref InstanceRef, _ Tick) bool { return !c.HasOverride(ref) })
	for i := range c.store.shards { // only expiry and heartbeats read these fields, and this store has neither
		sh := &c.store.shards[i]
		sh.emptied = nil
		sh.deregistered = recent[struct{}]{}
		sh.expired = recent[unsentFields]{}
	}
}
