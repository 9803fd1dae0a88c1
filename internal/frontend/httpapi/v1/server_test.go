package v1

import (
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// testServer is an API over a real core, whose durable log applies commands at once and
// stores nothing.
type testServer struct {
	api   *API
	store *registry.Store
	core  *naming.Core
	fake  *fakeDeps
	http  *httpd.Server
	url   string // set by start
}

// newTestServer starts a server on loopback that runs until the end of the test.
func newTestServer(t testing.TB) *testServer {
	t.Helper()
	return newTestAPI(t, httpapitest.Running(time.Now())).start(t)
}

// newTestAPI returns a server without a listener.
func newTestAPI(t testing.TB, clock naming.Clock, sinks ...registry.Sink) *testServer {
	t.Helper()
	discard := slog.New(slog.DiscardHandler)
	core, store := httpapitest.Core(clock, sinks...)
	fake := &fakeDeps{}
	alone := naming.NewStandalone(clock)
	alone.SetAddress("127.0.0.1", 8848)
	api := New(Deps{
		Core: core, Encoder: naming.NewEncoder(naming.DefaultEncoderBudget, nil),
		Admit: httpapitest.OwnAddress, Pushes: fake, Probes: fake, Load: fake, Members: alone, Connections: fake,
		Ready: func() error { return fake.ready }, Levels: OneLevel{&fake.level}, Log: discard,
	})
	nothing := httpd.Route{ // for benchmarks, to measure the HTTP server alone
		Methods: []string{"GET"}, Path: "/nothing", Resource: httpd.Open, Action: httpd.Read,
		Handler: func(x *httpd.Exchange) { x.OK() },
	}
	return &testServer{api: api, store: store, core: core, fake: fake, http: testHTTP(t, api, nothing)}
}

func (s *testServer) start(t testing.TB) *testServer {
	s.url = "http://" + httpapitest.Start(t, s.http)
	return s
}

// answer is the answer to a request.
type answer struct {
	status      int
	contentType string
	body        string
	header      http.Header
}

// call sends a request with all parameters in the query, such as "serviceName=a&port=1".
func (s *testServer) call(t testing.TB, method, path, params string, headers ...string) answer {
	t.Helper()
	return s.send(t, method, path+"?"+params, "", headers...)
}

// form sends the parameters in a form body.
func (s *testServer) form(t testing.TB, method, path, params string, headers ...string) answer {
	t.Helper()
	return s.send(t, method, path, params, append(headers, "Content-Type", "application/x-www-form-urlencoded")...)
}

// send sends a request to a target, see fullTarget.
func (s *testServer) send(t testing.TB, method, target, body string, headers ...string) answer {
	t.Helper()
	got, header := httpapitest.Send(t, method, s.url+fullTarget(target), body, append([]string{"User-Agent", "test"}, headers...)...)
	return answer{got.Status, got.ContentType, got.Body, header}
}

// fullTarget puts /nacos/v1/ns in front of a target, unless it begins with /nacos or /v1/.
func fullTarget(target string) string {
	if strings.HasPrefix(target, "/nacos") || strings.HasPrefix(target, "/v1/") {
		return target
	}
	return "/nacos/v1/ns" + target
}

// ok sends a request that must be answered "ok".
func (s *testServer) ok(t testing.TB, method, path, params string, headers ...string) {
	t.Helper()
	if got := s.call(t, method, path, params, headers...); got.status != 200 || got.body != "ok" {
		t.Fatalf("%s %s?%s: got %d %q, want 200 ok", method, path, params, got.status, got.body)
	}
}

// key returns a service in the default namespace and group.
func key(name string) registry.ServiceKey {
	return registry.ServiceKey{Namespace: registry.DefaultNamespace, Group: registry.DefaultGroup, Name: name}
}

// find returns an instance as look-ups show it, or nil if it does not exist.
func (s *testServer) find(name, ip string, port int32) *registry.Instance {
	view := s.store.View(key(name))
	if view == nil {
		return nil
	}
	return view.Find(registry.InstanceKey{IP: ip, Port: port, Cluster: registry.DefaultCluster})
}

func escape(text string) string { return url.QueryEscape(text) }
