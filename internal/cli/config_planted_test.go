package cli

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/notify"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// planted has what must appear nowhere: passwords, and the MD5s of the contents that have them.
type planted []string

// in returns the first secret in some data, which may be compressed.
func (p planted) in(data []byte) string {
	for rest := data; ; {
		at := bytes.Index(rest, []byte("\x1f\x8b\x08"))
		if at < 0 {
			break
		}
		if r, err := gzip.NewReader(bytes.NewReader(rest[at:])); err == nil {
			r.Multistream(false)
			plain, _ := io.ReadAll(r) // other bytes may follow
			data = slices.Concat(data, plain)
		}
		rest = rest[at+1:]
	}
	for _, secret := range p {
		if bytes.Contains(data, []byte(secret)) {
			return secret
		}
	}
	return ""
}

// inFiles returns a file below a folder that has a secret.
func (p planted) inFiles(dir string) (found string) {
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		data, _ := os.ReadFile(path) // it may be a folder, or deleted meanwhile
		if secret := p.in(data); secret != "" {
			found = fmt.Sprintf("%s has %q", path, secret)
		}
		return nil
	})
	return found
}

func (p planted) check(t *testing.T, where, text string) {
	t.Helper()
	if secret := p.in([]byte(text)); secret != "" {
		t.Errorf("%s has %q:\n%.2000s", where, secret, text)
	}
}

// TestPlantedPasswordAppearsNowhere seals a password in a cluster with a follower site, and looks for it as a developer would.
func TestPlantedPasswordAppearsNowhere(t *testing.T) {
	if testing.Short() {
		t.Skip("it calls every route and command three times")
	}
	t.Parallel()
	const password, earlier = "Planted-Pw-7431", "Earlier-Pw-1207"
	contents := []string{"db:\n  password: " + earlier, "db:\n  password: " + password, "db:\n  password: " + password + "\npool: 2"}
	secrets := planted{password, earlier}
	for _, content := range contents {
		sum := catalog.Sum(content)
		secrets = append(secrets, sum.String(), string(sum[:]), base64.RawStdEncoding.EncodeToString(sum[:]))
	}

	var logs, notifications heard
	hook := newFakeServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(&notifications, r.Body) }))
	logged := servertest.Logged(t, &logs)
	members := servertest.NewCluster(logged, 3, withLogin, func(c *server.Config) {
		c.Auth.Guard.Anonymous = true
		c.Notify.Targets = []notify.Target{{Format: "webhook", URL: hook.URL, Kinds: []string{"config-changed"}}}
	})
	nobody := &workplace{t: t, dir: t.TempDir(), environ: []string{"ROLLCALL_NAMESPACE=prod", "EDITOR=cat", "TMPDIR=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}}
	nobody = nobody.at(members[0])
	admin := nobody.as("nacos")
	newToken := func(name, grant string) string {
		return strings.TrimSpace(run(t, Process{Environ: admin.environ}, "tokens", "add", name, "--allow", grant).stdout)
	}
	admin.run("namespaces add prod", exitOK)
	admin.addUser("shop", "prod:*:config/shop.yaml", "prod:*:secret/shop.yaml")
	developer := admin.addUser("dev", "*")
	token := newToken("ci", "rw *")
	admin.write("site-token", newToken("west", "r follow"))
	west := admin.at(servertest.New(logged, withLogin, func(c *server.Config) {
		c.Sites.Name, c.Sites.Follow, c.Sites.TokenFile, c.Sites.PlainText = "west", []string{members[1].URL()}, filepath.Join(admin.dir, "site-token"), true
	}))
	admin.pipe(contents[0], "config publish shop.yaml", exitOK)
	west.awaitFetch("shop", "shop.yaml", contents[0])
	admin.pipe(contents[1], "config publish shop.yaml", exitOK)
	answerOf(t, http.MethodPut, members[0].URL()+"/rollcall/v1/config/gray?namespace=prod&dataId=shop.yaml&addresses=127.24.0.2", token, contents[2])
	west.awaitOutput("config history shop.yaml", "gray beta")
	shops := []*shop{
		admin.at(members[1]).startShop("127.24.0.1", rollcall.GRPC), admin.at(members[2]).startShop("127.24.0.2", rollcall.GRPC),
		admin.startShop("127.24.0.3", rollcall.HTTP), west.startShop("127.24.0.4", rollcall.GRPC),
	}
	admin.awaitOutput("config status shop.yaml", "Up to date: 2 of 3 listeners; gray releases select 1")
	west.awaitOutput("config status shop.yaml", "Up to date: 1 of 1")
	servers := append(slices.Clone(members), west.server)
	for _, s := range servers {
		if secrets.inFiles(s.DataDir()) == "" {
			t.Fatalf("before the sealing, no file of %s has the password", s.Addr())
		}
	}

	admin.run("config seal shop.yaml db.password", exitOK, "in 3 versions")
	west.awaitOutput("config history shop.yaml", "erased")
	west.awaitOutput("config status shop.yaml", "Up to date: 1 of 1")
	admin.awaitOutput("config status shop.yaml", "Up to date: 2 of 3 listeners; gray releases select 1")
	for _, s := range servers {
		waittest.Until(t, "the files of "+s.Addr()+" have lost the password", func() bool { return secrets.inFiles(s.DataDir()) == "" })
		for _, path := range []string{"v1/cs/configs", "v2/cs/config", "v3/client/cs/config"} {
			target := s.URL() + "/nacos/" + path + "?tenant=prod&namespaceId=prod&group=DEFAULT_GROUP&groupName=DEFAULT_GROUP&dataId=shop.yaml"
			status, body := fetchText(t, target, http.Header{"Username": {"shop"}, "Password": {testPassword}})
			if !strings.Contains(body, password) && status != http.StatusNotFound {
				t.Errorf("the application gets %d %s from %s", status, body, target)
			}
		}
		_, metrics := fetchText(t, s.URL()+"/metrics", nil)
		secrets.check(t, "the metrics", metrics)
	}
	for i, s := range shops {
		if calls := s.calls.Load(); calls > 1 {
			t.Errorf("the sealing has notified application %d", i)
		}
	}
	admin.write("out/empty", "")
	admin.with("ROLLCALL_NAMESPACE=").run("backup @out/backup", exitOK)
	secrets.check(t, "the export", admin.with("ROLLCALL_NAMESPACE=").run("export", exitOK, "shop.yaml").stdout)

	callers := map[string]func() string{
		"a user": func() string { return sessionOf(t, members[0], "dev") }, "a token": func() string { return token }, "nobody": func() string { return "" },
	}
	for _, s := range []*servertest.Server{members[0], west.server} {
		secrets.callRoutes(t, s, callers["a token"], http.MethodGet)
	}
	for name, login := range callers {
		secrets.callRoutes(t, members[0], login, http.MethodGet)
		conn := grpctest.Dial(t, members[0].Addr())
		stream := conn.Open(t)
		stream.Say(t, grpcv2.ConnectionSetup, `{"labels":{"module":"config"},"abilityTable":{}}`)
		stream.Expect(t, grpcv2.SetupAck)
		answer, _ := conn.Try(grpctest.Message{ // a refusal is right
			Head: grpcv2.Head{Type: grpcv2.ConfigQuery, Headers: map[string]string{"accessToken": login()}},
			Body: `{"tenant":"prod","group":"DEFAULT_GROUP","dataId":"shop.yaml"}`,
		})
		if got := answer.Members(t); got["errorCode"] != float64(http.StatusForbidden) || got["content"] != nil || got["md5"] != nil {
			t.Errorf("over gRPC, %s gets %v", name, got)
		}
	}
	for name, w := range map[string]*workplace{"a user": developer, "a token": nobody.with("ROLLCALL_TOKEN=" + token), "nobody": nobody} {
		w = w.with("HOME=" + filepath.Join(w.dir, "out", "home"))
		secrets.runCommands(w)
		secrets.runBesideAnotherServer(w)
		secrets.runFollower(w, callers[name]())
	}
	for _, login := range callers {
		for _, method := range []string{http.MethodPost, http.MethodPut, http.MethodPatch} {
			secrets.callRoutes(t, members[0], login, method)
		}
	}
	west.run("sites promote --accept *", exitOK)
	west.awaitFetch("shop", "shop.yaml", contents[1])
	for _, login := range callers {
		secrets.callRoutes(t, members[0], login, http.MethodDelete)
	}
	secrets.callRoutes(t, members[0], callers["a token"], http.MethodGet)

	waittest.Until(t, "the sealing is notified", func() bool { return strings.Contains(notifications.String(), "sealed db.password") })
	for _, s := range servers {
		s.Stop(t)
		if found := secrets.inFiles(s.DataDir()); found != "" {
			t.Error(found)
		}
	}
	if found := secrets.inFiles(filepath.Join(admin.dir, "out")); found != "" {
		t.Error(found)
	}
	secrets.check(t, "the log", logs.String())
	secrets.check(t, "a notification", notifications.String())
}

// callRoutes calls all routes with a method, about the configuration with the password. login returns a token, which may be empty.
func (p planted) callRoutes(t *testing.T, s *servertest.Server, login func() string, method string) {
	t.Helper()
	token := login()
	query := url.Values{}
	for value, names := range map[string]string{
		"prod": "namespace namespaceId tenant", "DEFAULT_GROUP": "group groupName", "shop.yaml": "dataId", "DEFAULT_GROUP/shop.yaml": "names",
		"1": "pageNo ids", "100": "pageSize", "true": "diff deleted", "127.24.0.1": "ip",
	} {
		for name := range strings.FieldsSeq(names) {
			query.Set(name, value)
		}
	}
	variants := []string{""}
	if method == http.MethodGet {
		variants = append(variants, "&version=1&raw=true&nid=2&id=1&show=all&content=true", "&search=blur&from=1&to=2&key=db.password&beta=true&all=true")
	}
	placeholder := regexp.MustCompile(`\{\w+\}`)
	sealedAnswers := 0
	for line := range strings.Lines(string(readFile(t, "../../server/testdata/access.txt"))) {
		fields := strings.Fields(line)
		isRoute := len(fields) >= 3 && fields[0] != "#" && strings.HasPrefix(fields[1], "/")
		if !isRoute || !strings.Contains(fields[2], method) {
			continue
		}
		path := placeholder.ReplaceAllString(fields[1], "prod")
		if strings.HasPrefix(path, "/v") {
			path = "/nacos" + path
		}
		for _, variant := range variants {
			answer := answerOf(t, method, s.URL()+path+"?"+query.Encode()+variant, token, "")
			p.check(t, method+" "+path+variant, answer)
			if strings.Contains(answer, "SEALED(v1.") {
				sealedAnswers++
			}
		}
		if strings.HasSuffix(path, "/logout") {
			token = login()
		}
	}
	if method == http.MethodGet && token != "" && sealedAnswers < 3 {
		t.Errorf("only %d answers have the configuration, so the parameters are wrong", sealedAnswers)
	}
}

// answerOf returns the headers and the body of an answer. Of a stream it reads only the beginning.
func answerOf(t *testing.T, method, target, token, content string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, target, strings.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body := make([]byte, 4096)
	if resp.Header.Get("Content-Type") == "text/event-stream" {
		n, _ := resp.Body.Read(body) // it may be empty
		body = body[:n]
	} else if body, err = io.ReadAll(resp.Body); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(resp.Header, string(body))
}

// runCommands runs all commands that need only this server. Their files go into the folder out.
func (p planted) runCommands(w *workplace) {
	w.t.Helper()
	lines := []string{
		"config get shop.yaml 1", "config get shop.yaml --open", "config get shop.yaml --key db.password", "config get shop.yaml --gray beta",
		"config search password --show-secrets", "config search --key db", "config diff shop.yaml 1 2 --show-secrets", "config export @out/folder --overwrite",
		"config export @out/open --open", "config copy shop.yaml --to-namespace mine --diff --show-secrets", "config get -n mine shop.yaml --open",
		"config seal shop.yaml db.password --dry-run", "config rollback shop.yaml 1 --dry-run --diff --show-secrets",
		"config set-key shop.yaml db.password=x --dry-run --diff --show-secrets --accept *", "config delete-key shop.yaml db.password --dry-run --diff",
		"config import @out/folder --dry-run --diff", "config apply @out/folder --dry-run --diff", "history --config shop.yaml", "config erase shop.yaml 1",
		"register shop.yaml 127.0.0.1:1", "render --config shop.yaml -", "render --once --config shop.yaml @out/rendered", "render @template -",
	}
	w.write("template", `{{key "shop.yaml" "db.password"}}`)
	// Without arguments, these would not end, or would use addresses that are not the test's. They have their own lines, so none is left out.
	special := []string{"serve", "bench", "watch", "config watch", "mirror status"}
	root, err := Commands()
	if err != nil {
		w.t.Fatal(err)
	}
	var add func(*cobra.Command, string)
	add = func(parent *cobra.Command, path string) {
		for _, cmd := range parent.Commands() {
			line := path + cmd.Name()
			if slices.Contains(special, line) {
				add(cmd, line+" ")
				continue
			}
			if path == "config " && cmd.Flags().Lookup("dry-run") != nil {
				line += " --dry-run"
			}
			lines = append(lines, line)
			if path == "config " && cmd.Name() != "export" {
				lines = append(lines, line+" shop.yaml")
			}
			add(cmd, line+" ")
		}
	}
	add(root, "")
	p.runLines(w, lines...)
	for line, awaited := range map[string]string{
		"config watch shop.yaml --diff --show-secrets": ".", "config watch shop.yaml --listen": ".", "watch": ".",
		"render --config shop.yaml @out/rendered": "secret/|permission", "register shop.yaml 127.0.0.1:2 --beat": ".",
	} {
		p.runUntil(w, line, awaited, func(string) {})
	}
	w.write("scenario.yaml", "{name: reads, workloads: [{workload: config-read, protocol: [http, grpc], connections: 1, warmup: 10ms, count: 10}]}")
	p.runLines(w, "bench --scenario @scenario.yaml --server "+w.server.Addr()+" --grpc "+w.server.Addr())
}

// runLines runs commands that end by themselves, with and without --json.
func (p planted) runLines(w *workplace, lines ...string) {
	w.t.Helper()
	for _, line := range lines {
		for _, format := range []string{"", " --json"} {
			got := run(w.t, Process{Environ: w.environ, Stdin: strings.NewReader(""), GRPCPort: w.grpcPort()}, w.words(line+format)...)
			p.check(w.t, line+format, got.stdout+got.stderr)
		}
	}
}

// runUntil runs a command until it ends, or until its output matches a pattern. In that case, it first calls meanwhile with the output.
func (p planted) runUntil(w *workplace, line, pattern string, meanwhile func(output string)) {
	w.t.Helper()
	l := startProcess(w.t, Process{Args: w.words(line), Environ: w.environ, GRPCPort: w.grpcPort()})
	output := func() string { return l.stdout.String() + l.stderr.String() }
	awaited := regexp.MustCompile(pattern)
	waittest.Until(w.t, line+" prints "+pattern, func() bool { return len(l.code) > 0 || awaited.MatchString(output()) })
	if len(l.code) == 0 {
		meanwhile(output())
	}
	if got := l.interrupt(); got.code == exitUsage {
		w.t.Errorf("%s is no valid command: %s", line, got.stderr)
	}
	p.check(w.t, line, output())
}

// runBesideAnotherServer runs the commands that copy between two servers. At the other one, everybody may open everything.
func (p planted) runBesideAnotherServer(w *workplace) {
	w.t.Helper()
	const name = "prod/DEFAULT_GROUP/shop.yaml"
	differing, other := newWorkplace(w.t), newWorkplace(w.t)
	differing.pipe("db: {}", "config publish shop.yaml", exitOK)
	for _, line := range []string{
		"import --dry-run --overwrite", "import --verify", "mirror --dry-run --both-ways", "mirror resolve " + name, "mirror resolve --keep rollcall " + name,
	} {
		p.runLines(w, line+" --from "+differing.server.Addr())
	}
	from := " --from " + other.server.Addr()
	source := " --server " + other.server.Addr() + " --from " + w.server.Addr() + " --namespaces prod"
	if slices.Contains(w.environ, "ROLLCALL_USER=dev") {
		source += " --from-user dev --from-password-file @password"
	}
	p.runLines(w, "import --history --overwrite --skip accounts,switches"+source)
	const flags = " --via http --status-listen 127.0.0.1:0"
	statusAddress := regexp.MustCompile(`asks (127\.0\.0\.1:\d+) for`)
	const hasTried = `(?s)for the progress.*shop\.yaml`
	for line, awaited := range map[string]string{
		"mirror --namespaces prod" + from: "for the progress", "mirror configs --back --namespaces prod" + from: hasTried,
		"mirror all --back --namespaces prod" + from: hasTried, "mirror configs" + source: hasTried,
	} {
		p.runUntil(w, line+flags, awaited, func(output string) {
			p.runLines(w, "mirror status --status-listen "+statusAddress.FindStringSubmatch(output)[1])
		})
	}
	for _, at := range []*workplace{differing, other} {
		got := run(w.t, Process{Environ: at.environ}, at.words("config get shop.yaml --open")...)
		p.check(w.t, "the other server", got.stdout+got.stderr)
		at.server.Stop(w.t)
		if found := p.inFiles(at.server.DataDir()); found != "" {
			w.t.Error(found)
		}
	}
}

// runFollower starts a server that tries to copy the site, with its sealing keys.
func (p planted) runFollower(w *workplace, token string) {
	w.t.Helper()
	w.write("follow-token", cmp.Or(token, "none"))
	dir := w.t.TempDir()
	bare := &workplace{t: w.t, dir: w.dir, server: w.server}
	p.runUntil(bare, "serve --auth off --listen 127.0.0.1:0 --site mine --site-plain-text --site-token-file @follow-token --follow "+w.server.URL()+
		" --data-dir "+dir, "cannot copy changes", func(string) {})
	if found := append(planted{"SEALED("}, p...).inFiles(dir); found != "" {
		w.t.Error(found)
	}
}
