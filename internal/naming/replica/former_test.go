package replica

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// TestDeregistrationAfterReconnect lets a client deregister at another member than the one that
// has crashed, before or after it has registered again.
func TestDeregistrationAfterReconnect(t *testing.T) {
	for _, quorum := range []bool{true, false} {
		for _, again := range []bool{true, false} {
			t.Run(fmt.Sprintf("quorum=%v/registered again=%v", quorum, again), func(t *testing.T) {
				withCluster(t, 3, func(t *testing.T, c *testCluster) {
					i := registration(key("10.0.0.1", 1, "DEFAULT"), generation(1)).Instance
					c.members[0].connectWith(t, "before", i)
					c.settle()
					c.members = c.members[1:]
					m := c.members[0]
					m.linked = quorum
					m.Open("after")
					if again {
						m.connectWith(t, "after", i)
					}
					if err := m.Leave(t.Context(), testCause, orders, "after", i); err != nil {
						t.Fatal(err)
					}
					if m.generation(i.Key()) != 0 {
						t.Error("the instance is listed after its deregistration")
					}
					c.settle()
					c.expect(i.Key(), 0)
				})
			})
		}
	}
}

// TestDeregistrationSparesOtherClients lets an old process deregister an instance that its
// successor has registered at another member, which may be unreachable.
func TestDeregistrationSparesOtherClients(t *testing.T) {
	for _, reachable := range []bool{true, false} {
		withCluster(t, 2, func(t *testing.T, c *testCluster) {
			k := key("10.0.0.1", 1, "DEFAULT")
			old := c.members[0]
			successor := c.members[1]
			old.connectWith(t, "old", registration(k, generation(1)).Instance)
			successor.connectWith(t, "new", registration(k, generation(2)).Instance)
			c.settle()
			successor.linked = reachable
			if err := old.Leave(t.Context(), testCause, orders, "old", registration(k).Instance); err != nil {
				t.Fatal(err)
			}
			if got := old.generation(k); reachable && got != 2 {
				t.Errorf("the member lists generation %d, want 2", got)
			}
			c.settle()
			c.expect(k, 2)
		})
	}
}

// TestLateRegistration heals a partition long after a client has registered on the minority side.
func TestLateRegistration(t *testing.T) {
	k := key("10.0.0.1", 1, "DEFAULT")
	latest := registration(k, generation(2))
	for _, tt := range []struct {
		name string
		then func(t *testing.T, isolated, other *testMember)
		want int
	}{
		{"deregistered elsewhere", func(t *testing.T, _, other *testMember) {
			if err := other.Deregister(t.Context(), testCause, orders, k, true); err != nil {
				t.Fatal(err)
			}
			time.Sleep(75 * time.Second)
		}, 0},
		{"heartbeats elsewhere", func(_ *testing.T, _, other *testMember) {
			time.Sleep(75 * time.Second)
			other.beat(latest)
		}, 2},
		{"heartbeats here", func(_ *testing.T, isolated, other *testMember) {
			time.Sleep(75 * time.Second)
			other.expire(k, true)
			isolated.beat(latest)
		}, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			withCluster(t, 2, func(t *testing.T, c *testCluster) {
				isolated := c.members[0]
				other := c.members[1]
				other.registerHTTP(registration(k, generation(1)))
				c.settle()
				isolated.link(false)
				isolated.registerHTTP(latest)
				time.Sleep(time.Second)
				tt.then(t, isolated, other)
				c.settle()
				c.expect(k, tt.want)
			})
		})
	}
}

// TestAdoptProposesPersistentHealth checks that the first member passes on the health that it saved
// as a standalone server, which is not in its log.
func TestAdoptProposesPersistentHealth(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		first := c.members[0]
		k := key("10.0.0.1", 1, "DEFAULT")
		durable := registry.Owner{Kind: registry.OwnerDurable}
		first.ProposeAll(t.Context(), []registry.Command{
			&registry.Register{Meta: first.meta(testCause), Service: orders, Owner: durable, Instance: registration(k, generation(1)).Instance},
		})
		err := first.replica.Adopt(func() error {
			_, err := first.store.Apply(&registry.SetHealth{Meta: first.meta(testCause), Service: orders, Instance: k, Kind: durable.Kind})
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		c.settle()
		c.expect(k, -1)
	})
}

// TestReturningMemberAssertsNothingThatHasEnded cuts a member off. Its client goes to another member,
// and deregisters there. The instance must not return when the first member does.
func TestReturningMemberAssertsNothingThatHasEnded(t *testing.T) {
	for _, when := range []string{"before", "during"} {
		for _, connection := range []string{"moved", "silent", "answers"} {
			for _, catchUp := range []string{"log", "snapshot"} {
				name := fmt.Sprintf("registered %s the partition/%s/%s", when, connection, catchUp)
				t.Run(name, func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { testReturningMember(t, when == "during", connection, catchUp == "snapshot") })
				})
			}
		}
	}
}

func testReturningMember(t *testing.T, provisional bool, connection string, bySnapshot bool) {
	c := newTestCluster(t, 2)
	isolated := c.members[0]
	other := c.members[1]
	isolated.replica.probe = func(_ registry.ClientID, answered func()) {
		if connection == "answers" {
			answered()
		}
	}
	i := registration(key("10.0.0.1", 1, "DEFAULT"), generation(1)).Instance
	isolated.linked = !provisional
	isolated.connectWith(t, "before", i)
	other.work()
	isolated.linked = false
	time.Sleep(5 * time.Second)
	other.ProposeAll(t.Context(), []registry.Command{&registry.MemberLost{Meta: other.meta(testCause), Run: isolated.run, State: registry.RunDetached}})
	if connection == "moved" {
		isolated.Detach(testCause, "before", naming.Absence{Wait: time.Minute})
	}
	other.connectWith(t, "after", i)
	if err := other.Leave(t.Context(), testCause, orders, "after", i); err != nil {
		t.Fatal(err)
	}

	if bySnapshot {
		isolated.installFrom(other)
	}
	isolated.linked = true
	for range 3 {
		time.Sleep(retryInterval)
		isolated.work()
		other.work()
		if connection != "answers" && other.generation(i.Key()) != 0 {
			t.Fatal("the deregistered instance has returned")
		}
	}
	switch connection {
	case "moved":
		if provisional && bySnapshot { // a snapshot does not say that the client has registered elsewhere
			isolated.Close(testCause, "before")
			c.settle()
		}
		c.expect(i.Key(), 0)
	case "answers": // another program with the same address
		c.expect(i.Key(), 1)
	}
}

func TestDeregistrationSparesAnotherConnectionToTheSameMember(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.connectWith(t, "old", registration(k, generation(1)).Instance)
		m.connectWith(t, "new", registration(k, generation(2)).Instance)
		if err := m.Leave(t.Context(), testCause, orders, "old", registration(k).Instance); err != nil {
			t.Fatal(err)
		}
		other.catchUp()
		m.cluster.expect(k, 2)
	})
}

// The other member has taken the connection for ended, because it could not ask this one.
func TestMemberKeepsInstanceOfAConnectionInUse(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		ended := command.Cause{Kind: command.CauseDisconnect}
		other.decide(&registry.Deregister{Meta: other.meta(ended), Service: orders, Instance: k, Owner: m.replica.connectionOwner("client")})
		m.catchUp()
		m.expectKept(k, 0)
	})
}

// The connections of the standalone server have ended. The leader removes them like those of any earlier run.
func TestAdoptedConnectionsBelongToAnEarlierRun(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		err := m.replica.Adopt(func() error {
			m.store.OpenClient("saved")
			return m.store.Register(m.registerFor("saved", k))
		})
		if err != nil {
			t.Fatal(err)
		}
		m.cluster.settle()
		m.cluster.expect(k, 1)
		if runs := other.store.MemberRuns(); !slices.Equal(runs, []registry.MemberRun{{Member: m.run.Member}}) {
			t.Errorf("the connections belong to the runs %+v", runs)
		}
	})
}
