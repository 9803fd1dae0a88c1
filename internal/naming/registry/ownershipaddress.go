package registry

import "slices"

// OwnershipsAround returns the owners of all instances at an IP address. It makes one binary search in each service.
//
// A connection among those owners may also register instances at other IP addresses, which shows that it does not stand
// for a single process. For each such connection, the result ends with one of those registrations, if counts returns
// true for any. counts must not use the store.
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
