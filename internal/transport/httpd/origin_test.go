package httpd_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// The headers of senders, separated by "|". HOST stands for the value of Host.
const (
	chromiumAgent = "User-Agent: Mozilla/5.0 (X11; Linux x86_64) Chrome/156.0.0.0 Safari/537.36"
	hutoolAgent   = "User-Agent: Mozilla/5.0 (Windows NT 10.0; WOW64) Chrome/75.0.3770.142 Safari/537.36 Hutool"

	direct  = "Host: HOST|Connection: keep-alive|Accept-Language: en|" + chromiumAgent
	proxied = "Host: HOST|Accept-Language: en|" + chromiumAgent
)

// pageServer serves a route that reads, one that writes by any method, and one for links.
func pageServer(t *testing.T, listen string, hasLogins, trustsProxy bool, hooks httpd.Hooks) (ask func(call, host, headers string) answer) {
	t.Helper()
	cfg := httpd.DefaultConfig()
	if trustsProxy {
		cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	}
	write := httpd.Change("GET", "/write", httpd.Open, ok)
	write.Methods = []string{"GET", "POST"}
	server := httpapitest.Server(t, cfg, hooks, route("GET", "/read", ok), write, httpd.Linked(route("GET", "/console", ok)))
	server.ListensOn([]net.Addr{&net.TCPAddr{IP: net.IPv6loopback}, &net.TCPAddr{IP: net.ParseIP(listen)}}, hasLogins)
	address := httpapitest.Start(t, server)
	return func(call, host, headers string) answer {
		return dial(t, address).ask(call + " HTTP/1.1\r\n" + strings.NewReplacer("|", "\r\n", "HOST", host).Replace(headers) + "\r\n\r\n")
	}
}

func TestPagesOfOtherOrigins(t *testing.T) {
	var failures atomic.Int32
	ask := pageServer(t, "0.0.0.0", false, false, httpd.Hooks{Failed: func(*httpd.Exchange) { failures.Add(1) }})
	for _, tt := range []struct {
		name, call, headers string
		want                int
	}{
		{"own page", "POST /write", "|Origin: http://HOST", 200},
		{"own page behind HTTPS", "POST /write", "|Origin: https://proxy.example|Sec-Fetch-Site: same-origin", 200},
		{"typed address", "GET /write", "|Sec-Fetch-Site: none", 200},
		{"typed address or image", "GET /read", "", 200},
		{"image that writes", "GET /write", "", 403},
		{"fetch", "GET /read", "|Origin: http://a.example", 403},
		{"another port", "POST /write", "|Origin: http://nacos.example:1", 403},
		{"sandboxed form", "POST /write", "|Origin: null", 403},
		{"preflight", "OPTIONS /write", "|Origin: http://a.example|Access-Control-Request-Method: POST", 403},
		{"same site", "GET /read", "|Sec-Fetch-Site: same-site", 403},
		{"link to data", "GET /read", "|Sec-Fetch-Site: cross-site|Sec-Fetch-Dest: document", 403},
		{"link to the console", "GET /console", "|Sec-Fetch-Site: cross-site|Sec-Fetch-Dest: document", 200},
		{"module behind a proxy that replaces Host", "GET /console", "|Origin: http://proxy.example", 200},
		{"frame with the console", "GET /console", "|Sec-Fetch-Site: cross-site|Sec-Fetch-Dest: iframe", 403},
		{"form for an unknown path", "POST /nothing", "|Origin: http://a.example", 403},
	} {
		got := ask(tt.call, "nacos.example:8848", direct+tt.headers)
		if got.StatusCode != tt.want {
			t.Errorf("%s: got %d %s, want %d", tt.name, got.StatusCode, got.body, tt.want)
		}
		want(t, got, "Access-Control-Allow-Origin", "")
		want(t, got, "Cross-Origin-Resource-Policy", "same-origin")
		want(t, got, "X-Frame-Options", "DENY")
	}
	if n := failures.Load(); n != 0 {
		t.Errorf("%d refused pages have reached the hook that reports refused heartbeats", n)
	}
}

func TestPointedNames(t *testing.T) {
	// A letter stands for a server that answers: off on loopback, the same with a trusted proxy, logins on loopback, off beyond it.
	servers := map[rune]func(call, host, headers string) answer{
		'o': pageServer(t, "127.0.0.1", false, false, httpd.Hooks{}),
		't': pageServer(t, "127.0.0.1", false, true, httpd.Hooks{}),
		'l': pageServer(t, "127.0.0.1", true, false, httpd.Hooks{}),
		'b': pageServer(t, "0.0.0.0", false, false, httpd.Hooks{}),
	}
	for _, tt := range []struct{ name, host, headers, want string }{
		{"an address", "127.0.0.1:8848", direct, "otlb"},
		{"an address of a tunnel", "[2001:db8::1]:80", direct, "otlb"},
		{"localhost", "LocalHost:8848", direct, "otlb"},
		{"a name below localhost", "nacos.localhost", direct, "otlb"},
		{"HTTPS", "a.example", direct + "|Sec-Fetch-Site: same-origin|Origin: https://HOST", "otlb"},
		{"a name", "a.example:8848", direct, "lb"},
		{"a name without a dot", "nacos", direct, "lb"},
		{"a name that begins like an address", "127.0.0.1.a.example", direct, "lb"},
		{"a page that claims a proxy", "a.example", direct + "|Origin: http://HOST|X-Forwarded-For: 192.0.2.1", "lb"},
		{"a page that imitates Hutool", "a.example", "Host: HOST|Connection: keep-alive|Accept-Language:|" + hutoolAgent, "lb"},
		{"Chromium without a language", "a.example", "Host: HOST|Connection: keep-alive|" + chromiumAgent, "lb"},
		{"headless Chromium behind a proxy", "a.example", "Host: HOST|User-Agent: Mozilla/5.0 (X11) HeadlessChrome/156.0.0.0", "tlb"},
		{"a proxy", "a.example", proxied, "tlb"},
		{"a proxy that forwards Connection", "a.example", direct + "|Via: nginx", "tlb"},
		{"Apache", "a.example", proxied + "|Connection: Keep-Alive", "tlb"},
		{"Firefox imitates Hutool behind a proxy", "a.example", "Host: HOST|Priority:|Accept-Language: zh|" + hutoolAgent, "tlb"},
	} {
		for letter, ask := range servers {
			if got := ask("GET /read", tt.host, tt.headers); (got.StatusCode == 200) != strings.ContainsRune(tt.want, letter) {
				t.Errorf("%s, server %c: got %d %s", tt.name, letter, got.StatusCode, got.body)
			}
		}
	}
}

func TestProgramsAreNoPages(t *testing.T) {
	ask := pageServer(t, "127.0.0.1", false, false, httpd.Hooks{})
	for name, headers := range map[string]string{
		"PowerShell":                "Host: HOST|Connection: keep-alive|User-Agent: Mozilla/5.0 (Windows NT 10.0; en-US) PowerShell/7.4.0",
		"Hutool":                    "Host: HOST|Connection: keep-alive|Accept: text/html|" + hutoolAgent,
		"old Hutool":                hutoolAgent + "|Accept-Language: zh-CN,zh;q=0.8|Host: HOST|Connection: keep-alive",
		"old Hutool behind a proxy": "Host: HOST|Connection: close|Accept-Language: zh-CN,zh;q=0.8|" + hutoolAgent,
		"Node":                      "host: HOST|connection: keep-alive|accept-language: *|sec-fetch-mode: cors|user-agent: node",
		"Deno":                      "accept-language: *|user-agent: Deno/2.0.0|host: HOST",
		"a borrowed agent":          "Host: HOST|" + chromiumAgent + "|Connection: keep-alive",
	} {
		if got := ask("GET /write", "nacos.example", headers); got.StatusCode != 200 {
			t.Errorf("%s: got %d %s", name, got.StatusCode, got.body)
		}
	}
}

func TestChangeWithoutOrigin(t *testing.T) {
	ask := pageServer(t, "127.0.0.1", false, false, httpd.Hooks{})
	const python = "Host: HOST|User-Agent: python-requests/2.32.3|Accept: */*|Connection: keep-alive|Accept-Language: zh-CN"
	for _, tt := range []struct {
		name, headers string
		want          int
	}{
		{"Python with a language", python, 200},
		{"a script with the headers of a browser", direct, 200},
		{"a page behind a proxy that removes Origin", proxied, 403},
		{"Firefox that omits Origin", direct + "|Priority: u=0", 403},
	} {
		if got := ask("POST /write", "127.0.0.1:8848", tt.headers); got.StatusCode != tt.want {
			t.Errorf("%s: got %d %s, want %d", tt.name, got.StatusCode, got.body, tt.want)
		}
	}
}

func TestRefusePages(t *testing.T) {
	handler := httpd.RefusePages(&net.TCPAddr{IP: net.IPv6loopback}, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for _, tt := range []struct {
		host, header, value string
		want                int
	}{
		{"a.example", "Accept", "*/*", 200},
		{"localhost", "Sec-Fetch-Site", "none", 200},
		{"localhost", "Sec-Fetch-Site", "cross-site", 403},
		{"a.example", "Priority", "u=4", 403},
	} {
		req := httptest.NewRequestWithContext(t.Context(), "GET", "http://"+tt.host+"/", nil)
		req.Header.Set(tt.header, tt.value)
		got := httptest.NewRecorder()
		handler.ServeHTTP(got, req)
		if got.Code != tt.want {
			t.Errorf("%+v: got %d %s", tt, got.Code, got.Body)
		}
	}
}
