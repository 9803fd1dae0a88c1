package server_test

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/certs/certstest"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// secured is a server with a TLS certificate.
type secured struct {
	*servertest.Server
	cfg       server.Config
	authority *certstest.Authority
	dir       string
}

func newSecured(t *testing.T, change func(*server.Config)) *secured {
	t.Helper()
	s := &secured{authority: certstest.NewAuthority(t), dir: t.TempDir()}
	certstest.WriteFile(t, filepath.Join(s.dir, "ca.pem"), s.authority.PEM())
	s.Server = servertest.New(t, func(c *server.Config) {
		c.GRPCListen = "127.0.0.1:0"
		c.TLS.Files.Cert, c.TLS.Files.Key = s.issue(t, 1).Write(t, s.dir)
		if change != nil {
			change(c)
		}
		s.cfg = *c
	})
	return s
}

func (s *secured) issue(t *testing.T, serial int64) certstest.Pair {
	t.Helper()
	return s.authority.Issue(t, serial, time.Now().Add(time.Hour))
}

// trust returns the TLS settings of a client that trusts the test's certificate authority.
func (s *secured) trust() *tls.Config {
	return &tls.Config{RootCAs: s.authority.Pool(), ServerName: "localhost"}
}

// web returns an HTTP client for a scheme. It has no earlier connections to reuse.
func (s *secured) web(t *testing.T, scheme string) *caller {
	t.Helper()
	transport := &http.Transport{TLSClientConfig: s.trust(), ForceAttemptHTTP2: true}
	t.Cleanup(transport.CloseIdleConnections)
	return &caller{scheme + "://" + s.Addr(), &http.Client{Transport: transport}}
}

// setUp registers a gRPC connection as a naming client.
func setUp(t *testing.T, c *grpctest.Client) *grpctest.Stream {
	t.Helper()
	c.Call(t, "ServerCheckRequest", "{}")
	stream := c.Open(t)
	stream.Say(t, "ConnectionSetupRequest", `{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"source":"sdk","module":"naming"},"abilityTable":{}}`)
	stream.Expect(t, "SetupAckRequest")
	return stream
}

// subscribe registers a gRPC connection as a naming client and subscribes to a service.
func subscribe(t *testing.T, c *grpctest.Client, service string) *grpctest.Stream {
	t.Helper()
	stream := setUp(t, c)
	answer := c.Call(t, "SubscribeServiceRequest", fmt.Sprintf(`{"namespace":"public","serviceName":%q,"groupName":"DEFAULT_GROUP","subscribe":true,"clusters":""}`, service))
	if answer.Type != "SubscribeServiceResponse" {
		t.Fatalf("subscribe: %s %s", answer.Type, answer.Body)
	}
	return stream
}

// pushed waits for a push that contains an instance with the given port.
func pushed(t *testing.T, stream *grpctest.Stream, port int) {
	t.Helper()
	for {
		if f := stream.Expect(t, "NotifySubscriberRequest"); strings.Contains(string(f.Body), fmt.Sprintf(`"port":%d`, port)) {
			return
		}
	}
}

// TestTLSBesideClearText checks that clients in clear text and over TLS can use the same ports, and see
// the same data.
func TestTLSBesideClearText(t *testing.T) {
	t.Parallel()
	s := newSecured(t, nil)
	extra := s.Addrs().GRPC.String()
	var streams []*grpctest.Stream
	for _, address := range []string{s.Addr(), extra} {
		streams = append(streams,
			subscribe(t, grpctest.Dial(t, address), "orders"),
			subscribe(t, grpctest.DialTLS(t, address, s.trust()), "orders"))
	}
	for port, scheme := range []string{"http", "https"} {
		port += 8080
		if err := s.web(t, scheme).register("orders", port, true); err != nil {
			t.Fatal(err)
		}
		for _, stream := range streams {
			pushed(t, stream, port)
		}
	}
	for _, scheme := range []string{"http", "https"} {
		if got := s.web(t, scheme).ports(t, "orders"); len(got) != 2 {
			t.Errorf("%s: the list has %v", scheme, got)
		}
	}
	_, figures, err := s.web(t, "https").do("GET", "/metrics", nil)
	for _, want := range []string{`rollcall_tls_handshakes_total{outcome="none"} `, "rollcall_tls_certificate_end_seconds "} {
		if err != nil || !strings.Contains(figures, want) {
			t.Errorf("no %q in the metrics (%v)", want, err)
		}
	}
}

func TestExpiringCertificateIsAProblem(t *testing.T) {
	t.Parallel()
	s := newSecured(t, nil)
	s.authority.IssueFor(t, 2, time.Now().Add(-23*time.Hour), time.Now().Add(time.Hour)).Write(t, s.dir)
	s.Reload(s.cfg)
	web := s.web(t, "https")
	for deadline := time.Now().Add(time.Minute); ; <-time.After(10 * time.Millisecond) {
		_, list, err := web.do("GET", "/rollcall/v1/problems", nil)
		if strings.Contains(list, `"kind":"certificate"`) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("got the problems %s, %v; want one of the kind certificate", list, err)
		}
	}
}

func TestTLSOnly(t *testing.T) {
	t.Parallel()
	s := newSecured(t, func(c *server.Config) { c.TLS.Mode = "only" })
	if status, body, err := s.web(t, "http").do("GET", "/readyz", nil); status != 400 || !strings.Contains(body, "use https") {
		t.Errorf("http: %d %s, %v", status, body, err)
	}
	if status, body, err := s.web(t, "https").do("GET", "/readyz", nil); status != 200 {
		t.Errorf("https: %d %s, %v", status, body, err)
	}
	for _, address := range []string{s.Addr(), s.Addrs().GRPC.String()} {
		if _, err := grpctest.Dial(t, address).Try(grpctest.Message{}); err == nil || !strings.Contains(err.Error(), "use https") {
			t.Errorf("gRPC in clear text: %v, want the reason", err)
		}
		subscribe(t, grpctest.DialTLS(t, address, s.trust()), "orders")
	}
}

func TestClientCertificates(t *testing.T) {
	t.Parallel()
	s := newSecured(t, func(c *server.Config) {
		authority := certstest.NewAuthority(t)
		c.TLS.Files.ClientCA = certstest.WriteFile(t, filepath.Join(filepath.Dir(c.TLS.Files.Cert), "ca.pem"), authority.PEM())
	})
	if _, err := grpctest.DialTLS(t, s.Addr(), s.trust()).Try(grpctest.Message{}); err == nil {
		t.Error("a client without a certificate was accepted")
	}
	certstest.WriteFile(t, s.cfg.TLS.Files.ClientCA, s.authority.PEM())
	s.Reload(s.cfg)
	known := s.trust()
	known.Certificates = []tls.Certificate{s.issue(t, 9).Certificate(t)}
	subscribe(t, grpctest.DialTLS(t, s.Addr(), known), "orders")
	if status, body, err := s.web(t, "http").do("GET", "/readyz", nil); status != 400 {
		t.Errorf("http: %d %s, %v", status, body, err)
	}
}

// TestCertificateIsALogin checks that a client certificate whose subject is assigned to a user
// is a login over HTTP and gRPC, but not for a web page of another site.
func TestCertificateIsALogin(t *testing.T) {
	t.Parallel()
	s := newSecured(t, func(c *server.Config) {
		withAuth(c)
		c.TLS.Files.ClientCA = filepath.Join(filepath.Dir(c.TLS.Files.Cert), "ca.pem")
	})
	trust := s.trust()
	trust.Certificates = []tls.Certificate{s.issue(t, 9).Certificate(t)}
	transport := &http.Transport{TLSClientConfig: trust}
	t.Cleanup(transport.CloseIdleConnections)
	send := func(method, path string, form url.Values, headers ...string) (int, string) {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), method, "https://"+s.Addr()+path+"?"+form.Encode(), nil)
		if err != nil {
			t.Fatal(err)
		}
		for i := 0; i < len(headers); i += 2 {
			req.Header.Set(headers[i], headers[i+1])
		}
		resp, err := (&http.Client{Transport: transport}).Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, string(body) + resp.Header.Get("X-Rollcall-Reason")
	}
	client := grpctest.DialTLS(t, s.Addr(), trust)
	setUp(t, client)
	expect := func(what string, allowed bool) {
		t.Helper()
		status, body := send("GET", "/nacos/v1/ns/instance/list", url.Values{"serviceName": {"orders"}})
		if (status == 200) != allowed || !allowed && !strings.Contains(body, `"CN=a test"`) {
			t.Errorf("%s: HTTP %d %s, want allowed %v", what, status, body, allowed)
		}
		answer := client.Call(t, "ServiceQueryRequest", `{"namespace":"public","serviceName":"orders","groupName":"DEFAULT_GROUP"}`)
		if (answer.Members(t)["resultCode"] == 200.0) != allowed {
			t.Errorf("%s: gRPC %s, want allowed %v", what, answer.Body, allowed)
		}
	}
	expect("a certificate of nobody", false)
	_, body := send("POST", "/rollcall/v1/login", url.Values{"username": {"nacos"}, "password": {adminPassword}})
	var login struct{ Token string }
	if err := json.Unmarshal([]byte(body), &login); err != nil {
		t.Fatal(err, body)
	}
	status, body := send("POST", "/rollcall/v1/certificates", url.Values{"subject": {"CN=a test"}, "user": {"nacos"}}, "accessToken", login.Token)
	want(t, "assign the certificate", status, body, 200)
	expect("a certificate of the administrator", true)

	// The user name in these requests is that of another account.
	status, body = send("POST", "/nacos/v1/auth/users", url.Values{"username": {"eve"}, "password": {"eve-has-a-password"}})
	want(t, "create a user", status, body, 200)
	status, body = send("POST", "/nacos/v1/auth/roles", url.Values{"username": {"eve"}, "role": {"dev"}})
	want(t, "give the user a role", status, body, 200)

	for _, header := range [][]string{{"Sec-Fetch-Site", "cross-site"}, {"Origin", "https://a.example"}} {
		status, body = send("POST", "/nacos/v1/ns/instance", url.Values{"serviceName": {"orders"}, "ip": {"10.0.0.1"}, "port": {"80"}}, header...)
		want(t, "a page of another site", status, body, 403)
	}
	status, body = send("DELETE", "/rollcall/v1/certificates", url.Values{"subject": {"CN=a test"}})
	want(t, "take the certificate from the user", status, body, 200)
	expect("a certificate that was taken from its user", false)
}

// TestCertificateIsReloaded checks that new connections get a new certificate, and that existing
// connections stay open.
func TestCertificateIsReloaded(t *testing.T) {
	t.Parallel()
	s := newSecured(t, nil)
	stream := subscribe(t, grpctest.DialTLS(t, s.Addr(), s.trust()), "orders")
	serial := func() int64 {
		t.Helper()
		resp, err := s.web(t, "https").client.Get("https://" + s.Addr() + "/livez")
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = resp.Body.Close() }()
		return resp.TLS.PeerCertificates[0].SerialNumber.Int64()
	}
	s.issue(t, 2).Write(t, s.dir)
	s.Reload(s.cfg)
	if got := serial(); got != 2 {
		t.Errorf("certificate %d, want 2", got)
	}
	if err := os.WriteFile(s.cfg.TLS.Files.Cert, []byte("nonsense"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.Reload(s.cfg)
	if got := serial(); got != 2 {
		t.Errorf("certificate %d after a faulty one, want 2", got)
	}
	if err := s.web(t, "http").register("orders", 8080, true); err != nil {
		t.Fatal(err)
	}
	pushed(t, stream, 8080)
}

// TestLimitsWithinTLS checks that the connection limits also apply to TLS, and that clients receive
// the errors.
func TestLimitsWithinTLS(t *testing.T) {
	t.Parallel()
	s := newSecured(t, func(c *server.Config) { c.HTTP.MaxConnsPerIP, c.GRPCConn.MaxConnsPerIP = 1, 1 })
	first, err := tls.Dial("tcp", s.Addr(), s.trust())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = first.Close() }()
	if _, err := io.WriteString(first, "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if _, err := first.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if status, body, err := s.web(t, "https").do("GET", "/livez", nil); status != 429 || !strings.Contains(body, "from this address") {
		t.Errorf("a second HTTP connection: %d %s, %v", status, body, err)
	}
	grpctest.DialTLS(t, s.Addr(), s.trust()).Call(t, "ServerCheckRequest", "{}")
	grpctest.ExpectRefusal(t, "from this address", func() *grpctest.Client { return grpctest.DialTLS(t, s.Addr(), s.trust()) })
}

// TestProxyHeaderBeforeTLS checks that the PROXY header before a TLS handshake sets the address of the
// client.
func TestProxyHeaderBeforeTLS(t *testing.T) {
	t.Parallel()
	s := newSecured(t, func(c *server.Config) {
		c.HTTP.ProxyProtocol = true
		c.HTTP.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	})
	// The load balancer sends the header before the data of the client.
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	go func() {
		for {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			go balance(client, s.Addr())
		}
	}()
	answer := grpctest.DialTLS(t, ln.Addr().String(), s.trust()).Call(t, "ServerCheckRequest", "{}")
	if id := fmt.Sprint(answer.Members(t)["connectionId"]); !strings.HasSuffix(id, "_192.0.2.7_4711") {
		t.Errorf("the connection is %s, want the client's address in it", id)
	}
}

// balance forwards a connection to address, as a load balancer that sends a PROXY header.
func balance(client net.Conn, address string) {
	defer func() { _ = client.Close() }()
	upstream, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer func() { _ = upstream.Close() }()
	if _, err := io.WriteString(upstream, "PROXY TCP4 192.0.2.7 192.0.2.1 4711 8848\r\n"); err != nil {
		return
	}
	go func() { _, _ = io.Copy(upstream, client) }()
	_, _ = io.Copy(client, upstream)
}

func TestTLSSettings(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	certFile, keyFile := certstest.NewAuthority(t).Issue(t, 1, time.Now().Add(time.Hour)).Write(t, dir)
	for name, tt := range map[string]struct {
		change func(*server.TLSConfig)
		want   string
	}{
		"without key":                   {func(c *server.TLSConfig) { c.Files.Key = "" }, "tls.key: "},
		"TLS only, without certificate": {func(c *server.TLSConfig) { c.Files.Cert, c.Files.Key, c.Mode = "", "", "only" }, "tls.mode: "},
		"clear text despite client CA":  {func(c *server.TLSConfig) { c.Files.ClientCA, c.Mode = certFile, "both" }, "tls.mode: "},
		"handshake limit 0":             {func(c *server.TLSConfig) { c.MaxHandshakes = 0 }, "tls.max-handshakes: "},
		"missing file":                  {func(c *server.TLSConfig) { c.Files.Cert += ".no" }, "tls.cert: "},
		"valid":                         {func(*server.TLSConfig) {}, ""},
	} {
		cfg := server.DefaultConfig()
		cfg.DataDir = filepath.Join(dir, "data")
		cfg.TLS.Files.Cert = certFile
		cfg.TLS.Files.Key = keyFile
		tt.change(&cfg.TLS)
		_, err := server.Check(cfg)
		if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: got %v, want %q", name, err, tt.want)
		}
	}
}
