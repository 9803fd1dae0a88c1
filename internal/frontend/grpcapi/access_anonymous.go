package grpcapi

import (
	"slices"
	"strings"
	"sync"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/naming"
)

// maxAnonymousNamespaces limits the namespaces of one connection. An SDK has a connection for each.
const maxAnonymousNamespaces = 16

// anonymousIn has the namespaces that a connection has used without a login. They are in use until the connection ends
// or logs in, because its instances and subscriptions need no further requests.
type anonymousIn struct {
	mu         sync.Mutex
	namespaces []string // only appended to
	isFull     bool
}

// noteAnonymous records that a call uses a namespace, if the call is anonymous.
func (x *call) noteAnonymous(namespace string) {
	if !x.caller.IsAnonymous() {
		return
	}
	in := &x.client.anonymousIn
	in.mu.Lock()
	defer in.mu.Unlock()
	name := auth.AnonymousName(namespace)
	switch {
	case slices.Contains(in.namespaces, name), x.caller.IsStrangerIn(namespace):
	case len(in.namespaces) == maxAnonymousNamespaces:
		in.isFull = true
	default:
		in.namespaces = append(in.namespaces, strings.Clone(name))
		x.caller.NoteAnonymous(namespace, auth.KeyClient{})
	}
}

// renewAnonymous records a use of the client's namespaces and returns them, unless the client has logged in since.
func (c *client) renewAnonymous() []string {
	caller := c.caller.Load()
	if caller == nil || !caller.IsAnonymous() {
		return nil
	}
	c.anonymousIn.mu.Lock()
	namespaces, isFull := c.anonymousIn.namespaces, c.anonymousIn.isFull
	c.anonymousIn.mu.Unlock()
	for _, namespace := range namespaces {
		caller.NoteAnonymous(namespace, auth.KeyClient{})
	}
	if isFull {
		caller.NoteUnlisted()
	}
	return namespaces
}

// AnonymousConnections returns the open connections without a login, by the namespaces that they have used.
func (a *API) AnonymousConnections() map[string][]naming.Connection {
	byNamespace := map[string][]naming.Connection{}
	now := a.core.Now()
	for _, c := range a.snapshot() {
		for _, namespace := range c.renewAnonymous() {
			byNamespace[namespace] = append(byNamespace[namespace], c.connection(now))
		}
	}
	return byNamespace
}
