package manual

import (
	"html"
	"io/fs"
	"log/slog"
	"net/url"
	"path"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/rollcall-registry/rollcall/docs"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// serve returns a function that requests a path from a server with a manual of these files.
func serve(tb testing.TB, files fs.FS) func(target string) httpapitest.WireAnswer {
	tb.Helper()
	discard := slog.New(slog.DiscardHandler)
	groups := []httpd.Group{{NoRoute: httpd.NotFound, WrongMethod: httpd.MethodNotSupported}}
	router, err := httpd.NewRouter("/nacos", httpd.Hooks{}, groups, New(files, discard).Routes())
	if err != nil {
		tb.Fatal(err)
	}
	server, err := httpd.New(httpd.DefaultConfig(), httpd.DefaultConfig().OwnBudget(), router, discard)
	if err != nil {
		tb.Fatal(err)
	}
	return func(target string) httpapitest.WireAnswer {
		return httpapitest.Ask(tb, server, httpapitest.WireRequest{Method: "GET", Target: target})
	}
}

func sample() fstest.MapFS {
	return fstest.MapFS{
		"README.md": {Data: []byte("# Manual\n\nSee\n[backups](backups.md#restore) and [the `examples`](../examples/README.md).\n\n![A picture](images/a.png)\n")},
		"backups.md": {Data: []byte("# Backups\n\nA token is no backup. <script>alert(1)</script>\n\n## Restore\n\nStop the\nserver.\n\n" +
			"## Restore\n\n```sh\nrollcall serve --restore <FILE>\n```\n")},
		"tokens.md":        {Data: []byte("# Tokens\n\n## Add a token\n\nOnly for a server with logins.\n")},
		"zh-CN/README.md":  {Data: []byte("# 手册\n")},
		"zh-CN/backups.md": {Data: []byte("# 备份\n\n## 恢复（restore）\n\n先停止\n服务端 server。\n\n## 再次恢复\n")},
	}
}

func TestPages(t *testing.T) {
	get := serve(t, sample())
	for _, tt := range []struct {
		target string
		status int
		has    string
		lacks  string
	}{
		{"/docs", 302, "", ""},
		{"/docs/", 302, "", ""},
		{"/docs/README.md", 200, `<a href="backups.md#restore">backups</a>`, "<img"},
		{"/docs/README.md", 200, "the <code>examples</code> (in the source: examples/README.md)", `href="../examples`},
		{"/docs/README.md", 200, "<h1", "<p></p>"},
		{"/docs/README.md", 200, "See\n<a ", ""},
		{"/docs/backups.md", 200, `<h2 id="restore-1">`, "<script"},
		{"/docs/backups.md", 200, `href="zh-CN/backups.md">简体中文`, ""},
		{"/docs/tokens.md", 200, `href="zh-CN/README.md">简体中文`, ""},
		{"/docs/zh-CN/backups.md", 200, `<h2 id="恢复restore">`, ""},
		{"/docs/zh-CN/backups.md", 200, `<span id="restore-1"></span>再次恢复`, ""},
		{"/docs/zh-CN/backups.md", 200, `href="../backups.md">English`, ""},
		{"/docs/zh-CN/tokens.md", 302, "", ""},
		{"/docs/style.css", 200, "color-scheme", ""},
		{"/docs/missing.md", 404, "no such page", ""},
		{"/docs/zh-CN/missing.md", 404, "没有这个页面", ""},

		{"/docs/search?q=STOP+the+server", 200, `backups.md#restore">Backups › Restore</a></h2>`, "tokens.md"},
		{"/docs/search?q=stop+the+server", 200, "<mark>Stop the server</mark>", "zh-CN/backups.md#"},
		{"/docs/search?q=%3Cfile%3E", 200, "<mark>&lt;FILE&gt;</mark>", "<file>"},
		{"/docs/search?q=restore+nothing", 200, "No section has all", "<article>"},
		{"/docs/search?q=" + strings.Repeat("x", maxQuery+1), 400, "too long", ""},
		{"/docs/zh-CN/search?q=" + url.QueryEscape("停止"), 200, "<mark>停止</mark>", ""},
		{"/docs/zh-CN/search?q=server", 200, "Add a token</a>（英文）", `"../backups.md#`},
	} {
		got := get(tt.target)
		if got.Status != tt.status || !strings.Contains(got.Body, tt.has) || tt.lacks != "" && strings.Contains(got.Body, tt.lacks) {
			t.Errorf("%.60s: want %d with %q and without %q, got %d:\n%s", tt.target, tt.status, tt.has, tt.lacks, got.Status, got.Body)
		}
	}
}

func TestHeadingsComeFirst(t *testing.T) {
	b, err := readBook(sample())
	if err != nil {
		t.Fatal(err)
	}
	results := b.search("token", "en")
	if len(results) != 3 || results[0].Path != "tokens.md" || results[2].Path != "backups.md" {
		t.Errorf("results = %+v, want the two sections of tokens.md and then backups.md", results)
	}
}

type unopened struct{ t *testing.T }

func (u unopened) Open(name string) (fs.File, error) {
	u.t.Errorf("%s was opened before a page was requested", name)
	return nil, fs.ErrNotExist
}

func TestNothingIsReadAtTheStart(t *testing.T) { serve(t, unopened{t}) }

var reference = regexp.MustCompile(`(?:href|action)="([^"]*)"`)

// TestLinks follows all links of the real manual, and checks that they reach each page.
func TestLinks(t *testing.T) {
	get := serve(t, docs.Pages())
	bodies := map[string]string{}
	var visit func(from string, target *url.URL)
	visit = func(from string, target *url.URL) {
		body, seen := bodies[target.Path]
		if !seen {
			got := get(target.Path)
			if got.Status != 200 {
				t.Errorf("%s links to %s, which has status %d", from, target.Path, got.Status)
			}
			body = got.Body
			bodies[target.Path] = body
		}
		if target.Fragment != "" && !strings.Contains(body, `id="`+target.Fragment+`"`) {
			t.Errorf("%s links to %s#%s, which is no heading", from, target.Path, target.Fragment)
		}
		if seen {
			return
		}
		for _, found := range reference.FindAllStringSubmatch(body, -1) {
			next, err := target.Parse(html.UnescapeString(found[1]))
			if err != nil {
				t.Errorf("%s: %v", target.Path, err)
			} else if !next.IsAbs() && next.Path != "/" {
				visit(target.Path, next)
			}
		}
	}
	visit("", &url.URL{Path: "/docs/README.md"})
	err := fs.WalkDir(docs.Pages(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && bodies[path.Join(base, name)] == "" {
			t.Errorf("no page links to %s", name)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// TestSectionsOfProblems checks the sections to which the console links its problems.
func TestSectionsOfProblems(t *testing.T) {
	get := serve(t, docs.Pages())
	for _, target := range []string{"/docs/problems.md", "/docs/zh-CN/problems.md"} {
		body := get(target).Body
		for _, anchor := range []string{"a-service-is-down", "a-version-is-harmful", "kinds"} {
			if !strings.Contains(body, `id="`+anchor+`"`) {
				t.Errorf("%s has no section #%s", target, anchor)
			}
		}
	}
}

func FuzzSearch(f *testing.F) {
	f.Add("stop the")
	f.Add("停\xe6 İ")
	b, err := readBook(sample())
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, query string) {
		for _, r := range b.search(query, chinese) {
			if !strings.Contains(strings.Join(strings.Fields(fold(query)), " "), fold(r.Match)) {
				t.Errorf("%q marks %q", query, r.Match)
			}
		}
	})
}
