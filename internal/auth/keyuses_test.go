package auth

import (
	"net/netip"
	"strconv"
	"testing"
	"time"
)

func TestKeyUses(t *testing.T) {
	r := newRig(t)
	apply(t, r.dir, &AddAccessKey{AccessKey{ID: "old", Secret: "secret", User: "eve"}}, &AddAccessKey{AccessKey{ID: "new", Secret: "secret", User: "eve"}})
	a := r.authorizer()
	start := r.time
	signer := func(key string) Caller {
		return Caller{id: Identity{Name: "eve", method: byAccessKey, credential: key}, by: a}
	}
	expect := func(when string, last time.Time, clients int) {
		t.Helper()
		uses, since := a.KeyUses()
		if use := uses["old"]; !since.Equal(start) || !use.Last.Equal(last) || len(use.Clients) != clients {
			t.Errorf("%s: got %+v since %v, want %d clients and the last use %v", when, use, since, clients, last)
		}
	}
	client := KeyClient{Address: netip.MustParseAddr("10.0.0.7"), App: "shop"}

	Caller{id: Identity{Name: "eve", method: byCertificate, credential: "old"}, by: a}.NoteKeyRequest(client)
	expect("another credential", time.Time{}, 0)

	signer("old").NoteKeyRequest(client)
	r.time = r.time.Add(requestInUse - time.Second)
	signer("old").NoteKeyRequest(client)
	last := r.time
	r.time = r.time.Add(requestInUse - time.Second)
	expect("a running client", last, 1)
	r.time = r.time.Add(time.Second)
	expect("a stopped client", last, 0)

	for n := range 2 * MaxKeyClients {
		signer("old").NoteKeyRequest(KeyClient{Address: client.Address, App: strconv.Itoa(n)})
	}
	expect("many clients", r.time, MaxKeyClients)
	r.time = r.time.Add(requestInUse)
	signer("old").NoteKeyRequest(client)
	expect("a client after many stopped ones", r.time, 1)

	apply(t, r.dir, &DropAccessKey{ID: "old"})
	signer("other").NoteKeyUse()
	expect("a key that was just deleted", r.time, 1)
	r.time = r.time.Add(requestInUse)
	signer("new").NoteKeyUse()
	expect("a deleted key", time.Time{}, 0)
}

func TestClientsOfAKeyAreUnknownAfterAStart(t *testing.T) {
	r := newRig(t)
	start := r.time
	apply(t, r.dir, &AddAccessKey{AccessKey{ID: "old", User: "eve"}}, &AddAccessKey{AccessKey{ID: "new", User: "eve", created: start.UnixMilli() + 1}})
	a := r.authorizer()
	for _, tt := range []struct {
		key   string
		after time.Duration
		want  bool
	}{{"old", requestInUse - time.Second, false}, {"old", requestInUse, true}, {"new", time.Second, true}} {
		r.time = start.Add(tt.after)
		if got := a.KnowsClients(tt.key, start); got != tt.want {
			t.Errorf("%s key after %v: got %t", tt.key, tt.after, got)
		}
	}
}
