//go:build integration

package console_test

import (
	"bufio"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// Both browsers resolve these names to 127.0.0.1. Under a name, they send no Sec-Fetch-Site.
const (
	pointedName = "pointed.test"
	proxyName   = "proxy.test"
)

//go:embed testdata/otherpage.html
var otherPage string

// otherPath is the path of otherPage.
const otherPath = "/otherpage"

// driver controls one tab of a browser.
type driver interface {
	navigate(url string) error
	// evaluate returns the value of an expression, which must be a string or the promise of one.
	evaluate(expression string) (string, error)
}

type chromiumTab struct{ ctx context.Context }

func (c chromiumTab) navigate(url string) error {
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	return chromedp.Do(ctx, chromedp.Navigate(url))
}

func (c chromiumTab) evaluate(expression string) (string, error) {
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	return chromedp.Run(ctx, chromedp.Evaluate[string](expression, chromedp.EvalAwaitPromise))
}

// TestOtherOrigins checks that in real browsers a page of another origin reads and changes nothing, while the console works.
func TestOtherOrigins(t *testing.T) {
	for name, start := range map[string]func(*testing.T) driver{
		"chromium": func(t *testing.T) driver { return chromiumTab{browser(t)} },
		"firefox":  func(t *testing.T) driver { return startFirefox(t) },
	} {
		t.Run(name, func(t *testing.T) {
			d := start(t)
			for _, mode := range []string{"off", "anonymous", "on"} {
				t.Run(mode, func(t *testing.T) { testOtherOrigins(visit{t, d}, mode) })
			}
			t.Run("move to HTTPS", func(t *testing.T) { testMoveToHTTPS(visit{t, d}) })
		})
	}
}

func testOtherOrigins(v visit, mode string) {
	t := v.t
	s := servertest.New(t, func(c *server.Config) {
		c.Auth.Enabled, c.Auth.Guard.Anonymous = mode != "off", mode == "anonymous"
		if c.Auth.Enabled {
			c.Auth.AdminPassword = password
		}
		c.HTTP.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	})
	var login struct{ AccessToken string }
	answer := callAsSDK(t, s, http.MethodPost, "/auth/login?username=nacos&password="+url.QueryEscape(password))
	if err := json.Unmarshal([]byte(answer), &login); err != nil {
		t.Fatal(err)
	}
	call := func(method, path string) string {
		return callAsSDK(t, s, method, path+"&accessToken="+login.AccessToken)
	}
	const config = "/cs/configs?group=mapping&dataId=a"
	call(http.MethodPost, config+"&content=window.stolen%3D1")
	call(http.MethodPost, "/ns/instance?serviceName=orders&ip=127.0.0.1&port=80&ephemeral=false")
	other := servePage(t, http.NotFoundHandler()) + otherPath
	proxy := underName(proxyName, servePage(t, &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", s.Addr()
	}, ErrorLog: log.New(io.Discard, "", 0)}))
	pointed := underName(pointedName, servePointed(t, s.Addr()))

	proxies := append(startProxies(t, s.Addr(), mode != "off"), proxy)
	for n, address := range append([]string{s.URL()}, proxies...) {
		v.open(other)
		v.run(`(setTimeout(() => { location.href = %q }), '')`, address+"/#/services")
		v.useConsole(mode != "off", fmt.Sprint("console", n))
	}

	// The browser now has the console's cookies, and the page even knows a token and the password.
	type attempt struct{ page, server, token string }
	pointedToken := login.AccessToken
	if mode != "off" { // any name works, so only the login keeps such a page out
		pointedToken = ""
	}
	attempts := []attempt{
		{other, s.URL(), login.AccessToken},
		{underName(pointedName, other), s.URL(), login.AccessToken},
		{pointed + otherPath, pointed, pointedToken}, // first, because later its connections lead to the server
		{other, pointed, pointedToken},
	}
	for _, address := range proxies {
		attempts = append(attempts, attempt{other, address, login.AccessToken})
	}
	if mode != "off" { // a name that leads to the proxy, or to a server beyond loopback
		behindProxy := underName(pointedName, proxy)
		attempts = append(attempts, attempt{behindProxy + otherPath, behindProxy, ""})
	}
	for _, a := range attempts {
		v.open(a.page)
		if read := v.run(`(window.password = %q, window.attempt(%q, %q))`, password, a.server, a.token); read != "" {
			t.Errorf("the page %s has got answers from %s:\n%s", a.page, a.server, read)
		}
	}
	if got := call(http.MethodGet, config); got != "window.stolen=1" {
		t.Errorf("a page has changed the configuration to %q", got)
	}
	for path, change := range map[string]string{
		"/ns/instance/list?serviceName=orders":                      "127.0.0.66",
		"/ns/service/subscribers?serviceName=DEFAULT_GROUP@@orders": "127.0.0.1",
		"/console/namespaces?":                                      "changed",
	} {
		if got := call(http.MethodGet, path); strings.Contains(got, change) {
			t.Errorf("a page has changed %s: %s", path, got)
		}
	}
	v.open(pointed + "/#/services")
	if mode == "off" {
		v.see("Use an IP address, localhost or HTTPS")
	} else {
		v.useConsole(true, "named")
	}
	v.open("about:blank")
}

// visit is a driver whose errors end a test.
type visit struct {
	t *testing.T
	driver
}

func (v visit) open(url string) {
	v.t.Helper()
	if err := v.navigate(url); err != nil {
		v.t.Fatalf("open %s: %v", url, err)
	}
}

func (v visit) run(format string, args ...any) string {
	v.t.Helper()
	value, err := v.evaluate(fmt.Sprintf(format, args...))
	if err != nil {
		v.t.Fatalf("%s: %v", format, err)
	}
	return value
}

// see waits until the page has a text, also while it loads anew.
func (v visit) see(text string) {
	v.t.Helper()
	var shown string
	var err error
	if !waittest.Becomes(func() bool {
		shown, err = v.evaluate(`document.body.innerText`)
		return strings.Contains(shown, text)
	}) {
		v.t.Fatalf("no %q in the page (%v):\n%s", text, err, shown)
	}
}

// useConsole logs in to the console that is loading, sees the service orders, and creates a namespace.
func (v visit) useConsole(needsLogin bool, namespace string) {
	v.t.Helper()
	if needsLogin {
		v.see("Log in")
		v.run(`(() => {
			for (const [name, value] of [['username', 'nacos'], ['password', %q]]) {
				const field = document.querySelector('dialog.login input[name=' + name + ']')
				field.value = value
				field.dispatchEvent(new Event('input', { bubbles: true }))
			}
			document.querySelector('dialog.login form').requestSubmit()
			return ''
		})()`, password)
	}
	v.see("orders")
	if got := v.run(`window.fetch('rollcall/v1/namespaces?id=%s', { method: 'POST' }).then((r) => r.ok ? '' : r.text())`, namespace); got != "" {
		v.t.Errorf("the console cannot create a namespace: %s", got)
	}
}

// underName replaces the host name of a URL.
func underName(name, address string) string {
	return strings.NewReplacer("127.0.0.1", name, proxyName, name).Replace(address)
}

// servePage serves otherPage, passes other requests to next, and returns its URL.
func servePage(t *testing.T, next http.Handler) string {
	mux := http.NewServeMux()
	mux.HandleFunc(otherPath, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, otherPage) })
	mux.Handle("/", next)
	s := httptest.NewServer(mux)
	t.Cleanup(func() { s.CloseClientConnections(); s.Close() })
	return s.URL
}

// servePointed stands for a name whose address changes after its page has loaded. It serves otherPage, passes
// all other connections to a server without changing a byte, and returns its URL.
func servePointed(t *testing.T, server string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() { _ = listener.Close(); running.Wait() })
	relay := func(near net.Conn) {
		defer near.Close()
		defer context.AfterFunc(t.Context(), func() { _ = near.Close() })()
		in := bufio.NewReader(near)
		if first, _ := in.Peek(len("GET " + otherPath)); string(first) == "GET "+otherPath {
			_, _ = http.ReadRequest(in)
			_, _ = io.WriteString(near, "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nConnection: close\r\n\r\n"+otherPage)
			return
		}
		far, err := net.Dial("tcp", server)
		if err != nil {
			return
		}
		running.Go(func() { _, _ = io.Copy(far, in); _ = far.Close() })
		_, _ = io.Copy(near, far)
	}
	running.Go(func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { relay(near) })
		}
	})
	return "http://" + listener.Addr().String()
}
