package cluster

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
)

func TestOthersTakeOverFromACrashedMember(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		c.second.publishAs("client")
		if sum := c.leader.probes() + c.first.probes() + c.second.probes(); sum != 100 || c.second.probes() == 0 {
			t.Fatalf("the members probe %d of 100 instances, the last one %d", sum, c.second.probes())
		}
		reassigned := c.first.reassigned.Load()
		c.second.crash()
		time.Sleep(memberSilent + 3*time.Second)

		if sum := c.leader.probes() + c.first.probes(); sum != 100 || c.first.reassigned.Load() == reassigned {
			t.Errorf("the others probe %d of 100 instances, or their checkers were not told", sum)
		}
		for _, m := range c.first.Members() {
			if down := m.State == naming.MemberDown; down != (m.Address() == c.second.Address()) {
				t.Errorf("clients are told that %s is %v", m.Address(), m.State)
			}
		}
		if !c.first.lists() {
			t.Fatal("the instance is removed before its client could reconnect")
		}
		c.await("the instance is removed", time.Minute, func() bool {
			if err := c.leader.Expire(t.Context()); err != nil {
				t.Fatal(err)
			}
			return !c.first.lists()
		})
	})
}

func TestLeaderThatIsCutOffCannotDecide(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		c.second.publishAs("client")
		c.second.crash()
		if err := c.leader.Expire(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * memberSilent)
		c.leader.isolate()
		if err := c.leader.Expire(t.Context()); !errors.Is(err, health.ErrNoLeader) {
			t.Errorf("Expire = %v, want ErrNoLeader", err)
		}
	})
}

// Without a leader, a member cannot know which others run.
func TestMemberWithoutLeaderKeepsItsProbes(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		before := c.first.probes()
		c.first.isolate()
		time.Sleep(2 * memberSilent)
		if after := c.first.probes(); after != before {
			t.Errorf("the isolated member probes %d instances, want %d as before", after, before)
		}
	})
}

func TestMemberWithFullDiskIsImpaired(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		c.first.diskFull.Store(true)
		c.leader.publishAs("client")
		c.await("the others take over the probes", 10*time.Second, func() bool { return c.leader.probes()+c.second.probes() == 100 })
		for _, m := range c.leader.link.Members() {
			if m.Impaired != (m.Run.Member == c.first.id) {
				t.Errorf("member %s counts as impaired: %v", m.Run.Member, m.Impaired)
			}
		}
	})
}

func TestProbesGoOnWhenAllAreDrained(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		for _, n := range c.nodes {
			n.Leave()
		}
		time.Sleep(2 * pollEvery)
		if sum := c.leader.probes() + c.first.probes() + c.second.probes(); sum != 100 {
			t.Errorf("the members probe %d of 100 instances", sum)
		}
	})
}

// TestObserverIsNoPartOfTheMajority has five voters and an observer. A member that reaches most voters
// knows that the silent members are cut off, and sends them no clients.
func TestObserverIsNoPartOfTheMajority(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		var added []*testNode
		for i, id := range []string{"d", "e", "f"} {
			n := c.start(id, c.leader.id+":1")
			c.await(id+" has joined", time.Minute, func() bool { return n.hasAddresses(4+i) && len(c.leader.log.Voters()) == min(4+i, 5) })
			added = append(added, n)
		}
		time.Sleep(pollEvery)
		for _, m := range c.leader.link.Members() {
			if m.Observer != (m.Run.Member == "f") {
				t.Errorf("member %s counts as an observer: %v", m.Run.Member, m.Observer)
			}
		}
		for _, n := range added {
			n.isolate()
		}
		c.first.behind.Store(true)
		c.second.behind.Store(true)
		if _, err := c.leader.Drain(t.Context(), c.leader.id); err == nil {
			t.Error("clients are sent to members that are cut off")
		}
	})
}

func TestProvisionalChangeReachesTheOthers(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		heal := c.first.isolate()
		c.await("the member has lost its leader", 10*time.Second, c.first.Leaderless)
		c.first.publishAs("client")
		if got := c.first.Known().Provisional; got != 1 || !c.first.lists() {
			t.Errorf("the member reports %d provisional changes, lists the instance: %v", got, c.first.lists())
		}
		heal()
		c.await("the change is committed", 30*time.Second, func() bool { return c.second.lists() && c.first.Known().Provisional == 0 })
	})
}

// TestOpenStoresSavedInstancesFirst turns a standalone server into the first member of a cluster.
func TestOpenStoresSavedInstancesFirst(t *testing.T) {
	peertest.InVirtualTime(t, func(t *testing.T) {
		c := &testCluster{t: t, network: peertest.New()}
		first := c.start("a")
		c.await("the first member runs", time.Minute, func() bool { return first.hasAddresses(1) })
		joining := c.start("b", "a:1")
		unreadable := errors.New("the file cannot be read")
		if err := first.Open(t.Context(), func() error { return unreadable }); !errors.Is(err, unreadable) {
			t.Fatalf("Open = %v, want the error of the restore", err)
		}
		time.Sleep(5 * time.Second)
		if slices.Contains(first.Addresses(), "b:8848") {
			t.Fatal("a server has joined before the saved instances are in the log")
		}

		err := first.Open(t.Context(), func() error {
			_, err := first.store.Apply(registerAt(first.clock.Now())[0])
			return err
		})
		if pending := first.replica.Pending(); err != nil || pending > 0 {
			t.Fatalf("Open = %v with %d changes that are not in the log", err, pending)
		}
		c.await("the other server has joined", time.Minute, func() bool { return joining.hasAddresses(2) })
		if !joining.lists() {
			t.Error("the new member lacks the saved instance")
		}
		for _, n := range []*testNode{first, joining} {
			if err := n.Open(t.Context(), func() error { return unreadable }); err != nil {
				t.Errorf("member %s loads its saved instances into a running cluster: %v", n.id, err)
			}
		}
	})
}

func TestOnlyMemberLoadsSavedInstancesOnce(t *testing.T) {
	peertest.InVirtualTime(t, func(t *testing.T) {
		c := &testCluster{t: t, network: peertest.New()}
		n := c.start("a")
		c.await("the member runs", time.Minute, func() bool { return n.hasAddresses(1) })
		for _, restored := range []error{nil, errors.New("the outdated file is read again")} {
			if err := n.Open(t.Context(), func() error { return restored }); err != nil {
				t.Error(err)
			}
		}
	})
}
