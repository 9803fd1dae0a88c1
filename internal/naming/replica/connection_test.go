package replica

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// registerFor returns the command with which a front-end adds an instance to a connection.
func (m *testMember) registerFor(client registry.ClientID, k registry.InstanceKey) *registry.Register {
	owner := registry.Owner{Kind: registry.OwnerConnection, Client: client}
	return &registry.Register{Meta: m.meta(testCause), Service: orders, Owner: owner, Instance: registration(k, generation(1)).Instance}
}

func TestSingleRegistrationBelongsToItsConnectionAndMember(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, leader *testMember, k registry.InstanceKey) {
		if err := m.replica.Register(t.Context(), m.registerFor("client", k)); !command.HasCode(err, command.ClientClosed) {
			t.Errorf("a closed connection gets %v, want the code ClientClosed", err)
		}
		m.Open("client")
		if err := m.replica.Register(t.Context(), m.registerFor("client", k)); err != nil {
			t.Fatal(err)
		}
		leader.catchUp()
		m.cluster.expect(k, 1)
		leader.decide(&registry.MemberLost{Meta: leader.meta(testCause), Run: m.run, State: registry.RunLost})
		if leader.generation(k) != 0 {
			t.Error("the instance outlasts its member")
		}
	})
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
	for name, end := range map[string]func(*testMember){
		"the client is sent away": func(m *testMember) { m.Detach(testCause, "client") },
		"the member was paused": func(m *testMember) {
			m.replica.clock = pausedClock{bubbleClock{m.cluster.start}}
			m.Close(testCause, "client")
		},
	} {
		withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
			m.connectWith(t, "client", registration(k, generation(1)).Instance)
			s := &registry.Subscriber{SubscriberKey: registry.SubscriberKey{Client: "client"}, Service: orders, Protocol: registry.ProtocolGRPC}
			if err := m.Subscribe(t.Context(), testCause, s); err != nil {
				t.Fatal(err)
			}
			end(m)
			if subscribers := m.CountSubscribers(orders); subscribers != 0 || m.generation(k) != 1 {
				t.Errorf("%s: the member has %d subscribers and generation %d, want none and 1", name, subscribers, m.generation(k))
			}
		})
	}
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

func TestRunClosesConnectionsWhoseClientsStayAway(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		other.linked = false // so the member waits for it
		m.linked = false
		m.replica.closeOverdue()
		m.linked = true
		// The shorter wait after a pause must not replace that after a time without a leader.
		m.replica.clock = pausedClock{bubbleClock{m.cluster.start}}
		m.Close(testCause, "client")
		m.runReplica(t, nil)
		for _, step := range []struct {
			after time.Duration
			want  int
		}{{rejoinTime - retryInterval, 1}, {2 * retryInterval, 0}} {
			time.Sleep(step.after)
			synctest.Wait()
			other.catchUp()
			m.cluster.expect(k, step.want)
		}
	})
}

func TestConnectionIsProbedOnlyWithoutASignOfLife(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.replica.probe = func(registry.ClientID, func()) {}
		m.linked = false
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		var got []string
		for range 6 { // no proposal is committed, and no probe answered
			next := m.replica.nextProposal(0)
			got = append(got, fmt.Sprint(len(next.commands), "/", len(next.unconfirmed)))
			time.Sleep(time.Second)
		}
		if want := []string{"1/0", "1/0", "0/1", "0/0", "0/0", "0/1"}; !slices.Equal(got, want) {
			t.Errorf("the commands and probes of each second are %v, want %v", got, want)
		}
	})
}

// A sign of life from before a partition says nothing about the client afterwards.
func TestInterruptedCommitExtendsNoSignOfLife(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, _ registry.InstanceKey) {
		log := &slowLog{testMember: m, delay: retryInterval / 2}
		m.replica.log = log
		for cutOff, want := range map[bool]time.Duration{false: log.delay, true: 0} {
			log.cutOff.Store(cutOff)
			m.replica.Propose(&registry.CloseClient{Client: "another"})
			if got := m.replica.sendProposal(t.Context(), m.replica.nextProposal(0), time.Minute).commitLatency(); got != want {
				t.Errorf("cut off = %v: the latency is %v, want %v", cutOff, got, want)
			}
		}
	})
}

func TestEarlierSlowCommitExtendsNoSignOfLife(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		log := &slowLog{testMember: m, delay: 900 * time.Millisecond}
		m.replica.log = log
		m.replica.Propose(&registry.CloseClient{Client: "another"})
		m.runReplica(t, func(registry.ClientID, func()) {})
		time.Sleep(1500 * time.Millisecond)
		log.cutOff.Store(true)
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		time.Sleep(confirmedFor)
		log.cutOff.Store(false)
		time.Sleep(retryInterval)
		if log.proposed.Load() != 1 {
			t.Error("the registration is proposed, although its client does not answer")
		}
	})
}

// pausedLog is the log of a member that stops running whenever it asks for the leader.
type pausedLog struct{ *testMember }

func (pausedLog) HasLeader() bool {
	time.Sleep(2 * confirmedFor)
	return true
}

// Clients may have left and deregistered elsewhere during the pause.
func TestPauseInterruptsAProposal(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, _ registry.InstanceKey) {
		m.replica.log = pausedLog{m}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if !m.replica.awaitInterruption(ctx) {
			t.Error("the member goes on waiting for its proposal")
		}
	})
}
