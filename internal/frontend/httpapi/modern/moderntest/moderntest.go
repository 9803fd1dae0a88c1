// Package moderntest helps to test the APIs of 2.x and 3.x. It serves an API over a real core
// with a stopped clock. The rest of the server is a [FakeServer].
package moderntest

import (
	"bytes"
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// API is an API under test.
type API interface {
	Routes() []httpd.Route
	Groups() []httpd.Group
}

// Server serves an API below /nacos on loopback.
type Server struct {
	Store *registry.Store
	Core  *naming.Core
	// Fake replaces the rest of the server.
	Fake *FakeServer
	HTTP *httpd.Server

	groups []httpd.Group
	routes []httpd.Route
	asked  []auth.Access // the permissions that requests needed
	url    string        // set by Start
}

// New returns a server without a listener.
func New(t testing.TB, make func(modern.Deps) API, sinks ...registry.Sink) *Server {
	t.Helper()
	discard := slog.New(slog.DiscardHandler)
	s := &Server{Fake: &FakeServer{}}
	s.Core, s.Store = httpapitest.Core(httpapitest.Stopped{}, sinks...)
	members := naming.NewStandalone(httpapitest.Stopped{})
	members.SetAddress("127.0.0.1", 8848)
	api := make(modern.Deps{
		Core: s.Core, Encoder: naming.NewEncoder(naming.DefaultEncoderBudget, nil), Members: members,
		Admit: httpapitest.OwnAddress, Load: s.Fake.load, Connections: s.Fake,
		Ready: func() error { return s.Fake.Ready }, Levels: s.Fake, Log: discard,
	})
	s.routes = api.Routes()
	if open, ok := api.(interface{ OpenAuthRoutes() []httpd.Route }); ok { // 2.x uses those of 1.x
		s.routes = append(s.routes, open.OpenAuthRoutes()...)
	}
	s.groups = append(api.Groups(), httpd.Group{NoRoute: httpd.NotFound, WrongMethod: httpd.MethodNotSupported})
	router, err := httpd.NewRouter("/nacos", httpd.Hooks{Authorize: s.authorize}, s.groups, s.routes)
	if err != nil {
		t.Fatal(err)
	}
	cfg := httpd.DefaultConfig()
	if s.HTTP, err = httpd.New(cfg, cfg.OwnBudget(), router, discard); err != nil {
		t.Fatal(err)
	}
	return s
}

// authorize allows every request and records what it needed a permission for.
func (s *Server) authorize(_ *httpd.Exchange, a auth.Access) (auth.Caller, *httpd.Denial) {
	a.Resource = a.Resource.Clone()
	s.asked = append(s.asked, a)
	return auth.Unrestricted(""), nil
}

// Start serves s until the test ends.
func (s *Server) Start(t testing.TB) *Server {
	t.Helper()
	s.url = "http://" + httpapitest.Start(t, s.HTTP)
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	return s
}

// URL returns the address of a started server, without the context path.
func (s *Server) URL() string { return s.url }

// FakeServer replaces the parts of the server that the API calls. Tests set the values that it
// returns and read the calls that it recorded.
type FakeServer struct {
	Ready error
	// Open are the gRPC connections.
	Open []naming.Connection
	// Resets are the calls of Reset, as "id to redirect". Sheds are the targets of the calls
	// of Shed.
	Resets []string
	Sheds  []int
	Level  slog.Level // the last log level that was set
}

func (f *FakeServer) load() (cpu, average, memory float64) { return 0.25, 1.5, 0.5 }

// Connections implements [modern.Connections].
func (f *FakeServer) Connections() []naming.Connection { return f.Open }

// Connection implements [modern.Connections].
func (f *FakeServer) Connection(id registry.ClientID) (naming.Connection, bool) {
	for _, c := range f.Open {
		if c.ID == id {
			return c, true
		}
	}
	return naming.Connection{}, false
}

// Reset implements [modern.Connections].
func (f *FakeServer) Reset(_ context.Context, id registry.ClientID, redirect string) bool {
	f.Resets = append(f.Resets, string(id)+" to "+redirect)
	_, ok := f.Connection(id)
	return ok
}

// Shed implements [modern.Connections].
func (f *FakeServer) Shed(target int, _ string) { f.Sheds = append(f.Sheds, target) }

// SetLevel implements [modern.LogLevels].
func (f *FakeServer) SetLevel(_ string, level slog.Level) { f.Level = level }

// Answer is the answer to a request.
type Answer struct {
	Status      int
	ContentType string
	Body        string
}

// Call sends a request with all parameters in the query, such as "serviceName=a&port=1".
// headers are pairs of name and value.
func (s *Server) Call(t testing.TB, method, path, params string, headers ...string) Answer {
	t.Helper()
	return s.send(t, method, path+"?"+params, "", headers...)
}

// send sends a request to a path and query below the context path.
func (s *Server) send(t testing.TB, method, target, body string, headers ...string) Answer {
	t.Helper()
	path, query, _ := strings.Cut(target, "?")
	if query != "" {
		query = "?" + escapeQuery(query)
	}
	got, _ := httpapitest.Send(t, method, s.url+"/nacos"+path+query, body, append([]string{"User-Agent", "test"}, headers...)...)
	return Answer(got)
}

// escapeQuery escapes the characters that a request target must not contain.
func escapeQuery(query string) string {
	var out bytes.Buffer
	for _, c := range []byte(query) {
		if c <= ' ' || c >= 0x7f || strings.IndexByte(`"{}<>|\^#[]`, c) >= 0 {
			out.WriteString(strings.ReplaceAll(url.QueryEscape(string(rune(c))), "+", "%20"))
			continue
		}
		out.WriteByte(c)
	}
	return out.String()
}
