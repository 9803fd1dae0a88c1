//go:build integration

package console_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/rollcall-registry/rollcall/servertest"
)

const mask = "••••••"

// testFindSecrets runs the cases of testdata/secrets.txt. Empty lines separate them, and «» enclose what must be masked.
// The commands must hide the same, which package secretmask tests.
func testFindSecrets(t *testing.T, chromium context.Context) {
	cases, err := os.ReadFile("testdata/secrets.txt")
	if err != nil {
		t.Fatal(err)
	}
	p := newTab(t, chromium, servertest.New(t).URL())
	secret := regexp.MustCompile(`«.*?»`)
	for marked := range strings.SplitSeq(string(cases), "\n\n") {
		text := strings.NewReplacer("«", "", "»", "").Replace(marked)
		got := evaluate[string](p, fmt.Sprintf(`(async () => %s.maskedPart(%q, { from: 0, to: Infinity }))()`, module("configs/secrets.js"), text))
		if want := secret.ReplaceAllString(marked, mask); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
	checkSecretsOfSides(t, p)
	checkSecretsOfSpecification(t, p)
}

// checkSecretsOfSpecification checks the values that are masked only in the specification of an MCP server.
func checkSecretsOfSpecification(t *testing.T, p *tab) {
	const marked = `{"localServerConfig": {"files": {"command": "npx", "env": {"GITHUB_PAT": "«a \"b»", "PIN": «1234», "HOME": "${HOME}", "E": ""}, "cwd": "/"}},
"inputSchema": {"properties": {"headers": {"type": "object"}}},
"packages": [{"environmentVariables": [{"name": "PAT", "default": "«c»"}], "env": ["«A=d»"], "name": "files"}],
"remoteServerConfig": {"exportPath": "/sse?«k=e»", "frontEndpointConfigList": [{"path": "/mcp", "headers": [{"value": "«f»", "name": "X-Id"}]}]}}`
	text := strings.NewReplacer("«", "", "»", "").Replace(marked)
	masked := regexp.MustCompile(`«.*?»`).ReplaceAllString(marked, mask)
	for dataID, want := range map[string]string{"1-mcp-server.json": masked, "1-mcp-tools.json": masked, "app.json": text} {
		got := evaluate[string](p, fmt.Sprintf(`(async () => %s.maskedPart(%q, { from: 0, to: Infinity }, [%q]))()`, module("configs/secrets.js"), text, dataID))
		if got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", dataID, got, want)
		}
	}
}

// checkSecretsOfSides checks the masks on the two sides of a difference, in both directions.
func checkSecretsOfSides(t *testing.T, p *tab) {
	unmark := strings.NewReplacer("«", "", "»", "").Replace
	for _, sides := range [][2]string{
		{"secret: |\n  «Zq03x»", "# secret: |\n  «Zq03x»"},
		{"secret: |\n  «Zq03x»\n  «a: b c»", "  «Zq03x»\n  «a: b c»"},
		{"pwd: «x»\nsecret: |\n  «x»", "pwd: «x»\n  «x»"},
		{"# secret: |\n«#   Zq03x»", "#   «Zq03x»"},
		{"password: «a b» # c", "other: «a b» # c"},
		{`{"token": "«a b»"}`, `{"other": "«a b»"}`},
		{"<pwd>«a b»</pwd>", "<p>«a b»</p>"},
		{"user: root\npwd: «root»", "user: root\npwd: «new»"},
		{"user: root\npwd: «root»", "user: app\npwd: «root»"},
	} {
		for n, want := range sides {
			got := evaluate[string](p, fmt.Sprintf(`(async (a, b) => %s.findSecretsOfSides(a, b)[0].reduceRight(
				(s, { from, to }) => s.slice(0, from) + '«' + s.slice(from, to) + '»' + s.slice(to), a))(%q, %q)`,
				module("configs/secretsides.js"), unmark(want), unmark(sides[1-n])))
			if got != want {
				t.Errorf("beside %q: got %q, want %q", sides[1-n], got, want)
			}
		}
	}
}

// seeMasked waits for a mask below a selector, and checks that no part of the page contains "hush".
func (p *tab) seeMasked(selector string) {
	p.t.Helper()
	p.seeCode(selector, mask)
	p.expectNoSecret(selector)
}

// expectNoSecret checks that no part of the page contains "hush".
func (p *tab) expectNoSecret(view string) {
	p.t.Helper()
	markup := evaluate[string](p, `document.body.innerHTML + [...document.querySelectorAll('.code')].map((e) => e.shadowRoot?.innerHTML)`)
	if found := regexp.MustCompile(`.{0,80}hush.{0,20}`).FindString(markup); found != "" {
		p.t.Errorf("%s shows a secret: %s", view, found)
	}
}

// testMasks takes a configuration through every view of a content. The changed secret is far below its key, so
// that neither a patch nor the excerpt of a search contains the key.
func testMasks(t *testing.T, chromium context.Context) {
	old := "\ufeffpassword: hush\r\npool: 1\r\nprivate-key: |\r\n" + strings.Repeat("  hush\r\n", 5) + "  hush-old\r\n"
	current := strings.Replace(old, "hush-old", "hush-needle", 1)
	s := servertest.New(t)
	post(t, s, "POST", "/rollcall/v1/namespaces", "id=prod")
	put(t, s, "db.yaml", old, "namespace=prod")
	put(t, s, "db.yaml", current)
	p := newTab(t, chromium, s.URL()+"/#/config/public/DEFAULT_GROUP/db.yaml")
	p.seeMasked(".editor")

	p.edit("pool: 1", "pool: 2")
	p.review()
	p.seeMasked("dialog")
	p.confirm("Publish")
	current = strings.Replace(current, "pool: 1", "pool: 2", 1)
	expectContent(t, s, "dataId=db.yaml", current)

	p.click(".tabs a", "Versions")
	p.seeMasked(".versions")
	p.click("main button", "Show secrets")
	p.seeCode(".versions", "password: hush")
	p.click(".tabs a", "Content")
	p.seeCode(".editor", "password: hush")

	p.open("#/configs?namespace=public&contents=true&search=needle")
	p.see("#configs .data", "9: "+mask)
	p.click("main button", "Show secrets")
	p.see("#configs .data", "9: hush-needle")

	p.open("#/compare?from=public&to=prod")
	p.size(600, 900, "light")
	p.click("#compare button", "Difference")
	p.seeMasked("dialog")
	const green = `[...document.querySelector('dialog .code').shadowRoot.querySelectorAll('.cm-merge-b .cm-changedLine')].map((e) => e.textContent).join()`
	const arriving = "pool: 2,  " + mask + " changed"
	p.until(`%s === %q`, green, arriving)
	p.until(`document.querySelector('dialog .code').shadowRoot.querySelectorAll('.cm-editor').length === 1`)
	p.confirm("Close")

	p.click("#compare tbody input", "")
	p.click("main button:enabled", "Copy to prod")
	p.seeMasked("dialog details[open]")
	p.until(`%s === %q`, green, arriving)
	p.confirm("Copy")
	expectContent(t, s, "namespace=prod&dataId=db.yaml", current)
}

// testEditorMasks checks the badge of a broken content, the search keys, a return from another site, and a pasted mask.
func testEditorMasks(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	put(t, s, "db.json", `{"password": hush}`, "force=true")
	p := newTab(t, chromium, s.URL()+"/#/configs")
	p.see(".marks .badge", "Syntax warning")
	for _, width := range []int64{390, 1280} {
		p.size(width, 900, "light")
		for _, font := range []string{"monospace", "serif", "sans-serif", ""} {
			p.script(`document.body.style.fontFamily = %q`, font)
			// A font can be higher than its line, which adds to scrollHeight and hides nothing.
			cut := evaluate[string](p, `[...document.querySelectorAll('.marks')]
				.filter((e) => e.scrollWidth > e.clientWidth || e.scrollHeight > e.clientHeight + 2)
				.map((e) => e.scrollWidth + 'x' + e.scrollHeight + ' in ' + e.clientWidth + 'x' + e.clientHeight).join()`)
			if cut != "" {
				t.Errorf("at a width of %d with the font %q, the badges need %s", width, font, cut)
			}
		}
	}

	p.open("#/config/public/DEFAULT_GROUP/db.json")
	p.seeMasked(".editor")
	const editor = `document.querySelector('.editor .code').shadowRoot`
	p.script(`for (const key of [{ key: 'End', shiftKey: true }, { key: 'F3' }]) %s.querySelector('.cm-content').dispatchEvent(new KeyboardEvent('keydown', key))`, editor)
	p.until(`%s.querySelector('.cm-search input')`, editor)
	p.seeMasked(".editor")

	p.click("main button", "Show secrets")
	p.seeCode(".editor", "hush")
	p.script(`dispatchEvent(new PageTransitionEvent('pagehide', { persisted: true }))`)
	p.seeMasked(".editor")

	p.edit("hush", `"`+mask+`"`)
	p.review()
	p.see("dialog form:invalid .banner", "pasted a mask")
}

// testNamedSecrets checks the secrets that only a data ID or a key of metadata identifies.
func testNamedSecrets(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	put(t, s, "store.db.password", "hush-old")
	put(t, s, "store.db.password", "hush-new")
	register(t, s, "orders", "10.0.0.1:80", `metadata={"user.name":"admin","user.password":"hush"}`)
	p := newTab(t, chromium, s.URL()+"/#/config/public/DEFAULT_GROUP/store.db.password")
	p.seeMasked(".editor")
	p.click(".tabs a", "Versions")
	p.seeMasked(".versions")
	p.open("#/configs?contents=true&search=new")
	p.see("#configs .data", "1: "+mask)
	for _, harmless := range [][2]string{{"store.db.user", "root"}, {"secrets.yaml", "a: 1"}, {"user-token", "a: 1\nb: 2"}, {"db.password", "${PASSWORD}"}} {
		if n := evaluate[int](p, fmt.Sprintf(`(async () => %s.findSecrets(%q, [%q]).length)()`, module("configs/secrets.js"), harmless[1], harmless[0])); n > 0 {
			t.Errorf("%q has %d masks, want none", harmless, n)
		}
	}

	p.open("#/service/public/DEFAULT_GROUP/orders")
	p.see("#instances", "user.password="+mask)
	p.expectNoSecret("the service")
	p.click("#instances tbody input", "")
	p.click(".toolbar button", "Metadata")
	p.fill("dialog textarea", "user.password="+mask+"x")
	p.click("dialog footer button:last-child", "")
	p.see("dialog .fault", "user.password")
	p.expectNoSecret("the dialog")
	p.fill("dialog textarea", "user.name=root\nuser.password="+mask)
	p.confirm("")
	p.see("#instances", "user.name=root")
	p.click("#instances a.address", "")
	p.see("table.metadata", mask)
	p.expectNoSecret("the instance")
	p.click("main button", "Show secrets")
	p.see("table.metadata", "hush")
}

// testErase erases one version in the console, while another administrator erases the other.
func testErase(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	for _, content := range []string{"a: hush-1", "a: hush-2", "a: mended"} {
		put(t, s, "db.yaml", content)
	}
	put(t, s, "copy.yaml", "a: hush-2")
	p := newTab(t, chromium, s.URL()+"/#/config/public/DEFAULT_GROUP/db.yaml?tab=versions&version=2")
	p.click(".versions button", "Erase content")
	p.see("dialog form:invalid .preview", "copy.yaml v1")
	p.click("dialog input[type=checkbox]", "")
	p.confirm("Erase")
	p.see(".versions .empty", "v2 was erased")
	p.click(".versions li:first-child button", "v3")
	p.seeCode(".versions", "mended")
	p.expectNoSecret("the next version")

	p.click(".versions li:last-child button", "v1")
	p.seeCode(".versions", "hush-1")
	post(t, s, "POST", "/rollcall/v1/config/erase", "dataId=db.yaml", "versions=1")
	p.see(".versions .empty", "v1 was erased")
	p.open("#/history")
	p.see("main table", "Erased")
}

// testPatches checks that a preview rebuilds random contents from the server's patches.
func testPatches(t *testing.T, chromium context.Context) {
	const seed = 1
	random := rand.New(rand.NewPCG(seed, 0))
	odd := []string{"", "\n", "-- a\r\n", "@@ -1 +1 @@\n", "\\ b\nc\n", "d"}
	content := func() string {
		var text strings.Builder
		for n := range 40 {
			if n == 39 || random.IntN(15) == 0 {
				text.WriteString(odd[random.IntN(len(odd))])
			} else {
				fmt.Fprintln(&text, n)
			}
		}
		return text.String()
	}
	s := servertest.New(t)
	p := newTab(t, chromium, s.URL())
	p.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`(async () => { Object.assign(window, %s, %s) })()`,
		module("configs/preview.js"), module("api.js")), chromedp.EvalAwaitPromise))
	before := ""
	for range 40 {
		after := content()
		call := fmt.Sprintf(`upload('PUT', 'config', { dataId: 'a.txt', diff: true }, %q).then((o) => patched(%q, o.diff ?? ''))`, after, before)
		if got := evaluate[string](p, call); got != after {
			t.Fatalf("seed %d: %q became %q, want %q", seed, before, got, after)
		}
		before = after
	}
}
