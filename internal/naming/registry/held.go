package registry

import "slices"

// HeldServices returns the services in which the [Brake] delays the removal of expired instances, sorted. See also
// [Store.Held].
func (s *Store) HeldServices() []ServiceKey {
	var keys []ServiceKey
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.RLock()
		for _, svc := range sh.held {
			if sh.services[svc.key] == svc {
				keys = append(keys, svc.key)
			}
		}
		sh.mu.RUnlock()
	}
	slices.SortFunc(keys, ServiceKey.compare)
	return keys
}
