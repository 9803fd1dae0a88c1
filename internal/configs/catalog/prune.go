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
	// Before is a time in milliseconds. Older versions go, except for the newest 10 of each key.
	// A key that was deleted before it goes entirely.
	Before int64 `json:"before,omitempty"`
	// Versions is the number of old versions that a key keeps.
	Versions int `json:"versions,omitempty"`
	// Bytes limits [Usage.OldBytes]. Beyond it, the keys with the largest history lose their
	// oldest versions until a tenth of the limit is free.
	Bytes int64 `json:"bytes,omitempty"`
}

// NeedsPruning reports whether the command would remove anything.
func (c *Catalog) NeedsPruning(p *Prune) bool {
	c.mu.RLock()
	configs, usage := c.unordered(), c.usage
	c.mu.RUnlock()
	return p.Bytes > 0 && usage.OldBytes > p.Bytes || slices.ContainsFunc(configs, func(c *Config) bool { return p.expired(c) > 0 })
}

// oldCount returns the number of old versions.
func (c *Config) oldCount() int {
	n := len(c.Versions) - len(c.Gray)
	if c.Current != nil {
		n--
	}
	return n
}

// expired returns how many of the oldest versions of c go because of their age or number.
func (p *Prune) expired(c *Config) int {
	old := c.oldCount()
	if old == 0 || !c.Exists() && c.Versions[old-1].At < p.Before {
		return old
	}
	aged := 0
	for _, v := range c.Versions {
		if v.At < p.Before && c.isOld(v) {
			aged++
		}
	}
	return max(0, min(aged, old-keptForever), old-cmp.Or(p.Versions, old))
}

// keepNewest drops old versions beyond the limit, unless that is 0. c is not stored yet.
func (c *Config) keepNewest(limit int) {
	if limit > 0 {
		c.dropOldest(c.oldCount() - limit)
	}
}

// dropOldest drops the n oldest of the old versions. c is not stored yet.
func (c *Config) dropOldest(n int) {
	c.Versions = slices.DeleteFunc(c.Versions, func(v *Version) bool {
		if n <= 0 || !c.isOld(v) {
			return false
		}
		n--
		return true
	})
}

func (c *Catalog) prune(p *Prune) {
	c.mu.RLock()
	configs := c.unordered()
	c.mu.RUnlock()

	var all histories
	var total int64
	for _, config := range configs {
		if config.oldCount() == 0 {
			continue
		}
		h := &history{config: config, old: slices.DeleteFunc(slices.Clone(config.Versions), func(v *Version) bool { return !config.isOld(v) })}
		h.old = h.old[p.expired(config):]
		for _, v := range h.old {
			h.bytes += v.oldSize()
		}
		all, total = append(all, h), total+h.bytes
	}
	if p.Bytes > 0 && total > p.Bytes {
		heap.Init(&all)
		for total > p.Bytes-p.Bytes/10 {
			h := all[0]
			size := h.old[0].oldSize()
			h.old, h.bytes, total = h.old[1:], h.bytes-size, total-size
			heap.Fix(&all, 0)
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	for _, h := range all {
		if n := h.config.oldCount() - len(h.old); n > 0 {
			next := h.config.clone()
			next.dropOldest(n)
			c.put(next)
		}
	}
	c.dropEmptySlots()
}

// history has the old versions that a key keeps, and their size.
type history struct {
	config *Config
	old    []*Version
	bytes  int64
}

// histories is a heap with the largest history first, and among equal ones the oldest. The order
// is total, so the result does not depend on the order in memory.
type histories []*history

func (h histories) Len() int      { return len(h) }
func (h histories) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *histories) Push(any)     { panic("catalog: the heap of histories has a fixed size") }
func (h *histories) Pop() any     { panic("catalog: the heap of histories has a fixed size") }

func (h histories) Less(i, j int) bool {
	if h[i].bytes != h[j].bytes || h[i].bytes == 0 {
		return h[i].bytes > h[j].bytes
	}
	return h[i].old[0].ID < h[j].old[0].ID
}
