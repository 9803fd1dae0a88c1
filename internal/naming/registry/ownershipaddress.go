package registry

import "slices"

// OwnershipsAround is [Store.EachOwnership] for the instances at an IP address. If one of their connections also
// registers for other addresses, one such registration that counts accepts comes last. It shows that the connection is no process.
// OwnershipsAround makes one binary search in each service. counts must not use the store.
func (s *Store) OwnershipsAround(ip string, counts func(ServiceKey, *Instance) bool) (list []Ownership) {
	ip = CanonicalIP(ip)
	connections := map[*client]bool{}
	s.eachService(func(svc *service) {
		from, _ := svc.index(InstanceKey{IP: ip, Port: -1})
		for _, r := range svc.records[from:] {
			if r.address() != ip {
				break
			}
			list = append(list, s.describe(r, &r.top))
			for _, h := range r.below() {
				list = append(list, s.describe(r, &h))
			}
			r.eachClient(func(c *client) { connections[c] = true })
		}
	})
	for c := range connections {
		c.mu.Lock()
		records := slices.Collect(c.records.all())
		c.mu.Unlock()
		before := len(list)
		s.eachRecord(records, func(_ *shard, r *record) {
			h := r.ownershipOf(Owner{Kind: OwnerConnection, Client: c.id})
			if h != nil && len(list) == before && r.address() != ip && counts(r.svc.key, r.inst) {
				list = append(list, s.describe(r, h))
			}
		})
	}
	return list
}
