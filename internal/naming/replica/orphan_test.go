package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// moving is a client with one instance in a cluster of three, whose last member has no leader.
type moving struct {
	*testCluster
	t                       *testing.T
	first, second, isolated *testMember
	instance                registry.Instance
}

func withMovingClient(t *testing.T, test func(*moving)) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		c.members[2].linked = false
		test(&moving{
			testCluster: c, t: t, first: c.members[0], second: c.members[1], isolated: c.members[2],
			instance: registration(key("10.0.0.1", 1, "DEFAULT"), generation(1)).Instance,
		})
	})
}

// pass lets the client register at a member, which sends it on.
func (s *moving) pass(m *testMember, id registry.ClientID) {
	m.connectWith(s.t, id, s.instance)
	time.Sleep(time.Second)
	m.Detach(testCause, id, naming.Absence{Wait: time.Minute})
	m.work()
}

func (s *moving) declare(m *testMember, state registry.RunState) {
	s.first.ProposeAll(s.t.Context(), []registry.Command{&registry.MemberLost{Meta: s.first.meta(testCause), Run: m.run, State: state}})
}

// expectListed checks that a member lists the instance as healthy.
func (s *moving) expectListed(m *testMember, when string) {
	s.t.Helper()
	if got := m.generation(s.instance.Key()); got != 1 {
		s.t.Fatalf("%s: %s lists generation %d, want 1", when, m.run.Member, got)
	}
}

// catchUpSlowly gives the isolated member a leader, and lets it apply one entry at a time. It must
// list the instance all the time.
func (s *moving) catchUpSlowly() {
	s.t.Helper()
	m := s.isolated
	m.linked = true
	m.slow = true
	for ; m.applied < len(s.log); m.applied++ {
		next := m.replica.nextProposal()
		m.replica.finishProposal(next, m.ProposeAll(s.t.Context(), next.commands))
		s.expectListed(m, fmt.Sprint("before entry ", m.applied))
		m.replica.Apply(s.log[m.applied].command, uint64(m.applied+1), s.log[m.applied].at)
	}
	s.expectListed(m, "after the last entry")
}

func TestReturningMemberKeepsClientThatMovedOn(t *testing.T) {
	for name, before := range map[string]func(*moving){
		"first registration": func(*moving) {},
		"second move": func(s *moving) {
			s.pass(s.first, "first")
			s.isolated.catchUp()
		},
		"second move, first one not applied": func(s *moving) { s.pass(s.first, "first") },
		"first connection closed": func(s *moving) {
			s.pass(s.first, "first")
			s.first.Close(testCause, "first")
			s.first.work()
		},
		"earlier process has deregistered": func(s *moving) {
			s.first.connectWith(s.t, "earlier", s.instance)
			if err := s.first.Leave(s.t.Context(), testCause, orders, "earlier"); err != nil {
				s.t.Fatal(err)
			}
		},
		"member was declared lost": func(s *moving) {
			for _, state := range []registry.RunState{registry.RunDetached, registry.RunSilent, registry.RunLost} {
				s.declare(s.isolated, state)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withMovingClient(t, func(s *moving) {
				before(s)
				time.Sleep(time.Second)
				s.pass(s.isolated, "between")
				s.second.connectWith(s.t, "last", s.instance)
				s.catchUpSlowly()
				s.settle()
				s.expect(s.instance.Key(), 1)
				s.second.Close(testCause, "last")
				s.settle()
				s.expect(s.instance.Key(), 0)
			})
		})
	}
}

// TestProvisionalRegistrationReplacesNoOwner: the log still has the former owner when the
// provisional registration ends.
func TestProvisionalRegistrationReplacesNoOwner(t *testing.T) {
	for _, detached := range []string{"before", "after"} {
		t.Run("detached "+detached, func(t *testing.T) {
			withMovingClient(t, func(s *moving) {
				s.pass(s.first, "first")
				if detached == "before" {
					s.isolated.catchUp()
				}
				s.isolated.connectWith(s.t, "second", s.instance)
				s.isolated.catchUp()
				s.isolated.Close(testCause, "second")
				s.expectListed(s.isolated, "after the end of the second connection")
			})
		})
	}
}

// TestSnapshotDoesNotSupersede: the snapshot has the registration of an earlier process, which
// deregisters in the entries that follow. The deregistration of the present one ends all.
func TestSnapshotDoesNotSupersede(t *testing.T) {
	leave := func(s *moving, m *testMember, id registry.ClientID) {
		if err := m.Leave(s.t.Context(), testCause, orders, id); err != nil {
			s.t.Fatal(err)
		}
	}
	t.Run("earlier process", func(t *testing.T) {
		withMovingClient(t, func(s *moving) {
			s.second.connectWith(s.t, "earlier", s.instance)
			s.first.catchUp()
			leave(s, s.second, "earlier")
			time.Sleep(time.Second)
			s.pass(s.isolated, "between")
			s.second.connectWith(s.t, "last", s.instance)
			s.isolated.installFrom(s.first)
			s.catchUpSlowly()
		})
	})
	t.Run("present process", func(t *testing.T) {
		withMovingClient(t, func(s *moving) {
			s.pass(s.isolated, "between")
			s.second.connectWith(s.t, "last", s.instance)
			s.isolated.installFrom(s.second)
			leave(s, s.second, "last")
			s.settle()
			s.expect(s.instance.Key(), 0)
		})
	})
}

// TestCommitAfterMoveKeepsInstance: a registration is committed just after its client was sent on.
func TestCommitAfterMoveKeepsInstance(t *testing.T) {
	withMovingClient(t, func(s *moving) {
		s.first.Open("first")
		s.first.Detach(testCause, "first", naming.Absence{Wait: time.Minute})
		late := &registry.Register{Meta: s.first.meta(testCause), Service: orders, Owner: s.first.replica.connectionOwner("first"), Instance: s.instance}
		s.second.ProposeAll(s.t.Context(), []registry.Command{late})
		s.settle()
		s.expect(s.instance.Key(), 1)
		s.first.Close(testCause, "first")
		s.settle()
		s.expect(s.instance.Key(), 0)
	})
}

// work lets all members that have a leader work for some seconds.
func (s *moving) work(seconds int) {
	for range seconds {
		for _, m := range s.members {
			m.work()
		}
		time.Sleep(time.Second)
	}
}

func TestClientThatMovesAtTheEndOfAFaultHasTimeToRegister(t *testing.T) {
	withMovingClient(t, func(s *moving) {
		s.pass(s.isolated, "between")
		s.isolated.linked = true
		s.work(5)
		s.expectListed(s.isolated, "4 s after the client was sent on")
		s.second.connectWith(s.t, "last", s.instance)
		s.settle()
		s.expect(s.instance.Key(), 1)
	})
}

func TestClientThatKeepsMovingLeavesOneChange(t *testing.T) {
	withMovingClient(t, func(s *moving) {
		for n := range 20 {
			s.pass(s.isolated, registry.ClientID(fmt.Sprint("visit", n)))
		}
		if n := s.isolated.replica.Pending(); n != 1 {
			s.t.Errorf("the member has %d provisional changes, want 1", n)
		}
	})
}

// removals records the events of removed instances.
type removals []registry.Event

func (r *removals) Emit(e *registry.Event) {
	if e.Kind == registry.InstanceRemoved {
		*r = append(*r, *e)
	}
}

func TestOverruledRegistrationHasTrueCause(t *testing.T) {
	withMovingClient(t, func(s *moving) {
		var removed removals
		s.isolated.events = &removed
		r := registration(s.instance.Key(), generation(1))
		s.isolated.registerHTTP(r)
		time.Sleep(time.Second)
		if err := s.first.Deregister(s.t.Context(), testCause, orders, r.Instance.Key(), true); err != nil {
			s.t.Fatal(err)
		}
		s.isolated.link(true)
		if len(removed) != 1 || removed[0].Cause.Kind != command.CauseOverruled || removed[0].At.Wall != time.Now().UnixMilli() {
			s.t.Errorf("removals = %+v, want one that is overruled now", removed)
		}
	})
}

// The former connection has ended later, but its registration was made before that of the orphan.
func TestEndOfAFormerConnectionDoesNotSupersede(t *testing.T) {
	withMovingClient(t, func(s *moving) {
		s.pass(s.isolated, "between")
		s.first.decide(&registry.Deregister{
			Meta: s.first.meta(connectionEnded()), Service: orders, Instance: s.instance.Key(), Owner: s.first.replica.connectionOwner("former"), Age: 2000,
		})
		s.catchUpSlowly()
	})
}
