package sdk

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/faulttest"
)

// overGRPC returns the options for a client that uses gRPC on the HTTP port of the servers.
func overGRPC(addresses ...string) []rollcall.Option {
	return []rollcall.Option{rollcall.WithServers(addresses...), rollcall.WithProtocol(rollcall.GRPC), rollcall.WithGRPCPortOffset(0)}
}

// scripted starts a fake server with a script.
func scripted(t testing.TB, script grpctest.Script) *grpctest.Server {
	t.Helper()
	s, stop, err := grpctest.Serve(script)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	return s
}

// until waits until done returns true. It is called after each event of the scripted server.
func until(t testing.TB, s *grpctest.Server, what string, done func() bool) {
	t.Helper()
	if !s.Wait(within(t), done) {
		t.Fatalf("no %s within %v", what, patience)
	}
}

// hosts reports whether a scripted server has the instances of orders with these ports.
func hosts(s *grpctest.Server, ports ...int) func() bool {
	var want []string
	for _, port := range ports {
		want = append(want, fmt.Sprint("10.0.0.7:", port))
	}
	return func() bool { return fmt.Sprint(s.Hosts("DEFAULT_GROUP@@orders")) == fmt.Sprint(want) }
}

// register registers an instance of orders with this port.
func register(t testing.TB, c *rollcall.Client, port int) *rollcall.Registration {
	t.Helper()
	r, err := c.Register(within(t), orders, rollcall.NewInstance("10.0.0.7", uint16(port)))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// TestGRPC uses all operations of a client over gRPC.
func TestGRPC(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	provider := dial(t, overGRPC(server.Addr())...)
	consumer := dial(t, overGRPC(server.Addr())...)
	ctx := within(t)
	w, err := consumer.Watch(ctx, orders)
	if err != nil {
		t.Fatal(err)
	}
	r, err := provider.Register(ctx, orders, rollcall.NewInstance("10.0.0.7", 8080, rollcall.Tagged("version", "2")))
	if err != nil {
		t.Fatal(err)
	}
	s := see(t, w, "the instance", count(1))
	if in := s.At(0); in.Addr() != "10.0.0.7:8080" || in.Metadata["version"] != "2" || !in.Available() || in.Cluster != "DEFAULT" {
		t.Errorf("got %+v", in)
	}
	second := register(t, provider, 8081)
	see(t, w, "both instances", count(2))
	if err := r.Update(ctx, func(i *rollcall.Instance) { i.Weight = 2.5 }); err != nil {
		t.Fatal(err)
	}
	see(t, w, "the weight", func(s *rollcall.Snapshot) bool {
		return s.Len() == 2 && (s.At(0).Weight == 2.5 || s.At(1).Weight == 2.5)
	})
	if err := second.Deregister(ctx); err != nil {
		t.Fatal(err)
	}
	see(t, w, "one instance", count(1))
	if found, err := provider.Lookup(ctx, orders); err != nil || found.Len() != 1 {
		t.Errorf("looked up %v, %v", found, err)
	}
	for s, err := range provider.Services(ctx, rollcall.ServiceQuery{}) {
		if err != nil || s.Name != "orders" {
			t.Errorf("listed %v, %v", s, err)
		}
	}
	if err := r.Drain(ctx, time.Millisecond); err != nil {
		t.Fatal(err)
	}
	see(t, w, "no instance", count(0))
}

// A persistent instance that was registered over gRPC stays registered after its client is closed.
func TestGRPCPersistent(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	c := dial(t, overGRPC(server.Addr())...)
	if err := c.Ready(within(t)); err != nil {
		t.Fatal(err)
	}
	in := rollcall.NewInstance("10.0.0.7", 8080)
	in.Ephemeral = false
	if _, err := c.Register(within(t), orders, in); err != nil {
		t.Fatal(err)
	}
	end(t, c)
	other := dial(t, overGRPC(server.Addr())...)
	if found, err := other.Lookup(within(t), orders); err != nil || found.Len() != 1 || found.At(0).Ephemeral {
		t.Errorf("looked up %v, %v", found, err)
	}
	if _, err := other.Register(within(t), orders, rollcall.NewInstance("10.0.0.8", 8080)); !errors.Is(err, rollcall.ErrConflict) {
		t.Errorf("registering an ephemeral instance of the same service: got %v, want a conflict", err)
	}
}

// Servers without batch requests keep one instance per connection and service. The client can
// register several all the same, and registers them again after a connection has broken.
func TestGRPCOverwritingServer(t *testing.T) {
	t.Parallel()
	server := scripted(t, grpctest.Script{})
	c := dial(t, overGRPC(server.Addr())...)
	var all []*rollcall.Registration
	for port := 1; port <= 4; port++ {
		all = append(all, register(t, c, port))
	}
	until(t, server, "four instances", hosts(server, 1, 2, 3, 4))
	if err := all[1].Deregister(within(t)); err != nil {
		t.Fatal(err)
	}
	until(t, server, "three instances", hosts(server, 1, 3, 4))
	peers := server.Peers()
	peers[len(peers)-1].End(errors.New("evicted"))
	until(t, server, "new connections", func() bool { return len(server.Peers()) > 0 && server.Peers()[0].ID > peers[len(peers)-1].ID })
	until(t, server, "three instances again", hosts(server, 1, 3, 4))
	if err := c.Shutdown(within(t)); err != nil {
		t.Error(err)
	}
	until(t, server, "end of all connections", func() bool { return len(server.Peers()) == 0 })
}

// If a server redirects the client to one that does not answer, the client moves to another server.
// It registers its instances there before it closes the old connection.
func TestGRPCReset(t *testing.T) {
	t.Parallel()
	script := grpctest.Script{Negotiates: true, Abilities: []string{grpcv2.AbilityPersistent}}
	from := scripted(t, script)
	next := scripted(t, script)
	c := dial(t, overGRPC(from.Addr(), next.Addr(), "127.0.0.1:1")...)
	register(t, c, 1)
	w, err := c.Watch(within(t), orders)
	if err != nil {
		t.Fatal(err)
	}
	see(t, w, "the instance", count(1))
	if len(from.Peers()) == 0 {
		from, next = next, from
	}
	last := from.Peers()[0]
	if err := last.Say(grpcv2.ConnectReset, string(grpcv2.AppendConnectReset(nil, 1, "127.0.0.1", "1"))); err != nil {
		t.Fatal(err)
	}
	until(t, next, "instance", hosts(next, 1))
	if !hosts(from, 1)() {
		t.Error("the client left the old server before it had registered at the new one")
	}
	until(t, next, "watch", func() bool { return slices.Contains(typesOf(next.Peers()[0]), grpcv2.SubscribeService) })
	until(t, from, "end", func() bool { return len(from.Peers()) == 0 })
	for _, f := range last.Asked() {
		if strings.Contains(string(f.Body), grpcv2.Deregister) {
			t.Error("the client deregistered the instance at the old server")
		}
	}
}

func typesOf(p *grpctest.Peer) (types []string) {
	for _, f := range p.Asked() {
		types = append(types, f.Type)
	}
	return types
}

// After a lost connection, the client registers its instances before it subscribes.
func TestGRPCInstancesFirst(t *testing.T) {
	t.Parallel()
	server := scripted(t, grpctest.Script{})
	c := dial(t, overGRPC(server.Addr())...)
	for n := range 30 {
		s := rollcall.Service{Name: fmt.Sprint("s", n)}
		if _, err := c.Register(within(t), s, rollcall.NewInstance("10.0.0.7", 1)); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Watch(within(t), s); err != nil {
			t.Fatal(err)
		}
	}
	first := server.Peers()[0]
	first.End(nil)
	done := func() bool {
		peers := server.Peers()
		return len(peers) == 1 && peers[0] != first && strings.Count(fmt.Sprint(typesOf(peers[0])), grpcv2.SubscribeService) == 30
	}
	until(t, server, "30 subscriptions on a new connection", done)
	instances := 0
	for _, kind := range typesOf(server.Peers()[0]) {
		switch kind {
		case grpcv2.InstanceType:
			instances++
		case grpcv2.SubscribeService:
			if instances < 30-16 { // up to 16 requests are concurrent
				t.Fatalf("subscribed after %d of 30 registrations", instances)
			}
		}
	}
}

// If the server does not know the connection any more, the client reconnects. If it refuses an
// argument, only that call fails.
func TestGRPCRefusals(t *testing.T) {
	t.Parallel()
	var forgot atomic.Bool
	server := scripted(t, grpctest.Script{Answer: func(p *grpctest.Peer, f grpctest.Frame) (grpctest.Message, bool) {
		switch {
		case f.Type == grpcv2.SubscribeService && forgot.CompareAndSwap(false, true):
			return grpctest.Refuse(grpcv2.CodeUnregistered, "Connection is unregistered."), true
		case f.Type == grpcv2.InstanceType && strings.Contains(string(f.Body), `"port":666,`):
			return grpctest.Refuse(grpcv2.CodeInvalid, "instance format invalid"), true
		}
		return grpctest.Message{}, false
	}})
	c := dial(t, overGRPC(server.Addr())...)
	register(t, c, 1)
	if _, err := c.Watch(within(t), orders); err != nil {
		t.Fatal(err)
	}
	until(t, server, "the instance", hosts(server, 1))
	peer := server.Peers()[0]
	if peer.ID < 2 {
		t.Error("the client still uses the connection that the server does not know")
	}
	_, err := c.Register(within(t), rollcall.Service{Name: "other"}, rollcall.NewInstance("10.0.0.7", 666))
	if !errors.Is(err, rollcall.ErrInvalidArgument) || !strings.Contains(err.Error(), "instance format invalid") {
		t.Errorf("got %v", err)
	}
	if peers := server.Peers(); len(peers) != 1 || peers[0].ID != peer.ID || c.Status().State != rollcall.Connected {
		t.Error("the client reconnected after a refused argument")
	}
}

// If no data from the server arrives, the client reports the loss. When the network works again, it
// reconnects and its instance is registered once.
func TestGRPCHalfOpen(t *testing.T) {
	t.Parallel()
	s := newProxied(t)
	c := dial(t, s.options(t, rollcall.GRPC, rollcall.WithTimeout(3*time.Second))...)
	r := register(t, c, 1)
	s.set(faulttest.HalfOpen)
	await(t, c, "the loss", func(st rollcall.Status) bool { return st.State == rollcall.Connecting })
	s.set(faulttest.Healthy)
	await(t, c, "the registration", func(st rollcall.Status) bool { return st.State == rollcall.Connected && st.Registered == 1 })
	if err := r.Update(within(t), func(i *rollcall.Instance) { i.Weight = 3 }); err != nil {
		t.Error(err)
	}
	listed(t, s.server.Addr(), 1)
}

// Repeated, outdated and invalid pushes do not change the state of a watch.
func TestGRPCPushes(t *testing.T) {
	t.Parallel()
	server := scripted(t, grpctest.Script{})
	c := dial(t, overGRPC(server.Addr())...)
	w, err := c.Watch(within(t), orders)
	if err != nil {
		t.Fatal(err)
	}
	see(t, w, "no instance", count(0))
	peer := server.Peers()[0]
	push := func(id int, time int, hosts string) {
		t.Helper()
		body := fmt.Sprintf(`{"requestId":"%d","serviceInfo":{"name":"orders","groupName":"DEFAULT_GROUP","clusters":"","hosts":%s,"lastRefTime":%d}}`, id, hosts, time)
		if err := peer.Say(grpcv2.NotifySubscriber, body); err != nil {
			t.Fatal(err)
		}
	}
	two := `[{"ip":"10.0.0.7","port":1},{"ip":"10.0.0.7","port":2}]`
	one := `[{"ip":"10.0.0.7","port":1}]`
	push(1, 20, two)
	see(t, w, "both instances", count(2))
	revision := w.Snapshot().Revision()
	push(2, 20, two)           // repeated
	push(3, 10, one)           // outdated
	push(4, 30, `[{"ip":"10.`) // invalid JSON
	push(5, 30, `null`)
	push(6, 30, `{"a":[1,2]}`) // not a list
	until(t, server, "acknowledgements", func() bool { return len(peer.Heard()) >= 4 })
	push(7, 40, `[{"ip":"10.0.0.7","port":3}]`)
	s := see(t, w, "the new instance", count(1))
	if s.At(0).Port != 3 || s.Revision() != revision+1 {
		t.Errorf("revision %d after %d: %v", s.Revision(), revision, s.At(0))
	}
}

// Closed clients leave no goroutines, whatever they were doing.
func TestGRPCCloseLeavesNoGoroutines(t *testing.T) {
	before := goleak.IgnoreCurrent()
	func() {
		server, stop, err := grpctest.Serve(grpctest.Script{})
		if err != nil {
			t.Fatal(err)
		}
		defer stop()
		hole, err := net.Listen("tcp", "127.0.0.1:0") // accepts connections and never answers
		if err != nil {
			t.Fatal(err)
		}
		defer hole.Close()
		for n, address := range []string{server.Addr(), hole.Addr().String(), "127.0.0.1:1"} {
			for _, wait := range []time.Duration{0, time.Millisecond, 20 * time.Millisecond, 200 * time.Millisecond} {
				c, err := rollcall.New(overGRPC(address)...)
				if err != nil {
					t.Fatal(err)
				}
				for port := range uint16(3) {
					if _, err := c.Register(t.Context(), orders, rollcall.NewInstance("10.0.0.7", port+1), rollcall.WithAsync()); err != nil {
						t.Error(err)
					}
				}
				if _, err := c.Watch(t.Context(), orders, rollcall.WithAsync()); err != nil {
					t.Error(err)
				}
				timer := time.NewTimer(wait)
				<-timer.C
				end(t, c)
				if err := c.Close(); err != nil {
					t.Errorf("%d after %v: second Close: %v", n, wait, err)
				}
			}
		}
	}()
	goleak.VerifyNone(t, before)
}

// benchmarked returns a watch of one client and a registration of another one, for a service with n
// more instances.
func benchmarked(b *testing.B, n int) (*rollcall.Watch, *rollcall.Registration) {
	server := servertest.New(b)
	provider := dial(b, overGRPC(server.Addr())...)
	consumer := dial(b, overGRPC(server.Addr())...)
	for i := range n {
		in := rollcall.NewInstance(fmt.Sprintf("10.1.%d.%d", i>>8, i&255), 8080, rollcall.Tagged("version", "1.2.3"))
		if _, err := provider.Register(within(b), orders, in, rollcall.WithAsync()); err != nil {
			b.Fatal(err)
		}
	}
	r := register(b, provider, 1)
	w, err := consumer.Watch(within(b), orders)
	if err != nil {
		b.Fatal(err)
	}
	see(b, w, "all instances", count(n+1))
	return w, r
}

// next reads updates until one satisfies ok.
func next(b *testing.B, w *rollcall.Watch, ok func(*rollcall.Snapshot) bool) {
	timer := time.NewTimer(patience)
	defer timer.Stop()
	for {
		select {
		case u := <-w.Updates():
			if ok(u.Snapshot) {
				return
			}
		case <-timer.C:
			b.Fatalf("no matching update within %v", patience)
		}
	}
}

// BenchmarkGRPCChange measures the time from a change by one client until another client has the
// new value in its channel. The server merges changes that follow each other quickly.
func BenchmarkGRPCChange(b *testing.B) {
	w, r := benchmarked(b, 10)
	ctx := context.Background()
	weight := 1.0
	for b.Loop() {
		weight = 3 - weight
		if err := r.Update(ctx, func(i *rollcall.Instance) { i.Weight = weight }); err != nil {
			b.Fatal(err)
		}
		next(b, w, func(s *rollcall.Snapshot) bool {
			for i := range s.All() {
				if i.IP == "10.0.0.7" {
					return i.Weight == weight
				}
			}
			return false
		})
	}
}

// BenchmarkGRPCPush measures how long a client needs for a push in which one instance has changed:
// from the write of the server until the value is in the channel.
func BenchmarkGRPCPush(b *testing.B) {
	for _, n := range []int{10, 1_000, 10_000} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			server := scripted(b, grpctest.Script{})
			c := dial(b, overGRPC(server.Addr())...)
			w, err := c.Watch(within(b), orders)
			if err != nil {
				b.Fatal(err)
			}
			see(b, w, "no instance", count(0))
			peer := server.Peers()[0]
			list := listOf(n - 1)
			port := uint16(0)
			for b.Loop() {
				b.StopTimer()
				port++
				body := fmt.Sprintf(`{"requestId":"%d","serviceInfo":{"name":"orders","groupName":"DEFAULT_GROUP","clusters":"","lastRefTime":%d,"hosts":[{"ip":"10.0.0.7","port":%d}%s]}}`,
					port, port, port, list)
				message := grpcv2.AppendPayload(nil, &grpcv2.Head{Type: grpcv2.NotifySubscriber}, []byte(body))
				b.StartTimer()
				if err := peer.Send(message); err != nil {
					b.Fatal(err)
				}
				next(b, w, func(s *rollcall.Snapshot) bool { return s.Len() == n && s.At(0).Port == port })
			}
		})
	}
}

// listOf returns n instances as Rollcall encodes them, each after a comma.
func listOf(n int) string {
	var list []byte
	for i := range n {
		list = grpcv2.AppendHost(append(list, ','), &grpcv2.Host{
			ID: fmt.Appendf(nil, "10.1.%d.%d#8080#DEFAULT#DEFAULT_GROUP@@orders", i>>8, i&255), IP: fmt.Sprintf("10.1.%d.%d", i>>8, i&255), Port: 8080,
			Cluster: "DEFAULT", Service: "DEFAULT_GROUP@@orders", Metadata: `{"version":"1.2.3","zone":"a"}`, Weight: 1, Healthy: true, Enabled: true,
			Ephemeral: true, BeatIntervalMillis: 5000, BeatTimeoutMillis: 15000, DeleteTimeoutMillis: 30000,
		})
	}
	return string(list)
}
