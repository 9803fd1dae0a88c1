package fallback

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/sites"
	"github.com/rollcall-registry/rollcall/internal/transport/certs"
)

// This file runs sites in memory and in virtual time.

type testSite struct {
	naming.NoHooks
	t      *testing.T
	name   string
	core   *naming.Core
	events *naming.EventRelay
	source *Source
	copier *Copier // nil without fallback sites
	conns  chan net.Conn
	// cut makes the site refuse connections, and end its streams at their next batch.
	cut atomic.Bool
}

// LookedUp implements [naming.Hooks].
func (s *testSite) LookedUp(key registry.ServiceKey, clusters string, view *registry.View) {
	if s.copier != nil {
		s.copier.LookedUp(key, clusters, view)
	}
}

type wallClock struct{}

func (wallClock) Now() command.Instant { return command.Instant{Wall: time.Now().UnixMilli()} }

func inVirtualTime(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, test)
}

// startSite starts a site that uses the instances of others, in their order.
func startSite(t *testing.T, name string, others ...*testSite) *testSite {
	s := &testSite{t: t, name: name, events: &naming.EventRelay{}, conns: make(chan net.Conn)}
	logger := slog.New(slog.DiscardHandler)
	s.core = naming.New(naming.DefaultConfig(), registry.NewStore(registry.DefaultConfig(), s.events), nil, wallClock{}, s, logger)
	s.source = NewSource(func() string { return name }, s.core)
	s.events.Open(s.source)

	var tasks sync.WaitGroup
	server := &http.Server{Handler: s}
	tasks.Go(func() { _ = server.Serve(s) })
	t.Cleanup(func() {
		_ = server.Close()
		tasks.Wait()
		time.Sleep(time.Second) // for the handlers
	})
	if len(others) == 0 {
		return s
	}
	cfg := sites.Config{Name: name, FallbackServices: []string{"prod/*/*"}}
	for _, other := range others {
		cfg.Fallback = append(cfg.Fallback, "http://"+other.name)
	}
	client, err := sites.NewClient(cfg, certs.NewSet(slog.New(slog.DiscardHandler)), func(ctx context.Context, _, address string) (net.Conn, error) {
		at := slices.IndexFunc(others, func(other *testSite) bool { return other.name+":80" == address })
		return others[at].dial(ctx)
	})
	s.must(err)
	s.copier = NewCopier(cfg, s.core, client, logger)
	s.events.Open(s.source, s.copier)
	tasks.Go(func() { _ = s.copier.Run(t.Context()) })
	return s
}

func (s *testSite) dial(ctx context.Context) (net.Conn, error) {
	if s.cut.Load() {
		return nil, errors.New("connection refused")
	}
	client, server := net.Pipe()
	select {
	case s.conns <- server:
		return client, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Accept, Close and Addr implement [net.Listener].
func (s *testSite) Accept() (net.Conn, error) {
	select {
	case conn := <-s.conns:
		return conn, nil
	case <-s.t.Context().Done():
		return nil, net.ErrClosed
	}
}

func (*testSite) Close() error   { return nil }
func (*testSite) Addr() net.Addr { return &net.TCPAddr{} }

// ServeHTTP does what the route for [Path] does.
func (s *testSite) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	stream, err := s.source.Open(body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	defer stream.Close()
	flush := func() error {
		if s.cut.Load() {
			panic(http.ErrAbortHandler)
		}
		return http.NewResponseController(w).Flush()
	}
	_ = stream.Send(context.Background(), json.NewEncoder(w), flush, func(pause func(context.Context)) error {
		pause(r.Context())
		return nil
	})
}

func (s *testSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("%s: %v", s.name, err)
	}
}

func serviceKey(name string) registry.ServiceKey {
	return registry.ServiceKey{Namespace: "prod", Group: registry.DefaultGroup, Name: name}
}

// register adds an instance to the service orders, or changes its weight.
func (s *testSite) register(ip, cluster string, weight float64) {
	s.t.Helper()
	instance := registry.Instance{IP: ip, Port: 80, Cluster: cluster, Weight: weight, Healthy: true, Enabled: true, Ephemeral: true}
	s.must(s.core.Register(context.Background(), command.Cause{}, naming.Registration{Service: serviceKey("orders"), Instance: instance}))
}

// wantList asks for the clusters of the service orders, and checks the available instances a second later.
func (s *testSite) wantList(clusters, want string) {
	s.t.Helper()
	_, _ = s.core.ListFor(serviceKey("orders"), clusters, false)
	time.Sleep(time.Second)
	if got := s.list(clusters); got != want {
		s.t.Errorf("%s lists %q for the clusters %q, want %q", s.name, got, clusters, want)
	}
}

// list describes the available instances as IP, or as IP@SITE for a copy. It is no look-up.
func (s *testSite) list(clusters string) string {
	view := s.core.Service(serviceKey("orders"))
	if view == nil {
		return ""
	}
	var list []string
	for _, i := range view.Instances {
		if i.IsAvailable() && demand(clusters).has(i.Cluster) {
			list = append(list, strings.TrimSuffix(i.IP+"@"+i.Site(), "@"))
		}
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}
