package registry

import (
	"iter"
	"maps"
	"slices"
	"time"
)

const (
	// TombstoneTTL is how long after a change its tombstone makes the log ignore older changes.
	TombstoneTTL = 60 * time.Second
	// longTombstoneTTL is how long a tombstone is kept that must outlast a partition. That of an expired registration
	// tells a member that was cut off whether the heartbeats that it has received belong to the latest registration.
	// That of an instance with further owners ends the client's former connection; see [Committed.removeDeregistered].
	longTombstoneTTL = time.Hour
	// sweepInterval is the time between two deletions of what has run out.
	sweepInterval = 10 * time.Second
	// maxTombstones limits the tombstones of the connections of one instance. It is far above what
	// programs that restart in a loop leave, and only keeps the search short.
	maxTombstones = 256
)

// tombstone keeps the time of a client's last request when its registration has ended.
type tombstone struct {
	changed      Tick // when the client last registered or deregistered
	longTTLStart Tick // when longTombstoneTTL began; 0 if TombstoneTTL applies
	// client and scope are zero for an HTTP client.
	client ClientID
	scope  Farewell
}

func (t tombstone) isUnexpired(now Tick) bool {
	if t.longTTLStart != 0 {
		return t.longTTLStart.Age(now) <= longTombstoneTTL
	}
	return now == 0 || t.changed.Age(now) <= TombstoneTTL
}

// tombstonesOf yields the tombstones of an instance that have not run out, oldest first.
func (c *Committed) tombstonesOf(ref InstanceRef) iter.Seq[tombstone] {
	return func(yield func(tombstone) bool) {
		for _, t := range c.tombstones[ref] {
			if t.isUnexpired(TickOf(c.now)) && !yield(t) {
				return
			}
		}
	}
}

// addTombstone adds a tombstone. It replaces that of the same owner and entries.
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

// dropTombstones removes some tombstones of an instance.
func (c *Committed) dropTombstones(ref InstanceRef, drop func(tombstone) bool) {
	list := slices.DeleteFunc(c.tombstones[ref], drop)
	if len(list) == 0 {
		delete(c.tombstones, ref)
		return
	}
	c.tombstones[ref] = list
}

// LastChange returns when an HTTP client last registered or deregistered an instance; 0 if that is not known.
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

// isChangedAfter reports whether an HTTP client has changed its registration after a request.
func (c *Committed) isChangedAfter(ref InstanceRef, requested Tick) bool {
	now := TickOf(c.now)
	last := c.LastChange(ref)
	hasEnded := c.ownership(ref.httpRegistration()) == nil
	if hasEnded && last.Age(now) > TombstoneTTL {
		return false
	}
	return last.isLater(requested, now)
}

// sweep frees the memory of what no command reads any more. When it does so has no effect on the state.
func (c *Committed) sweep() {
	if c.now-c.sweptAt < sweepInterval.Milliseconds() {
		return
	}
	c.sweptAt = c.now
	for ref := range c.tombstones {
		c.dropTombstones(ref, func(t tombstone) bool { return !t.isUnexpired(TickOf(c.now)) })
	}
	maps.DeleteFunc(c.overrideChanged, func(ref InstanceRef, _ Tick) bool { return !c.HasOverride(ref) })
	for i := range c.store.shards { // only expiry and heartbeats read these fields
		sh := &c.store.shards[i]
		sh.emptied = nil
		sh.deregistered = recent[struct{}]{}
		sh.expired = recent[unsentFields]{}
	}
}
