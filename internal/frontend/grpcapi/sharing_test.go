package grpcapi

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// pooled is one of several clients whose streams and calls a proxy sends over one connection.
type pooled struct {
	conn *connection
	*stream
	from grpcv2.Head
}

// pool connects a client over a shared connection.
func (c *connection) pool(ip, app, module string) *pooled {
	c.r.t.Helper()
	p := &pooled{c, c.open(), grpcv2.Head{ClientIP: ip, Headers: map[string]string{"app": app}}}
	p.sayAs(ip, grpcv2.ConnectionSetup, fmt.Sprintf(`{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"module":%q,"AppName":%q}}`, module, app))
	return p
}

// ask makes a call that must succeed.
func (p *pooled) ask(requestType, members string) answer {
	p.conn.r.t.Helper()
	got := p.conn.callAs(p.conn.r.t.Context(), p.from, requestType, inOrders(members))
	if got.code() != 0 {
		p.conn.r.t.Fatalf("%s of %s: %v", requestType, p.from.ClientIP, got)
	}
	return got
}

func (p *pooled) register(port int) {
	p.conn.r.t.Helper()
	p.ask(grpcv2.InstanceType, fmt.Sprintf(`,"type":"registerInstance","instance":{"ip":"10.1.1.1","port":%d}`, port))
}

func (p *pooled) subscribe() {
	p.conn.r.t.Helper()
	p.ask(grpcv2.SubscribeService, `,"subscribe":true`)
}

func TestSharedConnection(t *testing.T) {
	for name, second := range map[string][2]string{
		"another address":     {"10.0.0.2", "shop"},
		"another application": {"10.0.0.1", "cart"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				c := r.connect()
				a, b := c.pool("10.0.0.1", "shop", namingModule), c.pool(second[0], second[1], namingModule)
				a.register(1)
				b.register(2)
				a.register(1)
				if got := r.listed(); got != "1 2" {
					t.Fatalf("listed %q, want the instances of both", got)
				}
				a.subscribe()
				b.subscribe()
				waitForPushes()
				a.ack(a.one(grpcv2.NotifySubscriber))
				b.ack(b.one(grpcv2.NotifySubscriber))
				if n := len(r.Connections()); n != 2 {
					t.Errorf("%d clients, want 2", n)
				}

				// One process ends, so its stream ends. Its instance is removed, and the
				// other one stays.
				b.end()
				for range 12 {
					time.Sleep(time.Second)
					a.ask(grpcv2.HealthCheck, "")
				}
				if got := r.listed(); got != "1" || c.status() != nil {
					t.Fatalf("after the end of the second: listed %q, connection closed with %v", got, c.status())
				}
				if got := a.take(); len(got) == 0 || got[0].ports() != "1" {
					t.Errorf("the first client got %v", got)
				}

				// A new process uses the connection.
				b = c.pool(second[0], second[1], namingModule)
				b.register(3)
				if got := r.listed(); got != "1 3" {
					t.Errorf("listed %q, want the new process too", got)
				}
				// Both processes end, and the proxy keeps the connection open.
				a.end()
				b.end()
				time.Sleep(7 * time.Second)
				if got := r.listed(); got != "" || len(r.Connections()) != 0 {
					t.Errorf("after both: listed %q, %d clients", got, len(r.Connections()))
				}
			})
		})
	}
}

// An SDK opens one connection for configurations and one for naming. Behind a sidecar they
// become one.
func TestModulesShareConnection(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.connect()
		config := c.pool("10.0.0.1", "shop", configModule)
		naming := c.pool("10.0.0.1", "shop", namingModule)
		naming.register(1)
		config.ask(grpcv2.ConfigListen, "")
		for range 60 { // a health check counts for both clients
			time.Sleep(time.Second)
			naming.ask(grpcv2.HealthCheck, "")
		}
		config.none("the client is not silent")
		if got := r.listed(); got != "1" {
			t.Errorf("listed %q", got)
		}
	})
}

// If a client is evicted from a shared connection, only its stream ends.
func TestEvictionFromSharedConnection(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.connect()
		a, b := c.pool("10.0.0.1", "shop", namingModule), c.pool("10.0.0.2", "shop", namingModule)
		a.register(1)
		b.register(2)
		for range 30 { // a is silent and answers no probe
			time.Sleep(time.Second)
			b.ask(grpcv2.HealthCheck, "")
		}
		if got := r.listed(); got != "2" || c.status() != nil {
			t.Errorf("listed %q, connection closed with %v", got, c.status())
		}
		first, second := a.endedWith(), b.endedWith()
		if first == nil || !strings.Contains(first.Message, "no answer to a probe") || second != nil {
			t.Errorf("the streams ended with %v and %v", first, second)
		}
	})
}

// Clients that cannot be distinguished count as one client with several streams. Each stream
// gets the pushes.
func TestEqualClientsShareConnection(t *testing.T) {
	testEqualClients(t, func(c *connection) (a, b *pooled) {
		return c.pool("10.0.0.1", "shop", namingModule), c.pool("10.0.0.1", "shop", namingModule)
	})
}

// Clients of the Go SDK send their application only in the setup, so their calls cannot be
// distinguished.
func TestGoClientsShareConnection(t *testing.T) {
	testEqualClients(t, func(c *connection) (a, b *pooled) {
		join := func(app string) *pooled {
			p := &pooled{c, c.open(), grpcv2.Head{ClientIP: "10.0.0.1"}}
			p.sayAs("10.0.0.1", grpcv2.ConnectionSetup, fmt.Sprintf(`{"clientVersion":"Nacos-Go-Client:v2.3.5","labels":{"module":"naming","AppName":%q}}`, app))
			return p
		}
		return join("shop"), join("cart")
	})
}

// testEqualClients checks that both clients of a connection get the pushes.
func testEqualClients(t *testing.T, pool func(*connection) (a, b *pooled)) {
	bubble(t, func(t *testing.T, r *rig) {
		a, b := pool(r.connect())
		a.subscribe()
		waitForPushes()
		a.take()
		b.take()
		other, _ := r.join()
		other.register(1)
		time.Sleep(10 * time.Millisecond)
		push := b.one(grpcv2.NotifySubscriber)
		if got := a.one(grpcv2.NotifySubscriber); got.ports() != "1" || push.ports() != "1" {
			t.Errorf("pushed %v and %v", got, push)
		}
		b.ack(push)
		sub := r.store.FindSubscribers(func(registry.ServiceKey) bool { return true })[0]
		if _, waiting := r.Waiting(sub); waiting {
			t.Error("the answer of the second stream does not count")
		}
	})
}
