package naming

import (
	"hash/maphash"
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// recentLookups remembers when services were last looked up, in fixed memory and without locks. Each
// service has a pair of slots, which it shares with others; the older slot is reused. A slot has 32
// bits of the service's hash, and the time in seconds.
type recentLookups struct {
	seed  maphash.Seed
	pairs [1 << 14][2]atomic.Uint64
}

func newRecentLookups() *recentLookups { return &recentLookups{seed: maphash.MakeSeed()} }

const lookupTimeBits = 1<<32 - 1

// slot returns the slot that has the service, or else the one to reuse, and the service's mark.
func (r *recentLookups) slot(key registry.ServiceKey) (slot *atomic.Uint64, mark uint64) {
	hash := maphash.String(r.seed, key.Name) + 3*maphash.String(r.seed, key.Group) + 5*maphash.String(r.seed, key.Namespace)
	mark = hash &^ lookupTimeBits
	pair := &r.pairs[hash%uint64(len(r.pairs))]
	first, second := pair[0].Load(), pair[1].Load()
	switch {
	case first&^lookupTimeBits == mark:
		return &pair[0], mark
	case second&^lookupTimeBits == mark, second&lookupTimeBits < first&lookupTimeBits:
		return &pair[1], mark
	}
	return &pair[0], mark
}

// NoteLookup records that an application has asked for the instances of a service without
// subscribing. app is the name of the application, or empty. It keeps no memory of its arguments.
func (c *Core) NoteLookup(key registry.ServiceKey, app string) {
	if app == problem.ToolApp {
		return
	}
	slot, mark := c.lookups.slot(key)
	entry := mark | uint64(c.clock.Now().Wall/1000)&lookupTimeBits //nolint:gosec // the time is positive
	if slot.Load() != entry {
		slot.Store(entry)
	}
}

// LastLookup returns when a service was last looked up on this server, in milliseconds rounded down
// to a second. It returns false if the service was not, or if many other services were since.
func (c *Core) LastLookup(key registry.ServiceKey) (at int64, ok bool) {
	slot, mark := c.lookups.slot(key)
	entry := slot.Load()
	if entry&^lookupTimeBits != mark {
		return 0, false
	}
	return int64(entry&lookupTimeBits) * 1000, true
}
