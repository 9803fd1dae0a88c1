package transporttest

import (
	"context"
	"crypto/tls"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
	"github.com/rollcall-registry/rollcall/internal/transport/certs/certstest"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// A Rollcall server supports all operations of the protocol.
func TestServer(t *testing.T) {
	srv := servertest.New(t)
	r := start(t, srv.Addr(), nil)
	session := r.connected(t)
	if session.Server != srv.Addr() || session.Protocol != wire.GRPC || !session.Persistent || !session.Fuzzy || session.Polls {
		t.Errorf("session %+v", session)
	}
	ctx := t.Context()
	orders := service("orders")
	has := func(text string) func(wire.List) bool {
		return func(l wire.List) bool { return strings.Contains(string(l.Raw), text) }
	}

	list, err := r.Subscribe(ctx, orders)
	if err != nil || !list.Asked || list.Session != session.ID || !strings.Contains(string(list.Raw), `"hosts":[]`) {
		t.Fatalf("subscribe: %+v %s, %v", list, list.Raw, err)
	}
	r.publish(t, "orders", 1)
	pushed := await(t, r, "the first instance", has(`"port":1,`))
	if pushed.Service != orders || pushed.Asked || pushed.Session != session.ID {
		t.Errorf("pushed %+v", pushed)
	}
	r.publish(t, "orders", 1, 2)
	await(t, r, "the second instance", has(`"port":2,`))
	if list, err = r.Query(ctx, orders); err != nil || strings.Count(string(list.Raw), `"ip"`) != 2 {
		t.Errorf("query: %s, %v", list.Raw, err)
	}
	if page, err := r.Services(ctx, "public", "DEFAULT_GROUP", 1, 10); err != nil || page.Total != 1 || len(page.Services) != 1 || page.Services[0] != orders {
		t.Errorf("services: %+v, %v", page, err)
	}
	r.publish(t, "orders", 2)
	if list, err = r.Query(ctx, orders); err != nil || strings.Count(string(list.Raw), `"ip"`) != 1 {
		t.Errorf("after one instance was removed: %s, %v", list.Raw, err)
	}
	r.publish(t, "orders")
	if list, err = r.Query(ctx, orders); err != nil || strings.Count(string(list.Raw), `"ip"`) != 0 {
		t.Errorf("after all instances were removed: %s, %v", list.Raw, err)
	}
	if err := r.Unsubscribe(ctx, orders); err != nil {
		t.Error(err)
	}

	stays := instances(9)[0]
	stays.Ephemeral = false
	if err := r.RegisterPersistent(ctx, service("stays"), stays); err != nil {
		t.Fatal(err)
	}
	if err := r.Publish(ctx, service("stays"), instances(1)); wire.KindOf(err) != wire.Conflict {
		t.Errorf("a persistent instance in a service with ephemeral ones: %v", err)
	}
	if err := r.DeregisterPersistent(ctx, service("stays"), stays); err != nil {
		t.Error(err)
	}
	if len(eventsOf[error](r)) > 0 {
		t.Errorf("the session ended: %v", eventsOf[error](r))
	}
}

// The client verifies the server certificate, whether TLS comes from the client
// configuration or from the https address of the server.
func TestTLS(t *testing.T) {
	authority := certstest.NewAuthority(t)
	cert, key := authority.Issue(t, 1, time.Now().Add(time.Hour)).Write(t, t.TempDir())
	srv := servertest.New(t, func(c *server.Config) { c.TLS.Files.Cert, c.TLS.Files.Key = cert, key })
	r := start(t, srv.Addr(), &tls.Config{RootCAs: authority.Pool(), MinVersion: tls.VersionTLS12})
	r.connected(t)
	if _, err := r.Query(t.Context(), service("orders")); err != nil {
		t.Error(err)
	}
	distrustful := start(t, "https://"+srv.Addr(), nil)
	if err := await(t, distrustful, "a failure", func(error) bool { return true }); wire.KindOf(err) != wire.NotConnected {
		t.Errorf("got %v", err)
	}
}

// The transport can be stopped at any time during its start.
func TestStopAnyTime(t *testing.T) {
	srv := servertest.New(t)
	for range 60 {
		r := newRig(t, srv.Addr(), nil)
		ctx, stop := context.WithTimeout(t.Context(), rand.N(10*time.Millisecond))
		var calls sync.WaitGroup
		calls.Go(func() {
			for ctx.Err() == nil {
				if r.Publish(ctx, service("orders"), instances(1, 2)) == nil {
					_, _ = r.Subscribe(ctx, service("orders"))
				}
			}
		})
		if err := r.Run(ctx, r); err == nil {
			t.Error("Run returned no error")
		}
		stop()
		calls.Wait()
	}
}

// Patterns can be watched on servers of version 3.x and on Rollcall.
func TestWatchServices(t *testing.T) {
	r := start(t, servertest.New(t).Addr(), nil)
	session := r.connected(t)
	r.publish(t, "shop.a", 1)
	r.publish(t, "other.b", 1)
	p := wire.Pattern{Namespace: "public", Group: "DEFAULT_GROUP", Name: "shop.*"}
	if err := r.WatchServices(t.Context(), p, []wire.Service{service("shop.known")}); err != nil {
		t.Fatal(err)
	}
	has := func(list []wire.Service, name string) bool { return len(list) == 1 && list[0] == service(name) }
	await(t, r, "the existing service", func(c wire.ServicesChange) bool { return has(c.Added, "shop.a") })
	await(t, r, "the removal of the known service", func(c wire.ServicesChange) bool { return has(c.Removed, "shop.known") })
	await(t, r, "the end of the initial list", func(c wire.ServicesChange) bool { return c.Complete })
	r.publish(t, "shop.c", 1)
	await(t, r, "the new service", func(c wire.ServicesChange) bool { return has(c.Added, "shop.c") })
	r.publish(t, "shop.c")
	await(t, r, "the removal of the new service", func(c wire.ServicesChange) bool { return has(c.Removed, "shop.c") })
	if err := r.UnwatchServices(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	for _, c := range eventsOf[wire.ServicesChange](r) {
		if c.Pattern != p || c.Session != session.ID {
			t.Errorf("change %+v", c)
		}
	}
}

// A pattern that the protocol cannot express is watched with a wider one, and the client
// filters the results.
func TestWatchServicesUnsupportedPatterns(t *testing.T) {
	r := start(t, servertest.New(t).Addr(), nil)
	r.connected(t)
	inner := wire.Pattern{Namespace: "public", Group: "*", Name: "m*e"}
	other := wire.Pattern{Namespace: "public", Group: "*", Name: "m*x*"}
	for _, p := range []wire.Pattern{inner, other} {
		if err := r.WatchServices(t.Context(), p, nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.UnwatchServices(t.Context(), other); err != nil { // must not affect the pattern with the same protocol form
		t.Fatal(err)
	}
	for _, name := range []string{"moose", "mouse", "max", "else"} {
		r.publish(t, name, 1)
	}
	// A service that goes before the server has reported it is omitted.
	for _, name := range []string{"moose", "mouse"} {
		await(t, r, name, func(c wire.ServicesChange) bool { return c.Pattern == inner && slices.Contains(c.Added, service(name)) })
	}
	r.publish(t, "moose")
	await(t, r, "the removal of a service", func(c wire.ServicesChange) bool { return len(c.Removed) == 1 })
	for _, c := range eventsOf[wire.ServicesChange](r) {
		if slices.Contains(c.Added, service("max")) || slices.Contains(c.Added, service("else")) {
			t.Errorf("reported %v", c.Added)
		}
	}
}
