package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestRenderPrintsAGateway(t *testing.T) {
	w := newRenderPlace(t, 81)
	w.pipe("db:\n  host: \"it's \\\"a\\\"\"\n", "config publish app.yaml -n test -g G", exitOK)
	for _, args := range []string{
		"shop 127.0.0.1:82 --metadata gateway=public --metadata path=/api/shop --metadata version=1.0.0+b5", "Orders 127.0.0.1:83",
		"a:b 127.0.0.1:84", "named a.example.com:80", "stock 127.0.0.1:85 -n test -g G",
	} {
		w.run("register "+args, exitOK)
	}
	for template, want := range map[string][]string{
		`{{range services "*"}}{{.}}{{instances .}}{{end}}`: {"Orders[127.0.0.1:83]shop[127.0.0.1:82]", `"a:b"`, `only in case are left out: "orders"`, `"named"`},
		`{{range services "n*"}}{{hosts .}}{{end}}`:         {"[a.example.com:80]"},
		`{{range services "*" "gateway=public"}}{{range instances .}}{{.Meta "path" "/"}} {{.Meta "version" "none"}}{{end}}{{end}}`: {
			"/api/shop none", `instance 127.0.0.1:82, metadata "version"`,
		},
		`{{range services "G@@*" "@namespace=test"}}{{.}}{{instances (print "G@@" .) "@namespace=test"}}{{end}}`: {"stock[127.0.0.1:85]"},
		`{{$h := key "test/G/app.yaml" "db.host"}}{{$h}} {{json $h}} {{$h | shell}}`:                             {`it's "a" "it's \"a\"" 'it'\''s "a"'`},
		`{{count "G/stock"}}`: {"0", `write "G@@stock"`},
	} {
		w.write("t", template)
		if got := w.run("render @t -", exitOK, want[1:]...); got.stdout != want[0] {
			t.Errorf("%s: got %q, want %q", template, got.stdout, want[0])
		}
	}
	if got := w.run("render --once --config o.txt /dev/stdout", exitOK); got.stdout != "v1" {
		t.Errorf("got %q, want v1", got.stdout)
	}
	w.run("render --once --config o.txt /dev/stderr", exitFailed, "give - as the file")
	w.run("render --config o.txt - --check true", exitUsage, "need a file")
	w.run("render --config o.txt @out --pid-file @pid", exitUsage, "needs --reload")
	w.write("t", `{{key "test/G/app.yaml" "db.port"}}`)
	w.run("render @t -", exitFailed, "t:1:", "db.port")
}

func TestRenderKeepsItsListsOverARestart(t *testing.T) {
	skipSlowRender(t)
	w := newRenderPlace(t, 81)
	w.run("register billing 127.0.0.1:91 --metadata zone=eu", exitOK)
	w.run("register shop-a 127.0.0.1:71", exitOK)
	const template = `{{range instances "billing"}}{{.Port}}{{.Meta "zone" "-"}} {{end}}{{range services "shop-*"}}{{.}}{{instances .}} {{end}}` + ordersList
	p := w.startProxy(1, template)
	p.awaitLoaded("91eu shop-a[127.0.0.1:71] 81 ")
	w.await("why orders", "acknowledged")
	p.stop()
	for _, line := range []string{
		"deregister billing 127.0.0.1:91", "deregister shop-a 127.0.0.1:71", "register shop-b 127.0.0.1:72", "register orders 127.0.0.1:82",
	} {
		w.run(line, exitOK)
	}
	p = w.startProxy(1, template)
	p.awaitLoaded("91eu shop-a[127.0.0.1:71] shop-b[127.0.0.1:72] 81 82 ")
	// The log and the problems agree, and a service that is about to leave is no problem.
	problems := w.await("problems", "The service billing in namespace prod has no available instance, so the file keeps its last list")
	if log := p.stderr.String(); strings.Contains(problems, "list of shop-a") || strings.Contains(log, "fine again") {
		t.Errorf("got the problems\n%sand the log\n%s", problems, log)
	}
}

func TestFaultyServiceHoldsUpNoOther(t *testing.T) {
	skipSlowRender(t)
	w := newRenderPlace(t, 81)
	p := w.startProxy(1, `{{range services "*"}}{{.}}{{range instances .}} {{.Port}}{{end}};{{end}}`)
	p.awaitLoaded("orders 81;")
	for _, args := range []string{"bad 127.0.0.1:1", "Orders 127.0.0.1:2", "named a.example.com:3", "shop 127.0.0.1:4", "orders 127.0.0.1:82"} {
		w.run("register "+args, exitOK)
	}
	p.awaitLoaded("orders 81 82;shop 4;")
	w.run("drain --wait 1ms orders 127.0.0.1:81", exitOK)
	w.await("problems", "is out of date", "refused the list of bad")
}

func TestRenderTakesAChangeWhole(t *testing.T) {
	skipSlowRender(t)
	w := newRenderPlace(t)
	change := func(n int, flags string) {
		w.write("pair/DEFAULT_GROUP/user", fmt.Sprint("u", n))
		w.write("pair/DEFAULT_GROUP/password", fmt.Sprint("p", n))
		w.run("config apply --source pair @pair "+flags, exitOK)
	}
	change(0, "")
	w.write("t", `{{config "user"}}:{{config "password"}} `)
	seen := filepath.Join(w.dir, "seen")
	defer startProcess(t, Process{Args: append(w.words("render @t @out --check"), "cat {} >> "+seen), Environ: w.environ}).interrupt()
	w.await("config status password", "Up to date: 1 of 1")
	for n := 1; n <= 3; n++ {
		change(n, "--wait --observe 0s")
	}
	if got, _ := os.ReadFile(seen); string(got) != "u0:p0 u1:p1 u2:p2 u3:p3 " {
		t.Errorf("got %q, want each pair once", got)
	}
}

func TestRenderReadsRefusedCredentialsAgain(t *testing.T) {
	skipSlowRender(t)
	t.Parallel()
	for name, template := range map[string]string{"lists": ordersList, "configuration": `{{config "o.txt"}}`} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorkplace(t, withLogin)
			proxy := w.with("ROLLCALL_TOKEN_FILE=" + filepath.Join(w.dir, "token"))
			w = w.with("ROLLCALL_USER=nacos", "ROLLCALL_PASSWORD_FILE="+passwordFile(t, testPassword))
			w.seedRender(81)
			renew := func(name string) {
				w.write("token", run(t, Process{Environ: w.environ}, "tokens", "add", name, "--allow", "r prod:*:*").stdout)
			}
			renew("first")
			w.write("t", template)
			p := startProcess(t, Process{Args: w.words("render @t @out"), Environ: proxy.environ})
			p.waitFor("updated")
			w.await("clients", "render:")
			renew("second")
			w.run("tokens delete first", exitOK)
			w.run("register orders 127.0.0.1:82", exitOK)
			w.pipe("81 82 ", "config publish o.txt", exitOK)
			waittest.Until(t, "the file follows with the new token", func() bool {
				content, _ := os.ReadFile(filepath.Join(w.dir, "out"))
				return string(content) == "81 82 "
			})
			w.run("tokens delete second", exitOK)
			waittest.Until(t, "the command exits", func() bool { return len(p.code) > 0 })
			if code := <-p.code; code != exitFailed || !strings.Contains(p.stderr.String(), "token invalid") {
				t.Errorf("got the code %d and\n%s", code, p.stderr.String())
			}
		})
	}
}

// firewall cuts a command off, which looks like a kill to the server.
type firewall struct {
	mu    sync.Mutex
	isCut bool
	conns []net.Conn
}

func (f *firewall) dial(ctx context.Context, network, address string) (net.Conn, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.isCut {
		return nil, syscall.ECONNREFUSED
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		f.conns = append(f.conns, conn)
	}
	return conn, err
}

func (f *firewall) cut(isCut bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.isCut = isCut
	for _, conn := range f.conns {
		_ = conn.Close()
	}
}

// awaitFileProblems waits until n problems of files are open.
func (w *workplace) awaitFileProblems(n int) (found []opsv1.Problem) {
	w.t.Helper()
	waittest.Within(w.t, 2*waittest.Patience, fmt.Sprint(n, " problems of files are open"), func() bool {
		var list opsv1.Problems
		_, body := fetchText(w.t, w.server.URL()+"/rollcall/v1/problems", nil)
		if err := json.Unmarshal([]byte(body), &list); err != nil {
			w.t.Fatal(err)
		}
		found = nil
		for _, p := range list.Problems {
			if p.Kind == opsv1.KindUpdateRefused {
				found = append(found, p)
			}
		}
		return len(found) == n
	})
	return found
}

func TestVanishedRenderIsNamed(t *testing.T) {
	skipSlowRender(t)
	w := newRenderPlace(t, 81, 82, 83)
	w.write("t", ordersList)
	var wall firewall
	p := startProcess(t, Process{Args: w.words("render @t @out"), Environ: w.environ, Dial: wall.dial})
	defer p.interrupt()
	w.await("why orders", "acknowledged")
	warning := "no `rollcall render` keeps " + filepath.Join(w.dir, "out")
	if got := w.run("drain --wait 1ms orders 127.0.0.1:83", exitOK); strings.Contains(got.stderr, warning) {
		t.Errorf("a running command is named:\n%s", got.stderr)
	}
	wall.cut(true)
	w.await("drain --dry-run 127.0.0.1:81", warning)
	if got := w.run("drain --wait 1ms orders 127.0.0.1:81", exitOK); strings.Count(got.stderr, warning) != 1 {
		t.Errorf("got\n%swant the file once", got.stderr)
	}
	id := w.awaitFileProblems(1)[0].ID
	w.await("history --kind problem --json", "is no longer kept current")
	w.run("problems resolve orders", exitFailed, "has no open problem")
	w.run("problems resolve "+id, exitOK)
	w.awaitFileProblems(0)
	w.await("history --kind problem --json", `"resolved"`)
	if got := w.run("drain --wait 1ms orders 127.0.0.1:81", exitOK); strings.Contains(got.stderr, warning) {
		t.Errorf("a resolved file is named:\n%s", got.stderr)
	}
}

func TestEachStaleFileHasItsOwnProblem(t *testing.T) {
	skipSlowRender(t)
	w := newRenderPlace(t, 81)
	w.write("t", ordersList)
	var commands []*lasting
	for _, folder := range []string{"inner", "outer"} {
		w.write(folder+"/upstream.conf", "old")
		commands = append(commands, startProcess(t, Process{Args: w.words("render @t @" + folder + "/upstream.conf --check false"), Environ: w.environ}))
	}
	defer commands[1].interrupt()
	problems := w.awaitFileProblems(2)
	w.run("problems", exitOK, "inner/upstream.conf", "outer/upstream.conf")
	w.run("problems silence --for 1h -m known --problem "+problems[0].ID, exitOK, "covers: 1")
	w.run("problems silence --for 1h -m known --problem none", exitFailed, "is not open")
	status, body := postText(t, w.server.URL()+"/rollcall/v1/silences?for=1h&reason=a&kind=*&problem="+url.QueryEscape(problems[0].ID))
	if status != http.StatusBadRequest {
		t.Errorf("with a kind: got %d %s", status, body)
	}

	w.await("history --kind problem --json", "inner/upstream.conf")
	commands[0].interrupt()
	w.awaitFileProblems(1)
	if got := w.await("history --kind problem --json", `"forgotten"`); strings.Contains(got, `"recovered"`) {
		t.Errorf("a stop counts as a recovery:\n%s", got)
	}
	w.write("t", "{{if}}")
	w.run("render @t @inner/upstream.conf", exitUsage)
	w.await("problems", "has exited with an error")
}

func TestClientsShowRenderUnderItsNamespace(t *testing.T) {
	w := newRenderPlace(t)
	p := startProcess(t, Process{Args: w.words("render --config o.txt @out"), Environ: w.environ})
	defer p.interrupt()
	p.waitFor("updated")
	for namespace, want := range map[string]bool{"prod": true, "test": false} {
		if _, body := fetchText(t, w.server.URL()+"/rollcall/v1/clients?within="+namespace, nil); strings.Contains(body, "render:") != want {
			t.Errorf("%s: got %s", namespace, body)
		}
	}
}
