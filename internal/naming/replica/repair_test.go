package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestMemberRepairsTheLog(t *testing.T) {
	register := func(m *testMember, k registry.InstanceKey, n int) registry.Command {
		return &registry.Register{
			Meta: m.meta(testCause), Service: orders, Owner: m.replica.connectionOwner("client"),
			Instance: registration(k, generation(n)).Instance,
		}
	}
	for name, damage := range map[string]func(m *testMember) registry.Command{
		"missing": func(m *testMember) registry.Command {
			return &registry.Deregister{Meta: m.meta(testCause), Service: orders, Instance: web, Owner: m.replica.connectionOwner("client")}
		},
		"different": func(m *testMember) registry.Command { return register(m, web, 7) },
		"surplus":   func(m *testMember) registry.Command { return register(m, other, 1) },
		"detached": func(m *testMember) registry.Command {
			return &registry.DetachClient{Meta: m.meta(testCause), Client: "client"}
		},
		"closed": func(m *testMember) registry.Command {
			return &registry.CloseClient{Meta: m.meta(testCause), Client: "client"}
		},
		"stray connection": func(m *testMember) registry.Command {
			m.replica.mu.Lock()
			defer m.replica.mu.Unlock()
			m.replica.connections["stray"] = &connection{}
			return &registry.Register{
				Meta: m.meta(testCause), Service: orders, Owner: m.replica.connectionOwner("stray"),
				Instance: registration(other, generation(1)).Instance,
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withTwoMembers(t, func(t *testing.T, m, leader *testMember, _ registry.InstanceKey) {
				m.connectWith(t, "client", registration(web, generation(1)).Instance)
				m.disable(web)
				causes := 0
				m.events = sinkFunc(func(e *registry.Event) {
					if e.Cause.Kind == command.CauseRepair && e.Kind != registry.InstanceRenewed {
						causes++
					}
				})
				leader.events = m.events
				leader.decide(damage(m))
				m.catchUp()
				delete(m.replica.connections, "stray")
				m.cluster.settle()
				m.cluster.expect(web, 1)
				m.cluster.expect(other, 0)
				m.cluster.expectEnabled(web, false)
				if m.replica.Repairs() != 1 || causes == 0 || leader.store.IsDetached("client") {
					t.Errorf("after %d repairs with %d events, the client is detached: %v", m.replica.Repairs(), causes, leader.store.IsDetached("client"))
				}
			})
		})
	}
}

func TestClusterAtRestWritesNothing(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		publishEntries(t, m.rig(t), "batch", entry("x"), entry("y"), registration(key("[2001:DB8::1]", 1, "DEFAULT")).Instance)
		entries := len(m.cluster.log)
		m.cluster.settle()
		m.cluster.settle()
		if len(m.cluster.log) != entries || m.replica.Repairs() != 0 {
			t.Errorf("the log has %d further entries after %d repairs", len(m.cluster.log)-entries, m.replica.Repairs())
		}
	})
}

func TestRepairWaitsForASignOfLife(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, leader *testMember, k registry.InstanceKey) {
		answers := make(chan func(), 10)
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		leader.decide(&registry.MemberLost{Meta: leader.meta(testCause), Run: m.run, State: registry.RunLost})
		m.catchUp()
		m.runReplica(t, func(_ registry.ClientID, answered func()) { answers <- answered })
		expect := func(when string, own, others int) {
			t.Helper()
			synctest.Wait()
			leader.catchUp()
			if m.generation(k) != own || leader.generation(k) != others {
				t.Errorf("%s: the members list generations %d and %d, want %d and %d", when, m.generation(k), leader.generation(k), own, others)
			}
		}
		expect("during the probe", 1, 0)
		time.Sleep(probeEvery + retryInterval)
		expect("after the probe", 0, 0)
		(<-answers)()
		expect("after a late answer", 1, 1)
	})
}

func TestRefusedRepairBacksOff(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, leader *testMember, k registry.InstanceKey) {
		m.linked = false
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		persistentOwner := registry.Owner{Kind: registry.OwnerDurable}
		leader.decide(&registry.Register{
			Meta: leader.meta(testCause), Service: orders, Owner: persistentOwner, Kind: registry.KindPersistent, Instance: registration(other, persistent).Instance,
		})
		for range 120 {
			m.cluster.settle()
		}
		m.cluster.expect(k, 0)
		if entries := len(m.cluster.log); entries < 10 || entries > 20 || m.replica.Repairs() != 0 {
			t.Errorf("the log has %d entries after ten minutes and %d repairs, want about one a minute and no repair", entries, m.replica.Repairs())
		}
	})
}

// Another client of the port registers while the member of the first does not answer.
func TestSilentMemberLosesNoEntry(t *testing.T) {
	withCurrentMembers(t, func(t *testing.T, silent, other *testMember, _ registry.InstanceKey) {
		publishEntries(t, silent.rig(t), "1_a", entry("x"))
		other.catchUp()
		silent.linked = false
		publishEntries(t, other.rig(t), "2_b", entry("y"))
		expectProtocols(t, other.rig(t), "x y")
	})
}
