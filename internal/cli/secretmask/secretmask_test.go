package secretmask

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aymanbagabas/go-udiff"
)

var (
	unmark = strings.NewReplacer("«", "", "»", "").Replace
	marked = regexp.MustCompile(`«.*?»`)
)

// difference returns the masked lines of a difference, without the names of its sides.
func difference(r *Rule, dataID, before, after string) string {
	diff := r.Diff(dataID, before, udiff.Unified("old", "new", before, after))
	return strings.TrimPrefix(diff, "--- old\n+++ new\n")
}

// mark returns a text with «» around its secrets.
func mark(r *Rule, dataID, text string) string {
	for _, s := range slices.Backward(r.Find(dataID, text)) {
		text = text[:s.From] + "«" + text[s.From:s.To] + "»" + text[s.To:]
	}
	return text
}

// The samples are those of the console, in which «» enclose the secrets.
func TestFindsWhatTheConsoleMasks(t *testing.T) {
	samples, err := os.ReadFile("../../frontend/console/testdata/secrets.txt")
	if err != nil {
		t.Fatal(err)
	}
	r := New()
	for sample := range strings.SplitSeq(string(samples), "\n\n") {
		for _, end := range []string{"\n", "\r\n"} {
			want := strings.ReplaceAll(sample, "\n", end)
			if got := mark(r, "app", unmark(want)); got != want {
				t.Errorf("got\n%s\nwant\n%s", got, want)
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
    url: redis://:«x»@cache
  routes:
    - id: auth
      uri: lb://auth
      predicates:
        - Path=/auth/**
  tokens:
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
		"app.toml": "[db]\nsecret = \"\"\"\n«a = 1»\n\"\"\"\npool = 5\npasswords = [\n«\"a\",»\n«\"b\",»\n]\n" +
			"[secrets]\nmail = \"«x»\"\n[log]\nlevel = \"info\"",
		"app.json":          "{\n  \"db\": {\n    \"password\": \"«x»\",\n    \"pool\": 5\n  },\n  \"token\": {\n    \"ttl\": 5\n  },\n  \"port\": 80\n}",
		"app.xml":           "<a>\n  <password>«x»</password>\n  <entry key=\"pool\" value=\"5\"/>\n<secret>\n«a»\n«b»\n</secret>\n  <port>80</port>\n</a>",
		"store.db.password": "«x»",
		"store.db.user":     "root",
		"secrets.yaml":      "a: 1",
		"1-mcp-server.json": "{\n  \"env\": {\n    \"PAT\": \"«x»\"\n  },\n  \"exportPath\": \"/sse?«k=x»\",\n  \"name\": \"files\"\n}",
		"1-mcp-tools.json": `{"inputSchema": {"properties": {"headers": {"type": "object"}}},
"url": "/orders?«key=x»", "headers": [{"key": "X-App", "value": "«x»"}]}`,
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
		{"password: hush # c", "other: hush # c", "+other: •••••• # c\n"},
		{`{"token": "hush"}`, `{"other": "hush"}`, `+{"other": "••••••"}`},
		{"<pwd>hush</pwd>", "<p>hush</p>", "+<p>••••••</p>"},
		{"secret: |\n  hush\n", "  hush\n", "   ••••••\n"},
		{"# secret: |\n#   hush\n", "#   hush\n", "••••••\n"},
		{"user: root\npwd: root\n", "user: root\npwd: hush\n", " user: root\n"},
		{"url: redis://:hush@prod/0", "url: redis://:hush@test/0", "+url: redis://:••••••@test/0"},
		{"u: jdbc:mysql://db/x?password=hush&useSSL=true", "u: jdbc:mysql://db/x?password=hush&useSSL=false", "password=••••••&useSSL=false"},
		{`{"password":"hush","limit":500}`, `{"password":"hush","limit":0}`, `+{"password":"••••••","limit":0}`},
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
	samples, _ := os.ReadFile("../../frontend/console/testdata/secrets.txt")
	for sample := range strings.SplitSeq(unmark(string(samples)), "\n\n") {
		f.Add(sample[:len(sample)/2], sample)
	}
	r := New()
	f.Fuzz(func(t *testing.T, before, after string) {
		end := 0
		for _, s := range r.Find("1-mcp-server.json", after) {
			if s.From < end || s.To <= s.From || s.To > len(after) || strings.ContainsAny(after[s.From:s.To], "\r\n") {
				t.Fatalf("%q has the secret %v after byte %d", after, s, end)
			}
			end = s.To
		}
		diff := udiff.Unified("old", "new", before, after)
		if got := r.Diff("app", before, diff); strings.Count(got, "\n") != strings.Count(diff, "\n") {
			t.Errorf("got\n%s\nfor\n%s", got, diff)
		}
	})
}

func BenchmarkFind(b *testing.B) {
	var content strings.Builder
	for i := range 200 {
		fmt.Fprintf(&content, "service%d:\n  url: jdbc:mysql://db:3306/shop?useSSL=true\n  password: a%d\n  active: true\n  timeout: 30s\n  pool: 5\n", i, i)
	}
	r := New()
	b.SetBytes(int64(content.Len()))
	for b.Loop() {
		r.Find("app.yaml", content.String())
	}
}
