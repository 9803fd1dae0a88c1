//go:build integration && linux

package examples

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"flag"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/processtest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

var fullSize = flag.Bool("full", false, "run the trials of `rollcall render` at their full size, which takes a quarter of an hour")

// sized returns the size of a trial.
func sized(small, full int) int {
	if *fullSize {
		return full
	}
	return small
}

// TestRender runs `rollcall render` beside real programs.
func TestRender(t *testing.T) {
	binary := processtest.Build(t)
	for name, test := range map[string]func(*testing.T, string){
		"nginx refuses a reload":   testNginxRefusesAReload,
		"HAProxy refuses a reload": testHAProxyRefusesAReload,
		"folder of Prometheus":     testFolderOfPrometheus,
		"folder of HAProxy":        testFolderOfHAProxy,
		"session":                  testExpiringSession,
		"first process":            testFirstProcess,
		"daemon of HAProxy":        testDaemonOfHAProxy,
		"encodings":                testEncodingsOfTemplates,
		"paths in metadata":        testPathsInMetadata,
		"renewals":                 func(t *testing.T, binary string) { testRenewals(t, binary, 0) },
		"delayed renewals":         func(t *testing.T, binary string) { testRenewals(t, binary, 300*time.Millisecond) },
		"gateway":                  testGateway,
		"arbitrary services":       testArbitraryServices,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, binary)
		})
	}
}

// machine is a folder that stands for /etc and /run of a machine with nginx and HAProxy.
type machine struct {
	t      *testing.T
	dir    string
	binary string
}

func newMachine(t *testing.T, binary string) *machine {
	m := &machine{t: t, dir: t.TempDir(), binary: binary}
	for _, folder := range []string{"conf.d", "rules", "sd", "certs", "tls/DEFAULT_GROUP"} {
		if err := os.MkdirAll(m.path(folder), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	m.write("nginx.conf", "pid nginx.pid; error_log stderr; events {} http { access_log off; proxy_next_upstream off; include conf.d/*.conf; "+
		"client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; scgi_temp_path t; uwsgi_temp_path t; }")
	return m
}

func (m *machine) path(name string) string { return filepath.Join(m.dir, name) }

func (m *machine) write(name, content string) { write(m.t, m.path(name), content) }

func (m *machine) read(name string) string {
	content, _ := os.ReadFile(m.path(name)) // a missing file counts as empty
	return string(content)
}

// start starts a command of the manual in the folder. The reload of HAProxy is that of Debian's unit.
func (m *machine) start(env []string, command string) *program {
	if strings.Contains(command, "nginx -") {
		command = strings.ReplaceAll(command, "nginx -", tooltest.Path(m.t, "nginx")+" -p . -c nginx.conf -")
	}
	command = strings.ReplaceAll(command, "systemctl reload haproxy", "haproxy -c -q -f haproxy.cfg && kill -USR2 $(cat haproxy.pid)")
	if strings.Contains(command, "haproxy -") {
		command = strings.ReplaceAll(command, "haproxy -", tooltest.Path(m.t, "haproxy")+" -")
	}
	command = strings.NewReplacer("/etc/nginx/", "", "/etc/haproxy/", "", "--pid-file /run/", "--pid-file ", "rollcall render", m.binary+" render").
		Replace(command)
	p := start(m.t, env, "sh", "-c", `cd "$0" && exec `+command, m.dir)
	m.t.Cleanup(func() {
		if !p.ended() { // a master that is killed leaves its workers
			p.stop()
		}
	})
	return p
}

func (m *machine) startNginx() {
	m.start(nil, "nginx -g 'daemon off;'")
	eventually(m.t, "nginx runs", func() bool { return m.read("nginx.pid") != "" })
}

// followOrders runs the first command of the manual.
func (m *machine) followOrders(env []string) *program {
	return m.start(env, blockOfPage(m.t, "render.md", "rollcall render /etc/nginx/orders.tmpl /etc"))
}

func (s *server) expectFailure(text string, args ...string) {
	s.t.Helper()
	if out, err := output(s.t, s.admin, append([]string{s.binary}, args...)...); err == nil || !strings.Contains(out+err.Error(), text) {
		s.t.Errorf("%q: got %q, %v, want a failure with %q", args, out, err, text)
	}
}

func (s *server) await(text string, args ...string) {
	s.t.Helper()
	eventually(s.t, fmt.Sprintf("%q shows %q", args, text), func() bool {
		out, err := output(s.t, s.admin, append([]string{s.binary}, args...)...)
		return strings.Contains(fmt.Sprint(out, err), text)
	})
}

// usedAddress returns an address at which the test answers requests with that address.
func usedAddress(t *testing.T) string {
	address := servertest.OwnHost() + ":8080"
	serveOrders(t, address)
	return address
}

func testNginxRefusesAReload(t *testing.T, binary string) {
	s, m := newServer(t, binary), newMachine(t, binary)
	first, second, proxy := usedAddress(t), usedAddress(t), servertest.OwnHost()+":8000"
	site := func(address string) string {
		return "server { listen " + address + "; location / { proxy_pass http://orders; } }"
	}
	s.rollcall("register", "--persistent", "orders", first)
	s.rollcall("register", "--persistent", "orders", second)
	s.publish("site.conf", site(proxy))
	m.write("orders.tmpl", blockOfPage(t, "render.md", "upstream")+`{{config "site.conf"}}`)
	m.startNginx()
	render := m.followOrders(s.admin)
	awaitAnswer(t, "http://"+proxy, first)
	s.await("Up to date: 1 of 1", "config", "status", "site.conf")

	s.expectFailure("refused version 2", "config", "publish", "--wait", "site.conf", write(t, m.path("site"), site(proxy)+site(first)))
	s.expectFailure("stale-proxy", "drain", "--wait", "1s", "orders", first)
	render.await("goes on with its old workers")
	s.rollcall("config", "rollback", "site.conf", "1", "--wait", "--observe", "0s")
	s.await("drained", "drain", "--wait", "1s", "orders", first)
	for range 4 {
		if got := fetch("http://" + proxy); got != second {
			t.Errorf("after the drain, a request got %q", got)
		}
	}
}

func testHAProxyRefusesAReload(t *testing.T, binary string) {
	s, m := newServer(t, binary), newMachine(t, binary)
	proxy := servertest.OwnHost() + ":8000"
	config := func(answer, more string) string {
		return write(t, m.path("next"), haproxyDefaults+"frontend f\n bind "+proxy+"\n"+more+
			" http-request return status 200 content-type text/plain string "+answer+"\n")
	}
	s.rollcall("config", "publish", "haproxy.cfg", config("one", ""))
	m.write("haproxy.cfg", m.read("next"))
	m.start(nil, "haproxy -W -db -f haproxy.cfg -p haproxy.pid")
	awaitAnswer(t, "http://"+proxy, "one")
	m.start(s.admin, blockOfPage(t, "render.md", "rollcall render --config"))
	s.await("Up to date: 1 of 1", "config", "status", "haproxy.cfg")

	s.expectFailure("refused", "config", "rollout", "haproxy.cfg", config("two", " bind "+usedAddress(t)+"\n"), "--steps", "50%", "--hold", "2s")
	s.await("Up to date: 1 of 1", "config", "status", "haproxy.cfg")
	s.rollcall("config", "publish", "--wait", "--observe", "0s", "haproxy.cfg", config("three", ""))
	if got := fetch("http://" + proxy); got != "three" {
		t.Errorf("after the wait, a request got %q", got)
	}
}

// fetch returns the body of a successful answer, and otherwise the status or the error.
func fetch(url string) string {
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get(url)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		return fmt.Sprint(resp.Status, err)
	}
	return string(body)
}

func testFolderOfPrometheus(t *testing.T, binary string) {
	s, m := newServer(t, binary), newMachine(t, binary)
	address := servertest.OwnHost() + ":9090"
	rules := func(name string) string { return "groups: [{name: g, rules: [{record: " + name + ", expr: up}]}]" }
	s.publish("alerts.yml", rules("first"))
	s.publish("targets.json", `[{"targets":["`+address+`"]}]`)
	m.write("prometheus.yml", "rule_files: [rules/*]\nscrape_configs: [{job_name: j, file_sd_configs: [{files: [sd/*.json], refresh_interval: 1s}]}]")
	m.start(s.admin, "rollcall render --config alerts.yml rules/alerts.yml --check '"+tooltest.Path(t, "promtool")+" check rules {}' "+
		"--reload '"+tooltest.Path(t, "curl")+" -fsS --noproxy \"*\" -X POST "+address+"/-/reload'").await("the reload failed")
	targets := m.start(s.admin, "rollcall render --config targets.json sd/targets.json --check 'if grep -q 9666 {}; then echo checking; sleep 7; false; fi'")
	targets.await("updated")
	m.start(nil, tooltest.Path(t, "prometheus")+" --config.file prometheus.yml --storage.tsdb.path data --web.enable-lifecycle --web.listen-address "+address)
	shows := func(path, text string) bool { return strings.Contains(fetch("http://"+address+"/api/v1/"+path), text) }
	eventually(t, "Prometheus has the target", func() bool { return shows("targets", address) })
	s.await("Up to date: 1 of 1", "config", "status", "alerts.yml")
	s.rollcall("config", "publish", "--wait", "--observe", "0s", "alerts.yml", write(t, m.path("next"), rules("second")))
	if !shows("rules", "second") {
		t.Error("Prometheus does not have the delivered rule")
	}
	s.publish("targets.json", `[{"targets":["`+strings.Replace(address, "9090", "9666", 1)+`"]}]`)
	eventually(t, "the check has refused the target", func() bool {
		if shows("targets", "9666") {
			t.Fatal("Prometheus has a target that the check refuses")
		}
		return strings.Contains(targets.output(), "the check failed")
	})
}

// newCertificate returns a certificate with a serial number, and its key.
func newCertificate(t *testing.T, serial int) (certificate, key string) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(int64(serial)), DNSNames: []string{"shop.example.com"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
}

// serialAt returns the serial number of the certificate at an address, or 0.
func serialAt(address string) int {
	conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true}) //nolint:gosec // the test compares the serial number
	if err != nil {
		return 0
	}
	defer conn.Close()
	return int(conn.ConnectionState().PeerCertificates[0].SerialNumber.Int64())
}

// testFolderOfHAProxy checks in place, while HAProxy takes each file of the folder for a certificate.
func testFolderOfHAProxy(t *testing.T, binary string) {
	s, m := newServer(t, binary), newMachine(t, binary)
	address := servertest.OwnHost() + ":8443"
	pair := func(serial int) string {
		certificate, key := newCertificate(t, serial)
		return certificate + key
	}
	m.write("certs/shop.pem", pair(1))
	m.write("haproxy.cfg", "defaults\n timeout client 1s\n timeout connect 1s\n timeout server 1s\nfrontend f\n bind "+address+" ssl crt certs/\n")
	m.start(nil, "haproxy -W -db -f haproxy.cfg -p haproxy.pid")
	eventually(t, "HAProxy runs", func() bool { return serialAt(address) == 1 })
	s.publish("shop.pem", pair(2))
	m.start(s.admin, "rollcall render --config shop.pem certs/shop.pem --check 'haproxy -c -f haproxy.cfg' "+
		"--reload 'systemctl reload haproxy' --pid-file haproxy.pid").await("updated|warning: .*failed")
	if got := serialAt(address); got != 2 {
		t.Errorf("HAProxy has certificate %d, want 2", got)
	}
}

func testExpiringSession(t *testing.T, binary string) {
	p := processtest.New(t, "--listen", "127.0.0.1:0", "--data-dir", t.TempDir(), "--auth", "on", "--login-token-ttl", "30s")
	p.Binary, p.Env = binary, []string{"ROLLCALL_ADMIN_PASSWORD=" + password}
	p.Start()
	s, m := connect(t, binary, p.Await()), newMachine(t, binary)
	logIn := func() {
		run(t, s.anonymous(), binary, "login", "--password-file", filepath.Join(s.home, "password"), "nacos")
	}
	first, second, proxy := usedAddress(t), usedAddress(t), servertest.OwnHost()+":8000"
	s.rollcall("register", "--persistent", "orders", first)
	m.write("orders.tmpl", blockOfPage(t, "render.md", "upstream")+"server { listen "+proxy+"; location / { proxy_pass http://orders; } }")
	m.startNginx()
	logIn()
	render := m.followOrders(s.anonymous())
	render.await("(?s)the command ends when the session of nacos expires.*read again")
	logIn()
	s.rollcall("register", "--persistent", "orders", second)
	awaitAnswer(t, "http://"+proxy, second)

	eventually(t, "the command exits", render.ended)
	if code := render.cmd.ProcessState.ExitCode(); code != 1 || !strings.Contains(render.output(), "the session of nacos has ended") {
		t.Errorf("got the exit code %d, want 1 and advice", code)
	}
	if got := s.rollcall("problems"); strings.Contains(got, "revoked") || strings.Contains(got, "no read permission") {
		t.Errorf("the problems blame a permission:\n%s", got)
	}
	if got := run(t, s.admin, "sh", "-c", `"$0" drain --wait 1s orders "$1" 2>&1`, binary, first); !strings.Contains(got, "no `rollcall render` keeps") {
		t.Errorf("the drain does not name the file:\n%s", got)
	}
}

func testFirstProcess(t *testing.T, binary string) {
	s, m := newServer(t, binary), newMachine(t, binary)
	s.publish("a.txt", "0")
	cmd := prepare(s.admin, []string{binary, "render", "--config", "a.txt", m.path("a.txt"), "--check", "! grep -q bad {}", "--reload", "(sleep 0.1 &)"})
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	if err := cmd.Start(); err != nil {
		t.Skip("a PID namespace needs root:", err)
	}
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	s.await("Up to date: 1 of 1", "config", "status", "a.txt")
	s.expectFailure("refused", "config", "publish", "--wait", "a.txt", write(t, m.path("next"), "bad"))
	s.rollcall("config", "publish", "--wait", "--observe", "0s", "a.txt", write(t, m.path("next"), "1"))
	eventually(t, "the command has no children", func() bool {
		out, _ := exec.Command(tooltest.Path(t, "ps"), "--ppid", fmt.Sprint(cmd.Process.Pid), "-o", "pid=").Output() // it fails if there are none
		return len(out) == 0
	})
}

// haproxyDefaults begins a configuration of HAProxy.
const haproxyDefaults = "defaults\n mode http\n timeout client 1s\n timeout connect 1s\n timeout server 1s\n"

// testDaemonOfHAProxy runs the command as the first process, whose children all daemons become. The kernel ends them with it.
func testDaemonOfHAProxy(t *testing.T, binary string) {
	s, m := newServer(t, binary), newMachine(t, binary)
	proxy, haproxy := servertest.OwnHost()+":8000", tooltest.Path(t, "haproxy")
	cmd := prepare(s.admin, []string{
		binary, "render", "--config", "haproxy.cfg", "haproxy.cfg", "--check", haproxy + " -c -f '{}'",
		"--reload", haproxy + " -D -f {} -p haproxy.pid -sf $(cat haproxy.pid)",
	})
	cmd.Dir, cmd.SysProcAttr = m.dir, &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	if err := cmd.Start(); err != nil {
		t.Skip("a PID namespace needs root:", err)
	}
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	for _, answer := range []string{"one", "two", "three"} {
		s.publish("haproxy.cfg", haproxyDefaults+"frontend f\n bind "+proxy+"\n http-request return status 200 content-type text/plain string "+answer+"\n")
		eventually(t, "HAProxy answers "+answer, func() bool { return fetch("http://"+proxy) == answer })
	}
	eventually(t, "the only child is the newest daemon", func() bool {
		states := strings.Fields(run(t, nil, tooltest.Path(t, "ps"), "--ppid", fmt.Sprint(cmd.Process.Pid), "-o", "stat="))
		return len(states) == 1 && states[0][0] != 'Z'
	})
}

func testEncodingsOfTemplates(t *testing.T, binary string) {
	s, m := newServer(t, binary), newMachine(t, binary)
	s.rollcall("register", "--persistent", "orders", usedAddress(t))
	template := blockOfPage(t, "render.md", "upstream")
	wide := "\xff\xfe"
	for _, b := range []byte(strings.ReplaceAll(template, "\n", "\r\n")) {
		wide += string([]byte{b, 0})
	}
	for encoding, text := range map[string]string{"UTF-8 with a mark": "\ufeff" + template, "UTF-16": wide, "GBK": "# \xb6\xa9\xb5\xa5\n" + template} {
		m.write("orders.tmpl", text)
		m.write("conf.d/orders.conf", "")
		render := m.start(s.admin, "rollcall render --once orders.tmpl conf.d/orders.conf --check 'nginx -t'")
		eventually(t, "the command exits", render.ended)
		if !render.cmd.ProcessState.Success() || !strings.Contains(m.read("conf.d/orders.conf"), ":8080 weight=100;") {
			t.Errorf("%s: got %q", encoding, m.read("conf.d/orders.conf"))
		}
	}
}

// testPathsInMetadata makes each proxy answer with the value that it has got.
func testPathsInMetadata(t *testing.T, binary string) {
	s, m := newServer(t, binary), newMachine(t, binary)
	nginx, haproxy := servertest.OwnHost()+":8000", servertest.OwnHost()+":8000"
	s.rollcall("register", "--persistent", "web", usedAddress(t), "--metadata", "path=/api/web", "--metadata", "odd=/a;return 500;#")
	const each = `{{range instances "web"}}`
	m.write("nginx.tmpl", "server { listen "+nginx+"; "+each+`location {{.Meta "path" "/"}} { return 200 {{.Meta "odd" "/default"}}; }{{end}} }`)
	m.write("haproxy.tmpl", haproxyDefaults+"frontend f\n bind "+haproxy+"\n"+each+
		` http-request return status 200 content-type text/plain string {{.Meta "odd" "/default"}} if { path_beg {{.Meta "path" "/"}} }{{end}}`+"\n")
	for _, command := range []string{"nginx.tmpl conf.d/web.conf --check 'nginx -t'", "haproxy.tmpl haproxy.cfg --check 'haproxy -c -f {}'"} {
		m.start(s.admin, "rollcall render "+command).await(`(?s)metadata "odd": the value is not one word.*updated|updated.*metadata "odd"`)
	}
	m.startNginx()
	m.start(nil, "haproxy -W -db -f haproxy.cfg -p haproxy.pid")
	for _, proxy := range []string{nginx, haproxy} {
		awaitAnswer(t, "http://"+proxy+"/api/web", "/default")
		if got := fetch("http://" + proxy + "/other"); got == "/default" {
			t.Errorf("%s has a route for everything", proxy)
		}
	}
}

// relay forwards the HTTP port and the gRPC port of a new address to target, and delays each direction.
func relay(t *testing.T, target string, delay time.Duration) (address string) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	forward := func(to, from net.Conn) {
		chunks := make(chan chunk, 1024)
		running.Go(func() {
			defer to.Close()
			for c := range chunks {
				<-time.After(time.Until(c.due))
				_, _ = to.Write(c.data) // the other direction notices a failure
			}
		})
		defer close(chunks)
		for buffer := make([]byte, 32<<10); ; {
			n, err := from.Read(buffer)
			chunks <- chunk{slices.Clone(buffer[:n]), time.Now().Add(delay)}
			if err != nil {
				return
			}
		}
	}
	host := servertest.OwnHost()
	for _, port := range []string{":8848", ":9848"} {
		l, err := net.Listen("tcp", host+port)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		running.Go(func() {
			for client, err := l.Accept(); err == nil; client, err = l.Accept() {
				server, err := net.Dial("tcp", target)
				if err != nil {
					_ = client.Close()
					continue
				}
				running.Go(func() { forward(server, client) })
				running.Go(func() { forward(client, server) })
			}
		})
	}
	return host + ":8848"
}

func testRenewals(t *testing.T, binary string, delay time.Duration) {
	s, m := newServer(t, binary), newMachine(t, binary)
	address := servertest.OwnHost() + ":8443"
	renew := func(serial int, flags ...string) {
		certificate, key := newCertificate(t, serial)
		m.write("tls/DEFAULT_GROUP/shop.crt", certificate)
		m.write("tls/DEFAULT_GROUP/shop.key", key)
		m.write("shop.next", certificate+key)
		s.rollcall(append([]string{"config", "apply", "--source", "tls", m.path("tls")}, flags...)...)
	}
	renew(1)
	m.write("shop.pem", m.read("shop.next"))
	m.write("conf.d/shop.conf", "server { listen "+address+" ssl; ssl_certificate shop.pem; ssl_certificate_key shop.pem; }")
	m.write("pem.tmpl", `{{config "shop.crt"}}{{config "shop.key"}}`)
	m.startNginx()
	env := s.admin
	if delay > 0 {
		env = append(slices.Clip(env), "ROLLCALL_SERVER="+relay(t, s.address, delay))
	}
	render := m.start(env, "rollcall render pem.tmpl shop.pem --check 'nginx -t' --reload 'nginx -s reload' --pid-file nginx.pid")
	s.await("Up to date: 1 of 1", "config", "status", "shop.crt")
	s.await("Up to date: 1 of 1", "config", "status", "shop.key")
	renewals := sized(3, 100)
	for serial := 2; serial < 2+renewals; serial++ {
		renew(serial, "--wait", "--observe", "0s")
		if got := serialAt(address); got != serial {
			t.Fatalf("after the wait, nginx has certificate %d, want %d", got, serial)
		}
	}
	// A mixed pair would fail the check, or be one more change.
	if log := render.output(); strings.Count(log, "test is successful") != renewals || strings.Contains(log, "failed") {
		t.Errorf("want %d checks that pass", renewals)
	}
}
