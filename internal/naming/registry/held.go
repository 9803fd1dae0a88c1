package registry

import "slices"

// HeldServices returns the services whose expiry the brake holds, sorted; see [Store.Held].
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
