package registry

import (
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Drain is the part of an [Override] that leaves its instance out of look-ups. Its times are wall-clock
// milliseconds. It is immutable.
//
// An instance can have a plain drain and the drain of a restart at the same time. Each has its own time limit, and ends
// without the other.
type Drain struct {
	Since int64 `json:"since"`
	// Until is the time limit; 0 for none.
	Until int64 `json:"until,omitempty"`
	// Author is as in [Origin]; empty if it is unknown.
	Author string `json:"author,omitempty"`
	// Restart is the restart that holds the drain and will end it. It is zero for a plain drain.
	Restart Restart `json:"heldBy,omitzero"`
	// Plain is the plain drain that the instance has in addition to this drain of a restart, or nil.
	Plain *Drain `json:"plain,omitempty"`
}

// Restart identifies one run of a program that restarts a process.
type Restart struct {
	ID string `json:"id"`
	// Address is the machine or process, as in [MarkKey.Address].
	Address string `json:"address"`
}

// RestartID returns the ID of the restart that holds d. It is empty if d is nil or a plain drain.
func (d *Drain) RestartID() string {
	if d == nil {
		return ""
	}
	return d.Restart.ID
}

// RestartInProgress returns the refusal of a restart that finds the drain of another one.
func RestartInProgress(held *Drain) error {
	return command.Refusal(command.RestartInProgress, "", "", phrase.New("restart-in-progress",
		"another restart of %{address}s is in progress, started by %{author}s; try again when it has finished",
		"{author} 发起的另一次重启正在处理 {address}，请等它结束后再试。", held.Restart.Address, held.Author))
}

// Extend returns the drain that results when next is added to d, which may be nil. Of two plain drains, the later limit
// applies, so that a shutdown hook does not shorten an operator's drain. The drain of a restart replaces that of
// an earlier restart.
func (d *Drain) Extend(next *Drain) *Drain {
	if d == nil {
		return next
	}
	added := *next
	added.Since = d.Since
	plain := d
	if d.RestartID() != "" {
		plain = d.Plain
	}
	switch {
	case next.RestartID() != "":
		return added.withPlain(plain)
	case plain != nil && !next.outlasts(plain):
		return d
	case d.RestartID() != "":
		return d.withPlain(&added)
	default:
		return &added
	}
}

func (d *Drain) outlasts(other *Drain) bool {
	return other.Until != 0 && (d.Until == 0 || d.Until > other.Until)
}

func (d *Drain) withPlain(plain *Drain) *Drain {
	both := *d
	both.Plain = plain
	return &both
}

// LatestLimit returns the time at which both d and d.Plain have expired; 0 for never.
func (d *Drain) LatestLimit() int64 {
	if d.Plain != nil && d.Plain.outlasts(d) {
		return d.Plain.Until
	}
	return d.Until
}

// EndDrains is a durable command: it ends the drains and marks whose time limit is in Limits. A drain that was extended
// after the command was proposed has another limit, and therefore stays.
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
		for _, key := range slices.SortedFunc(maps.Keys(sh.overrides), ServiceKey.compare) {
			c.endIn(s, sh, key)
		}
		sh.mu.Unlock()
	}
	s.setMarks(slices.DeleteFunc(s.Marks(), func(m *Mark) bool { return c.ends(m.Until) }), c.Meta)
	return Result{}, nil
}

// endIn ends the drains of one service. The caller holds the shard's lock.
func (c *EndDrains) endIn(s *Store, sh *shard, key ServiceKey) {
	for _, target := range slices.SortedFunc(maps.Keys(sh.overrides[key]), InstanceKey.compare) {
		next := sh.override(key, target).Override
		if rest := c.remainder(next.Drain); rest != next.Drain {
			next.Drain = rest
			s.replaceOverride(sh, key, target, next, c.Meta)
		}
	}
}

// remainder returns what the command leaves of a drain. That is d itself if nothing ends.
func (c *EndDrains) remainder(d *Drain) *Drain {
	switch {
	case d == nil:
		return nil
	case c.ends(d.Until):
		return c.remainder(d.Plain)
	case d.Plain != nil && c.ends(d.Plain.Until):
		return d.withPlain(nil)
	default:
		return d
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
		for service, overrides := range sh.overrides {
			for target, o := range overrides {
				visit(service, target, &o.Override)
			}
		}
		sh.mu.RUnlock()
	}
}
