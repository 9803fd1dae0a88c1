package auth

import (
	"cmp"
	"maps"
	"strings"
	"sync"
	"time"
)

// Anybody can invent namespaces and applications, so their record is bounded.
const (
	maxAnonymousNamespaces = 1000
	maxAnonymousClients    = 20_000
	maxAnonymousText       = 128 // bytes of a namespace or an application
)

// anonymousUses records who calls without a login. It is only in memory, like [keyUses].
type anonymousUses struct {
	mu      sync.Mutex
	last    map[string]*time.Time          // the last use of each namespace
	clients map[anonymousClient]*time.Time // the last HTTP request of each
	swept   time.Time                      // when makeRoom last ran
	missed  time.Time                      // when a use last found no room
}

type anonymousClient struct {
	namespace string
	KeyClient
}

// NoteAnonymous records that an anonymous caller uses a namespace, unless that is closed. The empty namespace stands for
// all. client is the zero value for a gRPC client, which is found by its connection.
func (c Caller) NoteAnonymous(namespace string, client KeyClient) {
	if !c.IsAnonymous() || !c.Rights().InNamespace(namespace) {
		return
	}
	client.App = client.App[:min(len(client.App), maxAnonymousText)]
	c.by.anonymous.note(anonymousClient{AnonymousName(namespace), client}, c.by.guard.now())
}

// AnonymousName returns the name under which the uses of a namespace are recorded. It may share memory with namespace.
func AnonymousName(namespace string) string {
	return cmp.Or(namespace[:min(len(namespace), maxAnonymousText)], all)
}

func (u *anonymousUses) note(client anonymousClient, now time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	last, at := u.last[client.namespace], u.clients[client]
	lacksClient := at == nil && client.Address.IsValid()
	if last == nil || lacksClient {
		u.makeRoom(now)
		if last == nil && len(u.last) >= maxAnonymousNamespaces || lacksClient && len(u.clients) >= maxAnonymousClients {
			u.missed = now
			return
		}
	}
	// An assignment to a map would also replace its key, with the memory of the request.
	last, at = u.last[client.namespace], u.clients[client]
	if last == nil {
		u.last[strings.Clone(client.namespace)] = new(now)
	} else {
		*last = now
	}
	if at != nil {
		*at = now
	} else if client.Address.IsValid() {
		client.namespace, client.App = strings.Clone(client.namespace), strings.Clone(client.App)
		u.clients[client] = new(now)
	}
}

// makeRoom forgets the clients that have stopped, and idle namespaces if there are too many. The caller holds mu.
func (u *anonymousUses) makeRoom(now time.Time) {
	if now.Sub(u.swept).Abs() < time.Second {
		return
	}
	u.swept = now
	maps.DeleteFunc(u.clients, func(_ anonymousClient, at *time.Time) bool { return now.Sub(*at) >= requestInUse })
	if len(u.last) >= maxAnonymousNamespaces {
		maps.DeleteFunc(u.last, func(_ string, at *time.Time) bool { return now.Sub(*at) >= requestInUse })
	}
}

// NoteUnlisted records that an anonymous caller has used more namespaces than its front-end can remember.
func (c Caller) NoteUnlisted() {
	u := &c.by.anonymous
	u.mu.Lock()
	defer u.mu.Unlock()
	u.missed = c.by.guard.now()
}

// AnonymousUses is what one server has seen of the clients without a login.
type AnonymousUses struct {
	ByNamespace map[string]KeyUse
	// Since is the start of the server. IsYoung is true if a running client may not have called since.
	Since   time.Time
	IsYoung bool
	// IsFull is true if a running client may be missing, because the record had no room.
	IsFull bool
}

// AnonymousUses returns the uses of the anonymous user. The result is empty without [Config.Anonymous].
func (a *Authorizer) AnonymousUses() AnonymousUses {
	if !a.guard.cfg.Anonymous {
		return AnonymousUses{}
	}
	_, since := a.KeyUses()
	now := a.guard.now()
	u := &a.anonymous
	u.mu.Lock()
	defer u.mu.Unlock()
	uses := AnonymousUses{ByNamespace: map[string]KeyUse{}, Since: since, IsYoung: now.Sub(since) < requestInUse, IsFull: now.Sub(u.missed) < requestInUse}
	for namespace, at := range u.last {
		uses.ByNamespace[namespace] = KeyUse{Last: *at}
	}
	for client, at := range u.clients {
		if now.Sub(*at) < requestInUse {
			use := uses.ByNamespace[client.namespace]
			use.Clients = append(use.Clients, client.KeyClient)
			uses.ByNamespace[client.namespace] = use
		}
	}
	return uses
}
