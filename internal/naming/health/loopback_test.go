package health

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/health/probe"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// TestRealSockets runs the checker over real instances that fail while they are
// watched: one stops listening, one answers an error, and one was never there.
func TestRealSockets(t *testing.T) {
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = plain.Close() }()
	var broken atomic.Bool
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/ready" || broken.Load() {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	defer web.Close()

	f := newField(t)
	cfg := DefaultConfig()
	cfg.ProbeMinInterval = 100 * time.Millisecond
	cfg.ProbeTimeout = time.Minute
	f.checker = NewChecker(cfg, f.store, f, nil, slog.New(slog.DiscardHandler))
	f.checker.random = func() float64 { return 0 } // the first probes after 2 s
	f.out.set(f.checker)
	tcp := persistent("tcp", 0)
	asked := persistent("web", 0)
	absent := persistent("tcp", 0)
	place(tcp, plain.Addr())
	place(asked, web.Listener.Addr())
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_ = closed.Close()
	place(absent, closed.Addr())
	for _, r := range []*registry.Register{tcp, asked, absent} {
		apply(t, f.store, r)
	}
	c := registry.NewCluster(registry.DefaultCluster)
	c.Checker = registry.HealthCheck{Type: registry.CheckHTTP, Path: "/ready", ExpectedCode: http.StatusOK}
	apply(t, f.store, &registry.SetCluster{Service: asked.Service, Cluster: *c})

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- f.checker.Run(ctx) }()
	eventually(t, func() bool {
		return f.checker.Checks(registry.CheckTCP) >= 2 && f.checker.Checks(registry.CheckHTTP) >= 1
	})
	eventually(t, func() bool { return !f.healthy(absent.Service, absent.Instance.Key()) })
	if !f.healthy(tcp.Service, tcp.Instance.Key()) || !f.healthy(asked.Service, asked.Instance.Key()) {
		t.Error("an instance that answers is unhealthy")
	}
	broken.Store(true)
	_ = plain.Close()
	eventually(t, func() bool {
		return !f.healthy(tcp.Service, tcp.Instance.Key()) && !f.healthy(asked.Service, asked.Instance.Key())
	})
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func place(r *registry.Register, at net.Addr) {
	addr := at.(*net.TCPAddr)
	r.Instance.IP = addr.IP.String()
	r.Instance.Port = int32(addr.Port)
}

// eventually waits for a condition in real time.
func eventually(t *testing.T, met func() bool) {
	t.Helper()
	waittest.Within(t, 5*time.Minute, "the condition is met", met)
}

func TestAddressRangesReachTheProber(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	r := persistent("orders", 0)
	place(r, listener.Addr())
	instance := &target{key: r.Instance.Key(), cluster: registry.NewCluster(registry.DefaultCluster)}
	own := []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	other := []netip.Prefix{netip.MustParsePrefix("127.0.0.2/32")}
	for _, tt := range []struct {
		allow, deny []netip.Prefix
		want        probe.Outcome
	}{{own, other, probe.Up}, {other, nil, probe.Denied}, {nil, own, probe.Denied}} {
		cfg := Config{ProbeTimeout: time.Minute, ProbeAllow: tt.allow, ProbeDeny: tt.deny}
		checker := NewChecker(cfg, nil, nil, nil, slog.New(slog.DiscardHandler))
		if got := checker.Prober.Probe(t.Context(), instance.probeTarget()); got.Outcome != tt.want {
			t.Errorf("allow %v, deny %v: got %+v, want %v", tt.allow, tt.deny, got, tt.want)
		}
	}
}
