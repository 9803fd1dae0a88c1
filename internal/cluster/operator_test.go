package cluster

import (
	"context"
	"strings"
	"testing"
	"time"
)

func TestDrain(t *testing.T) {
	for name, asked := range map[string]func(*testCluster) *testNode{
		"at the member":     func(c *testCluster) *testNode { return c.leader },
		"at another member": func(c *testCluster) *testNode { return c.first },
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *testCluster) {
				c.leader.connect(4)
				c.first.connect(1)
				drained, err := asked(c).Drain(t.Context(), c.leader.id)
				if err != nil || drained.Clients != 4 || drained.Remaining != 0 {
					t.Fatalf("Drain = %+v, %v, want 4 clients and none that remain", drained, err)
				}
				c.wantClients(0, 3, 2)
				if !c.leader.requests()[0].Evict {
					t.Error("clients that ignore the request would stay")
				}
				time.Sleep(2 * pollEvery)
				if c.leader.link.IsLeader() {
					t.Error("the drained member still leads")
				}
				if ready, _ := c.leader.Readiness(); ready {
					t.Error("load balancers still send clients to the drained member")
				}
				if own, rest := c.leader.probes(), c.first.probes()+c.second.probes(); own != 0 || rest != 100 {
					t.Errorf("the drained member probes %d instances and the others %d, want 0 and 100", own, rest)
				}
				for _, m := range c.second.List(t.Context()).Members {
					if m.Drained != (m.ID == c.leader.id) {
						t.Errorf("member %s is listed as drained: %v", m.ID, m.Drained)
					}
				}
			})
		})
	}
}

// balancedClients stands for clients that know only a load balancer, which sends some of them back.
type balancedClients struct {
	*testNode
	returning func(asked int) int
}

func (c balancedClients) HandOver(ctx context.Context, h Handover) int {
	asked := c.testNode.HandOver(ctx, h)
	back := c.returning(asked)
	time.AfterFunc(time.Second, func() { c.connect(back) })
	return asked
}

func TestDrainBehindALoadBalancer(t *testing.T) {
	for name, tt := range map[string]struct {
		returning func(asked int, drained time.Duration) int
		remaining int
	}{
		"that checks nothing": {func(asked int, _ time.Duration) int { return asked / 3 }, 0},
		"that needs 15 s for its checks": {func(asked int, drained time.Duration) int {
			if drained < 15*time.Second {
				return asked
			}
			return 0
		}, 0},
		"that always picks the member": {func(asked int, _ time.Duration) int { return asked }, 100},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *testCluster) {
				c.first.connect(100)
				began := time.Now()
				clients := balancedClients{c.first, func(asked int) int { return tt.returning(asked, time.Since(began)) }}
				draining := &Node{Membership: c.first.Membership, core: c.first.core, clients: clients}
				drained, err := draining.drain(t.Context())
				if err != nil || drained.Clients != 100 || drained.Remaining != tt.remaining {
					t.Errorf("drain = %+v, %v; want 100 clients, of which %d remain", drained, err, tt.remaining)
				}
				if took := time.Since(began); took > drainTime+2*settleTime {
					t.Errorf("the drain took %v", took)
				}
			})
		})
	}
}

func TestDrainingEnds(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		c.first.drainItself()
		c.first.drainedAt.Store(new(time.Now().Add(5*time.Second - drainedFor))) // skips most of the wait
		time.Sleep(3 * time.Second)
		if ready, _ := c.first.Readiness(); ready {
			t.Error("the member is ready too early")
		}
		c.await("the member is ready and probes again", 10*time.Second, func() bool {
			ready, _ := c.first.Readiness()
			return ready && c.first.probes() > 0
		})
	})
}

func TestDrainNeedsAMemberForTheClients(t *testing.T) {
	for name, spoil := range map[string]func(*testNode){
		"drained": (*testNode).drainItself,
		"behind":  func(n *testNode) { n.behind.Store(true) },
		"crashed": (*testNode).crash,
		"cut off": func(n *testNode) { n.isolate() },
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *testCluster) {
				c.leader.connect(4)
				spoil(c.first)
				c.leader.drainItself()
				c.wantClients(0, 0, 4)

				if _, err := c.leader.Drain(t.Context(), c.second.id); err == nil {
					t.Error("the last member that can serve clients was drained")
				}
				c.wantClients(0, 0, 4)
				if c.second.drainedAt.Load() != nil {
					t.Error("the member counts as drained after the refusal")
				}
			})
		})
	}
}

func TestDrainOfAbsentMemberFails(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		c.first.crash()
		for _, id := range []string{"nobody", c.first.id} {
			if _, err := c.leader.Drain(t.Context(), id); err == nil || !strings.Contains(err.Error(), "member "+id) {
				t.Errorf("Drain(%q) = %v, want an error that names the member", id, err)
			}
		}
	})
}

func TestReadinessFollowsTheMember(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		check := func(when string, want bool) {
			t.Helper()
			if ready, warning := c.first.Readiness(); ready != want || (warning == "") != want {
				t.Errorf("%s: Readiness = %v, %q, want %v", when, ready, warning, want)
			}
			if current := c.first.IsCurrent(); current != want {
				t.Errorf("%s: IsCurrent = %v", when, current)
			}
		}
		check("at first", true)
		c.first.behind.Store(true)
		check("behind", false)
		if !c.first.OthersMayBeCurrent(time.Minute) {
			t.Error("the member would serve its old data, although the others are current")
		}
		c.first.behind.Store(false)
		check("caught up", true)

		c.leader.crash()
		c.second.crash()
		time.Sleep(15 * time.Second)
		if ready, warning := c.first.Readiness(); !ready || warning == "" {
			t.Errorf("the last member: Readiness = %v, %q, want ready with a warning", ready, warning)
		}
		if !c.first.Leaderless() || c.first.IsCurrent() || !c.first.IsLate() {
			t.Error("the last member takes itself for current")
		}
		if c.first.OthersMayBeCurrent(time.Minute) {
			t.Error("the last member refers its clients to members that have stopped")
		}
	})
}

// Load balancers would have no member left.
func TestMembersThatAreAllBehindStayReady(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		for _, n := range c.nodes {
			n.behind.Store(true)
		}
		time.Sleep(2 * pollEvery)
		for _, n := range c.nodes {
			if ready, warning := n.Readiness(); !ready || warning == "" {
				t.Errorf("member %s: Readiness = %v, %q, want ready with a warning", n.id, ready, warning)
			}
		}
	})
}

func TestRemovedMemberLeavesTheLists(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		c.second.crash()
		if err := c.first.Remove(t.Context(), c.second.id); err != nil {
			t.Fatal(err)
		}
		time.Sleep(pollEvery)
		for _, n := range []*testNode{c.leader, c.first} {
			if list := n.List(t.Context()); len(list.Members) != 2 || len(n.Addresses()) != 2 {
				t.Errorf("member %s lists %+v and gives clients %v, want two members", n.id, list.Members, n.Addresses())
			}
			if _, known := n.monitor.all()[c.second.id]; known {
				t.Errorf("member %s still compares its settings with those of the removed one", n.id)
			}
		}
	})
}

func TestBalanceMovesOnlyTheExcess(t *testing.T) {
	withCluster(t, func(_ *testing.T, c *testCluster) {
		c.first.connect(30)
		c.leader.Balance()
		time.Sleep(settleTime)
		c.wantClients(10, 10, 10)

		c.second.drainItself()
		c.wantClients(15, 15, 0)
		c.leader.connect(10)
		c.leader.Balance()
		time.Sleep(2 * settleTime)
		c.wantClients(20, 20, 0)
	})
}

func TestBalanceOutlastsAMissedCount(t *testing.T) {
	withCluster(t, func(_ *testing.T, c *testCluster) {
		c.first.connect(30)
		c.network.Cut(c.address(c.leader.id), c.address(c.first.id))
		c.leader.Balance()
		time.Sleep(settleTime)
		c.network.HealAll()
		time.Sleep(balanceRounds * settleTime)
		c.wantClients(10, 10, 10)
	})
}
