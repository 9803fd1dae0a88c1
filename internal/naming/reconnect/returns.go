package reconnect

import (
	"hash/maphash"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// returns counts the instances that return. An instance that keeps returning counts once, so that a crash loop does
// not pass for a fleet on its way back. The zero value is ready for use.
type returns struct {
	mu    sync.Mutex // locked after the registry's locks, and after [Clock.mu]
	count int        // since the last call of take
	seed  maphash.Seed
	// recent has the hashes of the instances that have returned since agedAt, and older those of the calmTime before.
	recent, older map[uint64]bool
	agedAt        time.Time
}

// hash is called with mu held.
func (r *returns) hash(ref registry.InstanceRef) uint64 {
	if r.recent == nil {
		r.seed = maphash.MakeSeed()
		r.recent = map[uint64]bool{}
	}
	return maphash.Comparable(r.seed, ref)
}

// take returns the number of returns since its last call.
func (r *returns) take(now time.Time) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.recent != nil && now.Sub(r.agedAt) >= calmTime {
		r.older = r.recent
		r.recent = map[uint64]bool{}
		r.agedAt = now
	}
	count := r.count
	r.count = 0
	return count
}

// NoteReturn records that a client has registered an instance again with a new connection.
func (c *Clock) NoteReturn(ref registry.InstanceRef) {
	r := &c.returns
	r.mu.Lock()
	defer r.mu.Unlock()
	hash := r.hash(ref)
	if !r.recent[hash] && !r.older[hash] {
		r.count++
	}
	r.recent[hash] = true
}

// NoteWait records that an instance is awaited. If a server has cut its client off, the next return counts again.
func (c *Clock) NoteWait(ref registry.InstanceRef, cause registry.WaitCause) {
	if cause.IsProxy() || cause == registry.WaitAfterFault || cause == registry.WaitMirror {
		return
	}
	r := &c.returns
	r.mu.Lock()
	defer r.mu.Unlock()
	hash := r.hash(ref)
	delete(r.recent, hash)
	delete(r.older, hash)
}
