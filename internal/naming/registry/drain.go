package registry

import (
	"maps"
	"slices"
)

// Drain is the part of an [Override] that leaves its instance out of look-ups. Its times are wall-clock
// milliseconds. It is immutable.
type Drain struct {
	Since int64 `json:"since"`
	// Until is the time limit; 0 for none.
	Until int64 `json:"until,omitempty"`
	// Author is as in [Origin]; empty if it is unknown.
	Author string `json:"author,omitempty"`
	// Restart is the address of the restart that holds the drain and will end it; empty for other drains.
	Restart string `json:"restart,omitempty"`
}

// Extend returns the drain that results when next is added to d, which may be nil. The later limit applies, so that
// the short drain of a shutdown hook does not end that of an operator. The drain of a restart yields to any other,
// so that a restart ends only a drain that nobody else has asked for.
func (d *Drain) Extend(next *Drain) *Drain {
	if d == nil {
		return next
	}
	lastsLonger := d.Until != 0 && (next.Until == 0 || next.Until > d.Until)
	if d.Restart == "" && (next.Restart != "" || !lastsLonger) {
		return d
	}
	extended := *next
	extended.Since = d.Since
	return &extended
}

// EndDrains is a durable command: it ends the drains and marks that have one of some time limits. A drain
// that was extended after the command was proposed therefore stays.
type EndDrains struct {
	Meta
	// Limits has values of [Drain].Until and [Mark].Until, in ascending order.
	Limits []int64 `json:"limits"`
}

// ends reports whether the command names a time limit. 0 is no limit.
func (c *EndDrains) ends(until int64) bool {
	_, isNamed := slices.BinarySearch(c.Limits, until)
	return isNamed && until != 0
}

func (c *EndDrains) apply(s *Store) (Result, error) {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for _, key := range slices.SortedFunc(maps.Keys(sh.overlays), ServiceKey.compare) {
			c.endIn(s, sh, key)
		}
		sh.mu.Unlock()
	}
	s.setMarks(slices.DeleteFunc(s.Marks(), func(m *Mark) bool { return c.ends(m.Until) }), c.Meta)
	return Result{}, nil
}

// endIn ends the drains of one service. The caller holds the shard's lock.
func (c *EndDrains) endIn(s *Store, sh *shard, key ServiceKey) {
	for _, target := range slices.SortedFunc(maps.Keys(sh.overlays[key]), InstanceKey.compare) {
		next := sh.overlay(key, target).Override
		if next.Drain != nil && c.ends(next.Drain.Until) {
			next.Drain = nil
			s.replaceOverride(sh, key, target, next, c.Meta)
		}
	}
}

// EachOverride calls visit for every override, also of instances that are gone, in no order. visit is called
// with a shard's read lock held: it must not call the store, or keep o.
func (s *Store) EachOverride(visit func(service ServiceKey, target InstanceKey, o *Override)) {
	if s.counts.overridden.Load() == 0 {
		return
	}
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.RLock()
		for service, overlays := range sh.overlays {
			for target, o := range overlays {
				visit(service, target, &o.Override)
			}
		}
		sh.mu.RUnlock()
	}
}
