package cluster

import (
	"net/netip"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

type revokedPermit struct{}

func (revokedPermit) Allows(registry.ServiceKey) bool { return false }

// subscribe adds a UDP subscriber of the orders service. change, which may be nil, adjusts it before.
func (n *testNode) subscribe(port uint16, change func(*registry.Subscriber)) *registry.Subscriber {
	t := n.cluster.t
	t.Helper()
	s := &registry.Subscriber{
		SubscriberKey: registry.SubscriberKey{Addr: netip.AddrPortFrom(netip.MustParseAddr("10.0.0.9"), port), Agent: javaAgent, Clusters: "east"},
		Service:       ordersKey(), Protocol: registry.ProtocolUDP, App: "shop", Form: "short",
	}
	if change != nil {
		change(s)
	}
	if err := n.core.Subscribe(t.Context(), requestCause(), s); err != nil {
		t.Fatal(err)
	}
	return n.store.Subscriber(s.Service, s.SubscriberKey)
}

func (n *testNode) subscribers() []*registry.Subscriber {
	return n.core.FindSubscribers(func(registry.ServiceKey) bool { return true })
}

// Only subscribers that get pushes over UDP are handed over, and each to one member.
func TestStoppingMemberHandsOverSubscribers(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		want := c.first.subscribe(1, nil)
		c.first.subscribe(2, func(s *registry.Subscriber) { s.Refused = "another address" })
		c.first.subscribe(3, nil).SetPermit(revokedPermit{})
		c.first.core.Open("connection")
		c.first.subscribe(4, func(s *registry.Subscriber) {
			s.Client = "connection"
			s.Protocol = registry.ProtocolGRPC
		})
		c.first.Leave()
		taken := append(c.leader.subscribers(), c.second.subscribers()...)
		if len(taken) != 1 {
			t.Fatalf("the others have %d subscribers, want 1", len(taken))
		}
		got := taken[0]
		if got.SubscriberKey != want.SubscriberKey || got.Service != want.Service || got.Protocol != want.Protocol || got.App != want.App || got.Form != want.Form {
			t.Errorf("the subscriber is %+v, want %+v", got, want)
		}
	})
}

func TestSubscribersGoToAMemberThatStays(t *testing.T) {
	for name, spoil := range map[string]func(*testNode){
		"crashed": (*testNode).crash,
		"cut off": func(n *testNode) { n.isolate() },
	} {
		// The order in which the members are asked is not fixed, so each of them is spoiled once.
		for _, leaderStays := range []bool{true, false} {
			t.Run(name, func(t *testing.T) {
				withCluster(t, func(t *testing.T, c *testCluster) {
					stays, goes := c.leader, c.second
					if !leaderStays {
						stays, goes = goes, stays
					}
					c.first.subscribe(1, nil)
					spoil(goes)
					c.first.Leave()
					if got := len(stays.subscribers()); got != 1 {
						t.Errorf("the member that stays has %d subscribers, want 1", got)
					}
				})
			})
		}
	}
}

func TestDrainedMembersGetNoSubscribers(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		c.first.subscribe(1, nil)
		c.leader.drainItself()
		c.second.drainItself()
		c.first.Leave()
		if taken := append(c.leader.subscribers(), c.second.subscribers()...); len(taken) > 0 {
			t.Errorf("members that are about to stop have taken %d subscribers", len(taken))
		}
	})
}

func TestSubscribersOfAllMembersAreListed(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		for i, n := range c.nodes {
			n.subscribe(uint16(1+i), nil)
		}
		query := naming.SubscriberQuery{Service: ordersKey()}
		if got := len(c.leader.core.Subscribers(t.Context(), query, true)); got != 3 {
			t.Errorf("%d subscribers are listed, want 3", got)
		}
		c.second.crash()
		if got := len(c.leader.core.Subscribers(t.Context(), query, true)); got != 2 {
			t.Errorf("with a member down, %d subscribers are listed, want 2", got)
		}
	})
}
