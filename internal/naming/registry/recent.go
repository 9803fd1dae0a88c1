package registry

import "time"

// recent is a bounded cache with one expiring value for each instance. The caller passes the time to live as memory.
// The shard's lock guards it.
type recent[V any] struct {
	entries map[InstanceRef]recentEntry[V]
	order   []recentInsertion // oldest first
}

type recentEntry[V any] struct {
	at    time.Duration // on the lease clock
	value V
}

// recentInsertion records one call of [recent.add]. It is stale if the instance was added again later.
type recentInsertion struct {
	id InstanceRef
	at time.Duration
}

// maxRecent is the capacity of a [recent]. When it is full, each addition evicts the oldest.
const maxRecent = 1 << 12

// add stores a value for id. id must not be request memory.
func (r *recent[V]) add(id InstanceRef, now time.Duration, value V) {
	if r.entries == nil {
		r.entries = map[InstanceRef]recentEntry[V]{}
	}
	if len(r.order) >= maxRecent {
		r.removeOldest()
	}
	r.entries[id] = recentEntry[V]{now, value}
	r.order = append(r.order, recentInsertion{id, now})
}

// get returns the value for id. ok is true only if the value was added less than memory ago.
func (r *recent[V]) get(id InstanceRef, now, memory time.Duration) (value V, ok bool) {
	if len(r.entries) == 0 {
		return value, false
	}
	e, ok := r.entries[id]
	return e.value, ok && now-e.at < memory
}

// prune deletes the values that were added at least memory ago.
func (r *recent[V]) prune(now, memory time.Duration) {
	for len(r.order) > 0 && now-r.order[0].at >= memory {
		r.removeOldest()
	}
	if len(r.order) == 0 {
		r.entries, r.order = nil, nil // frees their memory, which may be large
	}
}

func (r *recent[V]) removeOldest() {
	oldest := r.order[0]
	r.order[0] = recentInsertion{} // lets the garbage collector free its strings
	r.order = r.order[1:]
	if r.entries[oldest.id].at == oldest.at { // otherwise a later insertion has replaced the value
		delete(r.entries, oldest.id)
	}
}
