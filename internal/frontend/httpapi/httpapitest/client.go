package httpapitest

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth/authtest"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Events is a sink that keeps all events.
type Events []registry.Event

// Emit implements [registry.Sink].
func (l *Events) Emit(e *registry.Event) { *l = append(*l, *e) }

// Client has the requests of a client of one generation, such as "GET /path?query". They name the service
// orders in the namespace dev, and the instance 10.0.0.1:80 in the cluster c1.
type Client struct {
	// Group is the group of the service; empty means g.
	Group                              string
	Agent                              string
	Register, Beat, Lookup, Deregister string
	// Subscribe is a look-up that asks for UDP pushes, or empty.
	Subscribe string
	// NamedByBeat is set if only heartbeats record the client library.
	NamedByBeat bool
}

// Check sends the requests with a login, and checks what reaches the core, whose sink is events.
func (c Client) Check(t *testing.T, core *naming.Core, events *Events, groups []httpd.Group, routes []httpd.Route) {
	t.Helper()
	accounts := authtest.New(t)
	service := registry.ServiceKey{Namespace: "dev", Group: cmp.Or(c.Group, "g"), Name: "orders"}
	permission := "rw dev:" + service.Group + ":naming/orders"
	token := accounts.AddUser("alice", permission)
	server := LoginServer(t, accounts, groups, routes)
	send := func(request, agent string) string {
		t.Helper()
		method, target, _ := strings.Cut(request, " ")
		got := Ask(t, server, WireRequest{Method: method, Target: EscapeTarget(target), Headers: []string{"accessToken", token, "User-Agent", agent}})
		if got.Status != 200 {
			t.Fatalf("%s: got %d %s", request, got.Status, got.Body)
		}
		return got.Body
	}
	checkOwner := func(step string) {
		t.Helper()
		list := core.InstanceStatuses(service, core.Now())
		if len(list) != 1 {
			t.Fatalf("%s: %v has %d instances", step, service, len(list))
		}
		i := list[0].Instance
		if i.Key() != (registry.InstanceKey{IP: "10.0.0.1", Port: 80, Cluster: "c1"}) || !i.IsAvailable() || !i.Ephemeral || list[0].Owners[0].Agent != c.Agent {
			t.Errorf("%s: got %+v of %+v", step, i, list[0].Owners)
		}
	}

	send(c.Register, "") // as after a restart of the server, the client library is not known
	send(c.Beat, c.Agent)
	checkOwner("after a heartbeat")
	send(c.Deregister, c.Agent)
	if n := core.Counts().Ephemeral; n != 0 {
		t.Errorf("%d instances are left after the deregistration", n)
	}
	send(c.Register, c.Agent)
	if c.NamedByBeat {
		send(c.Beat, c.Agent)
	}
	checkOwner("after a registration")

	if got := send(c.Lookup, c.Agent); !strings.Contains(got, "10.0.0.1") {
		t.Errorf("the look-up got %s", got)
	}
	var lookups []string
	core.LastLookups(service, func(clusters string, _ int64, _ uint64) { lookups = append(lookups, clusters) })
	if !slices.Equal(lookups, []string{"c1"}) {
		t.Errorf("look-ups of the clusters %q are recorded", lookups)
	}
	for _, e := range *events {
		if e.Cause.Kind != command.CauseRequest || e.Cause.Actor != "alice" || e.Cause.API == "" || e.Cause.Op == "" {
			t.Errorf("%s has the cause %+v", e.Kind, e.Cause)
		}
	}

	if c.Subscribe == "" {
		return
	}
	send(c.Subscribe, c.Agent)
	subscribers := core.Subscribers(t.Context(), naming.SubscriberQuery{Service: service}, false)
	if len(subscribers) != 1 || subscribers[0].Clusters != "c1" || subscribers[0].Revoked() {
		t.Fatalf("the subscribers are %+v", subscribers)
	}
	accounts.Revoke("alice", permission)
	if !subscribers[0].Revoked() {
		t.Error("the subscription outlasts the permission")
	}
}
