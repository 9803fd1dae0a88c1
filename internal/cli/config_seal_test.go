package cli

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// at returns a copy whose commands ask another server, in the same folder.
func (w *workplace) at(s *servertest.Server) *workplace {
	other := w.with("ROLLCALL_SERVER=" + s.URL())
	other.server = s
	return other
}

// as returns a copy whose commands log in as a user.
func (w *workplace) as(user string) *workplace {
	w.write("password", testPassword)
	return w.with("ROLLCALL_USER="+user, "ROLLCALL_PASSWORD_FILE="+filepath.Join(w.dir, "password"))
}

// addUser adds a user with a role of the same name, which may read and write some resources.
func (w *workplace) addUser(name string, resources ...string) *workplace {
	w.t.Helper()
	user := w.as(name)
	w.run("users add "+name+" --new-password-file @password", exitOK)
	w.run("roles add "+name+" "+name, exitOK)
	for _, resource := range resources {
		w.run("permissions add "+name+" rw "+resource, exitOK)
	}
	return user
}

// fetch reads a configuration of prod as an SDK does. user is empty for a client without a login.
func (w *workplace) fetch(user, dataID string) (status int, content string) {
	w.t.Helper()
	header := http.Header{}
	if user != "" {
		header = http.Header{"Username": {user}, "Password": {testPassword}}
	}
	return fetchText(w.t, w.server.URL()+"/nacos/v1/cs/configs?tenant=prod&group=DEFAULT_GROUP&dataId="+dataID, header)
}

func (w *workplace) awaitFetch(user, dataID, want string) {
	w.t.Helper()
	waittest.Until(w.t, "an application gets "+want, func() bool {
		_, got := w.fetch(user, dataID)
		return got == want
	})
}

// shop is an application that listens to shop.yaml as the user shop. It ends if its content has the word "deadly".
type shop struct {
	calls   atomic.Int32
	content atomic.Value
}

func (w *workplace) startShop(ip string, protocol rollcall.Protocol) *shop {
	w.t.Helper()
	client, err := configs.New(
		rollcall.WithServers(w.server.Addr()), rollcall.WithGRPCPort(w.grpcPort()), rollcall.WithProtocol(protocol), rollcall.WithNamespace("prod"),
		rollcall.WithLocalIP(ip), rollcall.WithAppName("shop"), rollcall.WithTimeout(patience), rollcall.WithUserPassword("shop", testPassword),
	)
	if err != nil {
		w.t.Fatal(err)
	}
	var running sync.WaitGroup
	w.t.Cleanup(running.Wait)
	w.t.Cleanup(func() { client.Close() })
	watch, err := client.Watch(w.t.Context(), configs.Key{DataID: "shop.yaml"})
	if err != nil {
		w.t.Fatal(err)
	}
	s := &shop{}
	running.Go(func() {
		for c := range watch.Changes() {
			s.content.Store(c.Content)
			s.calls.Add(1)
			if strings.Contains(c.Content, "deadly") {
				client.Close()
			}
		}
	})
	return s
}

func TestDeveloperChangesAPasswordWithoutSeeingIt(t *testing.T) {
	t.Parallel()
	admin := newWorkplace(t, withLogin).as("nacos")
	developer := admin.addUser("dev", "*")
	admin.addUser("shop", "prod:*:config/shop.yaml")
	admin.pipe("db:\n  password: hunter2 # ask ops\n", "config publish shop.yaml", exitOK)
	var shops []*shop
	for _, ip := range []string{"127.23.0.1", "127.23.0.2", "127.23.0.3", "127.23.0.4"} {
		shops = append(shops, admin.startShop(ip, rollcall.GRPC))
	}
	admin.awaitOutput("config status shop.yaml", "Up to date: 4 of 4")

	developer.run("config seal shop.yaml db.password", exitFailed, "prod:DEFAULT_GROUP:secret/shop.yaml")
	admin.run("config seal shop.yaml db.password", exitFailed, "rollcall permissions add shop r prod:DEFAULT_GROUP:secret/shop.yaml")
	admin.run("permissions add shop r prod:DEFAULT_GROUP:secret/shop.yaml", exitOK)
	admin.run("permissions add ROLE_ANONYMOUS r prod:*:secret/*", exitFailed, "can never open")
	admin.run("config seal shop.yaml --dry-run", exitOK, "would seal db.password in 1 version")
	admin.run("config seal shop.yaml", exitOK, "sealed db.password in 1 version", "older backups")
	admin.run("config seal shop.yaml", exitOK, "nothing is left")
	developer.run("config status shop.yaml", exitOK, "Up to date: 4 of 4")
	developer.run("config get shop.yaml 1", exitOK, "password: SEALED(v1.", ") # ask ops")
	developer.run("config get shop.yaml --open", exitFailed, "secret/shop.yaml")
	admin.run("config get shop.yaml --open --key db.password", exitOK, "hunter2\n")
	admin.run("history --config shop.yaml --json", exitOK, "/config/opened")
	if status, body := developer.fetch("dev", "shop.yaml"); status != http.StatusForbidden || strings.Contains(body, "SEALED") {
		t.Errorf("an SDK without the permission got %d %s", status, body)
	}
	developer.run("config set-key shop.yaml db.password=clear", exitFailed, "--accept 'unseals prod/DEFAULT_GROUP/shop.yaml@2:db.password'")

	const next = "db:\n  password: \"a: #b\" # ask ops\n"
	developer.pipe("a: #b\n", "config set-key shop.yaml db.password --seal --value-file - --steps 50% --hold 0s", exitOK, "promoted", "4 of 4")
	for _, s := range shops {
		waittest.Until(t, "an application has the new password", func() bool { return s.content.Load() == next })
		if calls := s.calls.Load(); calls > 2 {
			t.Errorf("the listener was called %d times", calls)
		}
	}
	developer.pipe("deadly", "config set-key shop.yaml db.password --seal --value-file - --steps 25% --hold 1h", exitFailed, "rolled back")
	admin.wantContent("shop.yaml --open", next)

	// A file in git gets the quotes too.
	printed := developer.pipe("c: d", "config seal shop.yaml db.password --value-file -", exitOK, `"SEALED(v1.`).stdout
	developer.pipe("db:\n  password: "+printed, "config publish shop.yaml", exitOK)
	admin.awaitFetch("shop", "shop.yaml", "db:\n  password: \"c: d\"\n")
	developer.run("config export @sealed", exitOK)
	developer.run("config export @open --open", exitFailed, "secret/shop.yaml")
	admin.run("config export @open --open", exitOK)
	for folder, want := range map[string]string{"sealed": printed, "open": "c: d"} {
		if got := string(readFile(t, filepath.Join(admin.dir, folder, "DEFAULT_GROUP", "shop.yaml"))); !strings.Contains(got, want) {
			t.Errorf("the %s export has %q", folder, got)
		}
	}
}

func TestKeysRouteSealsAValue(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a=1\n", "config publish a.properties", exitOK)
	body := strings.NewReader(`{"edits": [{"op": "add", "key": "p", "value": "a\\b", "seal": true}]}`)
	resp, err := http.Post(w.server.URL()+"/rollcall/v1/config/keys?namespace=prod&dataId=a.properties", "application/json", body)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	w.run("config get a.properties", exitOK, "p=SEALED(")
	w.wantContent("a.properties --open", "a=1\np=a\\\\b\n")
}

func TestSealAll(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.run("config seal --all", exitOK, "nothing in namespace prod")
	contents := map[string]string{"a.json": `{"token": "hunter2", "secret": 123456}`, "b.yaml": "url: redis://me:hunter3@host\n", "c.yaml": "pool: hunter2\n"}
	for name, content := range contents {
		w.pipe(content, "config publish "+name, exitOK)
	}
	w.run("config seal --all", exitFailed, "a.json would get sealed values", "line 1 of a.json stays in clear text",
		"--accept 'seals prod/DEFAULT_GROUP/b.yaml@1'")
	w.run("config seal --all --accept seals", exitOK, "a.json: sealed line 1", "b.yaml: sealed url", "c.yaml 1 (being served)")
	w.run("config get b.yaml", exitOK, "redis://me:SEALED(v1.", ")@host")
	for name, content := range contents {
		w.awaitFetch("", name, content)
	}
}

func TestSealedValuesOutlastRestoresAndRotations(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := newWorkplace(t, servertest.WithDataDir(dir), withLogin).as("nacos")
	whole := func(w *workplace) *workplace { return w.with("ROLLCALL_NAMESPACE=") }
	w.pipe("p: first-secret", "config publish a.yaml", exitOK)
	w.run("backup @clear", exitOK)
	w.run("config seal a.yaml p", exitOK)
	w.run("backup @one-key", exitOK)
	var inGit string
	for range 2 {
		w.run("keys rotate", exitOK)
		inGit += w.pipe("x", "config seal b.yaml p --value-file -", exitOK).stdout
	}
	w.pipe(inGit, "config publish b", exitOK)
	w.run("backup @three-keys", exitOK)
	if export := whole(w).run("export", exitOK, "a.yaml").stdout; strings.Contains(export, `"secret"`) {
		t.Errorf("the export has the keys:\n%s", export)
	}
	wantOpened := func(w *workplace) {
		t.Helper()
		w.pipe(inGit, "config publish b", exitOK)
		w.awaitFetch("nacos", "a.yaml", "p: first-secret")
		w.awaitFetch("nacos", "b", "x\nx\n")
	}
	w.server.Stop(t)
	w = w.at(servertest.New(t, servertest.WithDataDir(dir), withLogin))
	wantOpened(w)
	whole(w).run("restore @one-key --accept *", exitOK)
	wantOpened(w)
	whole(w).run("restore @clear --accept *", exitOK, "a.yaml was not restored")
	wantOpened(w)
	w.run("config get a.yaml 1", exitOK, "SEALED(")
	w.pipe("p: second-secret", "config publish c.yaml", exitOK)
	w.run("config seal c.yaml p", exitOK, "before-restore-")
	wantOpened(w.at(servertest.New(t, withLogin, func(c *server.Config) { c.Restore = filepath.Join(w.dir, "three-keys") })))

	// Another server keeps its own keys beside those of the backup.
	other := w.at(servertest.New(t, withLogin))
	other.pipe(inGit, "config publish b", exitFailed, "line 1", "does not have")
	own := other.pipe("y", "config seal b.yaml p --value-file -", exitOK).stdout
	whole(other).run("restore @three-keys --accept *", exitOK)
	wantOpened(other)
	other.pipe(own, "config publish c", exitOK)
}

func TestImportSealsAnew(t *testing.T) {
	t.Parallel()
	const content = "p: hunter2\npem: |\n  one\n  two\n"
	from := newWorkplace(t)
	from.pipe("p: earlier", "config publish a.yaml", exitOK)
	from.pipe(content, "config publish a.yaml", exitOK)
	from.run("config seal a.yaml p pem", exitOK)
	from.run("namespaces add prod", exitOK)
	to := newWorkplace(t)
	line := "import --from " + from.server.Addr() + " --history"
	to.run(line, exitOK)
	to.awaitFetch("", "a.yaml", content)
	stored := to.run("config get a.yaml", exitOK, "p: SEALED(", "  SEALED(").stdout
	to.run("config get a.yaml 1", exitOK, "p: SEALED(")
	to.run(line, exitOK)
	to.wantContent("a.yaml", stored)
}

func TestMirrorAndSealedValues(t *testing.T) {
	t.Parallel()
	from, to := newWorkplace(t), newWorkplace(t)
	from.pipe("p: hunter2", "config publish a.yaml", exitOK)
	from.pipe("p: hunter3", "config publish sealed.yaml", exitOK)
	from.run("config seal sealed.yaml p", exitOK)
	mirror := start(t, "mirror", "configs", "--from", from.server.Addr(), "--server", to.server.Addr(), "--via", "http", "--status-listen", "127.0.0.1:0")
	mirror.waitFor("sealed")
	to.awaitFetch("", "a.yaml", "p: hunter2")
	waittest.Until(t, "the sealing is refused", func() bool {
		return strings.Contains(run(t, Process{Environ: to.environ}, to.words("config seal a.yaml p --dry-run")...).stderr, "seal it after the move")
	})
	to.run("config get sealed.yaml", exitFailed)
	mirror.interrupt()
	to.awaitOutput("config seal a.yaml p", "sealed p")
}

func TestNacosGetsNoSealedText(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.write("git/G/a.yaml", "a: 1")
	w.write("git/G/b.yaml", "p: "+w.pipe("x", "config seal G/b.yaml p --value-file -", exitOK).stdout)
	w.asNacos(func(*http.Request) {}).run("config import @git", exitFailed, "G/b.yaml has sealed values", "--open")
	w.run("config get G/a.yaml", exitFailed)
}

func TestFollowerOfTheLastReleaseAndSealedValues(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, withLogin).as("nacos")
	w.addUser("shop")
	w.pipe("p: hunter2", "config publish a.yaml", exitOK)
	pull := func() string { // as v1.4 does
		return answerOf(t, http.MethodPost, w.server.URL()+"/rollcall/v1/sites/changes?site=old&cluster=1&mode=pull", sessionOf(t, w.server, "nacos"), "")
	}
	pull()
	for _, line := range []string{"config seal a.yaml p", "config set-key a.yaml p=x --seal", "permissions add shop r prod:*:secret/a.yaml"} {
		w.run(line, exitFailed, "follower site old")
	}
	if got := run(t, Process{Environ: w.environ}, "tokens", "add", "ci", "--allow", "r prod:*:secret/*"); !strings.Contains(got.stderr, "follower site old") {
		t.Errorf("a token with the permission: got %+v", got)
	}
	w.run("sites forget old", exitOK)
	w.run("permissions add shop r prod:*:secret/a.yaml", exitOK)
	if got := pull(); !strings.Contains(got, "has permissions for secret/") {
		t.Errorf("with only a permission, the follower got %s", got)
	}
	w.run("config seal a.yaml p", exitOK)
	if got := pull(); !strings.Contains(got, "upgrade all members of old") || strings.Contains(got, "SEALED") {
		t.Errorf("the follower got %s", got)
	}
	w.run("config set-key a.yaml p=x --seal", exitOK)
}

func TestDryRunsOfSealingsChangeNothing(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, withLogin).as("nacos")
	w.addUser("shop", "*")
	w.pipe("p: hunter2", "config publish a.yaml", exitOK)
	const unknown = "does not know all readers"
	w.run("config seal a.yaml p --dry-run", exitOK, "would seal", unknown)
	w.run("config set-key a.yaml p=x --seal --dry-run", exitDiffers, "+p: SEALED(", unknown)
	post := func(path, body string) string {
		return answerOf(t, http.MethodPost, w.server.URL()+"/rollcall/v1"+path, sessionOf(t, w.server, "nacos"), body)
	}
	const edits = `{"edits": [{"op": "set", "key": "p", "value": "x", "seal": true}]}`
	if got := post("/config/keys?namespace=prod&dataId=a.yaml&dryRun=true", edits); !strings.Contains(got, `"updated"`) {
		t.Errorf("the route answers %s", got)
	}
	w.awaitFetch("shop", "a.yaml", "p: hunter2")
	if got := run(t, Process{Environ: w.environ}, w.words("config set-key a.yaml p=x --seal --dry-run")...); !strings.Contains(got.stderr, "cannot-open") {
		t.Errorf("the dry run lacks the objection: %+v", got)
	}
	if got := post("/sites/changes?site=old&cluster=1&mode=pull", ""); !strings.Contains(got, "hunter2") {
		t.Errorf("a follower of v1.4 gets %s", got)
	}
}

func TestRolloutOfAFirstSealedValueWarnsOfUnknownReaders(t *testing.T) {
	t.Parallel()
	admin := newWorkplace(t, withLogin).as("nacos")
	admin.addUser("shop", "prod:*:*", "prod:*:secret/shop.yaml")
	admin.pipe("p: hunter2", "config publish shop.yaml", exitOK)
	admin.startShop("127.24.1.1", rollcall.GRPC)
	admin.startShop("127.24.1.2", rollcall.GRPC)
	admin.awaitOutput("config status shop.yaml", "Up to date: 2 of 2")
	const line, unknown = "config set-key shop.yaml p=next --seal --steps 50% --hold 0s", "does not know all readers"
	admin.run(line, exitOK, "promoted", unknown)
	if got := admin.run(line, exitOK, "promoted"); strings.Contains(got.stderr, unknown) {
		t.Errorf("a replaced value needs no further permission, but got\n%s", got.stderr)
	}

	admin.pipe("p: hunter2", "config publish shop.yaml --accept unseals", exitOK)
	content := "p: " + admin.pipe("last", "config seal shop.yaml p --value-file -", exitOK).stdout
	target := admin.server.URL() + "/rollcall/v1/config/rollout?namespace=prod&dataId=shop.yaml&steps=50&hold=1h"
	if got := answerOf(t, http.MethodPost, target, sessionOf(t, admin.server, "nacos"), content); !strings.Contains(got, unknown) {
		t.Errorf("a rollout in the server answers %s", got)
	}
}

func TestSealingAndErasingNameAMemberThatIsDown(t *testing.T) {
	t.Parallel()
	members := servertest.NewCluster(t, 3)
	w := (&workplace{t: t, dir: t.TempDir()}).at(members[0])
	w.pipe("p: first", "config publish a.yaml", exitOK)
	down := members[2].Addr()
	members[2].Stop(t)
	w.write("second", "p: second")
	waittest.Until(t, "the cluster has a leader", func() bool {
		return run(t, Process{Environ: w.environ}, w.words("config publish a.yaml @second")...).code == exitOK
	})
	for _, line := range []string{"config erase a.yaml 1 --accept erases", "config seal a.yaml p"} {
		w.run(line, exitOK, "the files of "+down+" may still have the content")
	}
}

func TestRolloutThatUnsealsNeedsItsAcceptance(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("p: hunter2", "config publish o.yaml", exitOK)
	w.run("config seal o.yaml p", exitOK)
	w.startApps(2)
	const line = "config set-key o.yaml p=clear --steps 50% --hold 0s"
	w.run(line, exitFailed, "--accept 'unseals prod/DEFAULT_GROUP/o.yaml@2:p'")
	w.run(line+" --accept unseals", exitOK, "promoted")
}

func TestImportAtStartRefusesWhatItCannotOpen(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.write("git/G/a.yaml", "a: 1\np: "+w.pipe("x", "config seal a.yaml p --value-file -", exitOK).stdout)
	got := run(t, Process{}, "serve", "--auth=off", "--listen", "127.0.0.1:0", "--data-dir", t.TempDir(), "--import-configs", filepath.Join(w.dir, "git"))
	if got.code == exitOK || !strings.Contains(got.stderr, "line 2 has a value that was sealed with a key") {
		t.Errorf("got %+v", got)
	}
}

func TestWhoHasSeenItIncludesExportsAndBackups(t *testing.T) {
	t.Parallel()
	admin := newWorkplace(t, withLogin).as("nacos")
	for i := range 1001 {
		admin.write(fmt.Sprint("git/G/", i), "x")
	}
	admin.run("config apply @git", exitOK)
	admin.pipe("p: 1", "config publish Z/zdb.yaml", exitOK)
	admin.pipe("p: 1", "config publish -n test small", exitOK)
	admin.addUser("exporter", "*").run("config export @all.zip", exitOK)
	admin.addUser("stranger", "*").run("config export -n test @small", exitOK)
	for user, line := range map[string]string{"dumper": "export", "keeper": "backup @backup"} {
		other := admin.addUser(user)
		admin.run("roles add ROLE_ADMIN "+user, exitOK)
		other.with("ROLLCALL_NAMESPACE=").run(line, exitOK)
	}
	if got := admin.run("history --config zdb.yaml", exitOK, "exporter", "dumper", "keeper"); strings.Contains(got.stdout, "stranger") {
		t.Errorf("the answer has an export of another namespace:\n%s", got.stdout)
	}
	if got := admin.run("history -n test --config small", exitOK, "stranger", "keeper"); strings.Contains(got.stdout, "exporter") {
		t.Errorf("the answer has a large export of another namespace:\n%s", got.stdout)
	}
}

func TestWhoHasSeenItIncludesScheduledBackups(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	w := newWorkplace(t, func(c *server.Config) { c.Backups.To, c.Backups.Interval = folder, time.Second })
	w.pipe("p: 1", "config publish db.yaml", exitOK)
	published := 0
	waittest.Until(t, "there are four backups", func() bool {
		published++
		w.pipe(fmt.Sprint("n: ", published), "config publish other.yaml", exitOK)
		return strings.Count(w.run("history --config db.yaml --kind backup-made", exitOK).stdout, "scheduled backup") >= 4
	})
	got := w.run("history --config db.yaml --limit 3", exitOK, folder, " times)", "config changed")
	if strings.Count(got.stdout, "scheduled backup") > 2 { // one may be older than the publish
		t.Errorf("the backups crowd the answer:\n%s", got.stdout)
	}
}

func sealedObjections() []objectionCase {
	return []objectionCase{
		{confirm.CannotOpen, func(t *testing.T) (Process, []string, func()) {
			w := newWorkplace(t, withLogin).as("nacos")
			w.pipe("p: hunter2", "config publish a.yaml", exitOK)
			read := func(user string) {
				w.addUser(user, "*")
				w.awaitFetch(user, "a.yaml", "p: hunter2")
			}
			read("first")
			return Process{Environ: w.environ}, w.words("config seal a.yaml p"), func() { read("second") }
		}},
		{confirm.Unseals, func(t *testing.T) (Process, []string, func()) {
			w := newWorkplace(t)
			w.write("clear", "p: hunter2\nq: hunter3")
			w.run("config publish a.yaml @clear", exitOK)
			w.run("config seal a.yaml p", exitOK)
			return Process{Environ: w.environ}, w.words("config publish a.yaml @clear"), func() { w.run("config seal a.yaml q", exitOK) }
		}},
		{confirm.Seals, func(t *testing.T) (Process, []string, func()) {
			w := newWorkplace(t)
			w.pipe("password: hunter2", "config publish a.yaml", exitOK)
			return Process{Environ: w.environ}, w.words("config seal --all"), func() { w.pipe("password: hunter3", "config publish b.yaml", exitOK) }
		}},
		{confirm.Erases, func(t *testing.T) (Process, []string, func()) {
			w := newWorkplace(t)
			w.pipe("1", "config publish a", exitOK)
			w.pipe("2", "config publish a", exitOK)
			return Process{Environ: w.environ}, w.words("config erase a 1"), nil
		}},
	}
}
