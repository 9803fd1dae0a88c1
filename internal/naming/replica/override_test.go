package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// disable disables an instance as an operator.
func (m *testMember) disable(k registry.InstanceKey) {
	m.decide(&registry.ChangeOverride{
		Meta: m.meta(testCause), Service: orders, Entries: []registry.OverrideChange{{Target: k, Set: registry.Override{Enabled: new(false)}}},
	})
}

// expectEnabled lets the cluster settle, and checks that all members list an instance in the given state.
func (c *testCluster) expectEnabled(k registry.InstanceKey, want bool) {
	c.t.Helper()
	c.settle()
	c.expectSnapshotsOfTheLog()
	for _, m := range c.members {
		if got := m.instance(orders, k); got == nil || got.Enabled != want {
			c.t.Errorf("%s lists %+v, want enabled=%v", m.run.Member, got, want)
		}
	}
}

// testClient is a program that registers one instance at any member.
type testClient struct {
	overGRPC bool
	k        registry.InstanceKey
	id       registry.ClientID
	starts   int
}

func (c *testClient) start(t *testing.T, m *testMember) {
	time.Sleep(time.Second)
	c.starts++
	r := registration(c.k, generation(c.starts))
	if !c.overGRPC {
		m.registerHTTP(r)
		return
	}
	c.id = registry.ClientID(fmt.Sprint(c.starts, "_client"))
	m.connectWith(t, c.id, r.Instance)
}

func (c *testClient) stop(t *testing.T, m *testMember) {
	time.Sleep(time.Second)
	if !c.overGRPC {
		m.deregisterHTTP(c.k)
		return
	}
	if err := m.Leave(t.Context(), testCause, orders, c.id, registration(c.k).Instance); err != nil {
		t.Fatal(err)
	}
	m.Close(testCause, c.id)
}

func TestDeregistrationAtACutOffMemberEndsTheOverride(t *testing.T) {
	for name, restart := range map[string]func(t *testing.T, c *testClient, cutOff, other *testMember) (enabled bool){
		"at another member":  func(t *testing.T, c *testClient, _, other *testMember) bool { c.start(t, other); return true },
		"at the same member": func(t *testing.T, c *testClient, cutOff, _ *testMember) bool { c.start(t, cutOff); return true },
		"after the partition": func(t *testing.T, c *testClient, _, other *testMember) bool {
			other.cluster.settle()
			c.start(t, other)
			return true
		},
		"and is disabled again": func(t *testing.T, c *testClient, _, other *testMember) bool {
			c.start(t, other)
			other.disable(c.k)
			return false
		},
		"at the same member, and is disabled again": func(t *testing.T, c *testClient, cutOff, other *testMember) bool {
			c.start(t, cutOff)
			other.disable(c.k)
			return false
		},
	} {
		for _, overGRPC := range []bool{false, true} {
			t.Run(fmt.Sprintf("gRPC=%v/it starts again %s", overGRPC, name), func(t *testing.T) {
				withTwoMembers(t, func(t *testing.T, cutOff, other *testMember, k registry.InstanceKey) {
					client := &testClient{overGRPC: overGRPC, k: k}
					client.start(t, cutOff)
					cutOff.linked = false
					other.disable(k)
					client.stop(t, cutOff)
					cutOff.cluster.expectEnabled(k, restart(t, client, cutOff, other))
				})
			})
		}
	}
}

func TestDeregistrationIsOneEntry(t *testing.T) {
	for _, overGRPC := range []bool{false, true} {
		withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
			client := &testClient{overGRPC: overGRPC, k: k}
			client.start(t, m)
			other.disable(k) // m has not applied that yet
			before := len(m.cluster.log)
			client.stop(t, m)
			if _, ok := m.store.Override(orders, k); ok || len(m.cluster.log) != before+1 {
				t.Errorf("gRPC=%v: after %d entries the override exists: %v", overGRPC, len(m.cluster.log)-before, ok)
			}
		})
	}
}

// A shutdown hook may send a DELETE for an instance of a gRPC client, after it has drained that instance.
func TestIgnoredDeregistrationKeepsTheOverride(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		m.disable(k)
		other.deregisterHTTP(k)
		m.cluster.expectEnabled(k, false)
	})
}

func TestOnlyOneOfTwoRemovalsReportsIt(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.registerHTTP(registration(k, generation(1)))
		other.catchUp()
		first, err := m.Remove(t.Context(), testCause, orders, k)
		second, late := other.Remove(t.Context(), testCause, orders, k)
		if !first || err != nil || second || !command.HasCode(late, command.InstanceNotFound) {
			t.Errorf("Remove = %v, %v and then %v, %v; want the removal and then InstanceNotFound", first, err, second, late)
		}
	})
}

// The log decides whether the instance of a change exists, whatever a member lists.
func TestChangeFollowsTheCommittedInstances(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, committed registry.InstanceKey) {
		provisional := key("10.0.0.2", 2, "DEFAULT")
		m.registerHTTP(registration(committed, generation(1)))
		m.linked = false
		m.registerHTTP(registration(provisional, generation(1)))
		m.deregisterHTTP(committed)
		time.Sleep(time.Second)
		change := &registry.ChangeInstances{Meta: other.meta(testCause), SkipMissing: true}
		for _, k := range []registry.InstanceKey{committed, provisional} {
			change.Changes = append(change.Changes, other.IfListed(orders, registry.OverrideChange{Target: k, Set: registry.Override{Enabled: new(false)}}))
		}
		other.decide(change)
		m.catchUp()
		for k, want := range map[registry.InstanceKey]bool{committed: true, provisional: false} {
			if _, got := m.store.Override(orders, k); got != want {
				t.Errorf("%v has an override: %v, want %v", k, got, want)
			}
		}
	})
}
