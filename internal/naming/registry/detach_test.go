package registry

import "testing"

// If a client was asked to reconnect to another member, its instances stay when the old
// connection ends. They then belong to the new connection, once the client has registered
// them again.
func TestDetachClient(t *testing.T) {
	w := newWorld(t)
	for _, id := range []ClientID{"old", "early", "new"} {
		w.OpenClient(id)
	}
	second := at("10.0.0.2", 1)
	third := at("10.0.0.3", 1)
	w.register(connection("old"), first)
	w.register(connection("old"), second)
	w.register(connection("old"), third)
	w.register(connection("early"), second) // registered again before the old connection has ended
	w.must(&Subscribe{Meta: w.meta(), Subscriber: grpcSubscriber("old")})
	w.rec.take()

	w.must(&DetachClient{Meta: w.meta(), Client: "old"})
	if got := w.owners(first) + ", " + w.owners(second) + ", " + w.owners(third); got != "old, early, old" {
		t.Errorf("after the connection ended: owners %s; want old, early, old", got)
	}
	if n := w.Counts().Subscribers; n != 0 || !w.IsDetached("old") {
		t.Errorf("%d subscribers, detached %v; want none and true", n, w.IsDetached("old"))
	}
	w.register(connection("new"), first)
	if got := w.owners(first); got != "new" {
		t.Errorf("after the client registered again: owners %s, want new", got)
	}
	w.rec.take()
	w.must(&CloseClient{Meta: w.meta(), Client: "old"})
	w.events("removed orders 10.0.0.3:1/DEFAULT")
	w.must(&CloseClient{Meta: w.meta(), Client: "new"})
	w.events("removed orders 10.0.0.1:8080/DEFAULT")
	w.must(&DetachClient{Meta: w.meta(), Client: "unknown"})
	w.events()
}

// A process that has vanished and started again has a dead connection besides its new one. That
// connection is no successor when the client is sent away, and its end must not remove the instance.
func TestDetachBesideOtherConnection(t *testing.T) {
	const moving = "2000_10.0.0.1_5001"
	for other, want := range map[ClientID]string{"999_10.0.0.1_5000": moving, "3000_10.0.0.1_5002": "gone"} {
		w := newWorld(t)
		for _, id := range []ClientID{other, moving} {
			w.OpenClient(id)
			w.register(connection(id), first)
		}
		w.must(&DetachClient{Meta: w.meta(), Client: moving})
		w.must(&CloseClient{Meta: w.meta(), Client: other})
		if got := w.owners(first); got != want {
			t.Errorf("after the end of %s: owners %q, want %q", other, got, want)
		}
	}
}

// An HTTP or persistent owner counts as a successor even if it has registered first, so the connection's client is not
// awaited. Guarantee 5 in docs/cluster-failures.md states that limit. Lifting it needs a new command, because the
// detachments in the logs of released versions must keep their effect.
func TestDetachBesideOwnerWithoutConnection(t *testing.T) {
	for _, other := range []Owner{httpOwner, durableOwner} {
		w := newWorld(t)
		w.register(other, first, weight(2))
		want := w.owners(first)
		w.OpenClient("moving")
		w.register(connection("moving"), first, weight(3))
		if w.owners(first) == want {
			t.Fatalf("beside the %s owner: the connection has not become an owner", other.Kind)
		}
		w.must(&DetachClient{Meta: w.meta(), Client: "moving"})
		if got, listed := w.owners(first), w.find(first).Weight; got != want || listed != 2 {
			t.Errorf("beside the %s owner: owners %q and weight %v, want %q and 2", other.Kind, got, listed, want)
		}
	}
}

// The manual advises that an HTTP process deregisters when it stops, so that the next process at its address is awaited.
func TestDetachAfterHTTPDeregistration(t *testing.T) {
	w := newWorld(t)
	w.register(httpOwner, first)
	w.deregister(httpOwner, first)
	w.OpenClient("moving")
	w.register(connection("moving"), first)
	w.must(&DetachClient{Meta: w.meta(), Client: "moving"})
	if got := w.owners(first); got != "moving" {
		t.Errorf("owners %q, want moving", got)
	}
}

// The ID of a connection has the time of its machine's clock, so a client's former connection can seem to be the newer one.
func TestEndedConnectionIsNoSuccessor(t *testing.T) {
	const former, present = "9000_10.0.0.1_5000", "2000_10.0.0.1_5001"
	w := newWorld(t)
	for _, id := range []ClientID{former, present} {
		w.OpenClient(id)
		w.register(connection(id), first)
	}
	w.must(&DetachClient{Meta: w.meta(), Client: former})
	w.must(&MarkClientUnhealthy{Meta: w.meta(), Client: former})
	w.rec.take()
	w.must(&DetachClient{Meta: w.meta(), Client: present})
	w.must(&CloseClient{Meta: w.meta(), Client: former})
	w.events("owner removed orders 10.0.0.1:8080/DEFAULT")
	if got := w.owners(first); got != present {
		t.Errorf("owners %q, want %q", got, present)
	}
}
