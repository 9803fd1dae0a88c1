package replica

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// decide proposes a command as the leader, without asking the other members.
func (m *testMember) decide(c registry.Command) {
	m.ProposeAll(m.cluster.t.Context(), []registry.Command{c})
}

// declareExpired is like [testMember.expire], for a leader that has missed the heartbeats at other members.
func (m *testMember) declareExpired(k registry.InstanceKey, remove bool) {
	m.catchUp()
	listed, _ := m.store.Registration(registry.RegistrationKey{Service: orders, Instance: k.Identity()})
	m.decide(&registry.ExpireLease{Meta: m.meta(testCause), Service: orders, Instance: k, Changed: listed.Changed, Remove: remove})
}

// committedGeneration is like [testMember.generation], for a snapshot of the member.
func (m *testMember) committedGeneration(k registry.InstanceKey) int {
	fresh := newTestCluster(m.cluster.t, 1).members[0]
	fresh.run.Member = "fresh"
	fresh.installFrom(m)
	return fresh.generation(k)
}

// expectKept checks that m lists generation 1, while its snapshots have the state of the log. In the
// end, all members must list the instance again.
func (m *testMember) expectKept(k registry.InstanceKey, inLog int) {
	m.cluster.t.Helper()
	if local, committed := m.generation(k), m.committedGeneration(k); local != 1 || committed != inLog {
		m.cluster.t.Errorf("the member lists generation %d and its snapshot has %d, want 1 and %d", local, committed, inLog)
	}
	m.cluster.settle()
	m.cluster.expect(k, 1)
}

func TestMemberKeepsExpiredInstanceWhoseHeartbeatsItGets(t *testing.T) {
	for remove, inLog := range map[bool]int{false: -1, true: 0} {
		for _, bySnapshot := range []bool{false, true} {
			withTwoMembers(t, func(_ *testing.T, m, leader *testMember, k registry.InstanceKey) {
				r := registration(k, generation(1))
				m.registerHTTP(r)
				time.Sleep(30 * time.Second)
				m.beat(r)
				leader.declareExpired(k, remove)
				if bySnapshot {
					m.installFrom(leader)
				}
				m.catchUp()
				m.expectKept(k, inLog)
			})
		}
	}
}

func TestReadingTheLogIsNoHeartbeat(t *testing.T) {
	for name, read := range map[string]func(m, leader *testMember){
		"catching up": func(m, _ *testMember) { m.catchUp() },
		"a snapshot":  (*testMember).installFrom,
		"the replay at a start": func(m, _ *testMember) {
			run := m.run
			m.run = registry.MemberRun{}
			m.catchUp()
			m.run = run
		},
	} {
		t.Run(name, func(t *testing.T) {
			withTwoMembers(t, func(_ *testing.T, m, leader *testMember, k registry.InstanceKey) {
				leader.registerHTTP(registration(k, generation(1)))
				time.Sleep(30 * time.Second)
				read(m, leader)
				leader.declareExpired(k, true)
				m.catchUp()
				m.cluster.expect(k, 0)
			})
		})
	}
}

func TestSnapshotRemovesInstanceWithoutHeartbeats(t *testing.T) {
	withTwoMembers(t, func(_ *testing.T, m, leader *testMember, k registry.InstanceKey) {
		m.registerHTTP(registration(k, generation(1)))
		leader.catchUp()
		time.Sleep(30 * time.Second)
		leader.declareExpired(k, true)
		m.installFrom(leader)
		m.cluster.expect(k, 0)
	})
}

// Each member has its own lease clock.
func TestLeaseBeginsWithTheRegistration(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		time.Sleep(time.Minute)
		m.replica.clock = bubbleClock{time.Now().Add(-time.Hour)}
		other.registerHTTP(registration(k, generation(1)))
		time.Sleep(10 * time.Second)
		m.catchUp()
		if state, _ := m.store.LeaseState(registry.Lease{Service: orders, Instance: k.Identity()}); state.Heard != time.Hour {
			t.Errorf("the lease begins at %v, want 1h", state.Heard)
		}
	})
}

func TestMemberThatIsDeclaredLostKeepsItsClients(t *testing.T) {
	present := []registry.ClientID{"client"}
	for name, tt := range map[string]struct {
		lost  registry.MemberLost
		inLog int
	}{
		"away":                            {registry.MemberLost{State: registry.RunDetached}, 1},
		"silent":                          {registry.MemberLost{State: registry.RunSilent}, -1},
		"silent, with the client at hand": {registry.MemberLost{State: registry.RunSilent, Present: present}, 1},
		"lost":                            {registry.MemberLost{State: registry.RunLost}, 0},
		"lost, with the client at hand":   {registry.MemberLost{State: registry.RunLost, Present: present}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withTwoMembers(t, func(t *testing.T, m, leader *testMember, k registry.InstanceKey) {
				m.connectWith(t, "client", registration(k, generation(1)).Instance)
				tt.lost.Meta = leader.meta(testCause)
				tt.lost.Run = m.run
				leader.decide(&tt.lost)
				m.catchUp()
				m.expectKept(k, tt.inLog)
			})
		})
	}
}

// The leader knows only one of the two instances of a client that has moved on.
func TestLostMemberKeepsUncommittedInstances(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, leader *testMember, k registry.InstanceKey) {
		added := key("10.0.0.2", 2, "DEFAULT")
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		m.linked = false
		publishEntries(t, m.rig(t), "client", registration(k, generation(1)).Instance, registration(added, generation(1)).Instance)
		m.Detach(testCause, "client", naming.Absence{Wait: time.Minute})
		leader.decide(&registry.MemberLost{Meta: leader.meta(testCause), Run: m.run, State: registry.RunLost})
		m.catchUp()
		if m.generation(added) != 1 {
			t.Error("the instance is removed before its client could register it elsewhere")
		}
	})
}

// Members sweep their tombstones at different times, so an old one must not count on any of them.
func TestOldTombstoneIsIgnored(t *testing.T) {
	withTwoMembers(t, func(_ *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.decide(&registry.Deregister{Meta: m.meta(testCause), Service: orders, Instance: k})
		time.Sleep(registry.TombstoneTTL + time.Second)
		age := 2 * registry.TombstoneTTL.Milliseconds()
		m.decide(&registry.Register{Meta: m.meta(testCause), Service: orders, Instance: registration(k, generation(1)).Instance, Age: age})
		m.cluster.settle()
		m.cluster.expect(k, 1)
	})
}

// The leader's decision is applied while a request of the client waits for its commit.
func TestReassertionDoesNotUndoARequest(t *testing.T) {
	for want, instances := range map[int][]registry.Instance{0: nil, 2: {registration(key("10.0.0.1", 1, "DEFAULT"), generation(2)).Instance}} {
		withTwoMembers(t, func(t *testing.T, m, leader *testMember, k registry.InstanceKey) {
			m.connectWith(t, "client", registration(k, generation(1)).Instance)
			leader.decide(&registry.MemberLost{Meta: leader.meta(testCause), Run: m.run, State: registry.RunSilent})
			var behind []registry.Command
			m.cluster.next = func(*testMember) registry.Command { // the request has its place in the log
				m.applyNext()
				behind = m.replica.nextProposal().commands
				return nil
			}
			if _, err := m.Publish(t.Context(), testCause, naming.Slot{Service: orders, Client: "client", Instances: instances}); err != nil {
				t.Fatal(err)
			}
			m.cluster.next = nil
			m.ProposeAll(t.Context(), behind)
			m.cluster.settle()
			m.cluster.expect(k, want)
		})
	}
}
