package replica

import (
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestSlowCommitMakesAChangeProvisional(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		log := &slowLog{testMember: m, delay: time.Hour}
		m.replica.log = log
		m.runReplica(t, nil)
		time.Sleep(retryInterval / 2)
		began := time.Now()
		m.registerHTTP(registration(k, generation(1)))
		synctest.Wait()
		if took := time.Since(began); took != naming.CommitTimeout || m.generation(k) != 1 || log.proposed.Load() != 2 {
			t.Errorf("after %v the member lists generation %d and has made %d proposals, want %v, 1 and 2",
				took, m.generation(k), log.proposed.Load(), naming.CommitTimeout)
		}
	})
}

// runReplica runs the replica until the test ends.
func (m *testMember) runReplica(t *testing.T, probe Prober) {
	var running sync.WaitGroup
	running.Go(func() { _ = m.replica.Run(t.Context(), probe) })
	t.Cleanup(running.Wait)
}

// The first member of a cluster lets others join when nothing is pending.
func TestQueuedCommandIsPendingUntilItsCommit(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, _ registry.InstanceKey) {
		m.replica.Propose(&registry.CloseClient{Client: "client"})
		queued := m.replica.Pending()
		next := m.replica.nextProposal()
		proposed := m.replica.Pending()
		m.replica.sendProposal(t.Context(), next, time.Second)
		if committed := m.replica.Pending(); queued != 1 || proposed != 1 || committed != 0 {
			t.Errorf("Pending = %d in the queue, %d in a proposal, and %d after the commit", queued, proposed, committed)
		}
	})
}

func TestProvisionalChangeIsProposedOncePerInterval(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.slow = true
		m.registerHTTP(registration(k, generation(1)))
		for i, want := range []int{1, 0, 1, 0} {
			if got := len(m.replica.nextProposal().commands); got != want {
				t.Errorf("proposal %d has %d commands, want %d", i, got, want)
			}
			time.Sleep(retryInterval / 2)
		}
	})
}

func TestDeregistrationOfAnInstanceThatTheMemberLacks(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.linked = false
		other.registerHTTP(registration(k, generation(1)))
		time.Sleep(time.Second)
		if err := m.Deregister(t.Context(), testCause, orders, k, true); err != nil {
			t.Fatal(err)
		}
		m.cluster.settle()
		m.cluster.expect(k, 0)
	})
}

// The client may send its heartbeats to other members.
func TestRecentRegistrationNeedsNoHeartbeatToBeCommitted(t *testing.T) {
	withTwoMembers(t, func(_ *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.linked = false
		m.registerHTTP(registration(k, generation(1)))
		time.Sleep(registry.TombstoneTTL - 11*time.Second)
		m.cluster.settle()
		m.cluster.expect(k, 1)
	})
}

func TestProvisionalRegistrationFollowsTheRulesOfACommittedOne(t *testing.T) {
	t.Run("it keeps the health", func(t *testing.T) {
		withTwoMembers(t, func(_ *testing.T, m, leader *testMember, k registry.InstanceKey) {
			m.registerHTTP(registration(k, generation(1)))
			m.linked = false
			leader.decide(&registry.SetHealth{Meta: leader.meta(testCause), Service: orders, Instance: k, Kind: registry.OwnerHTTP})
			m.registerHTTP(registration(k, generation(2)))
			m.cluster.settle()
			m.cluster.expect(k, -2)
		})
	})
}

// The first committed registration decides whether a service is ephemeral, also on a member that has created the
// service provisionally.
func TestLogDecidesTheKindOfAService(t *testing.T) {
	registerPersistent := func(m *testMember) {
		m.decide(&registry.Register{
			Meta: m.meta(testCause), Service: orders, Owner: registry.Owner{Kind: registry.OwnerDurable}, Kind: registry.KindPersistent,
			Instance: registration(key("10.0.0.2", 2, "DEFAULT"), persistent).Instance,
		})
	}
	t.Run("persistent first", func(t *testing.T) {
		withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
			m.linked = false
			m.connectWith(t, "client", registration(k, generation(1)).Instance)
			registerPersistent(other)
			m.cluster.settle()
			m.cluster.expect(k, 0)
		})
	})
	t.Run("ephemeral first", func(t *testing.T) {
		withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
			m.linked = false
			m.connectWith(t, "client", registration(k, generation(1)).Instance)
			m.cluster.settle()
			registerPersistent(other) // its member had checked it before the ephemeral instance came
			m.cluster.settle()
			m.cluster.expect(k, 1)
			if own, others := m.store.View(orders).Info.Kind, other.store.View(orders).Info.Kind; own != others {
				t.Errorf("the kind is %v, and %v on the other member", own, others)
			}
		})
	})
}

func TestHeartbeatMakesAnInstanceHealthyWithoutALeader(t *testing.T) {
	withTwoMembers(t, func(_ *testing.T, m, _ *testMember, k registry.InstanceKey) {
		r := registration(k, generation(1))
		m.registerHTTP(r)
		time.Sleep(20 * time.Second)
		m.expire(k, false)
		m.linked = false
		m.beat(r)
		m.expectKept(k, -1)
	})
}

// A subscriber that moves to this member would ignore a list with a lower revision.
func TestRevisionFollowsTheLogDuringAProvisionalChange(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.registerHTTP(registration(k, generation(1)))
		m.linked = false
		m.registerHTTP(registration(k, generation(2)))
		time.Sleep(5 * time.Second)
		other.registerHTTP(registration(k, generation(3)))
		m.catchUp()
		if own, others := m.store.View(orders).Revision, other.store.View(orders).Revision; own < others {
			t.Errorf("the revision is %d, and that of the other member %d", own, others)
		}
	})
}

func TestUnknownCommandIsUnreadable(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, _ registry.InstanceKey) {
		if result := m.replica.Apply([]byte(`{"op":"newer"}`), 1, 1); result.MustStop() == nil {
			t.Errorf("Apply = %+v, want a result that stops the member", result)
		}
	})
}

func TestBackupLeavesOutEphemeralInstances(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.registerHTTP(registration(k, generation(1)))
		for name, write := range map[string]func(io.Writer) error{"backup": m.replica.Backup(), "compared state": m.replica.Comparable()} {
			var text strings.Builder
			if err := write(&text); err != nil || strings.Contains(text.String(), k.IP) {
				t.Errorf("the %s is %s, %v", name, &text, err)
			}
		}
	})
}

// A heartbeat that was on its way must not undo a deregistration.
func TestLateHeartbeatDoesNotRegisterAgain(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		r := registration(k, generation(1))
		m.registerHTTP(r)
		if err := m.Deregister(t.Context(), testCause, orders, k, true); err != nil {
			t.Fatal(err)
		}
		late := &registry.Register{Meta: m.meta(testCause), Service: orders, Instance: r.Instance, FromBeat: true}
		if err := m.replica.Register(t.Context(), late); err != nil {
			t.Fatal(err)
		}
		if m.replica.Pending() > 0 || len(m.cluster.log) != 2 {
			t.Errorf("the log has %d entries and %d changes are pending, want only the two requests", len(m.cluster.log), m.replica.Pending())
		}
	})
}

func TestHealthOfAPersistentInstanceSparesAProvisionalChange(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.registerHTTP(registration(k, generation(1)))
		m.linked = false
		m.registerHTTP(registration(k, generation(2)))
		other.decide(&registry.SetHealth{Meta: other.meta(testCause), Service: orders, Instance: k, Kind: registry.OwnerDurable})
		m.catchUp()
		if got := m.committedGeneration(k); got != 1 {
			t.Errorf("the snapshot has generation %d, want 1 like the log", got)
		}
	})
}
