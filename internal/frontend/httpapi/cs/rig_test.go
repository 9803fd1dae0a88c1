package cs

import (
	"bufio"
	"bytes"
	"io"
	"log/slog"
	"mime/multipart"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth/authtest"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/account"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// rig is a server in memory. Its limits for bodies are the smallest possible.
type rig struct {
	t        testing.TB
	store    *configs.Store
	log      *configstest.Log
	server   *httpd.Server
	accounts *authtest.Accounts
	// headers go with each request.
	headers []string
}

func newRig(t testing.TB, login bool) rig {
	r := rig{t: t}
	r.store, r.log = configstest.Start(t, configs.DefaultConfig(), configs.Options{CheckSyntax: syntax.Check})
	var hooks httpd.Hooks
	if login {
		r.accounts = authtest.New(t)
		hooks.Authorize = account.Authorize(r.accounts.Authorizer)
	}
	cfg := httpd.DefaultConfig()
	cfg.MaxBodyBytes = 1 << 20
	cfg.MaxBodyMemory = 1 << 20
	api := New(Deps{Store: r.store, Log: slog.New(slog.DiscardHandler), HasNamespace: func(string) bool { return true }})
	r.server = httpapitest.Server(t, cfg, hooks, api.Routes()...)
	return r
}

func (r rig) with(headers ...string) rig {
	r.headers = slices.Concat(r.headers, headers)
	return r
}

// as returns the rig for a new user.
func (r rig) as(user string, permissions ...string) rig {
	return r.with("accessToken", r.accounts.AddUser(user, permissions...))
}

// ask sends a request such as "GET /path" and returns the body of its answer.
func (r rig) ask(status int, request, body string) string {
	r.t.Helper()
	method, target, _ := strings.Cut(request, " ")
	req, err := http.NewRequest(method, "http://server"+target, strings.NewReader(body))
	if err != nil {
		r.t.Fatal(err)
	}
	for pair := range slices.Chunk(r.headers, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	near, far := net.Pipe() // it stays open, as polls need
	var running sync.WaitGroup
	defer running.Wait()
	defer func() { _ = far.Close() }()
	running.Go(func() { r.server.ServeConn(r.t.Context(), near, nil) })
	running.Go(func() { _ = req.Write(far) })
	resp, err := http.ReadResponse(bufio.NewReader(far), req)
	if err != nil {
		r.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	got, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != status {
		r.t.Errorf("%s: got %d %.300q, %v, want %d", request, resp.StatusCode, got, err, status)
	}
	return string(got)
}

// expect is ask, and checks that the answer contains a text.
func (r rig) expect(status int, request, body, text string) {
	r.t.Helper()
	if got := r.ask(status, request, body); !strings.Contains(got, text) {
		r.t.Errorf("%s: got %.600q, want %q in it", request, got, text)
	}
}

// keyOf returns the key "namespace/group/dataId".
func keyOf(name string) catalog.Key {
	parts := strings.Split(name, "/")
	return catalog.Key{Namespace: parts[0], Group: parts[1], DataID: parts[2]}
}

func (r rig) publish(name, content string) *catalog.Version {
	return configstest.Publish(r.t, r.store, keyOf(name), content)
}

// probe returns the form of a poll for pairs of key and held content.
func probe(pairs ...string) string {
	var b strings.Builder
	for pair := range slices.Chunk(pairs, 2) {
		key := keyOf(pair[0])
		sum := ""
		if pair[1] != "" {
			sum = catalog.Sum(pair[1]).String()
		}
		b.WriteString(key.DataID + fieldEnd + key.Group + fieldEnd + sum + fieldEnd + key.Namespace + entryEnd)
	}
	return "Listening-Configs=" + url.QueryEscape(b.String())
}

const pollRequest = "POST /v1/cs/configs/listener"

func (r rig) polling() rig { return r.with("Long-Pulling-Timeout", "30000") }

func (r rig) upload(status int, request string, file []byte) string {
	r.t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, _ := form.CreateFormFile("file", "configs.zip")
	_, _ = part.Write(file)
	_ = form.Close()
	return r.with("Content-Type", form.FormDataContentType()).ask(status, request, body.String())
}
