package integration

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// testServer is an HTTP server over a real core.
type testServer struct {
	core *naming.Core
	http *httpd.Server
}

func newTestServer(t testing.TB) *testServer {
	t.Helper()
	discard := slog.New(slog.DiscardHandler)
	store := registry.NewStore(registry.DefaultConfig(), naming.Sinks{})
	core := naming.New(naming.DefaultConfig(), store, noLog{}, stopped{}, naming.NoHooks{}, discard)
	api := New(Deps{Core: core, Servers: func() []string { return []string{"10.0.0.1:8848", "[::1]:8848"} }})
	router, err := httpd.NewRouter("/nacos", httpd.Hooks{}, []httpd.Group{
		{NoRoute: httpd.NotFound, WrongMethod: httpd.MethodNotSupported},
	}, api.Routes())
	if err != nil {
		t.Fatal(err)
	}
	server, err := httpd.New(httpd.DefaultConfig(), httpd.DefaultConfig().OwnBudget(), router, discard)
	if err != nil {
		t.Fatal(err)
	}
	return &testServer{core, server}
}

// noLog is the durable log. The tests in this package make no durable changes.
type noLog struct{}

func (noLog) Propose(context.Context, []byte) (any, error) {
	panic("a durable change")
}

type stopped struct{}

func (stopped) Now() command.Instant { return command.Instant{Wall: 1700000000000} }

func (s *testServer) register(t testing.TB, namespace, grouped string, i registry.Instance) {
	t.Helper()
	group, name, _ := registry.ParseGrouped(grouped)
	i.Ephemeral = true
	i.Healthy = true
	i.Enabled = true
	i.Weight = 1
	if i.Cluster == "" {
		i.Cluster = registry.DefaultCluster
	}
	err := s.core.Register(t.Context(), command.Cause{Kind: command.CauseRequest}, naming.Registration{
		Service: registry.ServiceKey{Namespace: namespace, Group: group, Name: name}, Instance: i,
	})
	if err != nil {
		t.Fatal(err)
	}
}

// reply is the answer to a request, and the time that it took.
type reply struct {
	status            int
	contentType, body string
	header            http.Header
	after             time.Duration
}

// send sends one request over a pipe. When ctx ends, the server stops.
func (s *testServer) send(ctx context.Context, t testing.TB, method, target, form string, headers ...string) reply {
	t.Helper()
	client, server := net.Pipe()
	served := make(chan struct{})
	go func() {
		defer close(served)
		s.http.ServeConn(ctx, server, nil)
	}()
	defer func() { client.Close(); <-served }()
	request := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: registry:8848\r\nContent-Length: %d\r\n", method, target, len(form))
	if form != "" {
		request += "Content-Type: application/x-www-form-urlencoded\r\n"
	}
	for i := 0; i+1 < len(headers); i += 2 {
		request += headers[i] + ": " + headers[i+1] + "\r\n"
	}
	began := time.Now()
	if _, err := io.WriteString(client, request+"\r\n"+form); err != nil {
		t.Fatalf("%s %s: %v", method, target, err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(client), nil)
	if err != nil {
		t.Fatalf("%s %s: %v", method, target, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatalf("%s %s: %v", method, target, err)
	}
	return reply{resp.StatusCode, resp.Header.Get("Content-Type"), string(body), resp.Header, time.Since(began)}
}

// TestPrometheus checks the format of http_sd. Source of the labels: Nacos 2.x
// (PrometheusUtils).
func TestPrometheus(t *testing.T) {
	s := newTestServer(t)
	metadata := registry.NewMetadata(map[string]string{
		"app.kubernetes-io": "x", "app_kubernetes_io": "y", "9": "z", "": "v", "ü": "\"", "__meta_serviceName": "forged",
		"__scrape_interval__": "100ms", "..param.x": "1", "job": "rollcall", "instance": "127.0.0.1:8848", "quote": "\"",
	})
	s.register(t, "public", "DEFAULT_GROUP@@orders", registry.Instance{IP: "10.0.0.7", Port: 8080, Metadata: metadata})
	s.register(t, "public", "g@@orders", registry.Instance{IP: "::1", Port: 1, Cluster: "c"})
	s.register(t, "dev", "DEFAULT_GROUP@@pay", registry.Instance{IP: "pay.example", Port: 2})
	target := func(address, cluster, ns, group, name, more string) string {
		return fmt.Sprintf(`{"targets":[%q],"labels":{"__meta_clusterName":%q,"__meta_namespaceId":%q,"__meta_groupName":%q,"__meta_serviceName":%q%s}}`,
			address, cluster, ns, group, name, more)
	}
	orders := target("10.0.0.7:8080", "DEFAULT", "public", "DEFAULT_GROUP", "orders", `,"_9":"z","app_kubernetes_io":"x","quote":"\""`)
	grouped := target("[::1]:1", "c", "public", "g", "orders", "")
	pay := target("pay.example:2", "DEFAULT", "dev", "DEFAULT_GROUP", "pay", "")
	for path, want := range map[string][]string{
		"/nacos/prometheus":                                            {pay, orders, grouped},
		"/nacos/prometheus/":                                           {pay, orders, grouped},
		"/nacos/prometheus/namespaceId/public":                         {orders, grouped},
		"/nacos/prometheus/namespaceId/dev":                            {pay},
		"/nacos/prometheus/namespaceId/nowhere":                        {},
		"/nacos/prometheus/namespaceId/public/service/orders":          {orders, grouped},
		"/nacos/prometheus/namespaceId/public/service/g%40%40orders":   {grouped},
		"/prometheus/namespaceId/public/service/nobody":                {},
		"/nacos/prometheus/namespaceId/dev/service/DEFAULT_GROUP@@pay": {pay},
	} {
		got := s.send(t.Context(), t, "GET", path, "")
		if body := "[" + strings.Join(want, ",") + "]"; got.body != body {
			t.Errorf("%s: got %s, want %s", path, got.body, body)
		}
		if got.status != 200 || !strings.HasPrefix(got.contentType, "application/json") {
			t.Errorf("%s: got %d %s", path, got.status, got.contentType)
		}
	}
}

func TestActuator(t *testing.T) {
	s := newTestServer(t)
	got := s.send(t.Context(), t, "GET", "/nacos/actuator", "")
	var links struct {
		Links map[string]struct{ Href string } `json:"_links"`
	}
	if err := json.Unmarshal([]byte(got.body), &links); err != nil {
		t.Fatal(err)
	}
	if href := links.Links["health"].Href; href != "http://registry:8848/nacos/actuator/health" {
		t.Errorf("got %s: health at %q", got.body, href)
	}
	for _, path := range []string{"/nacos/actuator", "/nacos/actuator/health"} {
		if got := s.send(t.Context(), t, "GET", path, ""); got.contentType != typeActuator {
			t.Errorf("%s: got type %s, want %s (recorded: console-actuator)", path, got.contentType, typeActuator)
		}
	}
}

// FuzzPrometheus registers an instance with arbitrary metadata, and checks that the answer is
// JSON with valid names of labels.
func FuzzPrometheus(f *testing.F) {
	f.Add("a.b", "v", "/nacos/prometheus")
	f.Add("\xff", "\x00", "/nacos/prometheus/namespaceId/%ff/service/%00")
	f.Add("__meta_x", "9", "/nacos/prometheus/namespaceId/public/service/a%2Fb")
	f.Fuzz(func(t *testing.T, key, value, path string) {
		s := newTestServer(t)
		metadata := registry.NewMetadata(map[string]string{key: value, "a": "1"})
		if metadata.Len() > 64<<10 {
			return
		}
		s.register(t, "public", "g@@a", registry.Instance{IP: "1.1.1.1", Port: 1, Metadata: metadata})
		body := s.send(t.Context(), t, "GET", "/nacos/prometheus", "").body
		var groups []struct {
			Targets []string
			Labels  map[string]string
		}
		if err := json.Unmarshal([]byte(body), &groups); err != nil || len(groups) != 1 {
			t.Fatalf("%q=%q: %v in %q", key, value, err, body)
		}
		for name := range groups[0].Labels {
			if strings.ContainsFunc(name, func(r rune) bool {
				return r != '_' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
			}) || name == "" || name[0] >= '0' && name[0] <= '9' {
				t.Errorf("%q=%q: label %q", key, value, name)
			}
		}
		got := s.send(t.Context(), t, "GET", "/nacos/prometheus/namespaceId/"+url.PathEscape(path), "")
		switch got.status {
		case 200, 400, 404, 500: // the last for paths that are refused, such as a//b
		default:
			t.Errorf("%q: got %d", path, got.status)
		}
	})
}

func TestAccess(t *testing.T) {
	core, _ := httpapitest.Core(httpapitest.Stopped{})
	routes := New(Deps{Core: core, Servers: func() []string { return nil }}).Routes()
	httpapitest.CheckAccess(t, nil, routes)
	for path, want := range map[string]auth.Resource{
		"/prometheus/namespaceId/dev/service/g@@orders": {Namespace: "dev", Group: "g", Name: "orders"},
		"/prometheus/namespaceId/dev/service/orders":    {Namespace: "dev", Name: "orders"}, // in all groups
	} {
		if got := httpapitest.AccessOf(t, httpapitest.Groups(), routes, "GET", path).Resource; got != want {
			t.Errorf("%s needs a permission for %+v, want %+v", path, got, want)
		}
	}
	for _, route := range routes {
		if want := strings.HasPrefix(route.Path, "/prometheus"); route.BasicAuth != want {
			t.Errorf("%s accepts basic authentication: %v", route.Path, route.BasicAuth)
		}
	}
}
