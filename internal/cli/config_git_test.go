package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
)

func (w *workplace) remove(name string) {
	w.t.Helper()
	if err := os.Remove(filepath.Join(w.dir, name)); err != nil {
		w.t.Fatal(err)
	}
}

func TestConfigsMoveToGit(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	const mapping = "mapping/com.example.Orders"
	w.pipe("a: 1", "config publish a.yaml", exitOK)
	w.pipe("b: 1", "config publish b.yaml --app shop", exitOK)
	w.pipe("shop", "config publish "+mapping, exitOK)
	w.run("config export @git", exitOK, "left out 1 configuration that Dubbo writes", "exported 2")
	w.run("config export --framework-data @git", exitOK, "exported 3")
	w.pipe("shop,web", "config publish "+mapping, exitOK)

	w.run("config apply --prune @git", exitOK, "2 configurations that it does not own", "--adopt", "left out 1 configuration that Dubbo writes", "prod: 2 unchanged")
	w.run("config apply --adopt @git", exitOK, "updated b.yaml, version 2 (adopted)")
	w.wantContent(mapping, "shop,web")
	w.run("config apply --framework-data @git", exitOK, "updated "+mapping)

	w.remove("git/DEFAULT_GROUP/b.yaml")
	w.remove("git/" + mapping)
	w.run("config diff @git", exitDiffers, "would be deleted: b.yaml", `the entry for "DEFAULT_GROUP/b.yaml"`)
	w.run("config apply --prune @git", exitOK, "prod: 1 deleted, 1 unchanged")

	// The file moves to the folder of another team.
	w.remove("git/DEFAULT_GROUP/a.yaml")
	w.write("git/G/new", "1")
	w.write("theirs/DEFAULT_GROUP/a.yaml", "a: 1")
	w.run("config apply --prune @theirs", exitOK, "taken over from")
	w.run("config apply --prune @git", exitOK, "prod: 1 created\n")
}

func TestConfigReviewWithReadOnlyToken(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, "the-first-password" })
	w.write("password", "the-first-password")
	admin := w.with("ROLLCALL_USER=nacos", "ROLLCALL_PASSWORD_FILE="+filepath.Join(w.dir, "password"))
	token := run(t, Process{Environ: admin.environ}, "tokens", "add", "review", "--allow", "r prod:*:config/*").stdout
	reviewer := w.with("ROLLCALL_TOKEN=" + strings.TrimSpace(token))
	w.write("git/G/a", "a: 1\n")
	w.write("git/G/b.json", "{}")
	w.write("git/.metadata.yml", "metadata:\n- {group: G, dataId: a, type: yml}\n")
	admin.run("config apply @git", exitOK)

	for _, review := range []string{"config diff @git", "config apply --prune --dry-run @git"} {
		reviewer.run(review, exitOK, "2 unchanged")
		w.write("git/G/a", "a: 2\n")
		reviewer.run(review, exitDiffers, "-a: 1\n+a: 2")
		w.write("git/G/b.json", "{")
		reviewer.run(review, exitFailed, "+a: 2", "b.json:1:")
		w.write("git/G/a", "a: 1\n")
		w.write("git/G/b.json", "{}")
	}
	reviewer.pipe("a: 3\n", "config publish G/a --dry-run", exitDiffers, "+a: 3")
	reviewer.pipe("a: [\n", "config diff G/a -", exitFailed, "+a: [", "invalid YAML")
	reviewer.run("config diff -n other @git", exitFailed, "no permission")
	reviewer.wantContent("G/a", "a: 1\n")
}

func TestConfigPlainFolder(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.write("plain/shop.yaml", "a: 1")
	w.write("plain/web.yaml", "a: 1")
	w.run("config import @plain", exitFailed, "-g GROUP")
	w.run("config import -g I @plain", exitOK, "created I/shop.yaml")
	w.run("config apply -g A @plain", exitOK, "2 created")
	w.run("config apply -g B --prune @plain", exitOK, "prod: 2 created\n")
	w.remove("plain/web.yaml")
	w.run("config diff -g A @plain", exitDiffers, "would be deleted: A/web.yaml")
	w.run("config apply -g A --prune @plain", exitOK, "1 deleted")
	w.wantContent("B/web.yaml", "a: 1")
}

func TestConfigMistypedNamespace(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.write("git/G/a", "1")
	w.run("config apply -n early @git", exitOK, "namespace early has not been created")
	w.run("namespaces add --name live 7c1e52b4", exitOK)
	for _, command := range []string{"publish a @git/G/a", "apply @git", "import @git", "diff @git", "diff a @git/G/a"} {
		w.run("config "+command+" -n LIVE", exitFailed, "LIVE is not live")
		w.run("config "+command+" -n prdo", exitFailed, "there is no namespace prdo", "rollcall namespaces add prdo")
	}
	w.run("namespaces", exitOK, "early", "not created, but has configurations")
	w.pipe("1", "config publish -n 7c1e52b4 --gray 5% gray-only", exitOK)
	w.run("namespaces delete 7c1e52b4", exitFailed, "such as gray-only")
	w.run("config publish -n early b @git/G/a", exitOK)
	w.run("config apply -n 7c1e52b4 @git", exitOK)
}

func TestConfigKeepsDataKeyAndTags(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("password", "config publish cipher-plain", exitOK, "warning", "no encryptedDataKey")
	w.write("in/G/cipher-db", "Q0lQSEVS")
	w.write("in/.metadata.yml", "metadata:\n- {group: G, dataId: cipher-db, configTags: pci, encryptedDataKey: K1}\n")
	w.run("config import @in", exitOK)
	w.run("config diff G/cipher-db @in/G/cipher-db", exitOK, "unchanged")
	w.run("config publish --description orders G/cipher-db @in/G/cipher-db", exitOK, "(other description)")
	w.pipe("x", "config publish ..", exitOK)
	w.run("config export @all.zip", exitOK, "skipped ..", "exported 2")
	w.run("config import -n copy @all.zip", exitOK)
	w.run("config get -n copy --json G/cipher-db", exitOK, `"tags": "pci"`, `"dataKey": "K1"`)
}
