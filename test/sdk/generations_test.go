package sdk

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// generation is a proxy that offers only the paths that a generation of Nacos servers has.
type generation struct {
	next   http.Handler
	open   func(path string) bool // reports whether the generation has a path
	status int                    // status of the answers for other paths

	mu    sync.Mutex
	paths map[string]int
}

func (g *generation) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	path := strings.TrimPrefix(r.URL.Path, "/nacos")
	if !g.open(path) {
		w.WriteHeader(g.status)
		return
	}
	g.mu.Lock()
	if g.paths == nil {
		g.paths = make(map[string]int)
	}
	g.paths[r.Method+" "+path]++
	g.mu.Unlock()
	g.next.ServeHTTP(w, r)
}

// asked returns the number of requests with this method and path.
func (g *generation) asked(line string) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.paths[line]
}

// TestGenerations registers, watches and lists instances at servers that have only the paths of
// 0.9, 1.x or 3.x.
func TestGenerations(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		open   func(path string) bool
		status int
		list   string // the request for the list of instances
	}{
		"1.x": {func(path string) bool {
			return strings.HasPrefix(path, "/v1/ns/") && !strings.HasPrefix(path, "/v1/ns/api")
		}, 404, "GET /v1/ns/instance/list"},
		"0.9": {func(path string) bool { return strings.HasPrefix(path, "/v1/ns/api/") }, 401, "GET /v1/ns/api/srvIPXT"},
		"3.x": {func(path string) bool { return strings.HasPrefix(path, "/v3/") }, 410, "GET /v3/client/ns/instance/list"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := servertest.New(t)
			target, err := url.Parse(server.URL())
			if err != nil {
				t.Fatal(err)
			}
			g := &generation{next: httputil.NewSingleHostReverseProxy(target), open: test.open, status: test.status}
			front := httptest.NewServer(g)
			defer front.Close()
			options := []rollcall.Option{
				rollcall.WithServers(front.URL), rollcall.WithProtocol(rollcall.HTTP), rollcall.WithUDP("off"), rollcall.WithNamespace("public"),
			}
			provider := dial(t, options...)
			consumer := dial(t, options...)
			w, err := consumer.Watch(within(t), orders)
			if err != nil {
				t.Fatal(err)
			}
			if w.Snapshot().Len() != 0 {
				t.Errorf("a new service has %d instances", w.Snapshot().Len())
			}
			in := rollcall.NewInstance("10.0.0.7", 8080, rollcall.Weighted(0.5), rollcall.Tagged("a", "b c&d"))
			r, err := provider.Register(within(t), orders, in, rollcall.WithHeartbeat(200*time.Millisecond, 5*time.Minute, 10*time.Minute))
			if err != nil {
				t.Fatal(err)
			}
			got := see(t, w, "the instance", count(1)).At(0)
			if got.Weight != 0.5 || got.Metadata["a"] != "b c&d" || !got.Available() || got.Cluster != "DEFAULT" {
				t.Errorf("got %+v", got)
			}
			if g.asked(test.list) == 0 {
				t.Errorf("no request %s: %v", test.list, g.paths)
			}
			awaitHeartbeats(t, server, 3)
			if s, err := consumer.Lookup(within(t), orders); err != nil || s.Len() != 1 || !s.At(0).Healthy {
				t.Fatalf("after the heartbeats: %v, %v", s, err)
			}
			names := 0
			for s, err := range consumer.Services(within(t), rollcall.ServiceQuery{}) {
				if err != nil || s.Name != "orders" {
					t.Errorf("listed %v, %v", s, err)
				}
				names++
			}
			if names != 1 {
				t.Errorf("%d services", names)
			}
			if err := r.Deregister(within(t)); err != nil {
				t.Fatal(err)
			}
			see(t, w, "no instance", count(0))
		})
	}
}

// awaitHeartbeats waits until the server has renewed the only instance of orders n times.
func awaitHeartbeats(t *testing.T, server *servertest.Server, n int) {
	t.Helper()
	var last int64
	waittest.Within(t, patience, "the server takes the heartbeats", func() bool {
		age := heartbeatAge(t, server)
		if age < last {
			n--
		}
		last = age
		return n == 0
	})
}

// heartbeatAge returns the milliseconds since the server has renewed the only instance of orders.
func heartbeatAge(t *testing.T, server *servertest.Server) int64 {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL()+"/rollcall/v1/instances?service=orders", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var list opsv1.Instances
	if err := json.NewDecoder(resp.Body).Decode(&list); err != nil || len(list.Instances) != 1 || list.Instances[0].SinceBeat == nil {
		t.Fatalf("the server lists %+v (%v), want one instance with heartbeats", list, err)
	}
	return *list.Instances[0].SinceBeat
}
