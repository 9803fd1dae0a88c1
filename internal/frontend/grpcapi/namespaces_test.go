package grpcapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Services of one name in other namespaces and groups have nothing to do with each other.
func TestEachCallKeepsToItsNamespaceAndGroup(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.newer()
		places := [][2]string{{"public", "DEFAULT_GROUP"}, {"public", "g"}, {"dev", "DEFAULT_GROUP"}, {"dev", "g"}}
		call := func(place int, kind, service, members string) answer {
			t.Helper()
			got := c.call(kind, fmt.Sprintf(`{"namespace":%q,"groupName":%q,"serviceName":%q,%s}`, places[place][0], places[place][1], service, members))
			expect(t, kind, fmt.Sprint(got.code()), "0")
			return got
		}
		instance := func(op string, port int) string {
			return fmt.Sprintf(`"type":%q,"instance":{"ip":"10.1.1.1","port":%d}`, op, port)
		}
		for n := range places {
			call(n, grpcv2.InstanceType, "single", instance(grpcv2.Register, 10+n))
			call(n, grpcv2.PersistentInstance, "kept", instance(grpcv2.Register, 10+n))
			call(n, grpcv2.BatchInstance, "batch", fmt.Sprintf(`"type":"batchRegisterInstance","instances":[{"ip":"10.1.1.1","port":%d}]`, 10+n))
			call(n, grpcv2.InstanceType, fmt.Sprint("only", n), instance(grpcv2.Register, 1))
		}
		for n := range places {
			for _, service := range []string{"single", "kept", "batch"} {
				expect(t, "query", call(n, grpcv2.ServiceQuery, service, `"cluster":""`).ports(), fmt.Sprint(10+n))
			}
			list := call(n, grpcv2.ServiceList, "", `"pageNo":1,"pageSize":10`)
			expect(t, "list", fmt.Sprint(list.body["serviceNames"]), fmt.Sprintf("[batch kept only%d single]", n))
		}

		const last = 3
		expect(t, "subscription", call(last, grpcv2.SubscribeService, "single", `"subscribe":true`).ports(), "13")
		waitForPushes()
		s.ack(s.one(grpcv2.NotifySubscriber))
		for n := range last {
			call(n, grpcv2.InstanceType, "single", instance(grpcv2.Deregister, 10+n))
			call(n, grpcv2.PersistentInstance, "kept", instance(grpcv2.Deregister, 10+n))
		}
		waitForPushes()
		s.none("after changes elsewhere")
		expect(t, "left", fmt.Sprint(r.store.Counts().Ephemeral, r.store.Counts().Persistent), "9 1")
		call(last, grpcv2.InstanceType, "single", instance(grpcv2.Register, 20))
		waitForPushes()
		expect(t, "push", s.one(grpcv2.NotifySubscriber).ports(), "20")

		for pattern, want := range map[string]string{"dev>>g>>only*": "dev@@g@@only3", "dev>>*GROUP>>only*": "dev@@DEFAULT_GROUP@@only2", "dev>>D*>>only*": "dev@@DEFAULT_GROUP@@only2"} {
			c.watchFuzzily(pattern, grpcv2.Watch, true)
			expect(t, pattern, s.tell()[0], "FUZZY_WATCH_INIT_NOTIFY 1/1 "+want)
		}
	})
}

func TestNamesAreChecked(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, _ := r.join()
		const members = `"subscribe":true,"instance":{"ip":"10.1.1.1","port":1},"instances":[{"ip":"10.1.1.1","port":1}]`
		for kind, op := range map[string]string{grpcv2.InstanceType: grpcv2.Register, grpcv2.BatchInstance: grpcv2.BatchRegister, grpcv2.SubscribeService: ""} {
			for _, names := range [][3]string{{"a b", "g", "s"}, {"dev", "a b", "s"}, {"dev", "g", "a b"}, {"dev", " ", "s"}, {"dev", "g", " "}} {
				body := fmt.Sprintf(`{"namespace":%q,"groupName":%q,"serviceName":%q,"type":%q,%s}`, names[0], names[1], names[2], op, members)
				if got := c.call(kind, body); got.code() == 0 {
					t.Errorf("%s with %q: got %v", kind, names, got)
				}
			}
		}
		for _, kind := range []string{grpcv2.ServiceQuery, grpcv2.SubscribeService} {
			if got := c.call(kind, inOrders(`,"cluster":"a,b c","clusters":"a,b c"`)); got.code() == 0 {
				t.Errorf("%s with an invalid cluster: got %v", kind, got)
			}
		}
		if got := r.store.Counts(); got != (registry.Counts{}) {
			t.Errorf("refused calls have left %+v", got)
		}
	})
}

// SDKs use the clusters in answers and pushes as a part of the key of their cache.
func TestClustersAreRepeated(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, s := r.join()
		query := c.call(grpcv2.ServiceQuery, inOrders(`,"cluster":"a,b"`))
		subscription := c.subscribe(true, "a,b")
		waitForPushes()
		for _, got := range []answer{query, subscription, s.one(grpcv2.NotifySubscriber)} {
			if !strings.Contains(got.text, `"clusters":"a,b"`) {
				t.Errorf("got %v", got)
			}
		}
		var lookups []string
		r.core.LastLookups(orders, func(clusters string, _ int64, connection uint64) {
			lookups = append(lookups, fmt.Sprint(clusters, " ", connection == c.id().Hash()))
		})
		expect(t, "look-ups", fmt.Sprint(lookups), "[a,b true]")
	})
}

func TestDisabledServiceIsNotListed(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c, _ := r.join()
		c.register(1)
		if _, err := r.store.Apply(&registry.ChangeService{Service: orders, Change: registry.ServiceChange{Disabled: new(true)}}); err != nil {
			t.Fatal(err)
		}
		for _, got := range []answer{c.call(grpcv2.ServiceQuery, inOrders("")), c.subscribe(true, "")} {
			if got.code() == 0 || got.ports() != "" {
				t.Errorf("got %v", got)
			}
		}
	})
}
