package cli

import (
	"strings"
	"testing"
)

// The changed secret is so far below its key that no difference has the key.
func TestDifferencesHideSecrets(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	content := func(n string) string {
		return "api-keys:\n  a: hush\n  b: hush\n  c: hush\n  d: hush\n  e: hush" + n + "\npool: " + n + "\n"
	}
	w.pipe(content("1"), "config publish o.yaml", exitOK)
	w.pipe(content("2"), "config publish o.yaml", exitOK)
	w.pipe(content("3"), "config publish -n public o.yaml", exitOK)
	w.write("dir/DEFAULT_GROUP/o.yaml", content("3"))
	const file = " @dir/DEFAULT_GROUP/o.yaml"
	check := func(line string, code int) {
		t.Helper()
		if got := w.run(line, code, "e: ••••••", "pool: 2"); strings.Contains(got.stdout+got.stderr, "hush") {
			t.Errorf("%s shows a secret:\n%s%s", line, got.stdout, got.stderr)
		}
	}
	for line, code := range map[string]int{
		"config publish --dry-run o.yaml" + file:                                       exitDiffers,
		"config publish --dry-run --gray tag=a o.yaml" + file:                          exitDiffers,
		"config apply --dry-run --overwrite @dir":                                      exitDiffers,
		"config import --dry-run --overwrite @dir":                                     exitDiffers,
		"config copy -n public o.yaml --to-namespace prod --overwrite-newer --dry-run": exitDiffers,
		"config set-key --dry-run o.yaml pool=9":                                       exitDiffers,
		"config delete --dry-run o.yaml":                                               exitDiffers,
		"config rollback --dry-run o.yaml":                                             exitDiffers,
		"config rollback --dry-run --to 1h":                                            exitDiffers,
		"config diff o.yaml" + file:                                                    exitDiffers,
		"config diff --from-namespace public":                                          exitDiffers,
		"config diff o.yaml":                                                           exitOK,
	} {
		check(line, code)
		check(line+" --json", code)
		w.run(line+" --show-secrets", code, "e: hush2")
	}
	w.run("config diff o.yaml", exitOK, "-  e: ••••••\n-pool: 1\n+  e: ••••••\n+pool: 2\n", "add --show-secrets")
	check("config publish --diff o.yaml"+file, exitOK)
	w.wantContent("o.yaml", content("3"))
}

func TestSearchHidesSecrets(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t)
	w.pipe("uri: mongodb://shop:hush@db-1.internal/shop\r\nprivate-key: |\r\n  a\r\n  hush-db-1\r\n", "config publish o.yaml", exitOK)
	w.pipe("host: db-1\npassword: hush-db-1\n", "config publish --gray tag=a o.yaml", exitOK)
	w.run("config search db-1", exitOK, "o.yaml:1: uri: mongodb://shop:••••••@db-1.internal/shop", "o.yaml:4: ••••••", ":1: host: db-1", "add --show-secrets")
	for _, line := range []string{"config search db-1", "config search db-1 --json"} {
		if got := w.run(line, exitOK); strings.Contains(got.stdout, "hush") {
			t.Errorf("%s shows a secret:\n%s", line, got.stdout)
		}
	}
	w.run("config search db-1 --show-secrets", exitOK, "shop:hush@db-1", "4: hush-db-1")
}

func TestAddressWithPasswordIsNotRepeated(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{
		{"status", "-s", "http://nacos:hush@host:8848"},
		{"status", "-s", "nacos:hush,hush/@host"},
		{"import", "-s", "127.0.0.1:1", "--from", "nacos://nacos:hush@host"},
		{"mirror", "-s", "127.0.0.1:1", "--from", "nacos://nacos:hush@host"},
	} {
		if got := run(t, Process{}, args...); got.code != exitUsage || strings.Contains(got.stderr, "hush") || !strings.Contains(got.stderr, "has a login") {
			t.Errorf("%q: got %+v", args, got)
		}
	}
}
