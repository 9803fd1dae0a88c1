package rollcall

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// restarted runs f with a client whose server is restarting: the connection is down, and
// the server will still list the two registered instances when it is back.
func restarted(t *testing.T, f func(t *testing.T, c *Client, w *fakeWire, a, b *Registration)) {
	inBubble(t, func(t *testing.T, c *Client, w *fakeWire) {
		w.set(func(w *fakeWire) { w.remembers = true })
		w.up()
		a, b := mustRegister(t, c, 1), mustRegister(t, c, 2)
		w.down(&wire.Error{Kind: wire.NotConnected, Server: "10.0.0.1:9848", Err: errors.New("reset by peer")})
		f(t, c, w, a, b)
	})
}

// in runs f and returns its result when it ends.
func in(f func() error) <-chan error {
	ended := make(chan error, 1)
	go func() { ended <- f() }()
	synctest.Wait()
	return ended
}

// Some servers keep listing the instances of a lost connection. After reconnecting, the
// client removes a deregistered instance there without interrupting the others.
func TestDeregisterAfterRestart(t *testing.T) {
	restarted(t, func(t *testing.T, c *Client, w *fakeWire, a, b *Registration) {
		ended := in(func() error { return a.Deregister(t.Context()) })
		time.Sleep(time.Minute)
		if len(ended) > 0 {
			t.Fatalf("Deregister returned %v while the server was unreachable", <-ended)
		}
		w.set(func(w *fakeWire) {
			w.fail = func(op string, _ wire.Service, instances []wire.Instance) error {
				if op == "publish" && !slices.ContainsFunc(instances, func(i wire.Instance) bool { return i.Port == 2 }) {
					t.Error("an instance that is still registered was withdrawn")
				}
				return nil
			}
		})
		w.up()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if got := w.listed(wireOrders); !slices.Equal(got, []int{2}) || b.State().Phase != Registered {
			t.Errorf("the server lists %v; %v", got, b.State())
		}
	})
}

func TestShutdownAfterARestart(t *testing.T) {
	restarted(t, func(t *testing.T, c *Client, w *fakeWire, a, b *Registration) {
		ended := in(func() error { return c.Shutdown(t.Context()) })
		w.up()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if got := w.listed(wireOrders); got != nil {
			t.Errorf("the server lists %v", got)
		}
	})
}

// If the context ends before the server is reachable, the error says that the server may
// still list the instance.
func TestDeregisterReportsRemainingInstance(t *testing.T) {
	for name, end := range map[string]func(*Client, *Registration, context.Context) error{
		"Deregister": func(_ *Client, r *Registration, ctx context.Context) error { return r.Deregister(ctx) },
		"Drain":      func(_ *Client, r *Registration, ctx context.Context) error { return r.Drain(ctx, 0) },
		"Shutdown":   func(c *Client, _ *Registration, ctx context.Context) error { return c.Shutdown(ctx) },
	} {
		t.Run(name, func(t *testing.T) {
			restarted(t, func(t *testing.T, c *Client, w *fakeWire, a, b *Registration) {
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
				defer cancel()
				began := time.Now()
				err := end(c, a, ctx)
				if !errors.Is(err, ErrMayRemain) || !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, ErrNotConnected) ||
					!strings.Contains(err.Error(), "10.0.0.1:9848: reset by peer") {
					t.Errorf("got %v", err)
				}
				if d := time.Since(began); d != 2*time.Second {
					t.Errorf("took %v", d)
				}
			})
		})
	}
}

// Deregister also returns ErrMayRemain if the client is closed while it waits.
func TestDeregisterOfAClosedClient(t *testing.T) {
	restarted(t, func(t *testing.T, c *Client, w *fakeWire, a, b *Registration) {
		ended := in(func() error { return a.Deregister(t.Context()) })
		if err := c.Close(); err != nil {
			t.Error(err)
		}
		if err := <-ended; !errors.Is(err, ErrMayRemain) || !errors.Is(err, ErrClosed) {
			t.Errorf("got %v", err)
		}
	})
}

// After its context has ended, Deregister continues in the background and retries until it
// succeeds.
func TestDeregisterRetries(t *testing.T) {
	restarted(t, func(t *testing.T, c *Client, w *fakeWire, a, b *Registration) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := a.Deregister(ctx); !errors.Is(err, ErrMayRemain) {
			t.Errorf("got %v", err)
		}
		n := 0
		w.set(func(w *fakeWire) {
			w.fail = func(string, wire.Service, []wire.Instance) error {
				n++
				if n > 1 && n < 10 {
					return &wire.Error{Kind: wire.Overloaded, Server: "s", ErrorCode: 503}
				}
				return nil
			}
		})
		w.up()
		time.Sleep(time.Minute)
		if got := w.listed(wireOrders); !slices.Equal(got, []int{2}) {
			t.Errorf("the server lists %v", got)
		}
		w.down(errors.New("x"))
		before := w.ops("")
		w.up()
		time.Sleep(time.Hour)
		if n := w.ops("") - before; n != 1 {
			t.Errorf("%d requests after reconnecting, want 1 for the remaining instance", n)
		}
	})
}

// An HTTP request cannot remove an instance that the server keeps for a lost gRPC
// connection. Deregister waits until the server drops it.
func TestDeregisterOverAnotherProtocol(t *testing.T) {
	restarted(t, func(t *testing.T, c *Client, w *fakeWire, a, b *Registration) {
		w.set(func(w *fakeWire) { w.protocol, w.stubborn = wire.HTTP, true })
		ended := in(func() error { return a.Deregister(t.Context()) })
		w.up()
		time.Sleep(40 * time.Second)
		if len(ended) > 0 {
			t.Errorf("Deregister returned %v while the server still listed %v", <-ended, w.listed(wireOrders))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := a.Deregister(ctx); !errors.Is(err, ErrMayRemain) || !strings.Contains(err.Error(), "still lists") {
			t.Errorf("got %v", err)
		}
		w.set(func(w *fakeWire) {
			clear(w.memory)
			w.lists[wireOrders] = w.state(wireOrders)
		})
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// If the server no longer lists the instance, Deregister does not publish it again in order
// to remove it.
func TestDeregisteredInstancesStayAway(t *testing.T) {
	restarted(t, func(t *testing.T, c *Client, w *fakeWire, a, b *Registration) {
		ended := in(func() error { return a.Deregister(t.Context()) })
		w.set(func(w *fakeWire) {
			w.remembers = false
			clear(w.lists)
			w.fail = func(op string, _ wire.Service, instances []wire.Instance) error {
				if slices.ContainsFunc(instances, func(i wire.Instance) bool { return i.Port == 1 }) {
					t.Error("the deregistered instance was published again")
				}
				return nil
			}
		})
		w.up()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// An instance that is registered again during its deregistration stays registered.
func TestRegisterDuringDeregister(t *testing.T) {
	restarted(t, func(t *testing.T, c *Client, w *fakeWire, a, b *Registration) {
		ended := in(func() error { return a.Deregister(t.Context()) })
		again := mustRegister(t, c, 1, WithAsync())
		if err := <-ended; err != nil {
			t.Errorf("deregistering the replaced registration: %v", err)
		}
		w.up()
		time.Sleep(time.Minute)
		if got := w.listed(wireOrders); !slices.Equal(got, []int{1, 2}) || again.State().Phase != Registered {
			t.Errorf("the server lists %v; %v", got, again.State())
		}
		w.down(errors.New("x"))
		last := in(func() error { return again.Deregister(t.Context()) })
		w.up()
		if err := <-last; err != nil {
			t.Error(err)
		}
		if got := w.listed(wireOrders); !slices.Equal(got, []int{2}) {
			t.Errorf("the server lists %v", got)
		}
	})
}

// Requests for the same persistent instance are sent one at a time and in order, even if
// they belong to different registrations.
func TestPersistentRequestsInOrder(t *testing.T) {
	inBubble(t, func(t *testing.T, c *Client, w *fakeWire) {
		var weights []float64
		w.set(func(w *fakeWire) {
			w.delay = time.Second
			w.fail = func(op string, _ wire.Service, instances []wire.Instance) error {
				if op == "deregister" {
					weights = append(weights, -1)
					return nil
				}
				weights = append(weights, instances[0].Weight)
				w.set(func(w *fakeWire) { w.delay /= 2 }) // each request is faster than the one before
				return nil
			}
		})
		w.up()
		register := func(weight float64) (*Registration, error) {
			in := NewInstance("10.0.0.1", 1, Weighted(weight))
			in.Ephemeral = false
			return c.Register(t.Context(), orders, in)
		}
		first := in(func() error { _, err := register(1); return err })
		second, err := register(2)
		if err != nil {
			t.Fatal(err)
		}
		if err := <-first; !errors.Is(err, ErrReplaced) {
			t.Errorf("the replaced registration: %v, want ErrReplaced", err)
		}
		if !slices.Equal(weights, []float64{1, 2}) {
			t.Errorf("the server received the weights %v, want 1 2", weights)
		}
		gone := in(func() error { return second.Deregister(t.Context()) })
		if _, err := register(3); err != nil {
			t.Fatal(err)
		}
		if err := <-gone; err != nil {
			t.Error(err)
		}
		if !slices.Equal(weights, []float64{1, 2, -1, 3}) {
			t.Errorf("the server received the weights %v, want 1 2 -1 3", weights)
		}
	})
}
