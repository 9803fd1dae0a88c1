package replica

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// registerFor returns the command with which a front-end adds an instance to a connection.
func (m *testMember) registerFor(client registry.ClientID, k registry.InstanceKey) *registry.Register {
	owner := registry.Owner{Kind: registry.OwnerConnection, Client: client}
	return &registry.Register{Meta: m.meta(testCause), Service: orders, Owner: owner, Instance: registration(k, generation(1)).Instance}
}

func TestPublishReturnsWhatItHasDeregistered(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.connectWith(t, "client", registration(k).Instance)
		next := registration(key("10.0.0.2", 2, "DEFAULT")).Instance
		released, err := m.Publish(t.Context(), testCause, naming.Slot{Service: orders, Client: "client", Instances: []registry.Instance{next}})
		if err != nil || len(released) != 1 || released[0].Key() != k {
			t.Errorf("Publish = %+v, %v, want the first instance", released, err)
		}
	})
}

func TestSubscriptionsEndEvenIfInstancesStay(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		s := &registry.Subscriber{SubscriberKey: registry.SubscriberKey{Client: "client"}, Service: orders, Protocol: registry.ProtocolGRPC}
		if err := m.Subscribe(t.Context(), testCause, s); err != nil {
			t.Fatal(err)
		}
		m.Detach(testCause, "client", naming.Absence{Wait: time.Minute})
		if subscribers := m.CountSubscribers(orders); subscribers != 0 || m.generation(k) != 1 {
			t.Errorf("the member has %d subscribers and generation %d, want none and 1", subscribers, m.generation(k))
		}
	})
}

func TestSnapshotHasInstancesOfAConnectionUntilItsEndIsCommitted(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		m.linked = false
		m.Close(testCause, "client")
		if local, committed := m.generation(k), m.committedGeneration(k); local != 0 || committed != 1 {
			t.Errorf("the member lists generation %d and its snapshot has %d, want none and 1", local, committed)
		}
	})
}

func TestProposedRegistrationIsEndedThroughTheLog(t *testing.T) {
	for name, end := range map[string]func(*moving){
		"deregistered": func(s *moving) { s.leave(s.isolated, "client") },
		"closed":       func(s *moving) { s.isolated.Close(testCause, "client") },
	} {
		t.Run(name, func(t *testing.T) {
			withMovingClient(t, func(s *moving) {
				m := s.isolated
				m.connectWith(s.t, "client", s.instance)
				m.linked = true
				m.slow = true
				m.proposeNext()
				end(s)
				s.settle()
				s.expect(s.instance.Key(), 0)
				if left := s.first.store.ClientsOf(m.run); name == "closed" && len(left) > 0 {
					s.t.Errorf("the other members still have the connections %v", left)
				}
			})
		})
	}
}

func TestDetachedConnectionBecomesUnhealthyAndIsClosed(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		m.Detach(testCause, "client", naming.Absence{Wait: time.Minute})
		m.cluster.settle()
		m.cluster.expect(k, 1)
		m.Detach(testCause, "client", naming.Absence{Unhealthy: true})
		m.cluster.settle()
		m.cluster.expect(k, -1)
		m.Close(testCause, "client")
		m.cluster.settle()
		m.cluster.expect(k, 0)
	})
}
