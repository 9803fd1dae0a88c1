package grpcapi

import (
	"slices"
	"sync"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/naming"
)

// signers has a caller for each access key that has signed a request of a connection. These keys are in use until the
// connection ends, because its instances and subscriptions need no further requests.
type signers struct {
	mu      sync.Mutex
	callers []auth.Caller // only appended to
}

// note records a request, if an access key has signed it.
func (s *signers) note(caller auth.Caller) {
	if caller.AccessKey() == "" {
		return
	}
	caller.NoteKeyUse()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(s.callers, caller) {
		s.callers = append(s.callers, caller)
	}
}

// renew records a use of each key, and returns their callers.
func (s *signers) renew() []auth.Caller {
	s.mu.Lock()
	callers := s.callers
	s.mu.Unlock()
	for _, caller := range callers {
		caller.NoteKeyUse()
	}
	return callers
}

// KeyConnections returns the open connections by the IDs of the access keys that they have signed with. The last
// use of these keys becomes the present.
func (a *API) KeyConnections() map[string][]naming.Connection {
	byKey := map[string][]naming.Connection{}
	now := a.core.Now()
	for _, c := range a.snapshot() {
		for _, caller := range c.signers.renew() {
			conn := naming.Connection{ID: c.id, Peer: c.peer}
			if who := c.identity.Load(); who != nil {
				conn = c.describe(who, now)
			}
			byKey[caller.AccessKey()] = append(byKey[caller.AccessKey()], conn)
		}
	}
	return byKey
}
