package registry

import "time"

// recent maps instances to values that expire. The shard's lock guards it.
type recent[V any] struct {
	entries map[InstanceRef]recentEntry[V]
	order   []recentInsertion // oldest first
}

type recentEntry[V any] struct {
	at    time.Duration // on the lease clock
	value V
}

type recentInsertion struct {
	id InstanceRef
	at time.Duration
}

// maxRecent is the maximum number of entries per shard. Beyond it, the oldest are removed.
const maxRecent = 1 << 12

// add stores a value for id, which must not be made of request memory.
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

// get returns what was added within memory before now.
func (r *recent[V]) get(id InstanceRef, now, memory time.Duration) (value V, ok bool) {
	if len(r.entries) == 0 {
		return value, false
	}
	e, ok := r.entries[id]
	return e.value, ok && now-e.at < memory
}

// prune forgets what was added before now-memory.
func (r *recent[V]) prune(now, memory time.Duration) {
	for len(r.order) > 0 && now-r.order[0].at >= memory {
		r.removeOldest()
	}
	if len(r.order) == 0 {
		r.entries, r.order = nil, nil // they may have been large
	}
}

func (r *recent[V]) removeOldest() {
	oldest := r.order[0]
	r.order[0] = recentInsertion{} // lets its strings go
	r.order = r.order[1:]
	if r.entries[oldest.id].at == oldest.at { // else it was added again
		delete(r.entries, oldest.id)
	}
}
