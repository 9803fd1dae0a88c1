package catalog

import (
	"cmp"
	"container/heap"
	"slices"
)

// keptForever is the number of old versions that an existing key keeps whatever their age, so
// that a quiet configuration can still be rolled back.
const keptForever = 10

// Prune is the command that removes old versions. Fields that are 0 remove nothing.
type Prune struct {
	// At is the wall clock of the leader, in milliseconds.
	At int64 `json:"at,omitempty"`
	// Before is a time in milliseconds. Versions that were stored earlier go, except for the
	// newest 10 of each key. A key that was deleted before it goes entirely.
	Before int64 `json:"before,omitempty"`
	// Versions is the number of old versions that a key keeps.
	Versions int `json:"versions,omitempty"`
	// Bytes limits [Usage.OldBytes]. Beyond it, keys lose their oldest versions until a tenth of
	// the limit is free. [history.compare] has the order.
	Bytes int64 `json:"bytes,omitempty"`
	// FirstOf, if not empty, is the user whose versions go before all others when Bytes is exceeded, the oldest first.
	FirstOf string `json:"firstOf,omitempty"`
	// Format8 selects the name under which members of v1.4 know FirstOf. The effect is the same.
	Format8 bool `json:"-"`
	// Legacy selects the rules of the command "config/prune", which old logs contain.
	// Under them, the largest history goes first, and [Version.At] decides the age.
	Legacy bool `json:"-"`
	// Strict keeps a team's configuration from being taken for Dubbo's because of its group. It is false in
	// the logs of v0.5.0 and earlier.
	Strict bool `json:"-"`
}

// LostRollbacks describes the keys that have lost the version which a rollback would have restored,
// because the history was too large. It leaves out the keys that frameworks write.
type LostRollbacks struct {
	// Count is the number of such keys since the catalog began.
	Count int `json:"count"`
	// Last is the most recent one, and At the time of its loss in milliseconds.
	Last Key   `json:"last"`
	At   int64 `json:"at"`
}

// LostRollbacks returns the losses so far.
func (c *Catalog) LostRollbacks() LostRollbacks {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.lost
}

// NeedsPruning reports whether the command would remove anything.
func (c *Catalog) NeedsPruning(p *Prune) bool {
	c.mu.RLock()
	configs := c.unordered()
	usage := c.usage
	c.mu.RUnlock()
	return p.Bytes > 0 && usage.OldBytes > p.Bytes || slices.ContainsFunc(configs, p.isDue)
}

// isDue reports whether c loses a version because of its age or number.
func (p *Prune) isDue(c *Config) bool {
	return p.expired(c) > 0 && (c.Bases == nil || p.historyOf(c).isPruned())
}

// isGone reports whether c was deleted so long ago that it goes entirely, with its bases.
func (p *Prune) isGone(c *Config) bool { return !c.Exists() && p.isAged(c.Newest()) }

// oldCount returns the number of old versions.
func (c *Config) oldCount() int {
	n := len(c.Versions) - len(c.Gray)
	if c.Current != nil {
		n--
	}
	return n
}

// expired returns how many of the oldest versions of c go because of their age or number, unless a base holds them.
func (p *Prune) expired(c *Config) int {
	old := c.oldCount()
	if old == 0 || p.isGone(c) {
		return old
	}
	aged := 0
	for _, v := range c.Versions {
		if p.isAged(v) && c.isOld(v) {
			aged++
		}
	}
	return max(0, min(aged, old-keptForever), old-cmp.Or(p.Versions, old))
}

// isAged reports whether v was stored before p.Before.
func (p *Prune) isAged(v *Version) bool {
	if p.Legacy {
		return v.At < p.Before
	}
	return v.StoredAt() < p.Before
}

// keepNewest drops old versions beyond the limit, unless that is 0. c is not stored yet.
func (c *Config) keepNewest(limit int) {
	if limit > 0 {
		c.dropOldest(c.oldCount() - limit)
	}
}

// dropOldest drops the n oldest of the old versions, except those that a base holds. c is not stored yet.
func (c *Config) dropOldest(n int) {
	c.drop(func(v *Version) bool {
		if n <= 0 || !c.isOld(v) {
			return false
		}
		n--
		return !c.isHeld(v)
	})
}

func (c *Catalog) prune(p *Prune) Applied {
	c.mu.RLock()
	configs := c.unordered()
	lost := c.lost
	c.mu.RUnlock()

	all := histories{compare: (*history).compare}
	if p.Legacy {
		all.compare = (*history).compareSize
	}
	var total int64
	for _, config := range configs {
		if config.oldCount() > 0 {
			h := p.historyOf(config)
			all.list = append(all.list, h)
			total += h.bytes + h.heldBytes()
		}
	}
	limit := p.Bytes
	target := p.Bytes - p.Bytes/10
	if p.Bytes > 0 && total > limit && p.FirstOf != "" {
		total -= all.dropVersionsOf(p.FirstOf, total-target)
		limit -= p.Bytes / 20 // with less room, a few further versions of that user would cause the next pruning
	}
	if p.Bytes > 0 && total > limit {
		heap.Init(&all)
		for total > target && len(all.list[0].old) > 0 {
			h := all.list[0]
			if h.old[0] == h.previous && !h.byFramework && !p.Legacy {
				lost = LostRollbacks{Count: lost.Count + 1, Last: h.config.Key, At: p.At}
			}
			total -= h.dropOldest()
			heap.Fix(&all, 0)
		}
		all.release(total - target)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	var gone []*Config
	for _, h := range all.list {
		if h.isPruned() {
			c.put(h.pruned())
		}
		if c.slots[h.config.Key] == nil {
			gone = append(gone, h.config)
		}
	}
	c.rememberDeleted(gone)
	c.lost = lost
	c.dropEmptySlots()
	return Applied{}
}

// dropVersionsOf removes the oldest versions of a user until size bytes are free, and returns the bytes that it has freed.
// A deletion stays while an older version does, which a snapshot would otherwise take for the current one.
func (h *histories) dropVersionsOf(user string, size int64) (freed int64) {
	type candidate struct {
		*Version
		in *history
	}
	var candidates []candidate
	for _, in := range h.list {
		isLeading := true
		for _, v := range in.old {
			isLeading = isLeading && v.Author().User == user
			if isLeading || v.Author().User == user && v.Op != Deleted {
				candidates = append(candidates, candidate{v, in})
			}
		}
	}
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.ID, b.ID) })
	for _, c := range candidates {
		if freed >= size {
			break
		}
		c.in.old = slices.DeleteFunc(c.in.old, func(v *Version) bool { return v == c.Version })
		c.in.bytes -= c.oldSize()
		freed += c.oldSize()
	}
	return freed
}

// release gives up bases until size bytes are free, those of the quietest keys first. That is the last resort, because the
// limit protects the memory.
func (h *histories) release(size int64) {
	if size <= 0 {
		return
	}
	slices.SortFunc(h.list, func(a, b *history) int { return cmp.Compare(a.newestID(), b.newestID()) })
	for _, one := range h.list {
		if size > 0 {
			size -= one.heldBytes()
			one.held = nil
		}
	}
}

// history has the old versions that a key keeps, oldest first, and their size.
type history struct {
	config *Config
	old    []*Version
	bytes  int64
	// held has the old versions that stay for a base. They count in neither old nor bytes.
	held []*Version
	// previous is the version that a rollback restores, or nil.
	previous    *Version
	byFramework bool
}

// historyOf returns the old versions of c, without the oldest ones that have expired.
func (p *Prune) historyOf(c *Config) *history {
	old := slices.DeleteFunc(slices.Clone(c.Versions), func(v *Version) bool { return !c.isOld(v) })
	h := &history{config: c, old: old[:0], previous: c.previous(), byFramework: p.isFrameworkData(c)}
	expired, isGone := p.expired(c), p.isGone(c)
	for i, v := range old {
		switch {
		case !isGone && c.isHeld(v):
			h.held = append(h.held, v)
		case i >= expired:
			h.old = append(h.old, v)
			h.bytes += v.oldSize()
		}
	}
	return h
}

func (h *history) heldBytes() (size int64) {
	for _, v := range h.held {
		size += v.oldSize()
	}
	return size
}

// isPruned reports whether h has lost a version.
func (h *history) isPruned() bool { return len(h.old)+len(h.held) < h.config.oldCount() }

// isFrameworkData reports whether the old versions of c go before those of other keys.
func (p *Prune) isFrameworkData(c *Config) bool {
	switch {
	case p.Strict && c.Key.IsRevision(): // Dubbo does not change a revision, so only its expiry makes an old version
		return c.Newest().Author().API == expiryAPI
	case p.Strict && c.Key.Group == "mapping":
		return isJavaName(c.Key.DataID)
	}
	return c.Key.inFrameworkGroup()
}

// pruned returns the configuration without the old versions that h no longer has.
func (h *history) pruned() *Config {
	next := h.config.clone()
	kept := h.old
	next.drop(func(v *Version) bool {
		if len(kept) > 0 && kept[0] == v {
			kept = kept[1:]
			return false
		}
		return next.isOld(v) && !slices.Contains(h.held, v)
	})
	return next
}

// dropOldest removes a version from h, and returns its size.
func (h *history) dropOldest() int64 {
	size := h.old[0].oldSize()
	h.old = h.old[1:]
	h.bytes -= size
	return size
}

// worth says how much the oldest version of a history is needed. The least needed ones go first.
type worth int

const (
	spareOfFramework worth = iota
	spare
	rollbackOfFramework
	rollback      // a rollback restores this version
	nothingToDrop // the history is empty
)

func (h *history) worth() worth {
	switch {
	case len(h.old) == 0:
		return nothingToDrop
	case h.old[0] == h.previous && h.byFramework:
		return rollbackOfFramework
	case h.old[0] == h.previous:
		return rollback
	case h.byFramework:
		return spareOfFramework
	}
	return spare
}

// compare returns a negative number if h loses a version before other does. Spare versions go
// first, from the keys that have the most. Then the versions for rollbacks go, from the keys that
// have been quiet for the longest time. Sizes do not count, so the routine writes of one team
// cannot take the rollback of another team's large configuration.
func (h *history) compare(other *history) int {
	worth := h.worth()
	if n := cmp.Compare(worth, other.worth()); n != 0 || worth == nothingToDrop {
		return n
	}
	if worth == rollback || worth == rollbackOfFramework {
		return cmp.Compare(h.newestID(), other.newestID())
	}
	return cmp.Or(cmp.Compare(len(other.old), len(h.old)), cmp.Compare(h.old[0].ID, other.old[0].ID))
}

func (h *history) newestID() int64 { return h.config.Versions[len(h.config.Versions)-1].ID }

// compareSize is the order of [Prune.Legacy]: the largest history first, and among equal ones the
// oldest.
func (h *history) compareSize(other *history) int {
	if h.bytes != other.bytes || h.bytes == 0 {
		return cmp.Compare(other.bytes, h.bytes)
	}
	return cmp.Compare(h.old[0].ID, other.old[0].ID)
}

// histories is a heap whose first history loses the next version. Histories with versions have a total
// order, so the result does not depend on the order in memory.
type histories struct {
	list    []*history
	compare func(a, b *history) int
}

func (h *histories) Len() int           { return len(h.list) }
func (h *histories) Less(i, j int) bool { return h.compare(h.list[i], h.list[j]) < 0 }
func (h *histories) Swap(i, j int)      { h.list[i], h.list[j] = h.list[j], h.list[i] }
func (h *histories) Push(any)           { panic("catalog: the heap of histories has a fixed size") }
func (h *histories) Pop() any           { panic("catalog: the heap of histories has a fixed size") }
