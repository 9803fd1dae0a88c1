package grpcapi

import (
	"slices"
	"sync"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
)

// signers has a caller for each token or access key in the requests of a connection. These are in use until the
// connection ends, because its instances and subscriptions need no further requests.
type signers struct {
	mu      sync.Mutex
	callers []auth.Caller // only appended to
}

// note records a request, if it has a token or an access key.
func (s *signers) note(caller auth.Caller) {
	if caller.UseKey() == "" {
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

// KeyConnections returns the open connections by the use keys of their tokens and access keys. The last
// use of these keys becomes the present.
func (a *API) KeyConnections() map[string][]naming.Connection {
	byKey := map[string][]naming.Connection{}
	now := a.core.Now()
	for _, c := range a.snapshot() {
		for _, caller := range c.signers.renew() {
			byKey[caller.UseKey()] = append(byKey[caller.UseKey()], c.connection(now))
		}
	}
	return byKey
}

// UserConnections returns the open connections of some users, by user.
func (a *API) UserConnections(users []string) map[string][]naming.Connection {
	byUser := map[string][]naming.Connection{}
	now := a.core.Now()
	for _, c := range a.snapshot() {
		user, _ := c.User()
		if user != "" && slices.Contains(users, user) {
			byUser[user] = append(byUser[user], c.connection(now))
		}
	}
	return byUser
}

// LoggedOut returns the open connections that have lost the login of a user, and have signed with no valid access key.
func (a *API) LoggedOut(user string) (list []naming.Connection) {
	now := a.core.Now()
	isValid := func(signer auth.Caller) bool { return signer.Rights() != nil }
	for _, c := range a.snapshot() {
		caller := c.caller.Load()
		if caller != nil && caller.Name() == user && caller.IsLoggedOut() && !slices.ContainsFunc(c.signers.renew(), isValid) {
			list = append(list, c.connection(now))
		}
	}
	return list
}

// connection describes the client, also before its setup.
func (c *client) connection(now command.Instant) naming.Connection {
	if who := c.identity.Load(); who != nil {
		return c.describe(who, now)
	}
	return naming.Connection{ID: c.id, Peer: c.peer}
}
