package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// runDiscreetly is like run, and checks that the command prints no value with the word hush.
func (w *workplace) runDiscreetly(line string, code int, texts ...string) {
	w.t.Helper()
	if got := w.run(line, code, texts...); strings.Contains(got.stdout+got.stderr, "hush") {
		w.t.Errorf("%s printed a value:\n%s%s", line, got.stdout, got.stderr)
	}
}

func TestConfigSetKey(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("pool:\n  size: 10 # why\npassword: hush\nhosts: [hush]\n", "config publish o.yaml --app shop", exitOK)
	w.run("config set-key o.yaml pool.size=40 --dry-run", exitDiffers, "+  size: 40 # why")
	w.runDiscreetly("config set-key o.yaml pool.size=40 pool.idel=hush", exitFailed, `no key "pool.idel"`, "--add")
	w.runDiscreetly("config set-key o.yaml --add pool.idle=1 hosts=hush", exitFailed, `"hosts" in line 4 is a list`, "config edit o.yaml")
	w.runDiscreetly("config set-key password=hush a=1", exitUsage, "name of the configuration")
	w.runDiscreetly("config set-key o.yaml password hush", exitUsage, "not KEY=VALUE")
	w.runDiscreetly("config set-key o.yaml password=", exitFailed, "--accept 'empty-value prod/DEFAULT_GROUP/o.yaml:password'")
	w.runDiscreetly("config set-key o.yaml --add --wait pool.size=40 pool.idle=05", exitOK, "updated o.yaml, version 2", "as text: pool.idle")
	w.runDiscreetly("config set-key o.yaml pool.size=40", exitOK, "unchanged o.yaml, version 2")
	w.write("secret", "\ufeffhush=2\r\n")
	w.runDiscreetly("config set-key o.yaml password --value-file @secret", exitOK, "version 3")
	w.wantContent("o.yaml", "pool:\n  size: 40 # why\n  idle: \"05\"\npassword: hush=2\nhosts: [hush]\n")
	w.runDiscreetly("config history o.yaml", exitOK, "set pool.size, pool.idle")
	w.run("config list --app shop", exitOK, "o.yaml")

	w.wantContent("o.yaml --key pool.idle", "05\n")
	w.wantContent("o.yaml 1 --key pool.size", "10\n")
	w.runDiscreetly("config get o.yaml --key pool.size --json", exitOK, `"value": "40"`, `"line": 2`)
	w.runDiscreetly("config get o.yaml --key=", exitUsage, "--key is empty")
}

// asNacos returns a workplace whose server lacks the operator API. before sees each request first.
func (w *workplace) asNacos(before func(*http.Request)) *workplace {
	return w.with("ROLLCALL_SERVER=" + w.proxy(func(r *http.Request) int {
		if strings.Contains(r.URL.Path, "/rollcall/") {
			return http.StatusNotFound
		}
		before(r)
		return 0
	}).URL)
}

func TestConfigKeysKeepConcurrentPublish(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		command, meanwhile, want string
		code                     int
	}{
		{"set-key o.properties a=2", "a=1\nb=2\n", "a=2\nb=2\n", exitOK},
		{"delete-key o.properties a", "a=1\nb=2\n", "b=2\n", exitOK},
		{"copy s.properties o.properties --key c", "a=1\nb=2\n", "a=1\nb=2\nc=1\n", exitOK},
		{"set-key o.properties a=2", "a=3\nb=1\n", "a=3\nb=1\n", exitFailed},
		{"delete-key o.properties a", "a=3\nb=1\n", "a=3\nb=1\n", exitFailed},
	} {
		w := newWorkplace(t)
		w.pipe("c=1\n", "config publish s.properties", exitOK)
		w.pipe("a=1\nb=1\n", "config publish o.properties", exitOK)
		proxy := w.proxy(func(r *http.Request) int {
			if r.Method == http.MethodPost {
				w.pipe(c.meanwhile, "config publish o.properties", exitOK)
			}
			return 0
		})
		texts := []string{"version 3"}
		if c.code == exitFailed {
			texts = []string{"is at version 2", `the key "a" has changed`, "run the command again"}
		}
		w.run("config "+c.command+" -s "+proxy.URL, c.code, texts...)
		w.wantContent("o.properties", c.want)
	}
}

func TestConfigKeysKeepConcurrentPublishInNacos(t *testing.T) {
	t.Parallel()
	for _, attributes := range []string{"", " --description kept"} { // with attributes, the command compares the contents itself
		w := newWorkplace(t)
		w.pipe("a=1\nb=1\n", "config publish o.properties"+attributes, exitOK)
		var reads atomic.Int32
		w.asNacos(func(r *http.Request) {
			isRead := r.Method == http.MethodGet && r.URL.Query().Get("dataId") == "o.properties"
			if isRead && reads.Add(1) == 2 || r.Method == http.MethodPost && attributes == "" {
				w.pipe("a=1\nb=2\n", "config publish o.properties", exitOK)
			}
		}).run("config delete-key o.properties a", exitOK, "updated", "see docs/troubleshooting.md")
		w.wantContent("o.properties", "b=2\n")
	}
}

func TestConfigDeleteKey(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a: hush\nb: ${a}\n# why\ncache:\n  ttl: hush\n  size: 1\nhosts: [hush]\n", "config publish o.yaml", exitOK)
	w.run("config delete-key o.yaml cache.ttl --dry-run", exitDiffers, "-  ttl: hush")
	w.runDiscreetly("config delete-key o.yaml cache.ttl cache.tll", exitFailed, `no key "cache.tll"`, "Nothing was changed")
	w.runDiscreetly("config delete-key o.yaml a", exitFailed, `used by the key "b"`, "config edit o.yaml")
	w.runDiscreetly("config delete-key o.yaml hosts[0]", exitFailed, "only as a whole", "config edit o.yaml")
	w.runDiscreetly("config delete-key o.yaml a=hush", exitUsage, "without its value")
	w.runDiscreetly("config delete-key o.yaml a a", exitUsage, "twice")
	w.runDiscreetly("config delete-key --wait o.yaml cache.ttl cache.size", exitOK, "updated o.yaml, version 2", "#a-change-is-fetched-but-not-applied")
	w.runDiscreetly("config delete-key --json o.yaml a b", exitOK, `"version": 3`)
	w.wantContent("o.yaml", "hosts: [hush]\n")
	w.runDiscreetly("config history o.yaml", exitOK, "deleted cache.ttl, cache.size")
}

func TestConfigKeysOfAFolder(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	dir := t.TempDir()
	write := func(name, content string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("o.yaml", "password: hush\npool: 1\n")
	write("gone.yaml", "old: hush\n")
	w.runDiscreetly("config apply -g G --source git "+dir, exitOK)
	w.pipe("a: hush\n", "config publish foreign.yaml", exitOK)
	diff := "config diff --keys -g G --source git " + dir
	w.runDiscreetly(diff, exitOK, "0 with different values")
	write("o.yaml", "password: hush\npool: 2\n")
	w.runDiscreetly(diff, exitDiffers, "pool  differs")
	if err := os.Remove(filepath.Join(dir, "gone.yaml")); err != nil {
		t.Fatal(err)
	}
	w.runDiscreetly(diff, exitDiffers, "only in prod", ", 1 only in prod")
	write("broken.json", "{")
	w.runDiscreetly(diff, exitFailed, "broken.json")
}

func TestConfigKeysInLists(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("routes:\n- uri: hush\n- uri: hush\n", "config publish -n test o.yaml", exitOK)
	w.pipe("routes:\n- uri: hush\n", "config publish o.yaml", exitOK)
	const diff, carry = "config diff --keys --from-namespace test", "config copy -n test o.yaml --to-namespace prod --key "
	w.runDiscreetly(diff, exitOK, "differs (2 items in test, 1 in prod)")
	w.runDiscreetly(diff+" --json", exitOK, `"source": 2`)
	const setNewItem = "config set-key o.yaml routes[1].uri=x"
	for _, refused := range []string{carry + "routes", carry + "routes[1]", setNewItem, setNewItem + " --add"} {
		w.runDiscreetly(refused, exitFailed, "config edit")
	}
	w.runDiscreetly("config set-key o.yaml routes[0].uri=lb://orders", exitOK, "version 2")
	w.wantContent("o.yaml", "routes:\n- uri: lb://orders\n")
}

func TestConfigKeysInOtherSpellings(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("myDb:\n  k: hush\n", "config publish -n test o.yaml", exitOK)
	w.pipe("my-db:\n  a: hush\n", "config publish o.yaml", exitOK)
	w.pipe("aGVsbG8=", "config publish cipher-a.yaml", exitOK) // cannot hide a missing key, because test lacks it
	const diff, carry = "config diff --keys --from-namespace test", "config copy -n test --to-namespace prod "
	const note = "has myDb.k as my-db.k"
	w.runDiscreetly(diff, exitDiffers, "myDb.k", "the keys of cipher-a.yaml are not listed")
	w.runDiscreetly(carry+"o.yaml --key myDb.k", exitOK, "updated", note)
	w.runDiscreetly(carry+"o.yaml --key myDb.k", exitOK, "unchanged", note)
	w.runDiscreetly(diff, exitOK, note)

	w.pipe("group.order-tx=hush\n", "config publish -n test c.properties", exitOK)
	w.pipe("group.order_tx=hush\n", "config publish c.properties", exitOK)
	w.runDiscreetly(diff, exitDiffers, "group.order-tx  spelled group.order_tx in prod", "1 spelled differently")
	w.runDiscreetly(diff+" --json", exitDiffers, `"targetKey": "group.order_tx"`)
	w.runDiscreetly(carry+"c.properties --key group.order-tx", exitFailed, "spelled differently", "config edit")
	w.run("config get c.properties --key group.orderTx", exitOK, "hush")
}

func TestConfigKeyNotes(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("ratio: 0.5\n---\nspring.config.activate.on-profile: dev\npool: 5\n", "config publish o.yaml", exitOK)
	for _, number := range []string{"0.10", "0.1"} {
		w.run("config set-key o.yaml ratio="+number, exitOK, "read as text: ratio", "config edit")
	}
	for _, command := range []string{"set-key o.yaml --add pool=50", "get o.yaml --key pool", "delete-key o.yaml pool"} {
		w.run("config "+command, exitOK, "documents for profiles; pool is in line 4")
	}
}

func TestConfigKeysBetweenNamespaces(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"Rollcall", "Nacos"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			w := newWorkplace(t)
			w.pipe("db:\n  host: hush-test\ncache: {ttl: 'hush'}\n", "config publish -n test o.yaml", exitOK)
			w.pipe("db.host: hush-prod\nextra: hush\n", "config publish o.yaml --description kept", exitOK)
			w.pipe("db.host=hush-prod\n", "config publish p.properties", exitOK)
			w.pipe("{}", "config publish flags.json", exitOK)
			if kind == "Nacos" {
				w = w.asNacos(func(*http.Request) {})
				w.run("config set-key o.yaml extra=1 --steps 50%", exitFailed, "--steps needs Rollcall")
				w.run("config set-key o.yaml extra=1 --wait", exitFailed, "nothing was changed")
			}
			const diff, carry = "config diff --keys --from-namespace test", "config copy -n test o.yaml --to-namespace prod --key cache.ttl"
			w.runDiscreetly(diff, exitDiffers, "cache.ttl  only in test", "extra      only in prod", "db.host    differs", "flags.json")
			w.runDiscreetly(diff+" p.properties", exitFailed, "--from-name")
			w.runDiscreetly("config diff --keys p.properties --from-name o.yaml", exitDiffers, "extra  only in o.yaml")
			w.runDiscreetly(carry+" --key db.host", exitFailed, "exists with another value")
			w.runDiscreetly(carry, exitOK, "updated")
			w.runDiscreetly(carry, exitOK, "unchanged")
			w.runDiscreetly("config set-key o.yaml extra=1", exitOK, "updated")
			w.wantContent("o.yaml", "db.host: hush-prod\nextra: 1\ncache:\n  ttl: 'hush'\n")
			w.run("config get o.yaml --json", exitOK, `"description": "kept"`)
			w.runDiscreetly(diff+" --json", exitOK, `"onlyInSource": 0`)
			w.runDiscreetly("config search --key db.host --json", exitOK, `"key": "db.host"`)

			w.pipe("a: 1", "config publish -n test broken.yaml", exitOK)
			w.pipe("DB:\n  ho-st: [hush", "config publish broken.yaml --force", exitOK)
			w.runDiscreetly(diff, exitFailed, "skipped broken.yaml: invalid YAML", "differs")
			w.runDiscreetly("config search --key db.host", exitFailed, "skipped broken.yaml", "o.yaml:1: db.host\np.properties:1: db.host\n")
		})
	}
}

// A broken content shows whether it was parsed.
func TestConfigKeysParseOnlyWhatMatters(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	for _, namespace := range []string{"test", "prod"} {
		w.pipe("pool: [", "config publish broken.yaml --force -n "+namespace, exitOK)
		w.pipe("db:\n  host: a", "config publish o.yaml -n "+namespace, exitOK)
	}
	const diff = "config diff --keys --from-namespace test"
	w.run("config search --key db.host", exitOK, "o.yaml:2: db.host")
	w.run("config search --key pool", exitFailed, "skipped broken.yaml")
	w.run(diff, exitOK, "0 with different values")

	for _, namespace := range []string{"test", "prod"} {
		w.pipe("c2VjcmV0", "config publish cipher-a.yaml --force -n "+namespace, exitOK)
	}
	w.run("config search --key db.host", exitFailed, "skipped cipher-a.yaml: the content is encrypted")
	w.run(diff, exitFailed, "skipped cipher-a.yaml: the content is encrypted")
}

func TestConfigKeysClaimNothingUnread(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a: 1", "config publish -n test o.yaml", exitOK)
	w.run("config search --key b", exitOK, "no readable configuration to search")
	const diff = "config diff --keys --from-namespace test"
	w.run(diff, exitDiffers, "o.yaml is missing in prod")
	proxy := w.proxy(func(r *http.Request) int {
		if query := r.URL.Query(); query.Get("dataId") == "o.yaml" && query.Get("namespace") == "prod" {
			return http.StatusForbidden
		}
		return 0
	})
	w.run(diff+" -s "+proxy.URL, exitFailed, "skipped o.yaml")
}

func TestConfigReviewOfGrayRelease(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("a: 1", "config publish o.yaml", exitOK)
	w.pipe("a: 2", "config publish o.yaml --gray 10%", exitOK)
	w.pipe("b: 3", "config publish o.yaml --gray 10%", exitOK)
	w.run("config search -n * --key b", exitOK, "o.yaml (gray release percent):1: b")
	w.run("config promote o.yaml --if-version 0", exitUsage)
	w.run("config promote o.yaml --if-version 2", exitFailed, "is at version 3")
	w.pipe("a: 4", "config publish o.yaml", exitOK)
	w.run("config promote o.yaml --if-version 2 --force", exitFailed, "is at version 3")
	w.wantContent("o.yaml", "a: 4")
	w.run("config promote o.yaml --if-version 3 --force", exitOK)
	w.wantContent("o.yaml", "b: 3")
}

func TestConfigKeysThatMayMislead(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("routes[0].uri=hush\n", "config publish o.properties", exitOK)
	w.pipe("host=hush\nurl=${host}\nroutes.b=1\n", "config publish s.properties", exitOK)
	w.runDiscreetly("config set-key o.properties routes.0.uri=x", exitFailed, `names like "routes[0].uri"`)
	for _, line := range []string{"config set-key o.properties --add routes.0.uri=x", "config copy s.properties o.properties --key routes.b"} {
		w.pipe("routes[0].uri=hush\n", "config publish o.properties", exitOK) // a forced key makes the list a map
		w.runDiscreetly(line, exitFailed, "--accept 'below-list ")
		w.runDiscreetly(line+" --force", exitOK, "updated")
	}
	w.run("config copy s.properties o.properties --key url --dry-run", exitDiffers, "warning:", "the target lacks: host")
	w.runDiscreetly("config copy s.properties o.properties --key url", exitOK, "updated", "the target lacks: host")
	w.runDiscreetly("config set-key o.properties url=中", exitOK, `written as \uXXXX: url`)
}
