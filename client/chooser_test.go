package rollcall

import (
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// fleet creates the fake transports of a client that chooses its protocol.
type fleet struct {
	mu         sync.Mutex
	grpc, http []*fakeWire
	grpcWorks  bool
	httpWorks  bool
	grpcSilent bool          // gRPC does not answer, instead of refusing connections
	slow       time.Duration // duration of operations over gRPC
}

func (f *fleet) newGRPC() wire.Transport {
	f.mu.Lock()
	defer f.mu.Unlock()
	w := newFakeWire()
	w.delay = f.slow
	f.grpc = append(f.grpc, w)
	switch {
	case f.grpcWorks:
		go w.begin()
	case !f.grpcSilent:
		go w.refuse()
	}
	return w
}

func (f *fleet) newHTTP() wire.Transport {
	f.mu.Lock()
	defer f.mu.Unlock()
	w := newFakeWire()
	w.protocol = wire.HTTP
	w.polls = true
	f.http = append(f.http, w)
	if f.httpWorks {
		go w.begin()
	} else {
		go w.refuse()
	}
	return w
}

func (f *fleet) works(grpc, http bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.grpcWorks = grpc
	f.httpWorks = http
}

// last returns the newest transport of each protocol, or nil if there is none.
func (f *fleet) last() (grpc, http *fakeWire) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if n := len(f.grpc); n > 0 {
		grpc = f.grpc[n-1]
	}
	if n := len(f.http); n > 0 {
		http = f.http[n-1]
	}
	return grpc, http
}

func (f *fleet) made() (grpc, http int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.grpc), len(f.http)
}

var errPort = &wire.Error{Kind: wire.NotConnected, Server: "10.0.0.1:9848", Err: errors.New("connection refused")}

// begin connects the transport; refuse reports a failed connection. Unlike up and down,
// they may be called from any goroutine.
func (f *fakeWire) begin() {
	<-f.running
	f.mu.Lock()
	f.sessions++
	protocol := wire.GRPC
	if f.protocol != 0 {
		protocol = f.protocol
	}
	s := wire.Session{ID: protocolName(protocol) + "-1", Server: "10.0.0.1", Protocol: protocol, Persistent: true, Polls: f.polls}
	f.session = &s
	events := f.events
	f.mu.Unlock()
	events.Connected(s)
}

func protocolName(p wire.Protocol) string { return publicProtocol(p).String() }

func (f *fakeWire) refuse() {
	<-f.running
	f.mu.Lock()
	events := f.events
	f.mu.Unlock()
	events.Disconnected(errPort)
}

func choosing(t *testing.T, f func(t *testing.T, c *Client, fleet *fleet)) {
	synctest.Test(t, func(t *testing.T) {
		c, err := build([]Option{WithServers("10.0.0.1"), WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil)))})
		if err != nil {
			t.Fatal(err)
		}
		fl := new(fleet)
		c.newGRPC = fl.newGRPC
		c.newHTTP = fl.newHTTP
		fl.works(true, true)
		f(t, c, fl)
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
}

// awaitProtocol waits until the client is connected over the protocol p, and returns how long that
// took.
func awaitProtocol(t *testing.T, c *Client, p Protocol, most time.Duration) time.Duration {
	t.Helper()
	began := time.Now()
	for time.Since(began) <= most {
		if st := c.Status(); st.State == Connected && st.Protocol == p {
			return time.Since(began)
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatalf("not connected over %v within %v: %+v", p, most, c.Status())
	return 0
}

func TestGRPCIsPreferred(t *testing.T) {
	choosing(t, func(t *testing.T, c *Client, f *fleet) {
		c.start()
		awaitProtocol(t, c, GRPC, 100*time.Millisecond)
		time.Sleep(time.Hour)
		if g, h := f.made(); g != 1 || h != 0 {
			t.Errorf("%d gRPC and %d HTTP transports, want 1 and 0", g, h)
		}
	})
}

func TestHTTPFallback(t *testing.T) {
	choosing(t, func(t *testing.T, c *Client, f *fleet) {
		f.works(false, true)
		c.start()
		if d := awaitProtocol(t, c, HTTP, 4*time.Second); d < time.Second {
			t.Errorf("switched to HTTP after %v, want at least 1s", d)
		}
		if st := c.Status(); !errors.Is(st.LastError, ErrNotConnected) {
			t.Errorf("last error %v, want the failure of the gRPC port", st.LastError)
		}
		r := mustRegister(t, c, 1)
		watch := mustWatch(t, c)
		_, http := f.last()
		if got := http.ports(wireOrders); !slices.Equal(got, []int{1}) {
			t.Errorf("published over HTTP: %v", got)
		}
		time.Sleep(10 * time.Minute)
		if g, h := f.made(); g < 9 || g > 12 || h != 1 {
			t.Errorf("%d gRPC transports in 10 minutes, want one per minute; %d HTTP transports, want 1", g, h)
		}

		// the gRPC port becomes reachable
		f.works(true, true)
		awaitProtocol(t, c, GRPC, 61*time.Second)
		time.Sleep(overlap + time.Second)
		grpc, _ := f.last()
		if got := grpc.ports(wireOrders); !slices.Equal(got, []int{1}) || r.State().Phase != Registered {
			t.Errorf("published over gRPC: %v, %v", got, r.State())
		}
		if got := http.ports(wireOrders); got != nil {
			t.Errorf("still published over HTTP: %v", got)
		}
		grpc.push(wireOrders, 5, "a:1")
		if got := addresses(watch.Snapshot()); got != "a:1" {
			t.Errorf("shows %s", got)
		}
		if st := c.Status(); st.Registered != 1 || st.Subscribed != 1 {
			t.Errorf("status %+v", st)
		}
	})
}

// While the client changes its protocol, its instances stay registered: the old transport
// removes them only after the new one has published them.
func TestNoGapWhileMoving(t *testing.T) {
	choosing(t, func(t *testing.T, c *Client, f *fleet) {
		f.works(false, true)
		c.start()
		awaitProtocol(t, c, HTTP, 4*time.Second)
		mustRegister(t, c, 1)
		_, http := f.last()
		f.mu.Lock()
		f.slow = 3 * time.Second
		f.mu.Unlock()
		f.works(true, true)
		awaitProtocol(t, c, GRPC, 61*time.Second)
		if http.ports(wireOrders) == nil {
			t.Fatal("the old transport removed the instance before the new one had published it")
		}
		began := time.Now()
		for http.ports(wireOrders) != nil {
			if time.Since(began) > handover+overlap {
				t.Fatal("the old transport did not remove the instance")
			}
			time.Sleep(10 * time.Millisecond)
		}
		grpc, _ := f.last()
		if d := time.Since(began); grpc.ports(wireOrders) == nil || d < 2900*time.Millisecond {
			t.Errorf("the old transport removed the instance after %v; the new one has published %v", d, grpc.ports(wireOrders))
		}
	})
}

// A member that is cut off accepts a registration over gRPC, and then sends the client away. The
// other members must have the registration over HTTP meanwhile, but no longer than it is wanted.
func TestOverlapAfterMoving(t *testing.T) {
	choosing(t, func(t *testing.T, c *Client, f *fleet) {
		f.works(false, true)
		c.start()
		awaitProtocol(t, c, HTTP, 4*time.Second)
		r := mustRegister(t, c, 1)
		_, http := f.last()
		f.works(true, true)
		awaitProtocol(t, c, GRPC, 61*time.Second)
		time.Sleep(13 * time.Second)
		if http.ports(wireOrders) == nil {
			t.Fatal("the instance was removed over HTTP before a member could have sent the client away")
		}
		began := time.Now()
		if err := r.Deregister(t.Context()); err != nil {
			t.Fatal(err)
		}
		if left := http.ports(wireOrders); left != nil || time.Since(began) > time.Second {
			t.Errorf("Deregister returned after %v, and HTTP has %v", time.Since(began), left)
		}
	})
}

// An instance that is deregistered while the client changes its protocol is removed from
// both transports.
func TestDeregisterWhileMoving(t *testing.T) {
	choosing(t, func(t *testing.T, c *Client, f *fleet) {
		f.works(false, true)
		c.start()
		awaitProtocol(t, c, HTTP, 4*time.Second)
		r := mustRegister(t, c, 1)
		_, http := f.last()
		f.mu.Lock()
		f.slow = time.Second
		f.mu.Unlock()
		f.works(true, true)
		awaitProtocol(t, c, GRPC, 61*time.Second)
		if err := r.Deregister(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(handover)
		grpc, _ := f.last()
		if over := http.ports(wireOrders); over != nil || grpc.ports(wireOrders) != nil {
			t.Errorf("still published over HTTP: %v, over gRPC: %v", over, grpc.ports(wireOrders))
		}
	})
}

// While a server restarts, its HTTP port may open before its gRPC port. The client waits
// for gRPC and does not switch to HTTP.
func TestClientWaitsForRestart(t *testing.T) {
	choosing(t, func(t *testing.T, c *Client, f *fleet) {
		c.start()
		awaitProtocol(t, c, GRPC, time.Second)
		grpc, _ := f.last()
		f.works(false, false)
		grpc.down(errPort)
		time.Sleep(time.Second)
		_, http := f.last()
		http.begin()
		time.Sleep(5 * time.Second)
		if st := c.Status(); st.State != Connecting {
			t.Errorf("5 s after HTTP came up: %+v", st)
		}
		grpc, _ = f.last() // the new transport that the client tries once HTTP is reachable
		grpc.begin()
		awaitProtocol(t, c, GRPC, time.Second)
		grpc.down(errPort)
		time.Sleep(time.Second)
		_, http = f.last()
		http.begin()
		awaitProtocol(t, c, HTTP, 11*time.Second)
	})
}

// If only the gRPC port closes, the server has already removed the instances of the
// connection. The client therefore switches to HTTP without waiting.
func TestGRPCPortGoesAway(t *testing.T) {
	choosing(t, func(t *testing.T, c *Client, f *fleet) {
		c.start()
		awaitProtocol(t, c, GRPC, time.Second)
		mustRegister(t, c, 1)
		grpc, _ := f.last()
		f.works(false, true)
		grpc.down(errPort)
		awaitProtocol(t, c, HTTP, 100*time.Millisecond)
		synctest.Wait()
		_, http := f.last()
		if got := http.ports(wireOrders); !slices.Equal(got, []int{1}) {
			t.Errorf("published over HTTP: %v", got)
		}
		time.Sleep(10 * time.Second)
		f.works(true, true)
		awaitProtocol(t, c, GRPC, 20*time.Second)
	})
}

func TestChooserStopsAtAnyTime(t *testing.T) {
	for _, works := range [][2]bool{{false, false}, {false, true}, {true, false}, {true, true}} {
		for _, after := range []time.Duration{0, 500 * time.Millisecond, 2 * time.Second, 5 * time.Second, 65 * time.Second} {
			choosing(t, func(t *testing.T, c *Client, f *fleet) {
				f.works(works[0], works[1])
				c.start()
				mustRegister(t, c, 1, WithAsync())
				time.Sleep(after)
				began := time.Now()
				if err := c.Close(); err != nil || time.Since(began) > time.Second {
					t.Errorf("Close returned %v after %v", err, time.Since(began))
				}
			})
		}
	}
}

func TestClientWaitsForASlowServer(t *testing.T) {
	for _, outage := range []time.Duration{time.Second, time.Minute} {
		choosing(t, func(t *testing.T, c *Client, f *fleet) {
			c.start()
			awaitProtocol(t, c, GRPC, time.Second)
			mustRegister(t, c, 1)
			f.grpcSilent = true
			f.works(false, false)
			grpc, _ := f.last()
			grpc.down(errPort)
			time.Sleep(outage)
			_, http := f.last()
			http.begin()
			for range 20 {
				time.Sleep(grpcTimeout)
				grpc, _ = f.last()
				grpc.down(&wire.Error{Kind: wire.NotConnected, Slow: true})
			}
			if got := http.ports(wireOrders); got != nil {
				t.Errorf("after an outage of %v, the client has registered %v over HTTP", outage, got)
			}
			grpc.down(errPort)
			awaitProtocol(t, c, HTTP, time.Second)
		})
	}
}
