package registry

import (
	"slices"
	"strings"
	"sync"
)

// directory lists the services of each namespace, sorted by grouped name, so that lists
// and pages are stable without sorting. Its lock may be taken with a shard's lock held.
// It reads only the key and the grouped name of a service, which never change, and whether
// the service is used.
type directory struct {
	mu     sync.RWMutex
	spaces map[string]*serviceList
}

func (d *directory) add(svc *service) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.spaces == nil {
		d.spaces = map[string]*serviceList{}
	}
	list := d.spaces[svc.key.Namespace]
	if list == nil {
		list = &serviceList{}
		d.spaces[svc.key.Namespace] = list
	}
	list.add(svc)
}

func (d *directory) remove(svc *service) {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := d.spaces[svc.key.Namespace]
	list.remove(svc)
	if list.size == 0 {
		delete(d.spaces, svc.key.Namespace)
	}
}

// after returns the next few services of a namespace that are sorted after svc, or the first
// ones if svc is nil. It returns none at the end. svc may have been removed meanwhile.
func (d *directory) after(namespace string, svc *service) []*service {
	d.mu.RLock()
	defer d.mu.RUnlock()
	list := d.spaces[namespace]
	if list == nil {
		return nil
	}
	chunk := 0
	at := 0
	if svc != nil {
		var found bool
		chunk, at, found = list.find(svc.grouped, svc.key.Group)
		if found {
			at++
		}
	}
	for ; chunk < len(list.chunks); chunk, at = chunk+1, 0 {
		if at < len(list.chunks[chunk]) {
			return slices.Clone(list.chunks[chunk][at:])
		}
	}
	return nil
}

// Services returns a page of the services of a namespace, sorted by grouped name: at most
// limit of them from offset on. A negative limit means all; an empty group means all
// groups. total is the number on all pages.
func (s *Store) Services(namespace, group string, offset, limit int) (page []ServiceKey, total int) {
	s.names.mu.RLock()
	defer s.names.mu.RUnlock()
	list := s.names.spaces[namespace]
	if list == nil {
		return nil, 0
	}
	from, to := 0, list.size
	if group != "" {
		// All that begins with group@@ sorts before group@A, as A follows @.
		from, to = list.rank(group+"@@"), list.rank(group+"@A")
	}
	total = to - from
	from = min(from+max(offset, 0), to)
	if limit >= 0 && limit < to-from {
		to = from + limit
	}
	return list.slice(from, to), total
}

// UsedServices is like [Store.Services] for all groups, but returns only services with
// instances. It visits every service of the namespace.
func (s *Store) UsedServices(namespace string, offset, limit int) (page []ServiceKey, total int) {
	s.names.mu.RLock()
	defer s.names.mu.RUnlock()
	list := s.names.spaces[namespace]
	if list == nil {
		return nil, 0
	}
	if limit < 0 || limit > list.size {
		limit = list.size
	}
	page = make([]ServiceKey, 0, limit)
	for _, chunk := range list.chunks {
		for _, svc := range chunk {
			if !svc.used.Load() {
				continue
			}
			if total >= offset && len(page) < limit {
				page = append(page, svc.key)
			}
			total++
		}
	}
	return page, total
}

// ServiceNamespaces returns the IDs of the namespaces that have services, sorted.
func (s *Store) ServiceNamespaces() []string {
	s.names.mu.RLock()
	defer s.names.mu.RUnlock()
	ids := make([]string, 0, len(s.names.spaces))
	for id := range s.names.spaces {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// listChunk is the largest size of a chunk. It bounds how many entries one insertion
// moves.
const listChunk = 512

// serviceList is a sorted list in chunks of at most listChunk services.
type serviceList struct {
	chunks [][]*service
	size   int
}

// compareName orders by grouped name. Two services may have the same grouped name, as
// a@@b@@c with the groups a and a@@b; then the group decides.
func (svc *service) compareName(grouped, group string) int {
	if c := strings.Compare(svc.grouped, grouped); c != 0 {
		return c
	}
	return strings.Compare(svc.key.Group, group)
}

// find returns the position of a name, or where it would be inserted.
func (l *serviceList) find(grouped, group string) (chunk, at int, found bool) {
	compare := func(svc *service, grouped string) int { return svc.compareName(grouped, group) }
	chunk, _ = slices.BinarySearchFunc(l.chunks, grouped, func(c []*service, grouped string) int {
		return compare(c[len(c)-1], grouped)
	})
	if chunk == len(l.chunks) {
		return chunk, 0, false
	}
	at, found = slices.BinarySearchFunc(l.chunks[chunk], grouped, compare)
	return chunk, at, found
}

func (l *serviceList) add(svc *service) {
	c, at, found := l.find(svc.grouped, svc.key.Group)
	if found {
		return
	}
	l.size++
	if c == len(l.chunks) {
		if c == 0 {
			l.chunks = [][]*service{{svc}}
			return
		}
		c--
		at = len(l.chunks[c])
	}
	chunk := slices.Insert(l.chunks[c], at, svc)
	l.chunks[c] = chunk
	if len(chunk) > listChunk {
		half := len(chunk) / 2
		l.chunks[c] = slices.Clone(chunk[:half])
		l.chunks = slices.Insert(l.chunks, c+1, slices.Clone(chunk[half:]))
	}
}

func (l *serviceList) remove(svc *service) {
	c, at, found := l.find(svc.grouped, svc.key.Group)
	if !found {
		return
	}
	l.size--
	l.chunks[c] = slices.Delete(l.chunks[c], at, at+1)
	if len(l.chunks[c]) == 0 {
		l.chunks = slices.Delete(l.chunks, c, c+1)
	}
}

// rank returns how many names sort before a grouped name.
func (l *serviceList) rank(grouped string) int {
	c, at, _ := l.find(grouped, "")
	for _, chunk := range l.chunks[:c] {
		at += len(chunk)
	}
	return at
}

// slice returns the keys of the services with ranks from from to to-1.
func (l *serviceList) slice(from, to int) []ServiceKey {
	keys := make([]ServiceKey, 0, max(to-from, 0))
	for _, chunk := range l.chunks {
		if from < len(chunk) && to > 0 {
			for _, svc := range chunk[max(from, 0):min(to, len(chunk))] {
				keys = append(keys, svc.key)
			}
		}
		from -= len(chunk)
		to -= len(chunk)
		if to <= 0 {
			break
		}
	}
	return keys
}
