package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
)

// refusesBeats reports whether the member sends HTTP clients to other members.
func (n *testNode) refusesBeats() bool {
	instance := ordersInstance()
	instance.Ephemeral = true
	describe := func() (naming.Registration, error) {
		return naming.Registration{Service: ordersKey(), Instance: instance}, nil
	}
	_, err := n.core.Beat(n.cluster.t.Context(), requestCause(), ordersKey(), instance.Key(), describe)
	return err != nil
}

func TestOutdatedMemberRedirectsClients(t *testing.T) {
	for _, tt := range []struct {
		name  string
		fault func(*testCluster)
		// The clients of the first follower stay for at least stay. Then the members have want clients.
		stay time.Duration
		want [3]int
	}{
		{"behind", func(c *testCluster) { c.first.behind.Store(true) }, RedirectAfter, [3]int{2, 0, 2}},
		{"cut off", func(c *testCluster) { c.first.isolate() }, RedirectAfter, [3]int{2, 0, 2}},
		{"behind and overloaded", func(c *testCluster) {
			c.first.behind.Store(true)
			c.first.overloaded.Store(true)
		}, overloadPatience, [3]int{2, 0, 2}},
		{"another one is behind, too", func(c *testCluster) {
			c.first.behind.Store(true)
			c.second.behind.Store(true)
		}, RedirectAfter, [3]int{4, 0, 0}},
		{"all are behind", func(c *testCluster) {
			for _, n := range c.nodes {
				n.behind.Store(true)
			}
		}, RedirectAfter, [3]int{0, 4, 0}},
		{"the others have crashed", func(c *testCluster) {
			c.leader.crash()
			c.second.crash()
		}, RedirectAfter, [3]int{0, 4, 0}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *testCluster) {
				c.first.connect(4)
				tt.fault(c)
				time.Sleep(tt.stay - 1500*time.Millisecond) // the member checks once a second
				c.wantClients(0, 4, 0)
				time.Sleep(redirectSeconds * time.Second)
				c.wantClients(tt.want[0], tt.want[1], tt.want[2])
				if got, want := c.first.refusesBeats(), tt.want[1] == 0; got != want {
					t.Errorf("the member refuses heartbeats: %v, want %v", got, want)
				}
			})
		})
	}
}

func TestHandoverKnowsWhichMembersAreSilent(t *testing.T) {
	for name, handOver := range map[string]func(*testNode){
		"drain": (*testNode).drainItself,
		"stop":  (*testNode).Leave,
		"redirect": func(n *testNode) {
			n.behind.Store(true)
			time.Sleep(redirectSeconds * time.Second)
		},
	} {
		t.Run(name+" while cut off", func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *testCluster) {
				c.first.connect(2)
				c.first.isolate()
				handOver(c.first)
				if h := c.first.requests()[0]; !h.IsSilent(c.leader.Address()) || !h.IsSilent(c.second.Address()) {
					t.Error("a member that has not answered is not reported as silent")
				}
			})
		})
		t.Run(name+" while a target is lost", func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *testCluster) {
				c.first.connect(2)
				handOver(c.first)
				h := c.first.requests()[0]
				if h.IsSilent(c.second.Address()) {
					t.Error("a member that answers is reported as silent")
				}
				c.second.isolate()
				c.await("the lost member is silent", 3*pollEvery, func() bool { return h.IsSilent(c.second.Address()) })
				if h.IsSilent(c.leader.Address()) {
					t.Error("the remaining member is reported as silent")
				}
			})
		})
	}
}

func TestShortOutagesDoNotAddUp(t *testing.T) {
	withCluster(t, func(_ *testing.T, c *testCluster) {
		c.first.connect(4)
		for range 4 {
			c.first.behind.Store(true)
			time.Sleep(RedirectAfter / 2)
			c.first.behind.Store(false)
			time.Sleep(RedirectAfter / 2)
		}
		c.wantClients(0, 4, 0)
	})
}

func TestClientsAreAskedInEachOutage(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		for range 2 {
			c.first.connect(4) // with the same IDs, like clients that have ignored the request
			time.Sleep(2 * time.Second)
			c.first.behind.Store(true)
			c.await("the clients were asked", 2*RedirectAfter, func() bool { return c.first.Count() == 0 })
			c.first.behind.Store(false)
		}
		if h := c.first.requests()[0]; !h.EvictSilent || h.Evict {
			t.Errorf("the request is %+v, want only clients that do not answer to be disconnected", h)
		}
	})
}

func TestRedirectionEndsWhenMemberIsCurrent(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		c.first.connect(4 * drainPace)
		c.first.behind.Store(true)
		c.await("the first clients have moved", 2*RedirectAfter, func() bool { return c.leader.Count() > 0 })
		c.first.behind.Store(false)
		time.Sleep(5 * time.Second)
		if left := c.first.Count(); left < 2*drainPace {
			t.Errorf("%d of %d clients are left, want most", left, 4*drainPace)
		}
		if c.first.refusesBeats() {
			t.Error("the member still refuses heartbeats")
		}
	})
}

func TestStoppingMemberMovesClientsInTime(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		c.first.connect(100)
		c.first.Leave()
		c.wantClients(50, 0, 50)

		// In a rolling restart, the next member must not send clients back to the one that stops.
		c.second.Leave()
		c.wantClients(100, 0, 0)

		began := time.Now()
		c.leader.Leave()
		c.wantClients(100, 0, 0)
		if took := time.Since(began); took >= leaveTime {
			t.Errorf("the last member waited %v for clients that have nowhere to go", took)
		}
	})
}

// reluctantClients close their connections a second after the request to move.
type reluctantClients struct{ *testNode }

func (c reluctantClients) HandOver(_ context.Context, h Handover) int {
	time.AfterFunc(time.Second, func() { c.testNode.HandOver(context.Background(), h) })
	return c.Count()
}

func TestStoppingMemberWaitsUntilItsClientsHaveMoved(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		c.first.connect(1)
		stopping := &Node{Membership: c.first.Membership, core: c.first.core, clients: reluctantClients{c.first}}
		stopping.Leave()
		if left := c.first.Count(); left != 0 {
			t.Errorf("the member stops with %d clients", left)
		}
		c.leader.crash()
		if staying := c.second.otherMembers(t.Context()).staying; staying != 0 {
			t.Errorf("%d members are said to stay, but one has stopped and one is stopping", staying)
		}
	})
}
