package secretmask

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/aymanbagabas/go-udiff"
)

var (
	unmark = strings.NewReplacer("«", "", "»", "").Replace
	marked = regexp.MustCompile(`«.*»`)
)

// difference returns the masked lines of a difference, without the names of its sides.
func difference(r *Rule, dataID, before, after string) string {
	diff := r.Diff(dataID, before, udiff.Unified("old", "new", before, after))
	return strings.TrimPrefix(diff, "--- old\n+++ new\n")
}

// The samples are those of the console, in which «» enclose the secrets.
func TestHidesWhatTheConsoleMasks(t *testing.T) {
	samples, err := os.ReadFile("../../frontend/console/testdata/secrets.txt")
	if err != nil {
		t.Fatal(err)
	}
	r := New()
	all := strings.Split(strings.TrimSpace(string(samples)), "\n\n")
	for _, sample := range append(all, strings.Join(all, "\n\n")) {
		for _, end := range []string{"\n", "\r\n"} {
			got := strings.Split(difference(r, "app", "", strings.ReplaceAll(unmark(sample)+"\n", "\n", end)), "\n")[1:]
			for n, line := range strings.Split(sample, "\n") {
				harmless, _, hasSecret := strings.Cut(line, "«")
				shown, isMasked := strings.CutSuffix(got[n], Mask)
				// The console also hides the # of a comment within a secret.
				if hasSecret && (!isMasked || !strings.HasPrefix("+"+harmless, strings.TrimRight(shown, "# "))) {
					t.Errorf("%s is shown as %s", line, got[n])
				}
			}
		}
	}
}

// In these samples, «» enclose exactly what is hidden.
func TestShowsTheRest(t *testing.T) {
	r := New()
	for dataID, sample := range map[string]string{
		"app.yaml": `defaults: &defaults
  size: 1
spring:
  datasource:
    url: jdbc:mysql://db:3306/shop?useSSL=true
    password: «x»
    # The pool needs no token here.
    pool: 20
  redis:
    password: ${REDIS_PASSWORD}
    url: redis://«:x@cache»
  routes:
    - id: auth
      uri: lb://auth
      predicates:
        - Path=/auth/**
  tokens:
# «old»
    - «a»
token:
  header: Authorization
  expire: 30
  enabled: true
max-tokens: 2000
private-key: |
  «one: 1»

  «two»
env:
  - name: DB_USER
    value: shop
  - name: DB_PASSWORD
    value: |
      «x»
  - name: DB_HOST
    value: db`,
		"app.properties": "db.password=«a\\»\n«b\\»\n«c»\n# The pool\ndb.pool=5\ndb.password-file=/run/db\nallow-credentials=true",
		"app.toml": "[db]\nsecret = \"\"\"\n«a = 1»\n«\"\"\"»\npool = 5\npasswords = [\n«\"a\",»\n«\"b\",»\n«]»\n" +
			"[secrets]\nmail = «\"x\"»\n[log]\nlevel = \"info\"",
		"app.json":          "{\n  \"db\": {\n    \"password\": «\"x\",»\n    \"pool\": 5\n  },\n  \"token\": {\n    \"ttl\": 5\n  },\n  \"port\": 80\n}",
		"app.xml":           "<a>\n  <password>«x</password>»\n  <entry key=\"pool\" value=\"5\"/>\n<secret>\n«a»\n«b»\n«</secret>»\n  <port>80</port>\n</a>",
		"store.db.password": "«x»",
		"store.db.user":     "root",
		"secrets.yaml":      "a: 1",
		"1-mcp-server.json": "{\n  \"env\": {\n    «\"PAT\": \"x\"»\n  },\n  \"exportPath\": «\"/sse?k=x\",»\n  \"name\": \"files\"\n}",
	} {
		_, got, _ := strings.Cut(difference(r, dataID, "", unmark(sample)+"\n"), "@@\n")
		if want := "+" + strings.ReplaceAll(marked.ReplaceAllString(sample, Mask), "\n", "\n+") + "\n"; got != want {
			t.Errorf("%s: got\n%swant\n%s", dataID, got, want)
		}
	}
}

func TestDifferences(t *testing.T) {
	r := New()
	far := "pool: 1\nprivate-key: |\n" + strings.Repeat("  a: hush\n", 9)
	for _, tt := range []struct{ before, after, want string }{
		{"user: a\npassword: hush\n", "user: a\npassword: hush2\n", " user: a\n-password: ••••••\n+password: ••••••\n"},
		{far + "  hush\nsize: 1\n", far + "  hush2\nsize: 2\n", "   ••••••\n-  ••••••\n-size: 1\n+  ••••••\n+size: 2\n"},
		{"password: hush # c", "other: hush # c", "+other: ••••••\n"},
		{`{"token": "hush"}`, `{"other": "hush"}`, `+{"other": ••••••`},
		{"<pwd>hush</pwd>", "<p>hush</p>", "+<p>••••••"},
		{"secret: |\n  hush\n", "  hush\n", "   ••••••\n"},
		{"# secret: |\n#   hush\n", "#   hush\n", "••••••\n"},
		{"user: root\npwd: root\n", "user: root\npwd: hush\n", " user: root\n"},
		{"-- password: hush\n", "++ password: hush\n", "--- password: ••••••\n+++ password: ••••••\n"},
	} {
		got, back := difference(r, "app", tt.before, tt.after), difference(r, "app", tt.after, tt.before)
		if !strings.Contains(got, tt.want) || strings.Contains(got+back, "hush") {
			t.Errorf("from %q to %q: got\n%sand back\n%swant %q and no secret", tt.before, tt.after, got, back, tt.want)
		}
	}
	if got := r.Diff("app", "", udiff.Unified("old", "new", far, far+"  b: hush\n")); strings.Contains(got, "hush") {
		t.Errorf("without the old content, got\n%s", got)
	}
}

func FuzzDiff(f *testing.F) {
	f.Add("[a]\n# password:\n#  x\n", "\ufeff- name: token\r\n  value: &a |\n\n   x\\")
	r := New()
	f.Fuzz(func(t *testing.T, before, after string) {
		diff := udiff.Unified("old", "new", before, after)
		if got := r.Diff("app", before, diff); strings.Count(got, "\n") != strings.Count(diff, "\n") {
			t.Errorf("got\n%s\nfor\n%s", got, diff)
		}
	})
}
