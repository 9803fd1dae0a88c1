package replica

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// withCurrentMembers is [withTwoMembers] for a cluster without old members.
func withCurrentMembers(t *testing.T, test func(t *testing.T, m, other *testMember, k registry.InstanceKey)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 2)
		test(t, c.members[0], c.members[1], web)
	})
}

func (m *testMember) mustLeave(t *testing.T, id registry.ClientID, named ...registry.Instance) {
	t.Helper()
	if err := m.Leave(t.Context(), testCause, orders, id, named...); err != nil {
		t.Fatal(err)
	}
}

// The first request is acknowledged, and reaches the leader after the second. Its member then dies.
func TestLaterRequestWins(t *testing.T) {
	old := registration(web, generation(1))
	latest := registration(web, generation(2))
	overHTTP := func(r naming.Registration) func(*testing.T, *testMember) {
		return func(_ *testing.T, m *testMember) { m.registerHTTP(r) }
	}
	overGRPC := func(id registry.ClientID, r naming.Registration) func(*testing.T, *testMember) {
		return func(t *testing.T, m *testMember) { m.connectWith(t, id, r.Instance) }
	}
	deregister := func(_ *testing.T, m *testMember) { m.deregisterHTTP(web) }
	for name, tt := range map[string]struct {
		first, second func(*testing.T, *testMember)
		want          int
	}{
		"HTTP, other metadata": {overHTTP(old), overHTTP(latest), 2},
		"HTTP, deregistration": {overHTTP(old), deregister, 0},
		"HTTP, registration":   {deregister, overHTTP(latest), 2},
		"HTTP and then gRPC":   {overHTTP(old), overGRPC("2_b", latest), 2},
		"gRPC and then HTTP":   {overGRPC("1_a", old), overHTTP(latest), 2},
		"gRPC, other metadata": {overGRPC("1_a", old), overGRPC("2_b", latest), 2},
		"gRPC, deregistration": {overGRPC("1_a", old), func(t *testing.T, m *testMember) {
			m.Open("2_b")
			m.mustLeave(t, "2_b", old.Instance)
		}, 0},
		"gRPC, a deregistration that its client's next request replaces": {overGRPC("1_a", old), func(t *testing.T, m *testMember) {
			m.linked = false
			m.Open("2_b")
			m.mustLeave(t, "2_b", old.Instance)
			publishEntries(t, m.rig(t), "2_b", latest.Instance)
			m.link(true)
		}, 2},
		"gRPC, crash": {overGRPC("1_a", old), func(t *testing.T, m *testMember) {
			m.connectWith(t, "2_b", latest.Instance)
			m.Close(testCause, "2_b")
			m.work()
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withCurrentMembers(t, func(t *testing.T, stalled, other *testMember, k registry.InstanceKey) {
				stalled.slow = true
				tt.first(t, stalled)
				time.Sleep(time.Second)
				tt.second(t, other)
				time.Sleep(time.Second)
				stalled.commit(len(stalled.queue))
				other.catchUp()
				got := other.generation(k)
				if got != tt.want || got != 0 && other.instance(orders, k).HasSeveralEntries() {
					t.Errorf("the member lists %+v, want only generation %d", other.instance(orders, k), tt.want)
				}
				other.cluster.expectSnapshotsOfTheLog()
			})
		})
	}
}

func TestLateDeregistrationKeepsALaterOverride(t *testing.T) {
	withCurrentMembers(t, func(t *testing.T, stalled, other *testMember, k registry.InstanceKey) {
		stalled.slow = true
		stalled.deregisterHTTP(k)
		time.Sleep(time.Second)
		other.registerHTTP(registration(k, generation(1)))
		other.disable(k)
		time.Sleep(time.Second)
		stalled.commit(len(stalled.queue))
		other.cluster.expectEnabled(k, false)
	})
}

// laggingLog is the log of a member whose clock is behind until it applies an entry.
type laggingLog struct {
	*testMember
	lag time.Duration
}

func (l laggingLog) LogTime() int64 {
	if l.applied == len(l.cluster.log) {
		return l.testMember.LogTime()
	}
	return l.testMember.LogTime() - l.lag.Milliseconds()
}

func TestRequestAtAMemberWhoseClockLags(t *testing.T) {
	for _, hasLeader := range []bool{true, false} {
		withCurrentMembers(t, func(_ *testing.T, m, other *testMember, k registry.InstanceKey) {
			m.replica.log = laggingLog{m, 10 * time.Second}
			other.registerHTTP(registration(k, generation(1)))
			time.Sleep(time.Second)
			m.linked = hasLeader
			m.registerHTTP(registration(k, generation(2)))
			m.linked = true
			m.proposeNext()
			m.cluster.settle()
			m.cluster.expect(k, 2)
		})
	}
}

// The earlier request arrives second, and its date is right.
func TestLaggingClockDoesNotLetAnEarlierRequestWin(t *testing.T) {
	withCurrentMembers(t, func(_ *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.replica.log = laggingLog{m, 10 * time.Second}
		other.registerHTTP(registration(k, generation(1)))
		time.Sleep(20 * time.Second)
		other.linked = false
		other.registerHTTP(registration(k, generation(2)))
		time.Sleep(time.Second)
		m.registerHTTP(registration(k, generation(3)))
		other.linked = true
		other.proposeNext()
		m.cluster.settle()
		m.cluster.expect(k, 3)
	})
}

func TestMemberWithoutALeaderEndsTheDeregisteredEntry(t *testing.T) {
	for former, want := range map[int]int{1: 0, 2: 2} { // by the generation of the former connection
		withCurrentMembers(t, func(t *testing.T, silent, m *testMember, k registry.InstanceKey) {
			silent.connectWith(t, "1_a", registration(k, generation(former)).Instance)
			m.cluster.settle()
			silent.linked = false
			m.linked = false
			m.connectWith(t, "2_b", registration(k, generation(1)).Instance)
			m.mustLeave(t, "2_b")
			if got := m.generation(k); got != want {
				t.Errorf("the member lists generation %d, want %d", got, want)
			}
		})
	}
}

func TestSmallerBatchReachesASilentMembersConnection(t *testing.T) {
	withCurrentMembers(t, func(t *testing.T, silent, other *testMember, k registry.InstanceKey) {
		leftOut := registration(k, generation(1)).Instance
		kept := leftOut
		kept.Port++
		silent.Open("1_a")
		if _, err := silent.Publish(t.Context(), testCause, naming.Slot{Service: orders, Client: "1_a", Instances: []registry.Instance{leftOut, kept}}); err != nil {
			t.Fatal(err)
		}
		silent.cluster.settle()
		silent.linked = false
		time.Sleep(3 * time.Second)
		other.connectWith(t, "2_b", kept)
		time.Sleep(2 * time.Second)
		lost := &registry.MemberLost{Meta: other.meta(testCause), Run: silent.run, State: registry.RunDetached}
		lost.Date = registry.Date{Proposed: other.LogTime(), Idle: 5000}
		other.decide(lost)
		if other.generation(k) != 0 || other.generation(kept.Key()) != 1 {
			t.Errorf("the instance that was left out has generation %d, and the other one %d; want 0 and 1", other.generation(k), other.generation(kept.Key()))
		}
	})
}

// A connection through a proxy is detached until the server knows whether the proxy has ended.
func TestCrashBehindAProxyNeedsNoLeader(t *testing.T) {
	withCurrentMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		m.connectWith(t, "1_a", registration(k, generation(1)).Instance)
		m.linked = false
		m.Detach(testCause, "1_a", naming.Absence{})
		m.Close(testCause, "1_a")
		if m.generation(k) != 0 {
			t.Error("the member still lists the instance")
		}
	})
}

func TestLastMessagesOfAFormerConnectionDoNotUndoADeregistration(t *testing.T) {
	for open, want := range map[time.Duration]int{100 * time.Millisecond: 0, 6 * time.Second: 1} {
		withCurrentMembers(t, func(t *testing.T, former, next *testMember, k registry.InstanceKey) {
			i := registration(k, generation(1)).Instance
			former.connectWith(t, "1_a", i)
			time.Sleep(10 * time.Second)
			next.Open("2_b")
			next.mustLeave(t, "2_b", i)
			time.Sleep(open)
			former.Detach(testCause, "1_a", naming.Absence{Wait: time.Minute})
			former.cluster.settle()
			former.cluster.expect(k, want)
		})
	}
}

func TestReplacedDeregistrationRemovesNothing(t *testing.T) {
	withCurrentMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		other.registerHTTP(registration(k, generation(1)))
		m.cluster.settle()
		var removed removals
		other.events = &removed
		m.linked = false
		time.Sleep(time.Second)
		if err := m.Deregister(t.Context(), testCause, orders, k, true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		m.registerHTTP(registration(k, generation(2)))
		m.cluster.settle()
		m.cluster.expect(k, 2)
		if len(removed) > 0 {
			t.Errorf("another member has removed the instance: %+v", removed[0].Cause)
		}
	})
}

// stalledLog leaves its next proposal pending until the caller gives up.
type stalledLog struct {
	*testMember
	isStalled *atomic.Bool
}

func (l stalledLog) ProposeAll(ctx context.Context, commands []registry.Command) []command.Result {
	if !l.isStalled.Swap(false) {
		return l.testMember.ProposeAll(ctx, commands)
	}
	<-ctx.Done()
	return slices.Repeat([]command.Result{{Pending: true}}, len(commands))
}

// An SDK registers again after a reconnection while its application deregisters.
func TestSlowRegistrationDoesNotUndoItsConnectionsDeregistration(t *testing.T) {
	withCurrentMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
		var isStalled atomic.Bool
		isStalled.Store(true)
		m.replica.log = stalledLog{m, &isStalled}
		i := registration(k, generation(1)).Instance
		var registering sync.WaitGroup
		registering.Go(func() { m.connectWith(t, "1_a", i) })
		time.Sleep(naming.CommitTimeout / 2)
		m.mustLeave(t, "1_a", i)
		registering.Wait()
		m.cluster.settle()
		m.cluster.expect(k, 0)
	})
}

// The former connection's member does not answer, so only the log can end its entry.
func TestDeregistrationReachesASilentMembersConnection(t *testing.T) {
	for name, tt := range map[string]struct {
		former, asking registry.ClientID
		idle           time.Duration // of the former connection when it is detached
		want           int
	}{
		"it has ended":                 {"1_a", "2_b", 6 * time.Second, 0},
		"it has shown life afterwards": {"1_a", "2_b", time.Second, 1},
		"it is the next process":       {"2_a", "1_b", 6 * time.Second, 1},
	} {
		t.Run(name, func(t *testing.T) {
			withCurrentMembers(t, func(t *testing.T, silent, other *testMember, k registry.InstanceKey) {
				i := registration(k, generation(1)).Instance
				silent.connectWith(t, tt.former, i)
				silent.linked = false
				time.Sleep(10 * time.Second)
				other.connectWith(t, tt.asking, i)
				other.mustLeave(t, tt.asking)
				if other.generation(k) != 1 {
					t.Error("the silence of a member has ended the entry of its client")
				}
				time.Sleep(5 * time.Second)
				other.installFrom(other)
				lost := &registry.MemberLost{Meta: other.meta(testCause), Run: silent.run, State: registry.RunDetached}
				lost.Date.Idle = tt.idle.Milliseconds()
				other.decide(lost)
				if got := other.generation(k); got != tt.want {
					t.Errorf("the member lists generation %d, want %d", got, tt.want)
				}
			})
		})
	}
}

// The cluster loses its quorum between a deregistration and the detachment of the client's former connection.
func TestDeregistrationOutlastsAnOutage(t *testing.T) {
	const outage = 5 * registry.TombstoneTTL
	for name, tt := range map[string]struct {
		idle time.Duration // of the former connection when it is detached
		want int
	}{
		"it has ended":                 {outage + time.Second, 0},
		"it has shown life afterwards": {outage - 10*time.Second, 1},
	} {
		t.Run(name, func(t *testing.T) {
			withCurrentMembers(t, func(t *testing.T, silent, other *testMember, k registry.InstanceKey) {
				i := registration(k, generation(1)).Instance
				silent.connectWith(t, "1_a", i)
				silent.linked = false
				time.Sleep(10 * time.Second)
				other.connectWith(t, "2_b", i)
				other.mustLeave(t, "2_b")
				time.Sleep(outage)
				other.installFrom(other)
				silent.Detach(testCause, "1_a", naming.Absence{Idle: tt.idle})
				other.cluster.settle()
				other.cluster.expect(k, tt.want)
			})
		})
	}
}

func TestDeregistrationTakesEffectAtAMemberThatIsCutOff(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, cutOff, other *testMember, k registry.InstanceKey) {
		i := registration(k, generation(1)).Instance
		other.connectWith(t, "1_a", i)
		cutOff.catchUp()
		cutOff.linked = false
		time.Sleep(time.Second)
		other.Detach(testCause, "1_a", naming.Absence{Wait: time.Minute})
		cutOff.Open("2_b")
		cutOff.mustLeave(t, "2_b", i)
		if cutOff.generation(k) != 0 {
			t.Error("the member lists the instance after its deregistration")
		}
		cutOff.cluster.settle()
		cutOff.cluster.expect(k, 0)
	})
}

func TestOldRegistrationCreatesNoEntry(t *testing.T) {
	withCurrentMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.linked = false
		m.connectWith(t, "1_a", registration(k, generation(1)).Instance)
		m.Detach(testCause, "1_a", naming.Absence{Wait: time.Minute})
		other.Open("2_b")
		other.mustLeave(t, "2_b", registration(k).Instance)
		time.Sleep(2 * registry.TombstoneTTL)
		m.cluster.settle()
		m.cluster.expect(k, 0)
	})
}

// The Java SDK deregisters a port by sending the rest of its batch.
func TestBatchReplacesTheBatchOfItsFormerConnection(t *testing.T) {
	port := func(n int32) registry.Instance {
		return registration(key("10.0.0.1", n, "DEFAULT"), generation(1)).Instance
	}
	run := func(t *testing.T, before, after *rig, lose func()) {
		publishEntries(t, before, "1_a", port(1), port(2), port(3))
		publishEntries(t, before, "1_neighbor", port(4), port(5))
		lose()
		publishEntries(t, after, "2_a", port(1))
		for n, want := range []bool{true, false, false, true, true} {
			if got := after.Instance(orders, key("10.0.0.1", int32(n+1), "DEFAULT")) != nil; got != want {
				t.Errorf("port %d is listed: %v", n+1, got)
			}
		}
	}
	t.Run("standalone", func(t *testing.T) {
		r := newRig(t)
		run(t, r, r, func() {
			r.Detach(testCause, "1_a", naming.Absence{Wait: time.Minute})
			r.Detach(testCause, "1_neighbor", naming.Absence{Wait: time.Minute})
		})
	})
	withTwoMembers(t, func(t *testing.T, killed, other *testMember, _ registry.InstanceKey) {
		run(t, killed.rig(t), other.rig(t), func() {
			other.catchUp()
			other.cluster.members = other.cluster.members[1:]
		})
	})
}

// Dubbo updates a provider by a deregistration and a registration.
func TestQuickReregistrationOutlastsADetachment(t *testing.T) {
	for _, hasLeader := range []bool{true, false} {
		withTwoMembers(t, func(t *testing.T, m, other *testMember, _ registry.InstanceKey) {
			m.connectWith(t, "1_a", entry("x"))
			m.linked = hasLeader
			m.mustLeave(t, "1_a", entry("x"))
			slot := naming.Slot{Service: orders, Client: "1_a", Instances: []registry.Instance{entry("x")}}
			if _, err := m.Publish(t.Context(), testCause, slot); err != nil {
				t.Fatal(err)
			}
			m.Detach(testCause, "1_a", naming.Absence{Wait: time.Minute})
			m.cluster.settle()
			expectProtocols(t, other.rig(t), "x")
		})
	}
}
