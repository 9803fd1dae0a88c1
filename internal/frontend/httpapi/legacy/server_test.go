package legacy

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	v1 "github.com/rollcall-registry/rollcall/internal/frontend/httpapi/v1"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// testServer serves this API and the v1 API over a real core, whose durable log applies
// commands at once and stores nothing.
type testServer struct {
	api   *API
	store *registry.Store
	core  *naming.Core
	http  *httpd.Server
	url   string // set when it is started
}

// newTestServer starts a server on loopback that runs until the end of the test.
func newTestServer(t testing.TB) *testServer {
	t.Helper()
	s := newTestAPI(t, httpapitest.Running(time.Now()))
	s.url = "http://" + httpapitest.Start(t, s.http)
	return s
}

// newTestAPI returns a server without a listener.
func newTestAPI(t testing.TB, clock naming.Clock, sinks ...registry.Sink) *testServer {
	t.Helper()
	discard := slog.New(slog.DiscardHandler)
	core, store := httpapitest.Core(clock, sinks...)
	encoder := naming.NewEncoder(naming.DefaultEncoderBudget, nil)
	later := v1.New(v1.Deps{
		Core: core, Encoder: encoder, Admit: httpapitest.OwnAddress, Pushes: noPushes{}, Members: oneMember{}, Log: discard,
	})
	api := New(Deps{
		Core: core, Encoder: encoder, Admit: httpapitest.OwnAddress,
		ProbeTime: func(registry.ServiceKey, string) (best, worst, normalized int64) { return 1<<63 - 1, 0, 4419 },
		Load:      func() (cpu, average, memory float64) { return 0.25, 1.5, 0.5 },
		Members:   oneMember{},
		Shared:    Shared{List: later.List, Beat: later.Beat, Target: v1.ServiceTarget, Hello: later.Hello, PushState: later.PushState},
		Log:       discard,
	})
	router, err := httpd.NewRouter("/nacos", httpd.Hooks{}, later.Groups(), later.Routes(), api.Routes(), []httpd.Route{idle})
	if err != nil {
		t.Fatal(err)
	}
	server, err := httpd.New(httpd.DefaultConfig(), httpd.DefaultConfig().OwnBudget(), router, discard)
	if err != nil {
		t.Fatal(err)
	}
	return &testServer{api: api, store: store, core: core, http: server}
}

// idle is a route for benchmarks, to measure the HTTP server alone.
var idle = httpd.Route{
	Methods: []string{"GET"}, Path: "/nothing", Resource: httpd.Open, Action: httpd.Read,
	Handler: func(x *httpd.Exchange) { x.OK() },
}

type noPushes struct{}

func (noPushes) PushState(int) v1.PushState { return v1.PushState{} }
func (noPushes) ResetPushState()            {}

type oneMember struct{}

func (oneMember) Self() naming.Member {
	return naming.Member{Host: "10.0.0.1", Port: 8848, State: naming.MemberUp, Seen: 1700000000000}
}
func (m oneMember) Members() []naming.Member { return []naming.Member{m.Self()} }

// answer is the answer to a request.
type answer struct {
	status      int
	contentType string
	body        string
}

// get sends a call with all parameters in the query.
func (s *testServer) get(t testing.TB, call, params string, headers ...string) answer {
	t.Helper()
	return s.send(t, "GET", "/nacos/v1/ns/api/"+call+"?"+params, "", headers...)
}

func (s *testServer) send(t testing.TB, method, target, body string, headers ...string) answer {
	t.Helper()
	got, _ := httpapitest.Send(t, method, s.url+target, body, append([]string{"User-Agent", ""}, headers...)...)
	return answer{got.Status, got.ContentType, got.Body}
}

// ok sends a call that must be answered "ok".
func (s *testServer) ok(t testing.TB, call, params string) {
	t.Helper()
	if got := s.get(t, call, params); got.status != 200 || got.body != "ok" {
		t.Fatalf("%s?%s: got %d %q, want 200 ok", call, params, got.status, got.body)
	}
}

// json sends a call that must be answered with a JSON object.
func (s *testServer) json(t testing.TB, call, params string, headers ...string) map[string]any {
	t.Helper()
	got := s.get(t, call, params, headers...)
	var object map[string]any
	if err := json.Unmarshal([]byte(got.body), &object); got.status != 200 || err != nil {
		t.Fatalf("%s?%s: got %d %q, want a JSON object", call, params, got.status, got.body)
	}
	return object
}

// replay serves one request without a socket.
func (s *testServer) replay(t testing.TB, method, target, form string) answer {
	t.Helper()
	request := fmt.Sprintf("%s /nacos/v1/ns/api/%s HTTP/1.1\r\nHost: a\r\nClient-Version: Nacos-Java-Client:v0.9.0\r\n"+
		"Content-Type: application/x-www-form-urlencoded\r\nContent-Length: %d\r\n\r\n%s", method, target, len(form), form)
	got := httpapitest.Replay(s.http, []byte(request), 1)
	resp, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(got)), nil)
	if err != nil {
		t.Fatalf("%s %q: %v in %q", method, target, err, got)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatalf("%s %q: %v in %q", method, target, err, got)
	}
	return answer{resp.StatusCode, resp.Header.Get("Content-Type"), string(body)}
}

// key returns a service in the default namespace and group.
func key(name string) registry.ServiceKey {
	return registry.ServiceKey{Namespace: registry.DefaultNamespace, Group: registry.DefaultGroup, Name: name}
}

// find returns an instance as look-ups show it, or nil if it does not exist.
func (s *testServer) find(name, ip string, port int32, cluster string) *registry.Instance {
	view := s.store.View(key(name))
	if view == nil {
		return nil
	}
	return view.Find(registry.InstanceKey{IP: ip, Port: port, Cluster: cluster})
}

func escape(text string) string { return url.QueryEscape(text) }
