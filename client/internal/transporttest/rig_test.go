package transporttest

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-registry/rollcall/client/internal/grpcmode"
	"github.com/rollcall-registry/rollcall/client/internal/servers"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// rig is a transport with the events that it has reported.
type rig struct {
	*grpcmode.Transport
	mu     sync.Mutex
	events []any
}

func (r *rig) Connected(s wire.Session)              { r.add(s) }
func (r *rig) Disconnected(cause error)              { r.add(cause) }
func (r *rig) Pushed(l wire.List)                    { r.add(l) }
func (r *rig) ServicesChanged(c wire.ServicesChange) { r.add(c) }
func (r *rig) Dropped(string)                        {}

func (r *rig) add(event any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, event)
}

// newRig returns a transport that does not run yet. trust may be nil.
func newRig(t *testing.T, address string, trust *tls.Config) *rig {
	t.Helper()
	list := servers.New(func(context.Context) ([]string, error) { return []string{address}, nil }, servers.Ports{})
	if err := list.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	return &rig{Transport: grpcmode.New(grpcmode.Config{
		Servers: list, TLS: trust, Timeout: time.Minute, Logger: slog.New(slog.DiscardHandler),
		Backoff: servers.Backoff{Min: 10 * time.Millisecond, Max: 100 * time.Millisecond},
	})}
}

// start runs a transport until the test ends.
func start(t *testing.T, address string, trust *tls.Config) *rig {
	t.Helper()
	r := newRig(t, address, trust)
	var running sync.WaitGroup
	running.Go(func() {
		if err := r.Run(t.Context(), r); !errors.Is(err, context.Canceled) {
			t.Errorf("Run returned %v", err)
		}
	})
	t.Cleanup(running.Wait)
	return r
}

// eventsOf returns the events of one type so far.
func eventsOf[E any](r *rig) (all []E) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, event := range r.events {
		if e, ok := event.(E); ok {
			all = append(all, e)
		}
	}
	return all
}

// await waits for an event that matches, and returns it.
func await[E any](t *testing.T, r *rig, what string, matches func(E) bool) (found E) {
	t.Helper()
	waittest.Until(t, what, func() bool {
		for _, found = range eventsOf[E](r) {
			if matches(found) {
				return true
			}
		}
		return false
	})
	return found
}

func (r *rig) connected(t *testing.T) wire.Session {
	t.Helper()
	return await(t, r, "a session", func(wire.Session) bool { return true })
}

// publish replaces the instances of a service with those at the ports.
func (r *rig) publish(t *testing.T, name string, ports ...uint16) {
	t.Helper()
	if err := r.Publish(t.Context(), service(name), instances(ports...)); err != nil {
		t.Fatal(err)
	}
}

func service(name string) wire.Service {
	return wire.Service{Namespace: "public", Group: "DEFAULT_GROUP", Name: name}
}

func instances(ports ...uint16) (all []wire.Instance) {
	for _, port := range ports {
		all = append(all, wire.Instance{IP: "10.0.0.1", Port: port, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true, Cluster: "DEFAULT"})
	}
	return all
}
