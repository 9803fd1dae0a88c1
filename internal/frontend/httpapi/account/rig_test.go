package account

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/auth/authtest"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/command/commandtest"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// soleLog is the log of a standalone server.
type soleLog struct{ commandtest.Log }

func (soleLog) Sync(context.Context) error { return nil }
func (soleLog) SyncOthers(context.Context) {}

// rig is an API with accounts in memory.
type rig struct {
	*API
	t      *testing.T
	server *httpd.Server
	// admin and alice are session tokens. alice has the role dev, which may read the namespace dev.
	admin, alice string
	logErr       error // refuses all changes
	changes      []command.Cause
	refusals     []command.Cause
}

// newEmptyRig returns a rig without accounts and without a server.
func newEmptyRig(t *testing.T, providers Providers) *rig {
	r := &rig{t: t}
	dir := auth.NewDirectory()
	machine := auth.StateMachine{Directory: dir, Changed: func(c auth.Change) { r.changes = append(r.changes, c.Cause) }}
	log := commandtest.Log(func(data []byte, index uint64, at int64) command.Result {
		if r.logErr != nil {
			return command.Result{Err: r.logErr}
		}
		return machine.Apply(data, index, at)
	})
	logger := slog.New(slog.DiscardHandler)
	guard, accounts := auth.New(auth.DefaultConfig(), dir, soleLog{log}, auth.Providers{}, time.Now)
	audit := authtest.Refusals(func(cause command.Cause, _ phrase.Phrase) { r.refusals = append(r.refusals, cause) })
	r.API = New(accounts, guard, auth.NewAuthorizer(guard, audit, logger), providers, noClients{}, func() int { return 2 }, logger)
	return r
}

func newRig(t *testing.T) *rig { return newRigWith(t, Providers{}) }

func newRigWith(t *testing.T, providers Providers) *rig {
	r := newEmptyRig(t, providers)
	r.addAccounts()
	r.serve(Authorize(r.authorizer), r.Routes())
	return r
}

func (r *rig) addAccounts() {
	for _, c := range []auth.Command{
		&auth.AddSigningKey{SigningKey: auth.NewSigningKey(time.Now())},
		&auth.CreateUser{Name: "nacos", Hash: authtest.Hash(r.t), Admin: true},
		&auth.CreateUser{Name: "alice", Hash: authtest.Hash(r.t)},
		&auth.AddRole{Role: "dev", User: "alice"},
		&auth.AddPermission{Permission: auth.Permission{Role: "dev", Resource: "dev:*:*", Action: "r"}},
	} {
		r.must(r.accounts.Apply(c))
	}
	r.admin = r.session("nacos", authtest.Password)
	r.alice = r.session("alice", authtest.Password)
}

// serve starts a server with the routes, and with some that answer the name of the caller.
func (r *rig) serve(authorize httpd.AuthorizeFunc, routes []httpd.Route) {
	who := func(x *httpd.Exchange) { x.Text(200, "user "+x.User()) }
	basic := httpd.Get("/basic", httpd.LoggedIn, who)
	basic.BasicAuth = true
	routes = append(routes, basic, httpd.Get("/follow", httpd.Follow, who))
	for _, prefix := range []string{"/v1/ns", "/v1/cs", "/v2", "/v3", "/rollcall/v1"} {
		routes = append(routes, httpd.Get(prefix+"/who", httpd.LoggedIn, who), httpd.Get(prefix+"/secret", resourceAccounts, who))
	}
	r.server = httpapitest.Server(r.t, httpd.DefaultConfig(), httpd.Hooks{Authorize: authorize}, routes...)
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) session(user, password string) string {
	r.t.Helper()
	login, err := r.guard.Login(auth.Credentials{User: user, Password: password})
	r.must(err)
	return login.Token
}

// answer is the answer to a request.
type answer struct {
	httpapitest.WireAnswer
	t       *testing.T
	request string
	header  http.Header
}

// ask sends a request such as "GET /path". token may be empty.
func (r *rig) ask(token, request string, headers ...string) answer {
	r.t.Helper()
	if token != "" {
		headers = slices.Concat(headers, []string{"accessToken", token})
	}
	method, target, _ := strings.Cut(request, " ")
	got, header := httpapitest.AskForHeaders(r.t, r.server, httpapitest.WireRequest{Method: method, Target: httpapitest.EscapeTarget(target), Headers: headers})
	return answer{got, r.t, request, header}
}

// want checks the status, and that the body contains the parts.
func (a answer) want(status int, parts ...string) answer {
	a.t.Helper()
	if a.Status != status || slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(a.Body, part) }) {
		a.t.Errorf("%s: got %d %s, want %d with %q", a.request, a.Status, a.Body, status, parts)
	}
	return a
}

// is checks that the status is 200, and the whole body.
func (a answer) is(body string) {
	a.t.Helper()
	if a.Status != 200 || a.Body != body {
		a.t.Errorf("%s:\n got %d %s\nwant 200 %s", a.request, a.Status, a.Body, body)
	}
}

func (a answer) cookie() *http.Cookie {
	a.t.Helper()
	cookie, err := http.ParseSetCookie(a.header.Get("Set-Cookie"))
	if err != nil {
		a.t.Fatalf("%s: %v", a.request, err)
	}
	return cookie
}

func (a answer) location() *url.URL {
	a.t.Helper()
	location, err := url.Parse(cmp.Or(a.header.Get("Location"), ":"))
	if err != nil {
		a.t.Fatalf("%s: got %d %s, want a redirect", a.request, a.Status, a.Body)
	}
	return location
}

func decode[T any](a answer) (value T) {
	a.t.Helper()
	if err := json.Unmarshal([]byte(a.Body), &value); err != nil || a.Status != 200 {
		a.t.Fatalf("%s: got %d %s: %v", a.request, a.Status, a.Body, err)
	}
	return value
}

type noClients struct{}

func (noClients) Uses(_ context.Context, keys []string) (auth.Uses, error) {
	uses := auth.Uses{ByKey: map[string]*opsv1.KeyUse{}}
	for _, key := range keys {
		uses.ByKey[key] = &opsv1.KeyUse{State: opsv1.KeyUnused}
	}
	return uses, nil
}

func (noClients) AnonymousClients(context.Context, []string) (opsv1.Anonymous, error) {
	return opsv1.Anonymous{Complete: true}, nil
}

func (noClients) Consequences(_ context.Context, f auth.Forecast) opsv1.Consequences {
	return opsv1.Consequences{Plan: f.Plan}
}

func (noClients) CreatedNamespaces() []string { return nil }

func (noClients) DescribeLockout(context.Context, auth.Remaining) []opsv1.Notice { return nil }
