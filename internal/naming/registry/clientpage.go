package registry

import (
	"cmp"
	"maps"
	"slices"
)

// ClientPage is a page of the instances that a connection registered.
type ClientPage struct {
	Total      int      // on all pages
	Namespaces []string // of the instances on all pages, sorted
	Instances  []Registered
}

// Registered is an instance in a [ClientPage].
type Registered struct {
	Service  ServiceKey
	Instance InstanceKey
}

// Registrants returns the open connections that registered an instance in a service, in no
// order. An empty field of the service matches all. It scans the services if a group or a
// name is given, and never all instances.
func (s *Store) Registrants(in ServiceKey) []ClientID {
	if in.Group == "" && in.Name == "" {
		return s.registrantsOf(in.Namespace)
	}
	return s.RegistrantsWhere(func(k ServiceKey) bool {
		return (in.Namespace == "" || in.Namespace == k.Namespace) && (in.Group == "" || in.Group == k.Group) && (in.Name == "" || in.Name == k.Name)
	})
}

// RegistrantsWhere is [Store.Registrants] for the services that match accepts. It scans their
// instances. match must not use the store.
func (s *Store) RegistrantsWhere(match func(ServiceKey) bool) []ClientID {
	found := map[ClientID]bool{}
	s.eachService(func(svc *service) {
		if !match(svc.key) {
			return
		}
		for _, r := range svc.records {
			r.eachClient(func(c *client) { found[c.id] = true })
		}
	})
	return slices.Collect(maps.Keys(found))
}

// registrantsOf returns the connections with an instance in a namespace; empty means all.
func (s *Store) registrantsOf(namespace string) []ClientID {
	s.clients.mu.RLock()
	clients := slices.Collect(maps.Values(s.clients.byID))
	s.clients.mu.RUnlock()
	var ids []ClientID
	for _, c := range clients {
		c.mu.Lock()
		if namespace == "" && c.records.len() > 0 || slices.Contains(c.namespaces(), namespace) {
			ids = append(ids, c.id)
		}
		c.mu.Unlock()
	}
	return ids
}

// eachClient calls f for every connection that owns the instance.
func (r *record) eachClient(f func(*client)) {
	if r.top.client != nil {
		f(r.top.client)
	}
	for _, h := range r.below() {
		if h.client != nil {
			f(h.client)
		}
	}
}

// unfilled is a page that still needs instances.
type unfilled struct {
	*ClientPage
	skip, missing int
}

// ClientPages returns a page of the instances of each connection: at most limit of them from
// offset on, sorted by service. The page of an unknown connection is empty. Small
// connections are read directly. For large ones, sorting would take longer than a walk through all
// services in their order, which ends when their pages are full.
func (s *Store) ClientPages(ids []ClientID, offset, limit int) []ClientPage {
	pages := make([]ClientPage, len(ids))
	open := make(map[*client]*unfilled, len(ids))
	var namespaces []string
	for n, id := range ids {
		c := s.clients.get(id)
		if c == nil {
			continue
		}
		p := &pages[n]
		c.mu.Lock()
		p.Total = c.records.len()
		p.Namespaces = c.namespaces()
		c.mu.Unlock()
		missing := min(limit, p.Total-offset)
		if missing <= 0 {
			continue
		}
		p.Instances = make([]Registered, 0, missing)
		if p.Total <= smallClient {
			all := s.sortedInstances(c)
			all = all[min(offset, len(all)):]
			p.Instances = append(p.Instances, all[:min(missing, len(all))]...)
			continue
		}
		open[c] = &unfilled{p, offset, missing}
		namespaces = append(namespaces, p.Namespaces...)
	}
	slices.Sort(namespaces)
	for _, namespace := range slices.Compact(namespaces) {
		next := s.names.after(namespace, nil)
		for len(next) > 0 && len(open) > 0 {
			for _, svc := range next {
				s.fill(open, svc)
			}
			next = s.names.after(namespace, next[len(next)-1])
		}
	}
	return pages
}

// smallClient is the most instances of a connection that [Store.ClientPages] sorts.
const smallClient = 64

// sortedInstances returns the instances of a connection, sorted by service and address.
func (s *Store) sortedInstances(c *client) []Registered {
	c.mu.Lock()
	records := slices.Collect(c.records.all())
	c.mu.Unlock()
	list := make([]Registered, len(records))
	for i, r := range records {
		sh := s.shard(r.svc.key)
		sh.mu.RLock()
		list[i] = Registered{r.svc.key, r.key()}
		sh.mu.RUnlock()
	}
	slices.SortFunc(list, func(a, b Registered) int { return cmp.Or(a.Service.compare(b.Service), a.Instance.compare(b.Instance)) })
	return list
}

// fill adds the instances of a service to the pages of their connections, and removes full
// pages from open.
func (s *Store) fill(open map[*client]*unfilled, svc *service) {
	sh := s.shard(svc.key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	for _, r := range svc.records {
		r.eachClient(func(c *client) {
			p := open[c]
			switch {
			case p == nil:
			case p.skip > 0:
				p.skip--
			default:
				p.Instances = append(p.Instances, Registered{svc.key, r.key()})
				p.missing--
				if p.missing == 0 {
					delete(open, c)
				}
			}
		})
	}
}
