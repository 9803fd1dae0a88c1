package replica

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/test/seedtest"
)

// In these tests the proposals of members reach the log late, as on slow links.

// withSlowMembers is [withMovingClient] for members that all have a leader, but commit only when the
// test says so. The test fails if a member removes the instance before running returns.
func withSlowMembers(t *testing.T, running func(*moving), then func(*moving)) {
	withMovingClient(t, func(s *moving) {
		var removed removals
		for _, m := range s.members {
			m.linked = true
			m.slow = true
			m.events = &removed
		}
		running(s)
		for _, e := range removed {
			t.Errorf("the running instance was removed with its owner %s: %+v", e.Owner.Client, e.Cause)
		}
		then(s)
	})
}

// commit moves the oldest n proposals of a slow member to the log.
func (m *testMember) commit(n int) {
	n = min(n, len(m.queue))
	for _, e := range m.queue[:n] {
		m.cluster.log = append(m.cluster.log, testEntry{e.command, m.cluster.now()})
	}
	m.queue = m.queue[n:]
}

// applyNext applies one entry of the log, if there is one.
func (m *testMember) applyNext() {
	if m.applied < len(m.cluster.log) {
		e := m.cluster.log[m.applied]
		m.applied++
		m.replica.Apply(e.command, uint64(m.applied), e.at)
	}
}

// proposeNext is like [testMember.work], but does not catch up.
func (m *testMember) proposeNext() {
	m.replica.pollFutures()
	next := m.replica.nextProposal()
	m.replica.finishProposal(next, m.ProposeAll(m.cluster.t.Context(), next.commands))
}

// drain commits the proposals of one member, and all that follow from them. All members apply them.
func (s *moving) drain(m *testMember) {
	for range 3 {
		m.commit(len(m.queue))
		for _, other := range s.members {
			other.catchUp()
		}
		time.Sleep(retryInterval)
		m.proposeNext()
	}
}

// leave deregisters the instance with a connection.
func (s *moving) leave(m *testMember, id registry.ClientID) {
	if err := m.Leave(s.t.Context(), testCause, orders, id, s.instance); err != nil {
		s.t.Fatal(err)
	}
}

// TestLateCommitKeepsMovedClient: a client passes two members, and has not reached the third yet.
func TestLateCommitKeepsMovedClient(t *testing.T) {
	for name, moves := range map[string]func(*moving){
		"the first registration looks newer, because it is committed after the second was made": func(s *moving) {
			s.pass(s.first, "first")
			s.second.connectWith(s.t, "second", s.instance)
			time.Sleep(time.Second)
			s.drain(s.first)
			s.second.Detach(testCause, "second", naming.Absence{Wait: time.Minute})
			s.second.proposeNext()
			s.drain(s.second)
		},
		"the second registration overtakes the first": func(s *moving) {
			s.pass(s.first, "first")
			s.pass(s.second, "second")
			s.drain(s.second)
			s.drain(s.first)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSlowMembers(t, moves, func(s *moving) {
				s.isolated.connectWith(s.t, "last", s.instance)
				s.settle()
				s.expect(s.instance.Key(), 1)
				s.isolated.Close(testCause, "last")
				s.settle()
				s.expect(s.instance.Key(), 0)
			})
		})
	}
}

// TestLateCommitDoesNotUndoDeregistration: the client has registered and deregistered at another member
// before its first registration is committed.
func TestLateCommitDoesNotUndoDeregistration(t *testing.T) {
	withSlowMembers(t, func(s *moving) {
		s.pass(s.first, "first")
		s.second.connectWith(s.t, "second", s.instance)
		s.drain(s.second)
	}, func(s *moving) {
		s.leave(s.second, "second")
		s.drain(s.second)
		s.settle()
		s.expect(s.instance.Key(), 0)
	})
}

// TestLateCommitOfEndedRegistrationHasTrueCause: the commit takes the instance from its former
// connection, but it goes because its client has deregistered.
func TestLateCommitOfEndedRegistrationHasTrueCause(t *testing.T) {
	withSlowMembers(t, func(s *moving) {
		s.pass(s.first, "first")
		s.drain(s.first)
		s.second.connectWith(s.t, "second", s.instance)
	}, func(s *moving) {
		var removed removals
		s.second.events = &removed
		closed := command.Cause{Kind: command.CauseDisconnect, API: "grpc"}
		s.second.Close(closed, "second")
		s.drain(s.second)
		if len(removed) != 1 || removed[0].Cause.Kind != closed.Kind {
			s.t.Errorf("removals = %+v, want one because of the disconnect", removed)
		}
	})
}

// The same holds if the client has deregistered on a later connection, at a member without a leader.
func TestLateCommitOfDeregisteredEntryHasTrueCause(t *testing.T) {
	withMovingClient(t, func(s *moving) {
		s.first.connectWith(s.t, "first", s.instance)
		s.isolated.catchUp()
		s.first.Detach(testCause, "first", naming.Absence{Wait: time.Minute})
		s.first.work()
		time.Sleep(time.Second)
		next := registration(s.instance.Key(), generation(2)).Instance
		s.second.connectWith(s.t, "second", next)
		s.isolated.connectWith(s.t, "last", next)
		deregistered := command.Cause{Kind: command.CauseRequest, API: "grpc", Op: "deregister"}
		if err := s.isolated.Leave(s.t.Context(), deregistered, orders, "last", next); err != nil {
			s.t.Fatal(err)
		}
		var removed removals
		s.isolated.events = &removed
		s.isolated.catchUp()
		if len(removed) != 1 || removed[0].Cause.Op != deregistered.Op {
			s.t.Errorf("removals = %+v, want one because of the deregistration", removed)
		}
	})
}

// TestRandomMovesKeepInstance sends a running client from member to member, while proposals are
// committed and applied at random times.
func TestRandomMovesKeepInstance(t *testing.T) {
	kinds := []string{"move", "move", "commit", "commit", "commit", "apply", "apply", "apply", "apply", "propose", "propose", "wait", "wait", "speed", "away"}
	for seed := range uint64(seedtest.Count(100)) {
		var random *rand.Rand
		var at *testMember // nil between two connections
		var id registry.ClientID
		var steps []string
		move := func(s *moving, m *testMember) {
			if at != nil {
				at.Detach(testCause, id, naming.Absence{Wait: time.Minute})
				at = nil
				return
			}
			at = m
			id = registry.ClientID(fmt.Sprint("c", len(steps)))
			at.connectWith(s.t, id, s.instance)
		}
		withSlowMembers(t, func(s *moving) {
			random = rand.New(rand.NewPCG(seed, 0))
			at = nil
			steps = nil
			for range 120 {
				s.expectSnapshotsOfTheLog()
				m := s.members[random.IntN(len(s.members))]
				step := kinds[random.IntN(len(kinds))]
				steps = append(steps, step+" "+m.run.Member)
				switch step {
				case "move":
					move(s, m)
				case "commit":
					m.commit(1 + random.IntN(2))
				case "apply":
					m.applyNext()
				case "propose":
					m.proposeNext()
				case "wait":
					time.Sleep(700 * time.Millisecond)
				case "away":
					lost := &registry.MemberLost{Meta: m.meta(testCause), Run: m.run, State: registry.RunDetached}
					s.log = append(s.log, testEntry{m.encode(lost), s.now()})
				case "speed":
					m.slow = random.IntN(4) > 0
				}
			}
			if at == nil {
				move(s, s.first)
			}
			s.settle()
		}, func(s *moving) {
			s.leave(at, id)
			s.settle()
			for _, m := range s.members {
				if m.generation(s.instance.Key()) != 0 {
					t.Errorf("%s lists the instance after its deregistration", m.run.Member)
				}
			}
		})
		if t.Failed() {
			t.Fatalf("seed %d: %q", seed, steps)
		}
	}
}
