package registry

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"
	"time"
)

func marshal(t testing.TB, v any) string {
	data, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// reporter contains the methods that testing.TB and rapid.T have in common.
type reporter interface {
	Helper()
	Errorf(format string, args ...any)
}

// checkStore checks the invariants of a store. The store must not change meanwhile.
func checkStore(t reporter, s *Store) {
	t.Helper()
	var counted Counts
	held := map[*client]int{}
	for i := range s.shards {
		sh := &s.shards[i]
		checkWheel(t, s, sh)
		for key, svc := range sh.services {
			counted.Services++
			checkService(t, s, sh, key, svc)
			for _, r := range svc.records {
				if r.inst.Ephemeral {
					counted.Ephemeral++
				} else {
					counted.Persistent++
				}
				if r.inst.Healthy {
					counted.Healthy++
				}
				for _, h := range append([]ownership{r.top}, r.below()...) {
					if h.client == nil {
						continue
					}
					held[h.client]++
					if h.client.closed {
						t.Errorf("%s: %v belongs to the closed connection %s", key, r.key(), h.client.id)
					}
					if place := int(h.place); place == 0 || place > len(h.client.records.places) || h.client.records.places[place-1] != r {
						t.Errorf("%s: the connection %s does not know that it holds %v", key, h.client.id, r.key())
					}
				}
			}
		}
		for key, overs := range sh.overrides {
			counted.Overridden++
			if len(overs) == 0 {
				t.Errorf("%s: an empty list of overrides", key)
			}
		}
		for key, subs := range sh.subs {
			counted.Subscribers += int64(len(subs))
			if len(subs) == 0 {
				t.Errorf("%s: an empty list of subscribers", key)
			}
		}
	}
	if got := s.Counts(); got != counted {
		t.Errorf("counts %+v, recounted %+v", got, counted)
	}
	for _, c := range s.clients.byID {
		if c.records.len() != held[c] {
			t.Errorf("connection %s records %d instances but owns %d", c.id, c.records.len(), held[c])
		}
		namespaces := map[string]bool{}
		for r := range c.records.all() {
			namespaces[r.svc.key.Namespace] = true
		}
		if got, want := c.namespaces(), slices.Sorted(maps.Keys(namespaces)); !slices.Equal(got, want) {
			t.Errorf("connection %s: has the namespaces %v, want %v", c.id, got, want)
		}
	}
	checkClientPages(t, s)
	checkDirectory(t, s)
}

// checkClientPages compares the pages of all connections with their instances.
func checkClientPages(t reporter, s *Store) {
	t.Helper()
	ids := slices.Sorted(maps.Keys(s.clients.byID))
	const offset, limit = 1, 3
	var registrants []ClientID
	for n, page := range s.ClientPages(ids, offset, limit) {
		held := s.ClientInstances(ids[n])
		var all []Registered
		for _, service := range slices.SortedFunc(maps.Keys(held), ServiceKey.compare) {
			for _, instance := range held[service] {
				all = append(all, Registered{service, instance})
			}
		}
		if len(all) > 0 {
			registrants = append(registrants, ids[n])
		}
		want := all[min(offset, len(all)):min(offset+limit, len(all))]
		if page.Total != len(all) || !slices.Equal(page.Instances, want) {
			t.Errorf("connection %s: got %+v, want %d instances and of them %v", ids[n], page, len(all), want)
		}
		for _, r := range all {
			if !slices.Contains(page.Namespaces, r.Service.Namespace) || !slices.Contains(s.Registrants(r.Service), ids[n]) {
				t.Errorf("connection %s: is not found by %v", ids[n], r.Service)
			}
		}
	}
	if got := s.Registrants(ServiceKey{}); !slices.Equal(slices.Sorted(slices.Values(got)), registrants) {
		t.Errorf("connections with instances: got %v, want %v", got, registrants)
	}
}

// checkService checks the invariants of one service.
func checkService(t reporter, s *Store, sh *shard, key ServiceKey, svc *service) {
	t.Helper()
	if svc.key != key || svc.grouped != key.Grouped() || s.shard(key) != sh {
		t.Errorf("%s: is stored under another key", key)
	}
	beating := int32(0)
	for _, r := range svc.records {
		if r.ownershipOfKind(OwnerHTTP) != nil {
			beating++
		}
	}
	if svc.used.Load() != (len(svc.records) > 0) {
		t.Errorf("%s: has %d instances, which used does not say", key, len(svc.records))
	}
	if svc.beating != beating {
		t.Errorf("%s: counts %d instances with an HTTP owner, recounted %d", key, svc.beating, beating)
	}
	if !slices.IsSortedFunc(svc.clusters, func(a, b *Cluster) int { return compareCluster(a, b.Name) }) {
		t.Errorf("%s: clusters are not sorted", key)
	}
	for n, r := range svc.records {
		if n > 0 && svc.records[n-1].compare(r.key()) >= 0 {
			t.Errorf("%s: %v is out of order or duplicated", key, r.key())
		}
		if r.svc != svc || r.key() != r.inst.Key().identity() {
			t.Errorf("%s: %v is stored under the key %v", key, r.inst.Key(), r.key())
		}
		if findCluster(svc.clusters, r.inst.Cluster) == nil {
			t.Errorf("%s: %v is in no cluster", key, r.key())
		}
		if r.inst.Ephemeral != (r.top.kind.ephemeral() || r.inst.HasSeveralEntries()) || r.inst.Healthy != r.healthy() {
			t.Errorf("%s: %v does not match its owners", key, r.key())
		}
		if o := sh.override(key, r.key()); o != nil && o.goneAt != present {
			t.Errorf("%s: the override of %v is marked as without instance", key, r.key())
		}
	}
	if v := s.View(key); v.Revision != svc.revision || len(v.Instances) != len(svc.records) {
		t.Errorf("%s: the view does not match the service", key)
	} else {
		for n, r := range svc.records {
			if v.Instances[n] != r.inst || v.Find(r.inst.Key()) != r.inst {
				t.Errorf("%s: %v has a wrong position in the view", key, r.key())
			}
			if at := r.key(); !slices.Equal(s.InstancesAt(key, at.IP, at.Port), v.At(at.IP, at.Port)) {
				t.Errorf("%s: looking up the address of %v does not return the instance of the view", key, at)
			}
		}
	}
}

// checkWheel checks the linked lists of a timer wheel, and that it contains every record
// that can expire, in a slot no later than its time.
func checkWheel(t reporter, s *Store, sh *shard) {
	t.Helper()
	w := &sh.wheel
	ticks := map[*record]int64{}
	for tick := w.at; tick < w.at+wheelSlots; tick++ {
		slot := tick % wheelSlots
		for at := &w.slots[slot]; *at != nil; at = &(*at).timer.next {
			r := *at
			ticks[r] = tick
			if r.timer.prev != at {
				t.Errorf("slot %d: the links of %v are broken", slot, r.key())
			}
			if sh.services[r.svc.key] != r.svc || r.svc.find(r.key()) != r {
				t.Errorf("slot %d: %v was removed from the service", slot, r.key())
			}
		}
	}
	for key, svc := range sh.services {
		for _, r := range svc.records {
			due, waits := s.due(r)
			if waits && svc.brake != nil {
				due = max(due, svc.brake.until)
				if r.ownershipOfKind(OwnerHTTP).healthy {
					timeout, _ := r.inst.Lease()
					due = min(due, time.Duration(r.lastBeat.Load())+timeout)
				}
			}
			if waits && (r.timer.prev == nil || ticks[r] > max(int64(due/wheelTick), w.at)) {
				t.Errorf("%s: %v is due at %v and waits for tick %d", key, r.key(), due, ticks[r])
			}
		}
	}
}

// checkDirectory compares the directory with the stored services.
func checkDirectory(t reporter, s *Store) {
	t.Helper()
	listed := 0
	for _, ns := range s.ServiceNamespaces() {
		keys, total := s.Services(ns, "", 0, -1)
		listed += total
		if total == 0 || len(keys) != total || !slices.IsSortedFunc(keys, ServiceKey.compare) {
			t.Errorf("namespace %s: %d of %d services, sorted %v", ns, len(keys), total, slices.IsSortedFunc(keys, ServiceKey.compare))
		}
		var used []ServiceKey
		for _, key := range keys {
			if v := s.View(key); v == nil {
				t.Errorf("%s is listed but does not exist", key)
			} else if len(v.Instances) > 0 {
				used = append(used, key)
			}
		}
		page, total := s.UsedServices(ns, 1, 2)
		if want := used[min(1, len(used)):min(3, len(used))]; total != len(used) || !slices.Equal(page, want) {
			t.Errorf("namespace %s: got %v of %d services with instances, want %v of %d", ns, page, total, want, len(used))
		}
	}
	if n := s.Counts().Services; int64(listed) != n {
		t.Errorf("%d services are listed, %d exist", listed, n)
	}
}
