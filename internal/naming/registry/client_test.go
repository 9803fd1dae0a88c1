package registry

import (
	"errors"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
)

func TestCloseClient(t *testing.T) {
	w := newWorld(t)
	w.OpenClient("c1")
	w.OpenClient("c1") // has no effect
	w.OpenClient("c2")
	const many = 3*closeBatch + 1
	for n := range many {
		w.registerIn(named("s"+string(rune('a'+n%7))), connection("c1"), at("10.0.0.1", int32(n)))
	}
	w.register(connection("c1"), first)
	w.register(connection("c2"), first)
	w.register(connection("c2"), at("10.0.0.2", 1))
	for _, id := range []ClientID{"c1", "c2"} {
		w.must(&Subscribe{Meta: w.meta(), Subscriber: grpcSubscriber(id)})
	}
	held := 0
	for _, list := range w.ClientInstances("c1") {
		held += len(list)
	}
	if held != many+1 {
		t.Errorf("c1 holds %d instances, want %d", held, many+1)
	}

	w.rec.take()
	w.must(&CloseClient{Meta: w.meta(), Client: "c1"})
	got := map[string]int{}
	for _, e := range w.rec.events {
		got[string(e.Kind)]++
		if e.Kind == InstanceRemoved && e.Owner != connection("c1") {
			t.Errorf("%+v was removed for %+v", e.Instance, e.Owner)
		}
	}
	if got["removed"] != many || got["owner removed"] != 1 || got["unsubscribed"] != 1 || len(got) != 3 {
		t.Errorf("events %v", got)
	}
	if n := w.Counts(); n.Ephemeral != 2 || n.Healthy != 2 || n.Subscribers != 1 {
		t.Errorf("counts after the connection was closed: %+v", n)
	}
	if h := w.ClientInstances("c1"); h != nil {
		t.Errorf("a closed connection holds %v", h)
	}
	if h := w.ClientInstances("c2"); !slices.Equal(h[orders()], []InstanceKey{first, at("10.0.0.2", 1)}) {
		t.Errorf("c2 holds %v", h)
	}
	w.rec.take()
	w.must(&CloseClient{Meta: w.meta(), Client: "c1"})
	w.events()
}

func TestMarkClientUnhealthy(t *testing.T) {
	w := newWorld(t)
	w.OpenClient("silent")
	w.OpenClient("alive")
	alone := at("10.0.0.1", 1)
	shared := at("10.0.0.1", 2)
	w.register(connection("silent"), alone)
	w.register(connection("silent"), shared)
	w.register(connection("alive"), shared)
	w.rec.take()
	for range 2 { // the second time nothing changes
		w.must(&MarkClientUnhealthy{Meta: w.meta(), Client: "silent"})
		w.must(&MarkClientUnhealthy{Meta: w.meta(), Client: "unknown"})
	}
	if view := w.View(orders()); view.Find(alone).Healthy || !view.Find(shared).Healthy {
		t.Errorf("healthy: %v and %v, want false and, because of its other owner, true",
			view.Find(alone).Healthy, view.Find(shared).Healthy)
	}
	if events := w.rec.events; len(events) != 1 || events[0].Kind != InstanceUnhealthy {
		t.Errorf("events %+v, want one: unhealthy", events)
	}
	w.register(connection("alive"), alone)
	if !w.View(orders()).Find(alone).Healthy {
		t.Error("the instance stays unhealthy although another connection registers it")
	}
}

// A request that arrives after its connection was closed changes nothing.
func TestLateRequestOfAClosedConnection(t *testing.T) {
	w := newWorld(t)
	w.OpenClient("c1")
	w.must(&CloseClient{Meta: w.meta(), Client: "c1"})
	w.refuse(&Register{Meta: w.meta(), Service: orders(), Owner: connection("c1"), Instance: instanceAt(first)}, command.ClientClosed)
	w.refuse(&Subscribe{Meta: w.meta(), Subscriber: grpcSubscriber("c1")}, command.ClientClosed)
	w.refuse(&Register{Meta: w.meta(), Service: orders(), Owner: connection("never"), Instance: instanceAt(first)}, command.ClientClosed)
	w.events()
	if w.View(orders()) != nil || w.HasSubscribers(orders()) {
		t.Error("a late request changed the store")
	}
}

// However an instance is removed, its connection no longer holds it.
func TestOwnershipsFollowTheInstances(t *testing.T) {
	for name, remove := range map[string]Command{
		"deregistered":     &Deregister{Service: orders(), Owner: connection("c1"), Instance: first},
		"left the service": &Publish{Service: orders(), Client: "c1"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.OpenClient("c1")
			w.register(httpOwner, first)
			w.register(connection("c1"), first)
			w.must(remove)
			if h := w.ClientInstances("c1"); len(h) != 0 || w.clients.get("c1").records.len() != 0 {
				t.Errorf("still holds %v", h)
			}
			w.register(connection("c1"), first)
			if h := w.ClientInstances("c1"); len(h[orders()]) != 1 {
				t.Errorf("holds %v after registering again", h)
			}
		})
	}
}

// A connection that subscribes and unsubscribes repeatedly leaves no entries behind.
func TestSubscriptionsOfAConnectionAreForgotten(t *testing.T) {
	w := newWorld(t)
	w.OpenClient("c1")
	sub := grpcSubscriber("c1")
	other := grpcSubscriber("c1")
	other.Clusters = "c9"
	for range 3 {
		for _, s := range []*Subscriber{sub, sub, other} { // one of them twice
			w.must(&Subscribe{Meta: w.meta(), Subscriber: s})
		}
		w.must(&Unsubscribe{Meta: w.meta(), Service: orders(), Subscriber: sub.SubscriberKey})
		if n := len(w.clients.get("c1").subs); n != 1 {
			t.Fatalf("%d subscriptions are recorded, want 1", n)
		}
		w.must(&Unsubscribe{Meta: w.meta(), Service: orders(), Subscriber: other.SubscriberKey})
		w.must(&Unsubscribe{Meta: w.meta(), Service: orders(), Subscriber: other.SubscriberKey}) // no longer subscribed
	}
	if n := len(w.clients.get("c1").subs); n != 0 {
		t.Errorf("%d subscriptions are recorded, want none", n)
	}
}

func TestErrorsAreRefusals(t *testing.T) {
	w := newWorld(t)
	_, err := w.propose(&DeleteService{Service: orders()})
	var refusal *command.Error
	if !errors.As(err, &refusal) || refusal.Value != "DEFAULT_GROUP@@orders" || refusal.Error() != refusal.Msg || refusal.Msg == "" {
		t.Errorf("got %#v", err)
	}
}

// After a restart, the instances of former connections are detached. When a client
// reconnects and registers its instance again, the new connection replaces the detached
// owners, so that the client can deregister it.
func TestDetachedClients(t *testing.T) {
	w := newWorld(t)
	w.OpenDetachedClient("old")
	w.OpenDetachedClient("older")
	for _, id := range []ClientID{"older", "old"} {
		w.register(connection(id), first)
		w.register(connection(id), at("10.0.0.9", 1))
	}
	if got := w.owners(first); got != "old older" {
		t.Fatalf("owners %q, want both: a detached connection does not replace another one", got)
	}
	w.register(httpOwner, first)
	w.OpenClient("new")
	w.rec.take()
	w.publish("new", first)
	if got := w.owners(first); got != "new http" {
		t.Errorf("owners %q, want only the present ones", got)
	}
	w.deregister(httpOwner, first)
	w.publish("new")
	if got := w.owners(first); got != "gone" {
		t.Errorf("owners %q after the client left", got)
	}
	if got := w.owners(at("10.0.0.9", 1)); got != "old older" {
		t.Errorf("owners %q of an instance that was not registered again", got)
	}
	for _, id := range []ClientID{"old", "older"} {
		w.must(&CloseClient{Meta: w.meta(), Client: id})
	}
	if v := w.View(orders()); v != nil && len(v.Instances) > 0 {
		t.Errorf("%d instances are left", len(v.Instances))
	}
}

func TestRemovedRecordsAreNotVisited(t *testing.T) {
	s := NewStore(DefaultConfig(), discard{})
	s.OpenClient("c")
	c := registration(1, 1)
	c.Owner = Owner{Kind: OwnerConnection, Client: "c"}
	commands := []Command{&Deregister{Service: c.Service, Owner: c.Owner, Instance: c.Instance.Key()}, &c}
	if err := s.Register(&c); err != nil {
		t.Fatal(err)
	}
	records := s.clients.get("c").allRecords()
	for _, cmd := range commands {
		if _, err := s.Apply(cmd); err != nil {
			t.Fatal(err)
		}
		s.eachRecord(records, func(*shard, *record) { t.Errorf("the removed record is visited after %T", cmd) })
	}
}
