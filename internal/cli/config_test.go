package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// workplace is a server and a folder for the commands of configurations. In command lines, @ at the
// start of a word stands for the folder.
type workplace struct {
	t       *testing.T
	server  *servertest.Server
	dir     string
	environ []string
}

func newWorkplace(t *testing.T, options ...servertest.Option) *workplace {
	t.Helper()
	w := &workplace{t: t, server: servertest.New(t, options...), dir: t.TempDir()}
	w.environ = []string{"ROLLCALL_SERVER=" + w.server.URL(), "ROLLCALL_NAMESPACE=prod", "TMPDIR=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}
	return w
}

// with returns a copy whose commands have further environment variables.
func (w *workplace) with(environ ...string) *workplace {
	other := *w
	other.environ = append(environ, w.environ...)
	return &other
}

func (w *workplace) write(name, content string) {
	w.t.Helper()
	file := filepath.Join(w.dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		w.t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		w.t.Fatal(err)
	}
}

func (w *workplace) words(line string) []string {
	words := strings.Fields(line)
	for i, word := range words {
		if name, ok := strings.CutPrefix(word, "@"); ok {
			words[i] = filepath.Join(w.dir, name)
		}
	}
	return words
}

// pipe runs a command with standard input, and checks its exit code and that it prints texts.
func (w *workplace) pipe(input, line string, code int, texts ...string) result {
	w.t.Helper()
	got := run(w.t, Process{Environ: w.environ, Stdin: strings.NewReader(input), GRPCPort: w.grpcPort()}, w.words(line)...)
	missing := slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(got.stdout+got.stderr, text) })
	if got.code != code || missing {
		w.t.Errorf("%s: got code %d and\n%s%swant code %d and %q", line, got.code, got.stdout, got.stderr, code, texts)
	}
	return got
}

func (w *workplace) run(line string, code int, texts ...string) result {
	w.t.Helper()
	return w.pipe("", line, code, texts...)
}

func (w *workplace) grpcPort() uint16 { return portOf(w.server) }

func (w *workplace) wantContent(name, want string) {
	w.t.Helper()
	if got := w.run("config get "+name, exitOK).stdout; got != want {
		w.t.Errorf("%s has %q, want %q", name, got, want)
	}
}

func TestConfigVersions(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a: 1\n", "config publish SHOP/o.yaml --dry-run", exitDiffers, "would be created: SHOP/o.yaml", "+a: 1")
	w.run("config get SHOP/o.yaml", exitFailed, "there is no configuration")
	w.pipe("a: 1\n", "config publish SHOP/o.yaml --app shop -m first", exitOK, "created SHOP/o.yaml, version 1")
	w.pipe("a: 1\n", "config publish -g SHOP o.yaml --dry-run", exitOK, "unchanged")
	w.run("config get o.yaml", exitFailed, "did you mean SHOP/o.yaml")
	w.pipe("a: 2\n", "config publish SHOP/o.yaml --if-version 7", exitFailed, "is at version 1")
	if got := w.pipe("a: secret\n", "config publish SHOP/o.yaml --wait", exitOK, "version 2", "no client listens"); strings.Contains(got.stdout, "secret") {
		t.Errorf("a publish printed the content: %s", got.stdout)
	}
	w.run("config diff SHOP/o.yaml", exitOK, "-a: 1\n+a: secret\n")
	w.run("config diff SHOP/o.yaml 2 1", exitOK, "-a: secret\n+a: 1\n")
	w.run("config search SECRET", exitOK, "SHOP/o.yaml:1: a: secret")
	w.run("config list --app shop S*/*.yaml", exitOK, "SHOP/o.yaml")
	w.run("__complete config get SH", exitOK, "SHOP/o.yaml\n")
	w.run("config rollback SHOP/o.yaml", exitOK, "version 3")
	w.wantContent("SHOP/o.yaml", "a: 1\n")
	w.wantContent("SHOP/o.yaml 2", "a: secret\n")

	w.run("namespaces add prod", exitOK)
	w.run("namespaces delete prod", exitFailed, "has configurations (1)")
	w.run("config delete SHOP/o.yaml", exitOK, "to bring it back: rollcall config rollback SHOP/o.yaml")
	w.run("namespaces delete prod", exitOK)
	w.run("config rollback SHOP/o.yaml 2", exitOK, "created")
	w.run("config history SHOP/o.yaml", exitOK, "first", "deleted", "5 *", "copy of version 2")
	w.run("history --config SHOP/o.yaml", exitOK, "config changed", "SHOP/o.yaml", "version 5")
}

func TestSecondRollbackNeedsAVersion(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a: good\n", "config publish SHOP/o.yaml", exitOK)
	w.pipe("a: bad\n", "config publish SHOP/o.yaml", exitOK)
	w.run("config rollback SHOP/o.yaml", exitOK, "version 3")
	w.run("config rollback SHOP/o.yaml", exitFailed, "is already rolled back", "`rollcall config rollback SHOP/o.yaml 2`")
	w.run("config rollback SHOP/o.yaml --dry-run", exitFailed, "is already rolled back")
	w.wantContent("SHOP/o.yaml", "a: good\n")

	w.pipe("a: worse\n", "config publish SHOP/o.yaml", exitOK)
	w.run("config rollback SHOP/o.yaml", exitOK, "version 5")
	w.wantContent("SHOP/o.yaml", "a: good\n")
	w.run("config rollback SHOP/o.yaml 4", exitOK, "version 6")
	w.wantContent("SHOP/o.yaml", "a: worse\n")
}

func TestConfigContentsAsSaved(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	for _, content := range []string{"\ufeffa: 1\n", "a: 1\r\nb: 2\r\n", "a: 订单", "a: '<&>\u2028'\n\n"} {
		w.pipe(content, "config publish a.yaml", exitOK)
		w.wantContent("a.yaml", content)
	}
	for content, cause := range map[string]string{
		"\xff\xfea\x00": "save text as UTF-8", "a: 1\nb: \xb6\xa9\n": "line 2 of the content is not valid UTF-8",
		" \n": "blank", "a: 1\nb: [\n": "f.yaml:3:1: invalid YAML",
	} {
		w.write("f.yaml", content)
		w.run("config publish a.yaml @f.yaml", exitFailed, cause)
		w.run("config publish without-ending @f.yaml", exitFailed, cause)
	}
	w.pipe("a: [", "config publish a.yaml --force", exitOK, "warning")

	w.pipe("x\x1b[2J\u009b\u202e\r\n", "config publish t -m \x1b[2J --description \x1b[2J", exitOK)
	for _, line := range []string{"config diff t", "config history t", "config search x", "config status t", "config list", "config delete --dry-run t", "history"} {
		if got := run(t, Process{Environ: w.environ}, w.words(line)...); got.stdout == "" || strings.ContainsAny(got.stdout+got.stderr, "\x1b\u009b\u202e\r") {
			t.Errorf("%s prints %q", line, got.stdout+got.stderr)
		}
	}
}

func TestConfigApply(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a: 1\n", "config publish orders --type yaml --app shop --tags x,y", exitOK)
	w.pipe("{}", "config publish dubbo/a.B:1.0::provider", exitOK)
	w.pipe("up", "config publish -g .. ..", exitOK)
	w.pipe("[", "config publish broken.json --force", exitOK)
	w.run("config export @git", exitOK, "exported 4 configurations")
	w.run("config apply --dry-run @git", exitOK, "4 unchanged")
	w.run("config apply -n copy --force @git", exitOK, "4 created")
	w.run("config diff --from-namespace copy", exitOK, "4 unchanged")

	w.write("git/G/new.yaml", "n: 1\n")
	w.write("git/G/new.yaml~", "n: [")
	w.write("git/DEFAULT_GROUP/orders", "a: [\n")
	w.write("git/G/bad.json", "{")
	w.run("config apply @git", exitFailed, "orders:2:1:", "bad.json:1:")
	w.run("config get G/new.yaml", exitFailed)
	w.write("git/DEFAULT_GROUP/orders", "a: 2\n")
	w.write("git/G/bad.json", "{}")
	w.run("config diff @git", exitDiffers, "+a: 2", "2 would be created, 1 would be updated")
	w.run("config apply --dry-run @git", exitDiffers, "+a: 2", "2 would be created, 1 would be updated", "left out")
	w.run("config export @git", exitFailed, "--overwrite")
	w.run("config apply --wait @git", exitOK, "2 created, 1 updated, 3 unchanged")

	w.write("other/G/theirs", "x")
	w.run("config apply --prune @other", exitOK, "namespace prod: 1 created\n")
	for _, name := range []string{"G/new.yaml", "dubbo/a.B%3A1.0%3A%3Aprovider"} {
		if err := os.Remove(filepath.Join(w.dir, "git", name)); err != nil {
			t.Fatal(err)
		}
	}
	w.run("config apply @git", exitOK, "--prune would delete 1 configuration that the folder no longer contains: G/new.yaml")
	var done opsv1.ConfigOutcomes
	if err := json.Unmarshal([]byte(w.run("config apply --prune --json @git", exitOK, "G/theirs, dubbo/a.B:1.0::provider").stdout), &done); err != nil || done.Counts["deleted"] != 1 {
		t.Errorf("pruning: %+v, %v", done.Counts, err)
	}
	w.run("config get G/new.yaml", exitFailed)
	w.write("empty/README.md", "x")
	w.run("config apply --prune @empty", exitFailed, "has no configurations")
}

func TestConfigArchives(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a: 1\r\n", "config publish a --type yaml --app shop", exitOK)
	w.pipe("b", "config publish G/b:c", exitOK)
	w.run("config export @all.zip", exitOK)
	w.run("config export @all.zip", exitFailed, "--overwrite")
	copied := w.with("ROLLCALL_NAMESPACE=copy")
	copied.pipe("other", "config publish G/b:c", exitOK)
	copied.run("config import @all.zip", exitFailed, "nothing was changed", "G/b:c")
	copied.run("config import --skip-existing @all.zip", exitOK, "1 created, 1 skipped")
	copied.run("config diff --from-namespace prod", exitDiffers, "-other", "1 would be updated, 1 unchanged")
	copied.run("config import --overwrite @all.zip", exitOK, "1 updated, 1 unchanged")
	copied.run("config import @all.zip", exitOK, "2 unchanged")
	copied.run("config diff --from-namespace prod --from "+w.server.URL(), exitOK, "2 unchanged")
}

func TestConfigEdit(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("the editors of this test are shell scripts")
	}
	w := newWorkplace(t)
	w.pipe("a: 1\n", "config publish a.yaml", exitOK)
	w.with("EDITOR=true").run("config edit a.yaml", exitOK, "unchanged")
	w.with("EDITOR=false").run("config edit a.yaml", exitFailed, "nothing was published")
	w.with("EDITOR=echo 'b: 2' >>").run("config edit a.yaml", exitOK, "version 2")
	w.with("EDITOR=echo 'c: [' >>").run("config edit a.yaml", exitFailed, "invalid YAML", "your text is kept")

	// This editor ends when the test has published.
	w.write("editor", `echo 'mine: 3' >> "$1"; echo editing; until [ -e "$0.done" ]; do sleep 0.02; done`)
	editing := startWith(t, w.with("EDITOR=sh "+filepath.Join(w.dir, "editor")).environ, "config", "edit", "a.yaml")
	editing.waitFor("editing")
	w.pipe("theirs: 4\n", "config publish a.yaml -m urgent", exitOK)
	w.write("editor.done", "")
	code := <-editing.code
	notes := editing.stderr.String()
	_, hint, _ := strings.Cut(notes, "to publish it: rollcall ")
	hint, _, _ = strings.Cut(hint, "\n")
	if code != exitFailed || !strings.Contains(notes, "+theirs: 4") || !strings.Contains(notes, "urgent") {
		t.Fatalf("got code %d and %s", code, notes)
	}
	w.wantContent("a.yaml", "theirs: 4\n")
	w.run(hint, exitOK)
	w.wantContent("a.yaml", "a: 1\nb: 2\nmine: 3\n")
}

// proxy serves the server of w. Requests for which refuse returns a status get that instead.
func (w *workplace) proxy(refuse func(*http.Request) int) *httptest.Server {
	target, _ := url.Parse(w.server.URL())
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.ErrorLog = log.New(io.Discard, "", 0)
	proxy := newFakeServer(w.t, http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if status := refuse(r); status != 0 {
			rw.WriteHeader(status)
			return
		}
		forward.ServeHTTP(rw, r)
	}))
	w.t.Cleanup(proxy.Close)
	return proxy
}

func TestConfigWatchMissesNothing(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	var down atomic.Bool
	proxy := w.proxy(func(*http.Request) int {
		if down.Load() {
			return http.StatusBadGateway
		}
		return 0
	})
	w.pipe("v1\n", "config publish a", exitOK)
	watch := startWith(t, w.environ, "config", "watch", "--diff", "-s", proxy.URL)
	watch.waitFor("watching 1 configuration")
	w.pipe("v2\n", "config publish a", exitOK)
	watch.waitFor("+v2")
	down.Store(true)
	proxy.CloseClientConnections()
	watch.waitFor("lost the connection")
	w.pipe("v3\n", "config publish a --gray 10%", exitOK)
	w.run("config abort a", exitOK, "ended gray release percent of a")
	down.Store(false)
	watch.waitFor("gray ended a, version 4")
	if got := watch.interrupt(); got.code != exitOK || strings.Count(got.stdout, ", version ") != 3 {
		t.Errorf("got %+v, want versions 2 to 4", got)
	}
}

// Without its operator API, the server behaves like Nacos. Without the routes of the old console
// as well, it behaves like 3.x.
func TestConfigOnNacos(t *testing.T) {
	t.Parallel()
	for _, v3 := range []bool{false, true} {
		t.Run(fmt.Sprint("v3=", v3), func(t *testing.T) {
			t.Parallel()
			direct := newWorkplace(t)
			w := direct.with("ROLLCALL_SERVER=" + direct.proxy(func(r *http.Request) int {
				switch q := r.URL.Query(); {
				case strings.Contains(r.URL.Path, "/rollcall/"):
					return http.StatusNotFound
				case v3 && strings.Contains(r.URL.Path, "/v1/cs") && (q.Has("show") || q.Has("search")):
					return http.StatusGone
				}
				return 0
			}).URL)
			w.pipe("a: 1\r\n", "config publish a.yaml --description kept", exitOK, "created a.yaml")
			w.pipe("a: 2\n", "config publish a.yaml", exitOK, "updated a.yaml")
			w.pipe("a: [\n", "config publish a.yaml", exitFailed, "invalid YAML")
			w.pipe("a: 3\n", "config publish a.yaml --wait", exitFailed, "nothing was changed")
			w.pipe("plain", "config publish G/b", exitOK)
			w.wantContent("a.yaml", "a: 2\n")
			w.run("config get a.yaml --json", exitOK, `"description": "kept"`, `"type": "yaml"`)
			w.run("config list", exitOK, "a.yaml", "G/b")
			w.run("config search PLAIN", exitOK, "G/b:1: plain")
			w.run("config export @out", exitOK, "2 configurations")
			w.run("config apply @out", exitFailed, "config import")
			w.run("config import -n copy @out", exitOK, "2 created")
			direct.run("config diff --from-namespace copy", exitOK, "2 unchanged")
			w.run("config delete G/b", exitOK, "deleted G/b")
			w.run("config get G/b", exitFailed, "there is no configuration")
		})
	}
}

func TestConfigPermissions(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, "the-first-password" })
	w.write("password", "the-first-password")
	admin := w.with("ROLLCALL_USER=nacos", "ROLLCALL_PASSWORD_FILE="+filepath.Join(w.dir, "password"))
	token := func(name, grant string) *workplace {
		got := run(t, Process{Environ: admin.environ}, "tokens", "add", name, "--allow", grant)
		return w.with("ROLLCALL_TOKEN=" + strings.TrimSpace(got.stdout))
	}
	reviewer := token("review", "r prod:*:config/*")
	pipeline := token("pipeline", "rw prod:*:config/*")
	w.write("git/G/a", "1")
	w.run("config list", exitFailed, "requires a login")
	pipeline.run("config apply --prune --wait @git", exitOK, "1 created")
	pipeline.run("config apply -n other @git", exitFailed, "no permission")
	w.write("git/G/a", "2")
	reviewer.run("config diff @git", exitDiffers, "+2")
	reviewer.run("config apply @git", exitFailed, `no permission "w" on prod:`)
	reviewer.with("EDITOR=false").run("config edit G/a", exitFailed, "no permission")
	reviewer.run("config list -n other", exitOK, "or you may not read them")
}
