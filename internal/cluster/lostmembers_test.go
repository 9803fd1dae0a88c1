package cluster

import (
	"cmp"
	"context"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// noLeader is the leader of a [trio] during an election.
const noLeader = -1

// withConnection runs a test with an instance that a connection to member 2 has registered.
func withConnection(t *testing.T, test func(t *testing.T, c *trio, m *trioMember)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		m := c.members[2]
		c.register(m.connection("c"))
		test(t, c, m)
	})
}

func (m *trioMember) connection(id registry.ClientID) registry.Owner {
	return registry.Owner{Kind: registry.OwnerConnection, Client: id, Run: m.memberRun()}
}

func TestMemberThatReturnsKeepsInstances(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		m.state = frozen
		c.run(10*time.Second, nil)
		m.state = working
		healthy, _ := c.run(time.Minute, nil)
		expectSeconds(t, "healthy", healthy, 60)
	})
}

// Member 1 sees two silences of member 2, but not that it has reported in between.
func TestSilencesDoNotAddUp(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		m.state = frozen
		c.run(10*time.Second, nil)
		c.members[1].state = frozen
		m.state = working
		c.run(time.Minute, nil)
		m.state = frozen
		c.run(memberSilent, nil)
		c.members[1].state = working
		c.leader = 1
		healthy, listed := c.run(time.Minute, nil)
		expectSeconds(t, "healthy", healthy, 30)
		expectSeconds(t, "listed", listed, 45)
	})
}

// The client may have registered at a member that has not found the new leader yet.
func TestNewLeaderWaitsForProvisionalChanges(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		m.state = killed
		c.leader = noLeader
		c.run(time.Minute, nil)
		c.leader = 1
		healthy, listed := c.run(time.Minute, nil)
		expectSeconds(t, "healthy", healthy, 15)
		expectSeconds(t, "listed", listed, 45)
	})
}

func TestOutageDoesNotStartTheWaitAgain(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		m.state = killed
		c.run(25*time.Second, nil)
		c.members[1].state = impaired
		c.run(time.Minute, nil)
		c.members[1].state = working
		_, listed := c.run(time.Minute, nil)
		expectSeconds(t, "listed", listed, 20)
	})
}

func TestLossOfAMemberKeepsTheDeadlineOfItsDetachedConnection(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		c.members[0].store.SetDetached("c", true)
		c.members[0].store.BeginWait("c", registry.Wait{Cause: registry.WaitRedirect, Since: time.Now().UnixMilli(), Limit: 45 * time.Second}, c.clock.Now())
		c.run(30*time.Second, nil)
		m.state = killed
		_, listed := c.run(time.Minute, nil)
		expectSeconds(t, "listed", listed, 15)
	})
}

func TestTimeBeforeThePortsOpenDoesNotCount(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, _ *trioMember) {
		c.members[0].store.SetDetached("c", true)
		c.members[0].store.BeginWait("c", registry.Wait{Cause: registry.WaitRedirect, Since: time.Now().UnixMilli(), Limit: 45 * time.Second}, c.clock.Now())
		for _, m := range c.members {
			m.restart()
		}
		time.Sleep(30 * time.Second) // the members load their data
		_, listed := c.run(time.Minute, nil)
		expectSeconds(t, "listed", listed, 45)
	})
}

func TestOverloadDoesNotCount(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		m.state = killed
		c.load = reconnect.Cluster{HasBacklog: true, IsStalled: true}
		healthy, listed := c.run(10*time.Minute, nil)
		expectSeconds(t, "healthy", healthy, 300+15)
		expectSeconds(t, "listed", listed, 300+45)
	})
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		c.register(registry.Owner{})
		c.load = reconnect.Cluster{HasBacklog: true, IsStalled: true}
		healthy, _ := c.run(10*time.Minute, nil)
		expectSeconds(t, "healthy without heartbeats", healthy, 300)
	})
}

// The client may be connected to the member that answers too late.
func TestLateAnswerMarksNobodyUnhealthy(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		m.state = killed
		c.members[1].state = portClosed
		healthy, _ := c.run(2*time.Minute, nil)
		expectSeconds(t, "healthy", healthy, 90)
	})
}

func TestOutageOfAllMembersIsNoSilence(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, _ *trioMember) {
		for _, m := range c.members {
			m.state = killed
		}
		c.run(time.Minute, nil)
		c.members[0].state = working
		c.members[1].state = working
		c.leader = 1
		healthy, listed := c.run(time.Minute, nil)
		expectSeconds(t, "healthy", healthy, 15)
		expectSeconds(t, "listed", listed, 45)
	})
}

func TestLateRegistrationOfLostMemberIsRemoved(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		m.state = killed
		committed := false
		_, listed := c.run(2*time.Minute, func(time.Duration) {
			if !committed && len(m.store.ClientsOf(m.memberRun())) == 0 {
				committed = true
				c.register(m.connection("late"))
			}
		})
		expectSeconds(t, "listed", listed, 45)
	})
}

func TestClientOfRestartedMemberTakesOverAtOnce(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		m.restart()
		c.run(2*reconnect.Tick, nil)
		c.register(m.connection("new"))
		instance := ordersInstance()
		if owners := m.store.ConnectionsOf(ordersKey(), instance.Key()); len(owners) != 1 || owners[0].Client != "new" {
			t.Errorf("the instance belongs to %+v, want only the new connection", owners)
		}
	})
}

// The machine of a member that has sent its clients away often goes with it, and refuses nothing.
func TestDrainedMemberCountsAsStopped(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		m.drained = true
		m.state = frozen
		healthy, _ := c.run(time.Minute, nil)
		expectSeconds(t, "healthy", healthy, 15)

		c.register(registry.Owner{})
		healthy, listed := c.run(2*time.Minute, nil)
		expectSeconds(t, "healthy", healthy, 15)
		expectSeconds(t, "listed", listed, 30)
	})
}

func TestLeaderRemovesEmptyServices(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		m.state = killed
		c.run(5*time.Minute, nil)
		if services := c.members[1].store.Counts().Services; services != 0 {
			t.Errorf("%d services are left, want none", services)
		}
	})
}

// Without a leader nobody reports, so a member that runs meanwhile learns nothing about the others.
func TestTimeWithoutReportsIsNoSilence(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, _ *trioMember) {
		c.leader = noLeader
		for range 60 {
			time.Sleep(time.Second)
			if err := c.members[1].tasks.Expire(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		c.members[2].state = killed
		c.leader = 1
		healthy, listed := c.run(time.Minute, nil)
		expectSeconds(t, "healthy", healthy, 15)
		expectSeconds(t, "listed", listed, 45)
	})
}

func (c *trio) wantDeclared(when string, want ...registry.RunState) {
	c.t.Helper()
	if !slices.Equal(c.declared, want) {
		c.t.Errorf("%s: the leader has declared the states %v, want %v", when, c.declared, want)
	}
	c.declared = nil
}

// The machine goes after the process, so that it no longer refuses connections.
func TestStatesOfLostMemberAreDeclaredOnceAndInOrder(t *testing.T) {
	withConnection(t, func(_ *testing.T, c *trio, m *trioMember) {
		m.state = killed
		c.run(memberSilent-time.Second, nil)
		c.wantDeclared("at first")
		c.run(3*time.Second, nil)
		c.wantDeclared("when clients may take over", registry.RunDetached)
		c.run(15*time.Second-memberSilent, nil)
		c.wantDeclared("when clients should have reconnected", registry.RunSilent)
		m.state = frozen
		c.run(time.Minute, nil)
		c.wantDeclared("in the end", registry.RunLost)
	})
}

// Under another leader, the member may have returned and registered its instances again.
func TestStateIsDeclaredAgainInANewTerm(t *testing.T) {
	withConnection(t, func(_ *testing.T, c *trio, m *trioMember) {
		m.state = killed
		c.run(17*time.Second, nil)
		c.wantDeclared("in the first term", registry.RunDetached, registry.RunSilent)
		c.elections++
		c.run(memberSilent-time.Second, nil)
		c.wantDeclared("while members find the leader")
		c.run(3*time.Second, nil)
		c.wantDeclared("in the next term", registry.RunDetached, registry.RunSilent)
	})
}

// The leader has not noticed yet that it lacks a majority, or most members reach it only one way.
func TestClientsStayWhileMostVotersAreSilent(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		m.state = killed
		c.members[1].state = killed
		healthy, _ := c.run(2*time.Minute, nil)
		expectSeconds(t, "healthy", healthy, 120)
	})
}

func TestLeaderDoesNotDeclareItselfLost(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		c.leader = m.number
		for range 60 { // its own reports are missing
			c.members[0].seen = time.Now()
			c.members[1].seen = time.Now()
			if err := m.tasks.Expire(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		c.wantDeclared("after a minute")
	})
}

func TestConnectionsOfRestartedMemberCountAsEnded(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		m.restart()
		healthy, listed := c.run(time.Minute, nil)
		expectSeconds(t, "healthy", healthy, 15)
		expectSeconds(t, "listed", listed, 45)
	})
}

func TestDeadlineOfALostMemberDependsOnTheSDK(t *testing.T) {
	for _, tt := range []struct {
		sdk     registry.SDKKind
		state   condition
		healthy int
	}{{registry.SDKQuick, killed, 15}, {registry.SDKQuick, frozen, 30}, {registry.SDKMedium, killed, 35}, {registry.SDKSlow, killed, 45}} {
		withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
			c.members[0].store.SetFingerprint("c", registry.NewFingerprint(tt.sdk, "", ""))
			m.state = tt.state
			healthy, listed := c.run(time.Minute, nil)
			expectSeconds(t, "healthy", healthy, tt.healthy)
			expectSeconds(t, "listed", listed, 45)
		})
	}
}

func TestSlowMemberKeepsItsConnections(t *testing.T) {
	for _, state := range []condition{frozen, impaired} {
		withConnection(t, func(_ *testing.T, c *trio, m *trioMember) {
			c.members[0].tasks.isSlow = func(Member) bool { return true }
			m.state = state
			c.run(2*time.Minute, nil)
			c.wantDeclared("while it answers Raft")
		})
	}
}

func TestIsSlow(t *testing.T) {
	late := Member{Follows: true, Seen: time.Now().Add(-time.Minute)}
	busy := contact{status: status{Overloaded: true}}
	for name, tt := range map[string]struct {
		member  Member
		contact contact
		want    bool
	}{
		"short of processor time":   {late, busy, true},
		"late with its status too":  {late, contact{err: context.DeadlineExceeded}, true},
		"isolated in one direction": {late, contact{}, false},
		"hung":                      {Member{Seen: late.Seen}, contact{err: context.DeadlineExceeded}, false},
		"slow for too long":         {late, contact{status: busy.status, served: time.Now().Add(-reconnect.MaxExtension)}, false},
	} {
		tt.contact.served = cmp.Or(tt.contact.served, late.Seen)
		n := &Node{Membership: &Membership{monitor: monitor{contacts: map[string]contact{"": tt.contact}}}}
		if got := n.isSlow(tt.member); got != tt.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestIsNewlyIsolated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, tt := range map[string]struct {
			silence time.Duration
			contact contact
			want    bool
		}{
			"between two reports": {silence: time.Second},
			"cut off":             {silence: 3 * time.Second, want: true},
			"long cut off":        {silence: time.Minute},
			"a follower answers":  {silence: 3 * time.Second, contact: contact{answered: time.Now()}},
			"the leader is down":  {silence: 3 * time.Second, contact: contact{asked: time.Now(), err: syscall.ECONNREFUSED}},
		} {
			members := []Member{{Self: true, Seen: time.Now()}, {Run: registry.MemberRun{Member: "b"}, Seen: time.Now().Add(-tt.silence)}}
			if got := isNewlyIsolated(members, map[string]contact{"b": tt.contact}); got != tt.want {
				t.Errorf("%s: got %t", name, got)
			}
		}
	})
}

// Applying the declaration takes seconds in a large cluster, so its proposal can time out and still be committed.
func TestRestartIsDeclaredAgainOnlyIfTheProposalWasLost(t *testing.T) {
	for _, isCommitted := range []bool{true, false} {
		withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
			ended := m.store.MemberRuns()[0]
			m.restart()
			c.dropping = true
			c.run(2*time.Second, nil)
			c.dropping = false
			c.run(ExpireTimeout, nil)
			c.wantDeclared("while the proposal may be in the log")
			if isCommitted {
				if err := c.Propose(t.Context(), 1, []registry.Command{&registry.MemberLost{Run: ended, State: registry.RunDetached}}); err != nil {
					t.Fatal(err)
				}
			}
			c.run(ExpireTimeout+4*time.Second, nil)
			c.wantDeclared("at the deadline", registry.RunDetached, registry.RunSilent)
		})
	}
}

// A member whose disk was full has room again. It commits a registration, but its next report still says that it is
// impaired, and the deadline of its old connections is about to expire.
func TestRegistrationAtAnImpairedMemberBeginsItsOwnWait(t *testing.T) {
	for name, client := range map[string]registry.ClientID{"a new connection": "new", "a detached connection": "c"} {
		t.Run(name, func(t *testing.T) {
			withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
				m.state = impaired
				c.run(44*time.Second, nil)
				c.register(m.connection(client))
				healthy, listed := c.run(time.Minute, nil)
				expectSeconds(t, "listed", listed, 45)
				if client == "new" { // the other one is unhealthy already, and only a repair would restore its health
					expectSeconds(t, "healthy", healthy, 30)
				}
			})
		})
	}
}

// The proposal of a member that no longer reports may have been on its way for a long time.
func TestLateRegistrationOfASilentMemberGetsNoMoreTime(t *testing.T) {
	withConnection(t, func(t *testing.T, c *trio, m *trioMember) {
		m.state = frozen
		c.run(35*time.Second, nil)
		c.register(m.connection("late"))
		_, listed := c.run(time.Minute, nil)
		expectSeconds(t, "listed", listed, 10)
	})
}
