//go:build integration && unix

package examples

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// nginxExample is a copy of the folder nginx, with a port of its own.
type nginxExample struct {
	t            *testing.T
	dir, address string
	env          []string
	blocks       []string // of the README
}

func newNginxExample(t *testing.T, env []string, replace ...string) *nginxExample {
	e := &nginxExample{t: t, dir: t.TempDir(), address: "127.0.0.1:" + freePort(t)}
	e.env = append(env, "PATH="+filepath.Dir(tooltest.Path(t, "nginx"))+":"+strings.TrimPrefix(env[len(env)-1], "PATH="))
	local := strings.NewReplacer(append(replace, "127.0.0.1:8000", e.address)...)
	for _, name := range []string{"nginx.conf", "proxy.tmpl", "README.md"} {
		content, err := os.ReadFile(filepath.Join("nginx", name))
		if err != nil {
			t.Fatal(err)
		}
		text := local.Replace(string(content))
		if name == "nginx.conf" && os.Getuid() == 0 { // the workers must read files with mode 600
			text = "user root;\n" + text
		}
		write(t, filepath.Join(e.dir, name), text)
		for _, block := range stepPattern.FindAllStringSubmatch(text, -1) {
			e.blocks = append(e.blocks, block[1])
		}
	}
	return e
}

// start runs the second block of the README, with nginx and both commands in the foreground.
func (e *nginxExample) start() {
	for line := range strings.Lines(e.blocks[1]) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "nginx") {
			line += " -g 'daemon off;' &"
		}
		command, isLasting := strings.CutSuffix(line, "&")
		if !isLasting {
			pasteInto(e.t, e.dir, e.env, line)
			continue
		}
		e.t.Cleanup(start(e.t, e.env, "sh", "-c", `cd "$0" && exec `+command, e.dir).stop)
	}
}

// serveOrders answers requests at an address until stop is called, which breaks off those in progress.
func serveOrders(t *testing.T, address string) (stop func()) {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, address) })}
	var serving sync.WaitGroup
	serving.Go(func() { _ = s.Serve(l) })
	stop = func() { _ = s.Close(); serving.Wait() }
	t.Cleanup(stop)
	return stop
}

// testNginx follows the README of the example.
func testNginx(t *testing.T, binary string) {
	s := newServer(t, binary)
	provider := "127.0.0.1:" + freePort(t)
	serveOrders(t, provider)
	e := newNginxExample(t, append(slices.Clip(s.admin), "PATH="+s.path()), "127.0.0.1:8081", provider)
	pasteInto(t, e.dir, e.env, e.blocks[0])
	e.start()
	eventually(t, "both commands listen", func() bool { return strings.Contains(s.rollcall("config", "status"), "Up to date: 2 of 2") })
	for line := range strings.Lines(e.blocks[2]) {
		command, comment, _ := strings.Cut(strings.TrimSpace(line), " # ")
		switch _, path, _ := strings.Cut(strings.TrimSpace(command), "curl "); {
		case strings.Contains(comment, "provider"):
			awaitAnswer(t, "http://"+path, provider)
		case path != "":
			awaitAnswer(t, "http://"+path, comment+"\n")
		case strings.HasPrefix(comment, "fails"):
			if _, err := output(t, e.env, "sh", "-c", command); err == nil || !strings.Contains(err.Error(), "refused version 2") {
				t.Errorf("%s: got %v, want a refusal", command, err)
			}
		default:
			pasteInto(t, e.dir, e.env, command+" --observe 0s")
		}
	}
}

// testRenderPage runs the commands of docs/render.md once, with the real checks of nginx and HAProxy.
func testRenderPage(t *testing.T, binary string) {
	s := newServer(t, binary)
	dir := t.TempDir()
	s.rollcall("register", "orders", "127.0.0.1:8081")
	s.publish("haproxy.cfg", "defaults\n  timeout client 1s\n  timeout connect 1s\n  timeout server 1s\nlisten orders\n  bind 127.0.0.1:8000\n")
	write(t, filepath.Join(dir, "orders.tmpl"), blockOfPage(t, "render.md", "upstream"))
	write(t, filepath.Join(dir, "nginx.conf"), "pid nginx.pid; error_log stderr; events {} http { access_log off; include *s.conf; "+
		"client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; scgi_temp_path t; uwsgi_temp_path t; }")
	local := strings.NewReplacer("/etc/nginx/conf.d/", "", "/etc/nginx/", "", "/etc/haproxy/", "", "rollcall render", binary+" render --once",
		"nginx -t", tooltest.Path(t, "nginx")+" -p . -c nginx.conf -t", "haproxy -c", tooltest.Path(t, "haproxy")+" -c",
		" --pid-file /run/nginx.pid", "", " --pid-file /run/haproxy.pid", "",
		"nginx -s reload", "cat orders.conf > loaded", "systemctl reload haproxy", "cat haproxy.cfg > loaded")
	haproxy := local.Replace(blockOfPage(t, "render.md", "rollcall render --config"))
	for command, want := range map[string]string{
		local.Replace(blockOfPage(t, "render.md", "rollcall render /etc/nginx/orders.tmpl /etc")): "server 127.0.0.1:8081 weight=100;", haproxy: "listen orders",
	} {
		if got := pasteInto(t, dir, s.admin, command+"cat loaded"); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q in it", command, got, want)
		}
	}
	s.publish("haproxy.cfg", "nonsense\n")
	if got := pasteInto(t, dir, s.admin, "! "+haproxy+"cat haproxy.cfg"); !strings.Contains(got, "listen orders") {
		t.Errorf("after a refused version, the file has %q", got)
	}
}

// testNginxInProduction puts nginx in front of three providers, on the cluster of docs/cluster.md. It restarts each provider as
// docs/deploy.md says, and kills the member that the proxy uses. nginx tries no second provider, and no request may fail.
func testNginxInProduction(t *testing.T, binary string) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has several loopback addresses")
	}
	tooltest.Path(t, "openssl")
	tooltest.Path(t, "age-keygen")
	p := newProduction(t, binary)
	p.start()
	p.check()
	p.paste(`echo 'proxy_next_upstream off;' | rollcall config publish orders.conf; echo Open | rollcall config publish notice.txt
		rollcall tokens add proxy --allow 'r public:*:*' > proxy-token; rollcall tokens add orders --allow 'rw public:*:naming/orders' > orders-token`)
	providers := map[string]func(){}
	for range 3 {
		address := "127.0.0.1:" + freePort(t)
		providers[address] = p.startProvider(address)
	}
	e := newNginxExample(t, []string{
		"ROLLCALL_SERVER=https://" + strings.Join(p.hosts, ":8848,https://") + ":8848", "ROLLCALL_CA_FILE=" + filepath.Join(p.home, "secrets", "cert.pem"),
		"ROLLCALL_TOKEN_FILE=" + filepath.Join(p.home, "proxy-token"), "HOME=" + t.TempDir(), "PATH=" + (&server{binary: binary}).path(),
	})
	e.start()
	p.await("rollcall why orders", `render:.*/proxy.conf`)
	awaitAnswer(t, "http://"+e.address+"/notice.txt", "Open\n")
	awaitAll, stopCalls := callConstantly(t, "http://"+e.address+"/", len(providers))
	defer stopCalls() // before the clean-up, which stops the restarted providers first
	awaitAll()

	isKilled := false
	for address, stop := range providers {
		// The restart command hands over to the test. A short time limit cuts the wait for other callers' caches to 10 s.
		done := make(chan error, 1)
		go func() {
			_, err := p.try("rollcall drain --for 110s " + address + ` -- sh -c 'touch restart; while test -e restart; do sleep 0.05; done'`)
			done <- err
		}()
		signal := filepath.Join(p.home, "restart")
		eventually(t, "the restart command runs", func() bool { _, err := os.Stat(signal); return err == nil || len(done) > 0 })
		stop()
		p.await("rollcall instances list orders | grep -c 127.0.0.1:", "^2$")
		p.startProvider(address)
		_ = os.Remove(signal) // it is missing if the drain has failed
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		awaitAll()
		if !isKilled {
			isKilled = true
			p.killMemberOf("render:.*/proxy.conf")
		}
	}
}

// startProvider starts a provider of orders, which registers with the Go SDK.
func (p *production) startProvider(address string) (stop func()) {
	t := p.t
	stopServing := serveOrders(t, address)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(p.paste("cat secrets/cert.pem")))
	credentials := rollcall.Credentials{Token: p.paste("cat orders-token")}
	c, err := rollcall.New(rollcall.WithServers(p.hosts[0]+":8848", p.hosts[1]+":8848", p.hosts[2]+":8848"), rollcall.WithTLS(&tls.Config{RootCAs: roots}),
		rollcall.WithCredentials(func(context.Context) (rollcall.Credentials, error) { return credentials, nil }))
	if err != nil {
		t.Fatal(err)
	}
	stop = func() { stopServing(); _ = c.Close() }
	t.Cleanup(stop)
	at := netip.MustParseAddrPort(address)
	if _, err := c.Register(t.Context(), rollcall.Service{Name: "orders"}, rollcall.NewInstance(at.Addr().String(), at.Port())); err != nil {
		t.Fatal(err)
	}
	return stop
}

// killMemberOf kills the member that a subscriber of orders uses, and waits until all clients use another.
func (p *production) killMemberOf(app string) {
	row := regexp.MustCompile(".*" + app + ".*").FindString(p.paste("rollcall why orders --wide"))
	n := slices.IndexFunc(p.hosts, func(host string) bool { return strings.Contains(row, host+":") })
	if n < 0 {
		p.t.Fatalf("%q names no member", row)
	}
	p.members[n].Stop(syscall.SIGKILL)
	p.await("rollcall members || true", `leader +up`)
	p.await("rollcall why orders", app)
}

// callConstantly sends requests until stop is called, and fails the test for each that fails. awaitAll waits until n
// providers have answered since its call.
func callConstantly(t *testing.T, url string, n int) (awaitAll, stop func()) {
	var answered sync.Map
	var calls atomic.Int64
	var calling sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	stop = func() { cancel(); calling.Wait(); t.Logf("%d requests", calls.Load()) }
	client := &http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	calling.Go(func() {
		for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-tick {
			calls.Add(1)
			resp, err := client.Get(url)
			if err != nil {
				t.Error(err)
				return
			}
			body, err := io.ReadAll(resp.Body)
			_ = resp.Body.Close()
			if err != nil || resp.StatusCode != http.StatusOK {
				t.Errorf("a request got %s, %v", resp.Status, err)
				return
			}
			answered.Store(string(body), true)
		}
	})
	return func() {
		answered.Clear()
		eventually(t, "all providers get calls", func() bool {
			count := 0
			for range answered.Range {
				count++
			}
			return count == n || t.Failed()
		})
	}, stop
}
