//go:build integration

package console_test

import (
	"os"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/rollcall-registry/rollcall/servertest"
)

// TestManualInBrowser checks the script of the manual, and each kind of page with axe-core.
func TestManualInBrowser(t *testing.T) {
	t.Parallel()
	ctx := browser(t)
	axe, err := os.ReadFile("testdata/axe/axe.min.js")
	if err != nil {
		t.Fatal(err)
	}
	manual := servertest.New(t).URL() + "/docs/"
	p := newTab(t, ctx, manual+"README.md")
	check := func(width int64, theme string) {
		t.Helper()
		p.size(width, 900, theme)
		p.do(chromedp.Evaluate[chromedp.Void](string(axe)))
		found := evaluate[string](p, `axe.run().then((r) => r.violations.map((v) => v.id + ' ' + v.nodes[0].html).join('\n'))`)
		if found != "" || evaluate[bool](p, `document.documentElement.scrollWidth > innerWidth`) {
			t.Errorf("%s at %d pixels, %s, is too wide or has violations: %s", evaluate[string](p, `location.href`), width, theme, found)
		}
	}
	check(1280, "light")

	p.do(chromedp.Navigate(evaluate[string](p, `document.querySelector('[rel=next]').href`)))
	p.until(`document.querySelector('.pages [aria-current]') && document.querySelector('.code .token')`)
	check(1280, "dark")
	check(400, "light")
	p.click(".menu", "")
	p.until(`document.querySelector('.pages [aria-current]').checkVisibility()`)

	// Of a session, the button copies only the commands.
	const session = "$ a \\\n  b\noutput\n$ cat <<'END'\n$ c\nEND\n# output\n"
	p.script(`navigator.clipboard.writeText = async (text) => { window.copied = text }
		const code = document.querySelector('.code code')
		code.className = 'language-console'
		code.textContent = %q
		Prism.highlightElement(code)`, session)
	p.click(".code button", "Copy")
	if got, want := evaluate[string](p, `window.copied`), "a \\\n  b\ncat <<'END'\n$ c\nEND"; got != want {
		t.Errorf("copied %q, want %q", got, want)
	}

	p.click(".theme", "")
	p.do(chromedp.Navigate(manual + "zh-CN/search?q=配置回滚"))
	p.until(`document.documentElement.dataset.theme === 'dark' && document.querySelector('.result mark')`)
	check(400, "light")

	for _, folder := range []string{"zh-CN/", "zh-CN"} {
		p.do(chromedp.Navigate(manual + folder))
		got := evaluate[string](p, `location.href`)
		if got != manual+"zh-CN/README.md" {
			t.Errorf("%s leads to %s, want the Chinese index", folder, got)
		}
	}
}
