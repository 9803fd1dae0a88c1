package auth

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

const (
	// requestInUse is how long a key is in use after an HTTP request. A running SDK sends one at least every 30 s.
	requestInUse = 2 * time.Minute
	// MaxKeyClients limits the HTTP clients that are remembered for one key.
	MaxKeyClients = 2000
)

// Uses is what all members know about the uses of tokens and access keys. The other fields are as in [opsv1.AccessKeys].
type Uses struct {
	// ByKey has an entry for each key that was asked for.
	ByKey        map[string]*opsv1.KeyUse
	KnownSince   int64
	Unanswered   []opsv1.Unanswered
	UnknownSites []string
}

// UseKey is the key under which the uses of a token are recorded. A later token of the same name has another. That of an
// access key is its ID.
func (t MachineToken) UseKey() string {
	return fmt.Sprintf("%s%s@%d", machineIdentity, t.Name, t.Created)
}

// IsTokenUse reports whether key is a [MachineToken.UseKey].
func IsTokenUse(key string) bool { return strings.HasPrefix(key, machineIdentity) }

// createdAt returns when the credential with a use key was created, or 0 if that is unknown.
func (d *Directory) createdAt(key string) (millis int64, exists bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	if !IsTokenUse(key) {
		k, exists := d.accessKeys[key]
		return k.created, exists
	}
	m := d.tokens[key[len(machineIdentity):max(len(machineIdentity), strings.LastIndex(key, "@"))]]
	if m == nil || m.useKey != key {
		return 0, false
	}
	return m.Created, true
}

// UseKey returns the use key of the caller's token or access key, or "".
func (c Caller) UseKey() string {
	if c.id.method == byToken {
		return c.id.machine.useKey
	}
	return c.AccessKey()
}

// KeyUse is what this server has seen of a token or an access key since its start.
type KeyUse struct {
	Last time.Time
	// Clients have lately sent HTTP requests with the key.
	Clients []KeyClient
}

// KeyClient is a client that signs with an access key. App may be empty.
type KeyClient struct {
	Address netip.Addr
	App     string
}

// keyUses records the uses of access keys. They are only in memory, because a request must not write to the log.
type keyUses struct {
	mu    sync.Mutex // also guards the values of byKey
	since time.Time
	byKey map[string]*keyRecord
}

type keyRecord struct {
	last    time.Time
	swept   time.Time                // when forgetClients last ran
	clients map[KeyClient]*time.Time // the last request of each
}

func (r *keyRecord) forgetClients(now time.Time) {
	r.swept = now
	maps.DeleteFunc(r.clients, func(_ KeyClient, at *time.Time) bool { return now.Sub(*at) >= requestInUse })
}

// AccessKey returns the ID of the access key that the caller has signed with, or "".
func (c Caller) AccessKey() string { return c.id.accessKey() }

func (id Identity) accessKey() string {
	if id.method != byAccessKey {
		return ""
	}
	return id.credential
}

// NoteKeyUse records that the caller's token or access key, if it has one, is used now.
func (c Caller) NoteKeyUse() { c.NoteKeyRequest(KeyClient{}) }

// NoteKeyRequest is like [Caller.NoteKeyUse] for an HTTP request, whose client has no connection to be found by.
func (c Caller) NoteKeyRequest(client KeyClient) {
	key := c.UseKey()
	if key == "" {
		return
	}
	now := c.by.guard.now()
	c.by.keyUses.mu.Lock()
	defer c.by.keyUses.mu.Unlock()
	r := c.by.recordOf(key)
	r.last = now
	if client.Address.IsValid() {
		r.noteClient(client, now)
	}
}

// recordOf returns the record of a key. A new record replaces those of deleted keys, once their clients are too old for the
// answer to the deletion. The caller holds keyUses.mu.
func (a *Authorizer) recordOf(key string) *keyRecord {
	records := a.keyUses.byKey
	if records[key] == nil {
		maps.DeleteFunc(records, func(id string, r *keyRecord) bool {
			_, exists := a.guard.dir.createdAt(id)
			return !exists && a.guard.now().Sub(r.last).Abs() >= requestInUse
		})
		records[key] = &keyRecord{clients: map[KeyClient]*time.Time{}}
	}
	return records[key]
}

func (r *keyRecord) noteClient(client KeyClient, now time.Time) {
	client.App = client.App[:min(len(client.App), maxText)]
	// An assignment to the map would also replace its key, with the memory of the request.
	if at, known := r.clients[client]; known {
		*at = now
		return
	}
	if now.Sub(r.swept).Abs() >= time.Second {
		r.forgetClients(now)
	}
	if len(r.clients) < MaxKeyClients {
		client.App = strings.Clone(client.App)
		r.clients[client] = new(now)
	}
}

// KeyUses returns the uses of tokens and access keys by use key, and the time since which they are recorded.
func (a *Authorizer) KeyUses() (uses map[string]KeyUse, since time.Time) {
	now := a.guard.now()
	a.keyUses.mu.Lock()
	defer a.keyUses.mu.Unlock()
	uses = make(map[string]KeyUse, len(a.keyUses.byKey))
	for key, r := range a.keyUses.byKey {
		r.forgetClients(now)
		uses[key] = KeyUse{Last: r.last, Clients: slices.Collect(maps.Keys(r.clients))}
	}
	return uses, a.keyUses.since
}

// BeginKeyUses notes that the server accepts clients from now on. A start may take longer than a client's pause.
func (a *Authorizer) BeginKeyUses() {
	a.keyUses.mu.Lock()
	defer a.keyUses.mu.Unlock()
	a.keyUses.since = a.guard.now()
}

// KnowsClients reports whether servers that record uses since a time have seen all running clients of a key:
// the key is younger, or each client has had the time to send a request.
func (a *Authorizer) KnowsClients(key string, since time.Time) bool {
	created, _ := a.guard.dir.createdAt(key)
	return created >= since.UnixMilli() || a.guard.now().Sub(since) >= requestInUse
}

// NoteUserRequest records an HTTP request of an SDK for [Authorizer.UserUses].
func (c Caller) NoteUserRequest(client KeyClient) {
	if c.by == nil || c.id.method == byToken || c.id.method == byNothing || !client.Address.IsValid() {
		return
	}
	now := c.by.guard.now()
	u := &c.by.userUses
	u.mu.Lock()
	defer u.mu.Unlock()
	r := u.byKey[c.id.Name]
	if r == nil {
		maps.DeleteFunc(u.byKey, func(_ string, r *keyRecord) bool { return now.Sub(r.last) >= requestInUse })
		r = &keyRecord{clients: map[KeyClient]*time.Time{}}
		u.byKey[c.id.Name] = r
	}
	r.last = now
	r.noteClient(client, now)
}

// UserUses returns the running HTTP clients of users, with an entry for each. isYoung is true if one may not have called yet.
func (a *Authorizer) UserUses(users []string) (uses map[string]KeyUse, isYoung bool) {
	_, since := a.KeyUses()
	now := a.guard.now()
	a.userUses.mu.Lock()
	defer a.userUses.mu.Unlock()
	uses = make(map[string]KeyUse, len(users))
	for _, user := range users {
		uses[user] = KeyUse{}
		r := a.userUses.byKey[user]
		if r != nil {
			r.forgetClients(now)
			uses[user] = KeyUse{Last: r.last, Clients: slices.Collect(maps.Keys(r.clients))}
		}
	}
	return uses, now.Sub(since) < requestInUse
}
