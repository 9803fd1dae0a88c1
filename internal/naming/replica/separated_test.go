package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// In these tests no member has a leader while a client goes from member to member.

// separate cuts all members off from each other.
func (s *moving) separate() {
	for _, m := range s.members {
		m.link(false)
	}
}

// expectSoon heals the partition, and checks what all members list two rounds later.
func (s *moving) expectSoon(generation int) {
	s.t.Helper()
	for range 2 {
		for _, m := range s.members {
			m.link(true)
		}
		time.Sleep(retryInterval)
	}
	for _, m := range s.members {
		m.catchUp()
	}
	s.expect(s.instance.Key(), generation)
}

func TestEndOfAMovedClientReachesItsFormerMember(t *testing.T) {
	ends := map[string]func(*moving){
		"deregisters": func(s *moving) {
			s.second.connectWith(s.t, "last", s.instance)
			s.leave(s.second, "last")
			s.second.Close(testCause, "last")
		},
		"deregisters before it has registered again": func(s *moving) {
			s.second.Open("last")
			s.leave(s.second, "last")
		},
		"crashes": func(s *moving) {
			s.second.connectWith(s.t, "last", s.instance)
			s.second.Close(testCause, "last")
		},
	}
	for name, end := range ends {
		for _, committed := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/first registration is committed=%v", name, committed), func(t *testing.T) {
				withMovingClient(t, func(s *moving) {
					s.first.linked = committed
					s.first.connectWith(s.t, "first", s.instance)
					s.second.catchUp()
					s.separate()
					s.first.Detach(testCause, "first", naming.Absence{Wait: time.Minute})
					time.Sleep(time.Second)
					s.pass(s.isolated, "between")
					end(s)
					time.Sleep(10 * time.Second)
					s.expectSoon(0)
				})
			})
		}
	}
}

// The program has started again since its deregistration, and is on its way to another member.
func TestEarlierDeregistrationSparesMovedClient(t *testing.T) {
	withMovingClient(t, func(s *moving) {
		s.separate()
		s.pass(s.first, "first")
		s.second.Open("second")
		s.leave(s.second, "second")
		time.Sleep(time.Second)
		s.pass(s.isolated, "restarted")
		s.settle()
		s.expectListed(s.isolated, "after the partition")
	})
}

// A connection that the client has left long ago may be noticed last.
func TestLateEndOfAFormerConnectionSparesMovedClient(t *testing.T) {
	withMovingClient(t, func(s *moving) {
		s.separate()
		s.first.connectWith(s.t, "first", s.instance)
		time.Sleep(time.Second)
		s.pass(s.second, "second")
		s.first.Close(testCause, "first")
		s.settle()
		s.expectListed(s.second, "after the partition")
	})
}

type sinkFunc func(*registry.Event)

func (f sinkFunc) Emit(e *registry.Event) { f(e) }
