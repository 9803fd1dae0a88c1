package replica

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func snowflake(i *registry.Instance) {
	i.Metadata = registry.NewMetadata(map[string]string{registry.KeyIDGenerator: "snowflake"})
}

// Applications use the serial number of an instance as the ID of a worker, so all members must list the same one.
func TestListedSerialNumbersAreTheCommittedOnes(t *testing.T) {
	expectSerial := func(t *testing.T, c *testCluster, k registry.InstanceKey, want int32) {
		t.Helper()
		for _, m := range c.members {
			if got := m.instance(orders, k).Serial; got != want {
				t.Errorf("%s lists %v with the number %d, want %d", m.run.Member, k, got, want)
			}
		}
	}
	second := key("10.0.0.2", 2, "DEFAULT")
	t.Run("after a partition", func(t *testing.T) {
		withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
			m.link(false)
			m.registerHTTP(registration(second, snowflake))
			other.registerHTTP(registration(k, snowflake))
			m.cluster.settle()
			expectSerial(t, m.cluster, k, 1)
			expectSerial(t, m.cluster, second, 2)
		})
	})
	t.Run("before the end of a connection is committed", func(t *testing.T) {
		withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
			m.connectWith(t, "client", registration(k, snowflake).Instance)
			m.Close(testCause, "client")
			other.registerHTTP(registration(second, snowflake))
			m.cluster.settle()
			expectSerial(t, m.cluster, second, 2)
		})
	})
	t.Run("after a snapshot", func(t *testing.T) {
		withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
			m.registerHTTP(registration(second, snowflake))
			m.link(false)
			other.deregisterHTTP(second)
			other.registerHTTP(registration(k, snowflake))
			other.registerHTTP(registration(second, snowflake))
			m.installFrom(other)
			expectSerial(t, m.cluster, k, 1)
			expectSerial(t, m.cluster, second, 2)
		})
	})
}

// A member keeps an expired instance whose heartbeats it gets. That must end with the client's deregistration, or
// the member proposes the instance when the log has forgotten the deregistration.
func TestDeregistrationEndsAReassertion(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, leader *testMember, k registry.InstanceKey) {
		r := registration(k, generation(1))
		m.registerHTTP(r)
		time.Sleep(time.Minute)
		m.beat(r)
		leader.declareExpired(k, true)
		leader.deregisterHTTP(k)
		time.Sleep(14 * time.Second)
		m.catchUp()
		if got := m.generation(k); got != 0 {
			t.Errorf("the member has applied the deregistration, and lists generation %d", got)
		}
		time.Sleep(48 * time.Second) // it has lost the leader again
		m.cluster.settle()
		m.cluster.expect(k, 0)
	})
}

func TestOldDeregistrationSparesAReassertion(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		other.link(false)
		other.deregisterHTTP(k)
		time.Sleep(time.Second)
		r := registration(k, generation(1))
		m.registerHTTP(r)
		time.Sleep(2 * time.Minute)
		m.beat(r)
		m.declareExpired(k, true)
		other.link(true)
		m.catchUp()
		if got := m.generation(k); got != 1 {
			t.Errorf("the member lists generation %d, want 1", got)
		}
		m.cluster.settle()
		m.cluster.expect(k, 1)
	})
}

// A snapshot lacks the connections without instances, but other members still have them.
func TestEmptyConnectionIsClosedEverywhereAfterASnapshot(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		if err := m.Leave(t.Context(), testCause, orders, "client"); err != nil {
			t.Fatal(err)
		}
		other.catchUp()
		m.installFrom(other)
		m.Close(testCause, "client")
		m.cluster.settle()
		if left := other.store.Clients(); len(left) != 0 {
			t.Errorf("the other member still has the connections %v", left)
		}
	})
}
