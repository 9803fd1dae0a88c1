package grpcmode

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/servers"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/test/faulttest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// patience is the time limit for expected events.
const patience = time.Minute

// record contains the events that a transport reported.
type record struct {
	sessions []wire.Session
	causes   []error
	lists    []wire.List
	changes  []wire.ServicesChange
	dropped  []string
	up       bool
}

// engine records the events of a transport.
type engine struct {
	mu sync.Mutex
	record
	news chan struct{}
}

// recorded returns the events so far.
func (e *engine) recorded() record {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.record
}

func newEngine() *engine { return &engine{news: make(chan struct{})} }

func (e *engine) note(f func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f()
	close(e.news)
	e.news = make(chan struct{})
}

func (e *engine) Connected(s wire.Session) {
	e.note(func() { e.up, e.sessions = true, append(e.sessions, s) })
}

func (e *engine) Disconnected(cause error) {
	e.note(func() { e.up, e.causes = false, append(e.causes, cause) })
}
func (e *engine) Pushed(l wire.List) { e.note(func() { e.lists = append(e.lists, l) }) }
func (e *engine) ServicesChanged(c wire.ServicesChange) {
	e.note(func() { e.changes = append(e.changes, c) })
}
func (e *engine) Dropped(reason string) { e.note(func() { e.dropped = append(e.dropped, reason) }) }

// hear waits until a session is open or the context ends.
func (e *engine) hear(ctx context.Context) {
	for {
		e.mu.Lock()
		up := e.up
		news := e.news
		e.mu.Unlock()
		if up {
			return
		}
		select {
		case <-news:
		case <-ctx.Done():
			return
		}
	}
}

// wait waits until a condition on the recorded events holds.
func (e *engine) wait(t testing.TB, what string, done func() bool) {
	t.Helper()
	timer := time.NewTimer(patience)
	defer timer.Stop()
	for {
		e.mu.Lock()
		ok := done()
		news := e.news
		e.mu.Unlock()
		if ok {
			return
		}
		select {
		case <-news:
		case <-timer.C:
			e.mu.Lock()
			defer e.mu.Unlock()
			t.Fatalf("no %s within %v; events: sessions %v, causes %v, %d lists, dropped %v", what, patience, e.sessions, e.causes, len(e.lists), e.dropped)
		}
	}
}

// rig is a running transport with its recorded events.
type rig struct {
	*Transport
	*engine
	list *servers.List
	stop context.CancelFunc
	done chan error
	most time.Duration // that Run may take to return
}

// with is an option that changes the configuration of a rig.
type with func(*Config)

// to sets the servers by their gRPC addresses.
func to(addresses ...string) with {
	return func(c *Config) { c.Servers = listOf(addresses...) }
}

// listOf returns a server list with these gRPC addresses.
func listOf(addresses ...string) *servers.List { return new(entries(addresses)).list() }

// entries contains the entries of a server list that a test can change.
type entries []string

func (e *entries) set(t testing.TB, l *servers.List, now ...string) {
	t.Helper()
	*e = now
	if err := l.Refresh(limited(t)); err != nil {
		t.Fatal(err)
	}
}

func (e *entries) list() *servers.List {
	l := servers.New(func(context.Context) ([]string, error) { return *e, nil }, servers.Ports{})
	if err := l.Refresh(context.Background()); err != nil {
		panic(err)
	}
	return l
}

// in sets a server list that the test can change.
func in(e *entries) with { return func(c *Config) { c.Servers = e.list() } }

func newConfig(options ...with) Config {
	cfg := Config{
		Backoff: servers.Backoff{Min: 10 * time.Millisecond, Max: 100 * time.Millisecond},
		Timeout: 3 * time.Second,
		Logger:  slog.New(slog.DiscardHandler),
	}
	for _, option := range options {
		option(&cfg)
	}
	if !virtual(&cfg) {
		cfg.Timeout = patience
	}
	return cfg
}

// virtual reports whether a transport runs over a network in memory, and so in a bubble of
// testing/synctest, where times are exact.
func virtual(c *Config) bool { return c.Dial != nil }

// start runs a transport until the test ends.
func start(t testing.TB, options ...with) *rig {
	t.Helper()
	cfg := newConfig(options...)
	ctx, stop := context.WithCancel(context.Background())
	r := &rig{Transport: New(cfg), engine: newEngine(), list: cfg.Servers, stop: stop, done: make(chan error, 1), most: patience}
	if virtual(&cfg) {
		r.most = time.Second
	}
	go func() { r.done <- r.Run(ctx, r.engine) }()
	t.Cleanup(func() { r.end(t) })
	return r
}

// end stops the transport and checks that it returns, in a bubble within a second.
func (r *rig) end(t testing.TB) {
	r.stop()
	select {
	case err := <-r.done:
		r.done <- err
		if !errors.Is(err, context.Canceled) {
			t.Errorf("Run returned %v", err)
		}
	case <-time.After(r.most):
		t.Errorf("Run does not return within %v", r.most)
	}
}

// connected waits for the n-th session, counted from 1, and returns it.
func (r *rig) connected(t testing.TB, n int) wire.Session {
	t.Helper()
	r.wait(t, fmt.Sprintf("session %d", n), func() bool { return len(r.sessions) >= n })
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sessions[n-1]
}

// pushed waits for a pushed list that contains the text.
func (r *rig) pushed(t testing.TB, text string) wire.List {
	t.Helper()
	var found wire.List
	r.wait(t, "list with "+text, func() bool {
		for _, l := range r.lists {
			if strings.Contains(string(l.Raw), text) {
				found = l
				return true
			}
		}
		return false
	})
	return found
}

// serve starts a scripted server.
func serve(t testing.TB, script grpctest.Script) *grpctest.Server {
	t.Helper()
	s, stop, err := grpctest.Serve(script)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	return s
}

func service(name string) wire.Service {
	return wire.Service{Namespace: "public", Group: "DEFAULT_GROUP", Name: name}
}

func instance(port int) wire.Instance {
	return wire.Instance{IP: "10.0.0.1", Port: uint16(port), Weight: 1, Healthy: true, Enabled: true, Ephemeral: true, Cluster: "DEFAULT"}
}

// limited returns a context with the time limit of the tests.
func limited(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	t.Cleanup(cancel)
	return ctx
}

// world is an in-memory network with scripted servers.
type world struct {
	*faulttest.Network
	t     *testing.T
	stops map[string]func()
	only  *grpctest.Server // the server whose connections peerReset resets
}

// peerReset asks all clients of the server to reconnect to another one.
func (w *world) peerReset() {
	for _, p := range w.only.Peers() {
		_ = p.Say(grpcv2.ConnectReset, `{"requestId":"1"}`)
	}
}

func newWorld(t *testing.T) *world {
	w := &world{Network: faulttest.NewNetwork(t), t: t, stops: map[string]func(){}}
	t.Cleanup(func() {
		for address := range w.stops {
			w.kill(address)
		}
	})
	return w
}

// serve starts a server at an address.
func (w *world) serve(address string, script grpctest.Script) *grpctest.Server {
	w.t.Helper()
	script.Listener = w.Listen(address)
	s, stop, err := grpctest.Serve(script)
	if err != nil {
		w.t.Fatal(err)
	}
	w.stops[address] = stop
	return s
}

// kill stops the server at an address; later connections are refused.
func (w *world) kill(address string) {
	w.stops[address]()
	delete(w.stops, address)
}

// on makes the transport use the in-memory network.
func on(w *world) with { return func(c *Config) { c.Dial = w.Dial } }

// patient sets the default back-off of clients.
func patient(c *Config) {
	c.Backoff = servers.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}
}
