package replica

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// TestReplayKeepsExpiredInstancesAway restarts a member whose log has an instance that
// registered over HTTP and expired. The member must neither list it nor propose it again,
// although it has applied the registration only just now.
func TestReplayKeepsExpiredInstancesAway(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *testCluster) {
		m := c.members[0]
		key := registry.ServiceKey{Namespace: "public", Group: "DEFAULT_GROUP", Name: "orders"}
		expire := func(port int32) {
			t.Helper()
			part := registry.RegistrationKey{Service: key, Instance: registry.InstanceKey{IP: "10.0.0.1", Port: port, Cluster: "DEFAULT"}.Identity(), Kind: registry.OwnerHTTP}
			have, ok := m.store.Registration(part)
			if !ok {
				t.Fatalf("port %d is not registered", port)
			}
			m.ProposeAll(t.Context(), []registry.Command{&registry.ExpireLease{Service: key, Instance: part.Instance, Changed: have.Changed, Remove: true}})
		}
		for _, port := range []int32{1, 2} {
			err := m.replica.Register(t.Context(), &registry.Register{
				Service: key, Owner: registry.Owner{Kind: registry.OwnerHTTP},
				Instance: registry.Instance{IP: "10.0.0.1", Port: port, Cluster: "DEFAULT", Weight: 1, Healthy: true, Enabled: true, Ephemeral: true},
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		expire(1)

		store := registry.NewStore(registry.DefaultConfig(), noEvents{})
		clock := bubbleClock{time.Now().Add(-time.Second)}
		restarted := &testMember{cluster: c, store: store, linked: true}
		restarted.replica = New(NewState(store, clock), restarted)
		restarted.catchUp()
		restarted.run = registry.MemberRun{Member: "m0", Epoch: 2}
		expect := func(what string, want int) {
			t.Helper()
			if view := store.View(key); view == nil && want > 0 || view != nil && len(view.Instances) != want || restarted.replica.Pending() != 0 {
				t.Errorf("%s: got %+v and %d provisional changes, want %d instances and none", what, view, restarted.replica.Pending(), want)
			}
		}
		expect("after the replay", 1)
		time.Sleep(time.Second)
		expire(2) // the member has applied its registration a second ago, but has had no heartbeat
		restarted.catchUp()
		expect("after an expiry", 0)
	})
}
