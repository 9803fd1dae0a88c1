package replica

import (
	"errors"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// withTwoMembers runs a test in virtual time. k is the key of an instance that is not registered.
func withTwoMembers(t *testing.T, test func(t *testing.T, m, other *testMember, k registry.InstanceKey)) {
	t.Helper()
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		test(t, c.members[0], c.members[1], key("10.0.0.1", 1, "DEFAULT"))
	})
}

// The clients of a stopping member reconnect to another one, so their instances must stay.
func TestStoppingMemberKeepsInstances(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		m.replica.Stop()
		m.Close(testCause, "client")
		m.cluster.settle()
		m.cluster.expect(k, 1)
	})
}

func TestClosedConnectionCannotRegister(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.Open("client")
		m.Close(testCause, "client")
		slot := naming.Slot{Service: orders, Client: "client", Instances: []registry.Instance{registration(k, generation(1)).Instance}}
		_, err := m.Publish(t.Context(), testCause, slot)
		if refusal, ok := errors.AsType[*command.Error](err); !ok || refusal.Code != command.ClientClosed {
			t.Errorf("Publish = %v, want a refusal with the code ClientClosed", err)
		}
		m.cluster.settle()
		m.cluster.expect(k, 0)
	})
}

// The member has not applied the creation of a persistent service, so only the log can refuse an
// ephemeral instance.
func TestRefusalOfTheLogReachesTheClient(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		other.ProposeAll(t.Context(), []registry.Command{&registry.Register{
			Meta: other.meta(testCause), Service: orders, Owner: registry.Owner{Kind: registry.OwnerDurable}, Kind: registry.KindPersistent,
			Instance: registration(key("10.0.0.2", 2, "DEFAULT"), persistent).Instance,
		}})
		m.Open("client")
		slot := naming.Slot{Service: orders, Client: "client", Instances: []registry.Instance{registration(k, generation(1)).Instance}}
		if _, err := m.Publish(t.Context(), testCause, slot); err == nil {
			t.Error("Publish succeeds, although the log has refused the instance")
		}
		m.cluster.settle()
		m.cluster.expect(k, 0)
	})
}

// A heartbeat makes the instance healthy without undoing a provisional change of it.
func TestHeartbeatKeepsProvisionalChange(t *testing.T) {
	withTwoMembers(t, func(_ *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.registerHTTP(registration(k, generation(1)))
		other.catchUp()
		time.Sleep(20 * time.Second)
		other.expire(k, false)
		m.catchUp()
		m.cluster.expect(k, -1)
		m.link(false)
		latest := registration(k, generation(2))
		m.registerHTTP(latest)
		m.beat(latest)
		m.cluster.settle()
		m.cluster.expect(k, 2)
	})
}

// The member learns from a snapshot that the leader has made the instance unhealthy.
func TestSnapshotKeepsOnlyTheLatestRegistrationHealthy(t *testing.T) {
	for _, latest := range []int{1, 2} {
		withTwoMembers(t, func(_ *testing.T, m, other *testMember, k registry.InstanceKey) {
			m.registerHTTP(registration(k, generation(1)))
			other.catchUp()
			m.link(false)
			want := 1
			if latest == 2 {
				time.Sleep(10 * time.Second)
				other.registerHTTP(registration(k, generation(2)))
				want = -2 // until the next heartbeat
			}
			time.Sleep(20 * time.Second)
			other.expire(k, false)
			m.beat(registration(k, generation(latest)))
			m.installFrom(other)
			if got := m.generation(k); got != want {
				t.Errorf("after the snapshot the member lists generation %d, want %d", got, want)
			}
			m.cluster.settle()
			m.cluster.expect(k, want)
		})
	}
}

func TestSnapshotLeavesOutProvisionalChanges(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		added := key("10.0.0.2", 2, "DEFAULT")
		m.registerHTTP(registration(k, generation(1)))
		m.link(false)
		m.registerHTTP(registration(k, generation(2)))
		m.registerHTTP(registration(added, generation(1)))
		other.installFrom(m)
		if changed, isNew := other.generation(k), other.generation(added); changed != 1 || isNew != 0 {
			t.Errorf("the snapshot has generations %d and %d, want 1 and none", changed, isNew)
		}
	})
}

// A member that has only a snapshot must ignore a delayed registration like all others.
func TestSnapshotRemembersDeregistrations(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		isolated, source, behind := c.members[0], c.members[1], c.members[2]
		k := key("10.0.0.1", 1, "DEFAULT")
		isolated.link(false)
		isolated.registerHTTP(registration(k, generation(1)))
		time.Sleep(5 * time.Second)
		if err := source.Deregister(t.Context(), testCause, orders, k, true); err != nil {
			t.Fatal(err)
		}
		behind.installFrom(source)
		c.settle()
		c.expect(k, 0)
	})
}

// Old deregistrations are forgotten in bulk, which must spare the recent ones.
func TestManyDeregistrationsKeepTheOrder(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.link(false)
		m.registerHTTP(registration(k, generation(1)))
		time.Sleep(5 * time.Second)
		var commands []registry.Command
		for port := range int32(1100) {
			gone := k
			gone.Port += port
			commands = append(commands, &registry.Deregister{Meta: other.meta(testCause), Service: orders, Instance: gone})
		}
		other.ProposeAll(t.Context(), commands)
		m.cluster.settle()
		m.cluster.expect(k, 0)
	})
}

func TestMoreProvisionalChangesThanOneProposal(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		const count = maxProposal + 10
		m.link(false)
		for range count {
			m.registerHTTP(registration(k, generation(1)))
			k.Port++
		}
		m.cluster.settle()
		if got := len(other.store.View(orders).Instances); got != count || m.replica.Pending() > 0 {
			t.Errorf("the other member lists %d of %d instances, and %d changes are pending", got, count, m.replica.Pending())
		}
	})
}

func TestAdoptProposesEphemeralInstances(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		saved := &registry.Register{Meta: m.meta(testCause), Service: orders, Instance: registration(k, generation(1)).Instance}
		if err := m.replica.Adopt(func() error { return m.store.Register(saved) }); err != nil {
			t.Fatal(err)
		}
		m.cluster.settle()
		m.cluster.expect(k, 1)
	})
}

// The registration was on its way to the log when its connection ended.
func TestLateRegistrationOfClosedConnectionIsNotListed(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.Open("client")
		m.Close(testCause, "client")
		m.ProposeAll(t.Context(), []registry.Command{&registry.Register{
			Meta: m.meta(testCause), Service: orders, Owner: m.replica.connectionOwner("client"), Instance: registration(k, generation(1)).Instance,
		}})
		if m.generation(k) != 0 {
			t.Error("the member lists an instance of a connection that it has closed")
		}
		m.cluster.settle()
		m.cluster.expect(k, 0)
	})
}

func TestExpiryOfEarlierRegistrationIsIgnored(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, leader *testMember, k registry.InstanceKey) {
		m.registerHTTP(registration(k, generation(1)))
		leader.catchUp()
		time.Sleep(time.Minute)
		expiry := leader.expiryOf(k, true)
		m.registerHTTP(registration(k, generation(2)))
		leader.catchUp()
		leader.ProposeAll(t.Context(), []registry.Command{expiry})
		m.catchUp()
		m.cluster.expect(k, 2)
	})
}

func TestSnapshotHasHealthThatWasSetDuringAProvisionalChange(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.registerHTTP(registration(k, generation(1)))
		m.link(false)
		m.registerHTTP(registration(k, generation(2)))
		other.ProposeAll(t.Context(), []registry.Command{
			&registry.SetHealth{Meta: other.meta(testCause), Service: orders, Instance: k, Kind: registry.OwnerHTTP},
		})
		m.catchUp()
		other.installFrom(m)
		if got := other.generation(k); got != -1 {
			t.Errorf("the snapshot has generation %d, want -1 like the log", got)
		}
	})
}

func TestQueuedCommandIsProposedAgain(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.registerHTTP(registration(k, generation(1)))
		m.replica.Propose(&registry.SetHealth{Meta: m.meta(testCause), Service: orders, Instance: k, Kind: registry.OwnerHTTP})
		m.linked = false
		m.replica.sendProposal(t.Context(), m.replica.nextProposal(), time.Second)
		m.cluster.settle()
		m.cluster.expect(k, -1)
	})
}

func TestLateDeregistrationSparesNewerRegistration(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.registerHTTP(registration(k, generation(1)))
		m.link(false)
		if err := m.Deregister(t.Context(), testCause, orders, k, true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		other.registerHTTP(registration(k, generation(2)))
		time.Sleep(5 * time.Second)
		m.cluster.settle()
		m.cluster.expect(k, 2)
	})
}

func TestNewerRegistrationInSnapshotOverrulesProvisionalOne(t *testing.T) {
	withTwoMembers(t, func(_ *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.link(false)
		m.registerHTTP(registration(k, generation(1)))
		time.Sleep(5 * time.Second)
		other.registerHTTP(registration(k, generation(2)))
		m.installFrom(other)
		m.cluster.settle()
		m.cluster.expect(k, 2)
	})
}

func TestInstallingASnapshotIsNoHeartbeat(t *testing.T) {
	withTwoMembers(t, func(_ *testing.T, m, leader *testMember, k registry.InstanceKey) {
		m.link(false)
		leader.registerHTTP(registration(k, generation(1)))
		time.Sleep(time.Minute)
		m.installFrom(leader)
		leader.expire(k, true)
		m.cluster.settle()
		m.cluster.expect(k, 0)
	})
}
