package cli

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// proxy is a running `rollcall render`. Its check waits while the folder has the file "slow", refuses the word "bad", and
// quotes a secret. Its reload hangs or fails while the folder has the file "hangs" or "broken". Otherwise it copies the file to
// "loaded", which stands for the program's memory.
type proxy struct {
	*lasting
	dir  string
	stop func() result
}

const (
	proxyCheck = `while test -e "$DIR/slow"; do echo "still checking"; sleep 0.1; done
		if grep -q bad "$DIR/proxy.conf"; then echo "hunter2 is wrong"; exit 1; fi`
	proxyReload = `while test -e "$DIR/hangs"; do sleep 0.1; done
		test ! -e "$DIR/broken" && cp "$DIR/proxy.conf" "$DIR/loaded" && echo >> "$DIR/reloads"`
	ordersList = `{{range instances "orders"}}{{.Port}} {{end}}`
)

// startProxy starts a proxy at 127.22.0.n. Its folder is the same for each n.
func (w *workplace) startProxy(n byte, template string, flags ...string) *proxy {
	w.t.Helper()
	return w.startProxyVia(n, "", template, flags...)
}

// startProxyVia names the file through a link to its folder, unless link is empty.
func (w *workplace) startProxyVia(n byte, link, template string, flags ...string) *proxy {
	w.t.Helper()
	w.write(fmt.Sprint(n, "/proxy.tmpl"), template)
	dir := filepath.Join(w.dir, fmt.Sprint(n))
	if link != "" {
		if err := os.Symlink(".", filepath.Join(dir, link)); err != nil {
			w.t.Fatal(err)
		}
	}
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 22, 0, n)}}
	args := []string{"render", filepath.Join(dir, "proxy.tmpl"), filepath.Join(dir, link, "proxy.conf"), "--check", proxyCheck, "--reload", proxyReload}
	p := &proxy{dir: dir, lasting: startProcess(w.t, Process{Args: append(args, flags...), Environ: w.with("DIR=" + dir).environ, Dial: dialer.DialContext})}
	p.stop = sync.OnceValue(p.interrupt)
	w.t.Cleanup(func() {
		if got := p.stop(); w.t.Failed() {
			w.t.Logf("proxy %d: %+v", n, got)
		}
	})
	return p
}

func (p *proxy) path() string { return filepath.Join(p.dir, "proxy.conf") }

func (p *proxy) read(name string) string {
	content, _ := os.ReadFile(filepath.Join(p.dir, name)) // a missing file counts as empty
	return string(content)
}

// awaitLoaded waits until the program and its file have a content.
func (p *proxy) awaitLoaded(want string) {
	p.t.Helper()
	waittest.Until(p.t, fmt.Sprintf("the proxy has loaded %q", want), func() bool { return p.read("loaded") == want && p.read("proxy.conf") == want })
}

// await repeats a command until it prints all texts.
func (w *workplace) await(line string, texts ...string) (output string) {
	w.t.Helper()
	isShown := waittest.Becomes(func() bool {
		got := run(w.t, Process{Environ: w.environ}, w.words(line)...)
		output = got.stdout + got.stderr
		for _, text := range texts {
			if !strings.Contains(output, text) {
				return false
			}
		}
		return true
	})
	if !isShown {
		w.t.Fatalf("%s: got\n%swant %q", line, output, texts)
	}
	return output
}

// newRenderPlace returns a workplace with instances of orders at some ports, and a configuration o.txt.
func newRenderPlace(t *testing.T, ports ...int) *workplace {
	t.Helper()
	t.Parallel()
	w := newWorkplace(t)
	w.seedRender(ports...)
	return w
}

func (w *workplace) seedRender(ports ...int) {
	w.t.Helper()
	w.run(stopExpiry().args, exitOK)
	w.pipe("v1", "config publish o.txt", exitOK)
	for _, port := range ports {
		w.run(fmt.Sprint("register orders 127.0.0.1:", port), exitOK)
	}
}

func skipSlowRender(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("it waits for the pauses between reloads")
	}
}

func TestRenderOnce(t *testing.T) {
	w := newRenderPlace(t, 81)
	w.pipe(`{{count "orders"}}`, "config publish G/raw.txt", exitOK)
	for _, ip := range []string{"127.0.0.1:1%3Bip_hash%3B%23", "a.example.com"} {
		status, body := postText(t, w.server.URL()+"/nacos/v1/ns/instance?namespaceId=prod&serviceName=orders&port=80&ip="+ip)
		if status != http.StatusOK {
			t.Fatal(status, body)
		}
	}
	for template, want := range map[string]string{
		`{{instances "orders"}} {{hosts "DEFAULT_GROUP@@orders"}} {{count "orders"}}`: "[127.0.0.1:81] [127.0.0.1:81 a.example.com:80] 1",
		`{{if count "none"}}{{instances "none"}}{{else}}down{{end}}`:                  "down",
		`{{range instances "orders"}}{{.Meta "none" 5}}{{end}}`:                       "5",
		`{{config "prod/G/raw.txt"}}`:                                                 `{{count "orders"}}`,
	} {
		w.write("t", template)
		w.run("render --once @t @out", exitOK, "updated")
		if got, _ := os.ReadFile(filepath.Join(w.dir, "out")); string(got) != want {
			t.Errorf("%s: got %q, want %q", template, got, want)
		}
	}
	w.run("register named a.example.com:80", exitOK)
	w.write("t", `{{count "named"}}`)
	w.run("render --once @t @out", exitOK, "warning: count of service named", "a.example.com:80")
	w.pipe("p: hunter2", "config publish sealed.yaml", exitOK)
	w.run("config seal sealed.yaml p", exitOK)
	w.run("render --once --config sealed.yaml @out", exitOK)
	if got := string(readFile(t, filepath.Join(w.dir, "out"))); got != "p: hunter2" {
		t.Errorf("a sealed configuration is rendered as %q", got)
	}
	w.run("render --once --config o.txt @out", exitOK)
	for _, tt := range []struct {
		template string
		code     int
		text     string
	}{
		{"a\n{{if}}", exitUsage, "t:2:"},
		{"a\n\n" + `{{range instances "orders"}}{{.Metadata}}{{end}}`, exitFailed, "t:3:"},
		{"\n" + `{{config "none"}}`, exitFailed, "t:2:"},
		{`{{range instances "none"}}{{else}}down{{end}}`, exitFailed, `write {{if count "none"}}`},
		{`{{instances "orders" "v=3"}}`, exitFailed, `write {{if count "orders" "v=3"}}`},
		{`{{instances "G/orders"}}`, exitFailed, `write "G@@orders"`},
		{`{{instances "orders" "version"}}`, exitFailed, "is not a filter"},
		{`{{count "orders" "@namspace=x"}}`, exitFailed, "is an unknown filter"},
		{`{{services "none*"}}`, exitFailed, "no service has a matching instance"},
		{`{{services "*@@orders"}}`, exitFailed, "the group cannot have a *"},
		{`{{hosts "none"}}`, exitFailed, "service none has no available instance\n"},
	} {
		w.write("t", tt.template)
		w.run("render --once @t @out", tt.code, tt.text)
	}
	w.run("render --once --config none @out", exitFailed, "configuration none: it does not exist")
	w.run("render --once --config G/raw.txt @out --check false", exitFailed, "the check failed")
	w.run("render --once --config o.txt @other --reload false", exitFailed, "the reload failed")
	w.run("render --once @t @t", exitUsage, "its own template")
	w.run("render --once @out", exitUsage, "either TEMPLATE FILE")
	w.run("render --once --config o.txt @none/out", exitFailed, "cannot write to the folder")
	w.server.Stop(t)
	w.run("render --once --config G/raw.txt @out", exitFailed)
	if got, _ := os.ReadFile(filepath.Join(w.dir, "out")); string(got) != "v1" {
		t.Errorf("after the failures, the file has %q, want v1", got)
	}
}

func postText(t *testing.T, url string) (status int, body string) {
	t.Helper()
	answer, err := http.PostForm(url, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return answer.StatusCode, string(text)
}

func TestRenderOutlastsItsServer(t *testing.T) {
	skipSlowRender(t)
	t.Parallel()
	data := servertest.WithDataDir(t.TempDir())
	w := newWorkplace(t, servertest.WithOwnHost(), data)
	w.run("namespaces add --name live prod", exitOK)
	w.seedRender(81)
	address := w.server.Addr()
	restart := func() { w.server = servertest.New(t, data, func(c *server.Config) { c.Listen = []string{address} }) }
	w.server.Stop(t)
	p := w.startProxy(1, `{{config "o.txt"}} `+ordersList, "-n", "live")
	p.waitFor("warning: server")
	restart()
	p.awaitLoaded("v1 81 ")
	w.run("render --once --config o.txt @1/proxy.conf", exitFailed, "another `rollcall render`")
	w.server.Stop(t)
	p.waitFor("the lists stay as they are")
	p.awaitLoaded("v1 81 ")
	restart()
	w.run("register orders 127.0.0.1:82", exitOK)
	w.pipe("v2", "config publish o.txt", exitOK)
	p.awaitLoaded("v2 81 82 ")
	if got := p.stop(); got.code != exitOK {
		t.Errorf("after an interrupt: %+v", got)
	}
}

func TestRenderResumesWithItsPermission(t *testing.T) {
	skipSlowRender(t)
	t.Parallel()
	w := newWorkplace(t, withLogin)
	app := w.with("ROLLCALL_USER=app", "ROLLCALL_PASSWORD_FILE="+passwordFile(t, "a long password"))
	w = w.with("ROLLCALL_USER=nacos", "ROLLCALL_PASSWORD_FILE="+passwordFile(t, testPassword))
	w.seedRender(81)
	w.pipe("a long password", "users add app --new-password-file -", exitOK)
	w.run("roles add apps app", exitOK)
	w.run("permissions add apps r prod:*:*", exitOK)
	p := app.startProxy(1, `{{config "o.txt"}} `+ordersList)
	p.awaitLoaded("v1 81 ")
	w.await("config status o.txt", "Up to date: 1 of 1")
	w.run("permissions delete apps r prod:*:*", exitOK)
	w.pipe("v2", "config publish o.txt --wait-timeout 2s", exitFailed, "denied access")
	p.awaitLoaded("v1 81 ")
	w.run("permissions add apps r prod:*:*", exitOK)
	w.run("register orders 127.0.0.1:82", exitOK)
	p.awaitLoaded("v2 81 82 ")
}

func TestRenderRefusesAVersion(t *testing.T) {
	skipSlowRender(t)
	w := newRenderPlace(t, 81)
	p := w.startProxy(1, `{{config "o.txt"}} `+ordersList)
	w.await("config status o.txt", "Up to date: 1 of 1")
	w.pipe("bad", "config publish o.txt --wait", exitFailed, "1 of 1 client refused version 2")
	w.run("config status o.txt --wide", exitOK, "Up to date: 0 of 1", "render:"+p.path(), "refused version 2; the client's log says why")
	w.run("register orders 127.0.0.1:82", exitOK)
	p.awaitLoaded("v1 81 82 ")
	w.run("drain --wait 1ms orders 127.0.0.1:81", exitOK)
	p.awaitLoaded("v1 82 ")
	p.waitFor("hunter2")
	problems := w.await("problems", "The file "+p.path()+" at 127.22.0.1 is out of date", "refused version 2")
	if strings.Contains(problems, "hunter2") || strings.Contains(problems, "again and again") {
		t.Errorf("the problems have more than the refusal:\n%s", problems)
	}
	w.pipe("v3", "config publish o.txt --wait --observe 0s", exitOK, "1 of 1 listener")
	if got := p.read("loaded"); got != "v3 82 " {
		t.Errorf("the wait has ended before the reload: %q", got)
	}
	w.await("problems --json", `"total": 0`)

	w.run("config delete o.txt --wait-timeout 5s", exitFailed, "refused")
	w.run("undrain orders 127.0.0.1:81", exitOK)
	p.awaitLoaded("v3 81 82 ")
}

func TestRenderEndsARefusalWhenARepeatSucceeds(t *testing.T) {
	skipSlowRender(t)
	w := newRenderPlace(t)
	for n := range byte(4) {
		w.startProxy(n+1, `{{config "o.txt"}}`)
	}
	w.await("config status o.txt", "Up to date: 4 of 4")
	w.write("4/broken", "")
	w.pipe("v2", "config publish o.txt --wait-timeout 8s", exitFailed, "refused")
	w.await("config status o.txt", "Up to date: 3 of 4", "1 of 4 clients refused version 2")
	w.remove("4/broken")
	if got := w.await("config status o.txt", "Up to date: 4 of 4"); strings.Contains(got, "refused") || strings.Contains(got, "stopped") {
		t.Errorf("the verdict stays:\n%s", got)
	}
}

func TestRenderStopsARollout(t *testing.T) {
	skipSlowRender(t)
	t.Parallel()
	for name, content := range map[string]string{"check": "bad", "reload": "v2"} {
		t.Run(name, func(t *testing.T) {
			w := newRenderPlace(t)
			var proxies []*proxy
			for n := range byte(4) {
				proxies = append(proxies, w.startProxy(n+1, `{{config "o.txt"}}`))
			}
			w.await("config status o.txt", "Up to date: 4 of 4")
			for n := 1; n <= 4 && name == "reload"; n++ {
				w.write(fmt.Sprint(n, "/broken"), "")
			}
			w.pipe(content, "config rollout o.txt - --hold 2s --json", exitFailed, `"aborted"`, "refused")
			for _, p := range proxies {
				p.awaitLoaded("v1")
			}
			w.await("config status o.txt", "Up to date: 4 of 4")
			if name == "check" {
				w.pipe("v3", "config rollout o.txt - --hold 2s --json", exitOK, `"promoted"`)
			}
		})
	}
}

func TestOneRefusingCanaryHoldsUpARollout(t *testing.T) {
	skipSlowRender(t)
	w := newRenderPlace(t)
	var proxies []*proxy
	var addresses []string
	for n := range byte(4) {
		// The proxies of a fleet have one path, and so are one application. The server learns only the end of a long path.
		proxies = append(proxies, w.startProxyVia(n+1, strings.Repeat("x", 240), `{{config "o.txt"}}`))
		addresses = append(addresses, fmt.Sprint("127.22.0.", n+1))
	}
	w.await("config status o.txt", "Up to date: 4 of 4")
	key := catalog.Key{Namespace: "prod", Group: "DEFAULT_GROUP", DataID: "o.txt"}
	step := catalog.Rule{Percent: 75}.ShareOf(key, addresses)
	canary := slices.IndexFunc(addresses, func(address string) bool { return step.Selects(key, address) })
	spared := slices.IndexFunc(addresses, func(address string) bool { return !step.Selects(key, address) })
	broken := fmt.Sprint(canary+1, "/broken")
	w.write(broken, "")
	const rollout = "config rollout o.txt - --steps 75 --hold 2s --json"
	w.pipe("v2", rollout+" --wait-timeout 10s", exitFailed, `"unfinished"`, "1 of 3 listeners refused the content")
	proxies[spared].awaitLoaded("v1")

	w.remove(broken)
	w.await("config status o.txt", "Selected listeners that have version 2: 3.")
	w.pipe("v2", rollout, exitOK, `"promoted"`)
	for _, p := range proxies {
		p.awaitLoaded("v2")
	}
}

func TestWaitOutlastsASlowCheck(t *testing.T) {
	skipSlowRender(t)
	t.Parallel()
	for _, tt := range []struct {
		content, text, loaded string
		code                  int
	}{
		{"v2", "1 of 1 listener", "v2", exitOK},
		{"bad", "1 of 1 client refused version 2", "v1", exitFailed},
	} {
		t.Run(tt.content, func(t *testing.T) {
			w := newRenderPlace(t)
			p := w.startProxy(1, `{{config "o.txt"}}`)
			w.await("config status o.txt", "Up to date: 1 of 1")
			w.write("1/slow", "")
			args := w.words("config publish o.txt --wait --observe 0s")
			publish := startProcess(t, Process{Args: args, Environ: w.environ, Stdin: strings.NewReader(tt.content)})
			p.waitFor("still checking")
			publish.waitFor("waiting: 0 of 1")
			w.run("config status o.txt", exitOK, "Up to date: 0 of 1")
			w.remove("1/slow")
			if code, output := <-publish.code, publish.stdout.String()+publish.stderr.String(); code != tt.code || !strings.Contains(output, tt.text) {
				t.Errorf("got code %d and\n%swant code %d and %q", code, output, tt.code, tt.text)
			}
			if got := p.read("loaded"); got != tt.loaded {
				t.Errorf("after the wait, the proxy has %q, want %q", got, tt.loaded)
			}
		})
	}
}

func TestRenderKeepsTheLastList(t *testing.T) {
	skipSlowRender(t)
	w := newRenderPlace(t, 81)
	p := w.startProxy(1, `{{range instances "stock"}}{{.Port}} {{end}}`+ordersList)
	p.waitFor("service stock has no available instance")
	w.await("why orders", "render:"+p.path(), "the client refused the list") // although the template fails before it names orders
	w.run("register stock 127.0.0.1:91", exitOK)
	p.awaitLoaded("91 81 ")
	w.run("deregister stock 127.0.0.1:91", exitOK)
	w.run("register orders 127.0.0.1:82", exitOK)
	p.awaitLoaded("91 81 82 ")
	p.waitFor("the last list stays")
	w.run("drain --for 1m orders 127.0.0.1:81", exitOK, "all subscriptions (1) have acknowledged")
}

func TestRenderMergesChanges(t *testing.T) {
	skipSlowRender(t)
	w := newRenderPlace(t, 81)
	p := w.startProxy(1, `{{count "orders"}}`)
	p.awaitLoaded("1")
	began := time.Now()
	for port := range 200 {
		postText(t, fmt.Sprint(w.server.URL(), "/nacos/v1/ns/instance?namespaceId=prod&serviceName=orders&ip=127.0.0.2&port=", port+1))
	}
	p.awaitLoaded("201")
	if got, most := len(p.read("reloads")), 2+int(time.Since(began)/(2*time.Second)); got > most {
		t.Errorf("got %d reloads, want at most %d", got, most)
	}
}

func TestDrainWaitsForRender(t *testing.T) {
	skipSlowRender(t)
	t.Parallel()
	members := servertest.NewCluster(t, 3)
	at := func(n int) *workplace {
		environ := []string{"ROLLCALL_SERVER=" + members[n].URL(), "ROLLCALL_NAMESPACE=prod", "PATH=" + os.Getenv("PATH")}
		return &workplace{t: t, server: members[n], dir: t.TempDir(), environ: environ}
	}
	w, other := at(0), at(1)
	w.seedRender(81, 82, 83)
	p := other.startProxy(1, ordersList)
	p.awaitLoaded("81 82 83 ")
	const drain = "/rollcall/v1/address/drain?namespace=prod&address=127.0.0.1:"
	if status, body := postText(t, w.server.URL()+drain+"81&wait=push"); status != http.StatusOK || p.read("loaded") != "82 83 " {
		t.Errorf("got %d %s, while the proxy has %q", status, body, p.read("loaded"))
	}

	other.write("1/broken", "")
	const refusal = "`rollcall render` has refused the new list for "
	w.run("drain 127.0.0.1:82", exitFailed, refusal, "proxy.conf", "127.22.0.1", "the drain stays active", "--accept 'stale-proxy ")
	w.run("why orders", exitOK, "1 refused the list", "proxy.conf, the client refused the list")
	w.run("drain orders 127.0.0.1:82", exitFailed, refusal)
	w.run("drain --wait 1ms orders 127.0.0.1:82", exitFailed, refusal)
	w.run("drain --wait 1ms --keep 127.0.0.1:82", exitFailed, refusal)
	w.run("drain --wait 1ms --yes orders 127.0.0.1:82", exitOK, "warning: "+refusal)
	for query, want := range map[string]int{
		"82&wait=push": http.StatusConflict, "82&wait=1ms": http.StatusConflict, "82&wait=push&confirm=true": http.StatusOK,
		"81&wait=1ms": http.StatusOK, // the proxy has dropped it before
	} {
		if status, body := postText(t, w.server.URL()+drain+query); status != want {
			t.Errorf("%s: got %d %s, want %d", query, status, body, want)
		}
	}
	w.await("problems", "The file "+p.path()+" at 127.22.0.1 is out of date", "refused the list of orders")

	// A new run does not know what its program has loaded.
	p.stop()
	w.run("drain --wait 1ms orders 127.0.0.1:82", exitOK)
	p = other.startProxy(1, ordersList)
	w.await("drain --wait 1ms orders 127.0.0.1:82", refusal)

	other.remove("1/broken")
	p.awaitLoaded("83 ")
	w.await("why orders", "acknowledged")
	w.await("drain --wait 1ms orders 127.0.0.1:82", "drained 127.0.0.1:82")
	w.await("problems --json", `"total": 0`)
}

func TestRefusalStopsARestart(t *testing.T) {
	skipSlowRender(t)
	w := newRenderPlace(t, 81, 82)
	w.startProxy(1, ordersList).awaitLoaded("81 82 ")
	w.write("1/broken", "")
	w.run("drain --wait 0s 127.0.0.1:81", exitOK)
	w.await("why orders", "the client refused the list")
	w.run("drain --wait 1ms 127.0.0.1:81 -- false", exitFailed, "has refused the new list", "your command was not run")
	w.run("drain --wait 1ms --yes 127.0.0.1:81 -- false", exitFailed, "your command failed")
}

func TestHangingReloadFailsADrain(t *testing.T) {
	skipSlowRender(t)
	w := newRenderPlace(t, 81, 82)
	p := w.startProxy(1, ordersList)
	p.awaitLoaded("81 82 ")
	w.write("1/hangs", "")
	w.run("drain --wait 1ms 127.0.0.1:81", exitFailed, "has not confirmed the new list", "slow or failing", p.path(), "--accept 'stale-proxy ")
	w.await("drain --wait 1ms 127.0.0.1:81", "has refused the new list")
	w.remove("1/hangs")
	w.await("why orders", "acknowledged")
}

func TestOtherSubscribersCannotFailADrain(t *testing.T) {
	w := newRenderPlace(t, 81, 82)
	c, err := rollcall.New(rollcall.WithServers(w.server.Addr()), rollcall.WithNamespace("prod"), rollcall.WithTimeout(patience),
		rollcall.WithProtocol(rollcall.GRPC), rollcall.WithGRPCPort(w.grpcPort()),
		rollcall.WithConfirm(func(context.Context, rollcall.Service) error { panic("no routes") }))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Watch(t.Context(), rollcall.Service{Name: "orders"}); err != nil {
		t.Fatal(err)
	}
	w.run("drain --wait 0s orders 127.0.0.1:81", exitOK)
	w.await("why orders", "the client refused the list")
	w.run("drain --wait 1ms orders 127.0.0.1:81", exitOK)
}

func TestRenderOverHTTP(t *testing.T) {
	skipSlowRender(t)
	w := newRenderPlace(t, 81)
	p := w.startProxy(1, `{{config "o.txt"}} `+ordersList, "--via", "http")
	p.awaitLoaded("v1 81 ")
	w.await("config status o.txt", "Up to date: 1 of 1")
	w.pipe("bad", "config publish o.txt --wait-timeout 3s", exitFailed)
	w.await("problems", "The file "+p.path()+" at 127.22.0.1 is out of date", "refused version 2")
	w.pipe("v3", "config publish o.txt", exitOK)
	w.run("register orders 127.0.0.1:82", exitOK)
	p.awaitLoaded("v3 81 82 ")
}

func TestRenderDoesNotFallBackToHTTP(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, servertest.WithOwnHost(), func(c *server.Config) { c.GRPCListen = "off" })
	w.pipe("v1", "config publish o.txt", exitOK)
	got := run(t, Process{Environ: w.environ}, w.words("render --config o.txt @out")...)
	if got.code != exitFailed || !strings.Contains(got.stderr, "--via http") {
		t.Errorf("got %+v, want a refusal that names --via http", got)
	}
	if got := run(t, Process{Environ: w.environ}, w.words("render --once --config o.txt @out")...); got.code != exitOK {
		t.Errorf("with --once: %+v", got)
	}
	w.startProxy(1, `{{config "o.txt"}}`, "--via", "http").awaitLoaded("v1")
}

// closingConn calls closed when it is closed.
type closingConn struct {
	net.Conn
	closed func()
}

func (c closingConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

func TestRenderStaysWithGRPCAfterItsSecondAttempt(t *testing.T) {
	skipSlowRender(t)
	w := newRenderPlace(t)
	// gRPC admits one connection when the first attempt has ended, and then none until it is mended. That attempt
	// closes two HTTP connections: of a probe, and of its fallback.
	var wasRefused, isMended atomic.Bool
	var closed, later atomic.Int32
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		host, isGRPC := strings.CutSuffix(address, ":1")
		if isGRPC && !isMended.Load() && (closed.Load() < 2 || later.Add(1) > 1) {
			wasRefused.Store(true)
			return nil, syscall.ECONNREFUSED
		}
		if isGRPC {
			address = fmt.Sprint(host, ":", w.grpcPort())
		}
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil || !wasRefused.Load() {
			return conn, err
		}
		return closingConn{conn, sync.OnceFunc(func() { closed.Add(1) })}, nil
	}
	p := startProcess(t, Process{Args: w.words("render --config o.txt @out"), Environ: w.environ, GRPCPort: 1, Dial: dial})
	defer p.interrupt()
	isWritten := func() bool { return strings.Contains(p.stderr.String(), "updated") }
	waittest.Until(t, "the command has tried gRPC several times", func() bool { return later.Load() > 5 || isWritten() })
	if isWritten() {
		t.Fatal("the file was written over HTTP")
	}
	isMended.Store(true)
	p.waitFor("updated")
}
