package naming

import (
	"context"
	"log/slog"
	"net/netip"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func subscribe(t *testing.T, c *Core, name, client, addr, agent, clusters string) {
	t.Helper()
	s := &registry.Subscriber{
		Service:       registry.ServiceKey{Namespace: "public", Group: "DEFAULT_GROUP", Name: name},
		SubscriberKey: registry.SubscriberKey{Client: registry.ClientID(client), Addr: netip.MustParseAddrPort(addr), Agent: agent, Clusters: clusters},
		Protocol:      registry.ProtocolUDP,
	}
	if client != "" {
		s.Protocol = registry.ProtocolGRPC
		c.store.OpenClient(s.Client)
	}
	if _, err := c.store.Apply(&registry.Subscribe{Subscriber: s}); err != nil {
		t.Fatal(err)
	}
}

func subscriberCore(others members.Cluster) *Core {
	store := registry.NewStore(registry.DefaultConfig(), Sinks{})
	return NewClustered(Config{}, store, nil, nil, NoHooks{}, MemberDeps{Others: others}, slog.New(slog.DiscardHandler))
}

func TestSubscribers(t *testing.T) {
	var all memberstest.Cluster
	first := subscriberCore(all.Add("a", "a:8848"))
	all.Add("b", "b:8848").SetStopped(true)
	all.Add("c", "c:8848").Handle(callSubscribers, func(context.Context, []byte) ([]byte, error) { return []byte("no answer"), nil })
	second := subscriberCore(all.Add("d", "d:8848"))
	subscribe(t, first, "orders", "c1", "10.0.0.1:1", "a", "")
	subscribe(t, first, "orders", "c2", "10.0.0.1:2", "a", "") // shown like c1
	subscribe(t, first, "orders", "c3", "10.0.0.1:3", "b", "")
	subscribe(t, first, "orders", "", "10.0.0.1:1", "a", "")
	subscribe(t, first, "orders", "", "10.0.0.1:1", "a", "east") // shown like the one before
	subscribe(t, first, "orders-old", "", "10.0.0.1:1", "a", "")
	subscribe(t, second, "orders", "c4", "10.0.0.1:4", "a", "")   // another client than c1
	subscribe(t, second, "orders", "", "10.0.0.1:1", "a", "")     // the UDP client asks both
	subscribe(t, second, "orders", "", "[::1]:4444", "a", "east") // only the second one
	key := registry.ServiceKey{Namespace: "public", Group: "DEFAULT_GROUP", Name: "orders"}
	for _, tt := range []struct {
		what      string
		q         SubscriberQuery
		aggregate bool
		want      int
	}{
		{"of this member", SubscriberQuery{Service: key}, false, 3},
		{"of both members", SubscriberQuery{Service: key}, true, 5},
		{"of similar services", SubscriberQuery{Service: key, Similar: true}, false, 4},
		{"of similar services of both members", SubscriberQuery{Service: key, Similar: true}, true, 6},
	} {
		if got := first.Subscribers(t.Context(), tt.q, tt.aggregate); len(got) != tt.want {
			t.Errorf("%s: got %d subscribers, want %d", tt.what, len(got), tt.want)
		}
	}
	if _, err := second.answerSubscribers(t.Context(), []byte("{")); err == nil {
		t.Error("a truncated question has an answer")
	}
}
