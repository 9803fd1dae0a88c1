//go:build integration && linux

package examples

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// gatewayTemplate is the gateway of the manual for each of two namespaces, at a port of its own.
func gatewayTemplate(t *testing.T, host string) (text string) {
	for namespace, port := range map[string]string{"shop": "8001", "pay": "8002"} {
		text += strings.NewReplacer(`"gateway=public"`, `"gateway=public" "@namespace=`+namespace+`"`, "svc-", namespace+"-", "listen 80", "listen "+host+":"+port).
			Replace(blockOfPage(t, "render.md", "{{- range services"))
	}
	return text
}

// provider is an instance that answers with the name of its service.
type provider struct {
	address string
	stop    func()
}

// gateway is nginx in front of many services, on the cluster of docs/cluster.md.
type gateway struct {
	*machine
	cluster *production
	host    string
	clients [2]*rollcall.Client // each registers one instance of each service
}

func serviceNumber(n int) rollcall.Service {
	return rollcall.Service{Namespace: []string{"shop", "pay"}[n%2], Name: fmt.Sprint("s", n/2)}
}

func (g *gateway) url(n int) string { return fmt.Sprintf("http://%s:%d/s%d/", g.host, 8001+n%2, n/2) }

func (g *gateway) serves(n int) bool { return fetch(g.url(n)) == fmt.Sprint(n) }

func (g *gateway) startProvider(n, side int) (provider, error) {
	l, err := net.Listen("tcp", g.host+":0")
	if err != nil {
		return provider{}, err
	}
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, n) })}
	go func() { _ = s.Serve(l) }()
	g.t.Cleanup(func() { _ = s.Close() })
	in := rollcall.NewInstance(g.host, uint16(l.Addr().(*net.TCPAddr).Port))
	in.Metadata = map[string]string{"gateway": "public"}
	registration, err := g.clients[side].Register(g.t.Context(), serviceNumber(n), in)
	return provider{l.Addr().String(), func() { _, _ = s.Close(), registration.Deregister(g.t.Context()) }}, err
}

func (g *gateway) startService(n int) (providers [2]provider) {
	for side := range providers {
		var err error
		if providers[side], err = g.startProvider(n, side); err != nil {
			g.t.Fatal(err)
		}
	}
	return providers
}

// callConstantly calls the first n services in turn until stop is called, and fails the test for a request that fails.
func (g *gateway) callConstantly(n int) (stop func()) {
	ctx, cancel := context.WithCancel(g.t.Context())
	var calling sync.WaitGroup
	calling.Go(func() {
		calls := 0
		for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-tick {
			if got := fetch(g.url(calls % n)); got != fmt.Sprint(calls%n) {
				g.t.Errorf("request %d, for %s, got %q", calls, g.url(calls%n), got)
				return
			}
			calls++
		}
		g.t.Logf("%d requests", calls)
	})
	return func() { cancel(); calling.Wait() }
}

func newGateway(t *testing.T, binary string) *gateway {
	tooltest.Path(t, "openssl")
	tooltest.Path(t, "age-keygen")
	p := newProduction(t, binary)
	p.start()
	p.check()
	p.paste(`rollcall tokens add proxy --allow 'r shop:*:*' --allow 'r pay:*:*' > proxy-token
		rollcall tokens add teams --allow 'rw shop:*:*' --allow 'rw pay:*:*' > teams-token`)
	g := &gateway{machine: newMachine(t, binary), cluster: p, host: servertest.OwnHost()}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(p.paste("cat secrets/cert.pem")))
	credentials := rollcall.Credentials{Token: p.paste("cat teams-token")}
	for side := range g.clients {
		c, err := rollcall.New(rollcall.WithServers(p.hosts[0]+":8848", p.hosts[1]+":8848", p.hosts[2]+":8848"), rollcall.WithTLS(&tls.Config{RootCAs: roots}),
			rollcall.WithCredentials(func(context.Context) (rollcall.Credentials, error) { return credentials, nil }))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		g.clients[side] = c
	}
	g.write("orders.tmpl", gatewayTemplate(t, g.host))
	g.startNginx()
	return g
}

// follow starts the command, and waits until it has subscribed.
func (g *gateway) follow() *program {
	p := g.cluster
	render := g.followOrders([]string{
		"ROLLCALL_SERVER=https://" + strings.Join(p.hosts, ":8848,https://") + ":8848", "ROLLCALL_CA_FILE=" + filepath.Join(p.home, "secrets", "cert.pem"),
		"ROLLCALL_TOKEN_FILE=" + filepath.Join(p.home, "proxy-token"), "HOME=" + g.dir,
	})
	p.await("rollcall why -n pay s0 | grep render:", "render:")
	return render
}

// deploy replaces the first provider of a service.
func (g *gateway) deploy(n int, old provider) {
	s := serviceNumber(n)
	// A short time limit cuts the wait for other callers' caches to 10 s.
	out, err := g.cluster.try(fmt.Sprintf("rollcall drain --for 110s -n %s %s %s 2>&1", s.Namespace, s.Name, old.address))
	if err != nil || strings.Contains(out, "rollcall render") {
		g.t.Error(err, out)
		return
	}
	old.stop()
	if _, err := g.startProvider(n, 0); err != nil {
		g.t.Error(err)
	}
}

func testGateway(t *testing.T, binary string) {
	services, deployments := sized(10, 300), sized(4, 50)
	g := newGateway(t, binary)
	var providers [][2]provider
	for n := range services + 1 {
		providers = append(providers, g.startService(n))
	}
	render := g.follow()
	for n := range services + 1 {
		eventually(t, g.url(n)+" has a route", func() bool { return g.serves(n) })
	}
	retired, added := services, services+1
	for _, p := range providers[retired] {
		p.stop()
	}
	g.startService(added)
	eventually(t, "a new service gets a route", func() bool { return g.serves(added) })

	stopCalls := g.callConstantly(services)
	defer stopCalls()
	for first := 0; first < deployments; first += 5 {
		var deploying sync.WaitGroup
		for n := first; n < min(first+5, deployments); n++ {
			deploying.Go(func() { g.deploy(n, providers[n][0]) })
		}
		deploying.Wait()
	}
	const file, lists = "conf.d/orders.conf", "conf.d/.orders.conf.rollcall-lists"
	eventually(t, "the file has all providers", func() bool { return strings.Count(g.read(file), "weight=") >= 2*services+3 })
	eventually(t, "the command is idle", func() bool { return strings.Count(g.read(lists), `"port"`) == strings.Count(g.read(file), "weight=") })
	before := g.read(file)

	// A killed command is named at once and is a problem soon. Its restart changes nothing, although a service has no instance.
	_ = render.cmd.Process.Kill()
	g.cluster.await("rollcall drain --dry-run "+providers[0][1].address+" 2>&1", "no `rollcall render` keeps .*orders.conf")
	g.cluster.await("rollcall problems", "orders.conf at .* is no longer kept current")
	render = g.follow()
	g.cluster.await("rollcall problems | grep -c orders.conf || true", "^0$")
	for _, member := range g.cluster.members {
		member.Signal(syscall.SIGTERM)
	}
	g.cluster.stop()
	g.cluster.start()
	for _, c := range g.clients {
		eventually(t, "the providers are back", func() bool { s := c.Status(); return s.State == rollcall.Connected && s.Registered == s.Registrations })
	}
	if _, err := g.startProvider(added+1, 0); err != nil {
		t.Fatal(err)
	}
	eventually(t, "a change arrives after the restarts", func() bool { return g.serves(added + 1) })
	render.await("updated")
	after := strings.Split(g.read(file), "\n")
	isGone := func(line string) bool { return !slices.Contains(after, line) }
	if strings.Count(render.output(), "updated") != 1 || slices.ContainsFunc(strings.Split(before, "\n"), isGone) {
		t.Errorf("a restart has changed the file from\n%s\nto\n%s", before, g.read(file))
	}

	if !*fullSize { // let ten minutes pass
		render.stop()
		g.write(lists, regexp.MustCompile(`"2\d{3}-\d\d-\d\dT`).ReplaceAllString(g.read(lists), `"2001-01-01T`))
		g.follow()
	}
	waittest.Within(t, 11*time.Minute, "a retired service loses its route", func() bool { return strings.Count(g.read(file), "location") == services+2 })
	eventually(t, "nginx has no route for it", func() bool { return strings.HasPrefix(fetch(g.url(retired)), "40") })
	for n := range services {
		if !g.serves(n) {
			t.Errorf("%s has lost its route", g.url(n))
		}
	}
}

// testArbitraryServices registers random names, addresses and metadata. Each line of the file must keep its form, and a good
// service that comes after them must get its route.
func testArbitraryServices(t *testing.T, binary string) {
	s, m := newServer(t, binary), newMachine(t, binary)
	random := rand.New(rand.NewPCG(1, 2))
	pieces := []string{
		"a", "A", "b", "0", ".", "..", "-", "_", "/", "//", ";", "{", "}", " ", "\n", "\r", "\t", "#", "$host", `"`, "'", `\`, ":", "@", "@@", "*", "%", "=", "~",
		"backup", "unix", "localhost", "return 500;", "{{.}}", "服务", "\x00", "\xff", "\u2028", strings.Repeat("x", 60),
	}
	text := func() (text string) {
		some := pieces[:[]int{8, len(pieces)}[random.IntN(2)]] // half of the texts are harmless
		for range 1 + random.IntN(3) {
			text += some[random.IntN(len(some))]
		}
		return text
	}
	token := strings.TrimSpace(s.rollcall("tokens", "add", "teams", "--allow", "rw demo:*:*"))
	register := func(name, ip, port string, metadata map[string]string) bool {
		metadata["gateway"], metadata["preserved.heart.beat.timeout"], metadata["preserved.ip.delete.timeout"] = "public", "3600000", "3600000"
		encoded, _ := json.Marshal(metadata)
		resp, err := http.PostForm("http://"+s.address+"/nacos/v1/ns/instance?accessToken="+token,
			url.Values{"namespaceId": {"demo"}, "serviceName": {name}, "ip": {ip}, "port": {port}, "metadata": {string(encoded)}})
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	}
	proxy, backend := servertest.OwnHost()+":8000", usedAddress(t)
	ip, port, _ := net.SplitHostPort(backend)
	m.write("orders.tmpl", strings.NewReplacer("listen 80", "listen "+proxy, "{{.Weight}};", `{{.Weight}} max_conns={{.Meta "conns" 9}}; # {{.Meta "path" "/"}}`).
		Replace(blockOfPage(t, "render.md", "{{- range services")))
	m.startNginx()
	render := m.followOrders(s.admin)
	form := regexp.MustCompile(`^(|}|server \{|upstream svc-[\w.-]+ \{|    listen [\d.:]+;|    server [\d.:]+ weight=\d+ max_conns=\d+; # [\w./-]+|` +
		`    location /[\w.-]+/ \{ proxy_pass http://svc-[\w.-]+/; })$`)
	accepted := 0
	for round := range sized(3, 20) {
		for range 60 {
			address := []string{ip, ip, ip, text()}[random.IntN(4)]
			if register(text(), address, fmt.Sprint(1+random.IntN(3)), map[string]string{"conns": text(), "path": text(), text(): text()}) {
				accepted++
			}
		}
		name := fmt.Sprint("good", round)
		register(name, ip, port, map[string]string{})
		awaitAnswer(t, "http://"+proxy+"/"+name+"/", backend)
		lines := strings.Split(m.read("conf.d/orders.conf"), "\n")
		if i := slices.IndexFunc(lines, func(line string) bool { return !form.MatchString(line) }); i >= 0 {
			t.Fatalf("the file has the line %q", lines[i])
		}
	}
	routes := strings.Count(m.read("conf.d/orders.conf"), "location")
	t.Logf("%d registrations, %d routes", accepted, routes)
	if log := render.output(); routes < 15 || strings.Contains(log, "failed") || !strings.Contains(log, "not one word") || !strings.Contains(log, "only in case") {
		t.Error("want many routes, warnings of skipped names, and no failure")
	}
}
