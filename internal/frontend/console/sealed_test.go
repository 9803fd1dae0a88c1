//go:build integration

package console_test

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

const (
	sealedLabel = "SEALED(…)"
	// shopYAML has a BOM, CRLF and wide characters, because the server counts bytes and the editor does not.
	shopYAML   = "\ufeff# 商店 🛒\r\ndb:\r\n  password: hush-old\r\n  url: mysql://shop:hush-url@db-1/shop\r\n  pin: \"p-4711\"\r\npool: 1\r\n"
	editorRoot = `document.querySelector('.editor .code').shadowRoot`
)

var sealedValue = regexp.MustCompile(`SEALED\(v1\.[\w-]+\)`)

// newShop starts a server with accounts and with shop.yaml in production. alice may write it, but not open it.
func newShop(t *testing.T) *fleet {
	f := &fleet{t: t, tokens: map[string]string{}}
	f.members = append(f.members, servertest.New(t, servertest.WithOwnHost(), func(c *server.Config) {
		c.Auth.Enabled = true
		c.Auth.AdminPassword = password
	}))
	f.addAccounts()
	f.publish(production, "shop.yaml", shopYAML)
	return f
}

func (f *fleet) sealShop(keys ...string) {
	f.t.Helper()
	body := fmt.Sprintf(`{"configs": [{"dataId": "shop.yaml", "keys": ["%s"]}]}`, strings.Join(keys, `", "`))
	f.send("nacos", "POST", "/rollcall/v1/configs/seal", body, "namespace="+production)
}

// expectShop checks the stored text of shop.yaml, with labels for its sealed values, and the text that applications get.
func (f *fleet) expectShop(stored, opened string) {
	f.t.Helper()
	for path, want := range map[string]string{"/config": stored, "/config/opened": opened} {
		var answer opsv1.OpenedConfig
		if err := json.Unmarshal([]byte(f.operate("GET", path, "namespace="+production, "dataId=shop.yaml")), &answer); err != nil {
			f.t.Fatal(err)
		}
		if got := sealedValue.ReplaceAllString(answer.Content, sealedLabel); got != want {
			f.t.Errorf("%s has %q, want %q", path, got, want)
		}
	}
}

// withLabels returns a text with labels in place of some values.
func withLabels(text string, values ...string) string {
	for _, value := range values {
		text = strings.Replace(text, value, sealedLabel, 1)
	}
	return text
}

// clickInEditor clicks the first element of a selector in the editor with the mouse.
func (p *tab) clickInEditor(selector string) {
	p.t.Helper()
	p.until(`%s.querySelector(%q)`, editorRoot, selector)
	r := evaluate[map[string]float64](p, fmt.Sprintf(`%s.querySelector(%q).getBoundingClientRect().toJSON()`, editorRoot, selector))
	p.do(chromedp.MouseClickXY(r["x"]+r["width"]/2, r["y"]+r["height"]/2))
}

// withView runs a script that has the editor in the variable view.
func (p *tab) withView(format string, args ...any) {
	p.t.Helper()
	evaluate[bool](p, fmt.Sprintf(`(async () => { const view = %s.EditorView.findFromDOM(%s.querySelector('.cm-editor')); %s; return true })()`,
		module("codemirror/codemirror.js"), editorRoot, fmt.Sprintf(format, args...)))
}

// selectAfter selects a text in the editor that follows another.
func (p *tab) selectAfter(before, text string) {
	p.t.Helper()
	p.withView(`const anchor = view.state.doc.toString().indexOf(%q) + %d; view.dispatch({ selection: { anchor, head: anchor + %d } })`,
		before+text, len(before), len(text))
}

// testSeal has an administrator grant the permission, seal a mask, a selection and the remaining masks, and show a value.
func testSeal(t *testing.T, chromium context.Context) {
	f := newShop(t)
	f.publish(production, "other.yaml", "password: hush-old\n")
	f.operate("POST", "/permissions", "role=finance", "action=r", "resource="+production+":*:config/shop.yaml")
	f.login("fiona")
	f.send("fiona", "GET", "/nacos/v1/cs/configs", "", "tenant="+production, "group=DEFAULT_GROUP", "dataId=shop.yaml")
	p := newTab(t, chromium, f.url(), "status of 403")
	p.login("nacos")
	p.open(inProduction("config", "shop.yaml"))
	p.clickInEditor(".cm-mask")
	p.click(".editor button", "Seal…")
	p.see("dialog", "Seals db.password in 1 version.")
	p.see("dialog .preview", "other.yaml v1")
	p.see("dialog .objections", "fiona")
	p.expectNoSecret("the preview")
	p.click("dialog .objections [name=accept]", "")
	p.confirm("Seal")
	p.seeCode(".editor", "password: "+sealedLabel)
	f.expectShop(withLabels(shopYAML, "hush-old"), shopYAML)

	p.selectAfter(`pin: "p-`, "4711")
	p.click(".editor button", "Seal…")
	p.see("dialog", "Seals db.pin in")
	p.confirm("Seal")
	p.seeCode(".editor", "p-"+sealedLabel)
	p.selectAfter("pool", "")
	p.click(".editor button", "Seal…")
	p.see("dialog", "Seals db.url in")
	p.confirm("Seal")
	p.seeCode(".editor", "shop:"+sealedLabel+"@db-1")
	f.expectShop(withLabels(shopYAML, "hush-old", "hush-url", "4711"), shopYAML)

	p.clickInEditor(".cm-sealed")
	p.see("dialog h2", "line 3")
	p.expectNoSecret("the dialog")
	p.click("dialog p button", "Show")
	p.see("dialog pre", "hush-old")
	p.click("dialog footer button", "Cancel")
	p.expectNoSecret("the editor")

	p.open("#/access")
	p.click("main button:enabled", "Grant access")
	p.fill("dialog input[name=user]", "fiona")
	p.fill("dialog select[name=action]", "rw")
	p.fill("dialog select[name=namespace]", production)
	p.until(`!document.querySelector('dialog .for-secret').checkVisibility()`)
	p.fill("dialog select[name=kind]", "secret")
	p.until(`document.querySelector('dialog .for-secret').checkVisibility()`)
	p.fill("dialog input[name=pattern]", "shop.yaml")
	p.see("dialog pre", "r '"+production+":*:secret/shop.yaml'")
	p.confirm("Grant access")
	p.see("main .grant", "Sealed values / shop.yaml")
	if got := f.send("fiona", "GET", "/nacos/v1/cs/configs", "", "tenant="+production, "group=DEFAULT_GROUP", "dataId=shop.yaml"); got != shopYAML {
		t.Errorf("the application gets %q, want %q", got, shopYAML)
	}
}

// testReplaceSealed has a developer without the permission replace a password, which no view and no answer shows her.
func testReplaceSealed(t *testing.T, chromium context.Context) {
	for language, text := range map[string]struct{ forbidden, replace, review, replaced, publish, versions, reveal string }{
		"en": {"You lack the permission", "Replace", "Review and publish", "replaced", "Publish", "Versions", "Show secrets"},
		"zh": {"您没有查看", "更换", "对比并发布", "已更换", "发布", "历史版本", "显示敏感信息"},
	} {
		t.Run(language, func(t *testing.T) {
			f := newShop(t)
			f.sealShop("db.password", "db.url")
			p := newTab(t, chromium, f.url(), "status of 403")
			p.login("alice")
			if language == "zh" {
				p.click("#user-menu button", "中文")
			}
			p.script(`const send = fetch
				window.answers = ''
				window.fetch = async (url, options) => {
					const response = await send(url, options)
					if (response.headers.get('Content-Type')?.includes('/json')) answers += await response.clone().text().then((text) => text, () => '')
					return response
				}`)
			p.open(inProduction("config", "shop.yaml"))
			p.click(".editor button", text.reveal)
			p.clickInEditor(".cm-sealed")
			p.see("dialog", text.forbidden)
			p.until(`!document.querySelector('dialog p button')`)
			p.fill("dialog textarea", "fresh: #1")
			p.confirm(text.replace)
			p.click(".editor button:enabled", text.review)
			p.seeCode("dialog", sealedLabel+" "+text.replaced)
			p.until(`document.querySelector('dialog .code').shadowRoot.textContent.split(%q).length === 2`, text.replaced)
			p.expectNoSecret("the review")
			p.confirm(text.publish)
			const url = "mysql://shop:hush-url@db-1/shop"
			opened := strings.Replace(shopYAML, "hush-old", `"fresh: #1"`, 1)
			f.expectShop(withLabels(opened, "fresh: #1", url), opened)

			p.size(600, 900, "light")
			p.click(".tabs a", text.versions)
			p.seeCode(".versions", sealedLabel+" "+text.replaced)
			p.until(`!document.querySelector('.versions .code').shadowRoot.textContent.includes('SEALED(v1')`)
			p.expectNoSecret("the versions")
			p.size(1280, 900, "light")
			p.open("#/configs?contents=true&search=password&namespace=" + production)
			p.see("#configs .data", `3: password: "`+sealedLabel) // the excerpt ends within the value
			if answers := evaluate[string](p, `answers`); strings.Contains(answers, "hush") || !sealedValue.MatchString(answers) {
				t.Errorf("the answers have the old password, or no sealed value: %s", answers)
			}
		})
	}
}

// testSealedObjections has a developer seal new values in a draft, and accept the objections to a publish, a rollback and a copy.
func testSealedObjections(t *testing.T, chromium context.Context) {
	f := newShop(t)
	f.sealShop("db.password")
	p := newTab(t, chromium, f.url(), "status of 403", "status of 409")
	p.login("alice")
	p.open(inProduction("config", "shop.yaml"))
	p.clickInEditor(".cm-mask")
	p.click(".editor button", "Seal…")
	p.see("dialog .banner", "already published")
	p.fill("dialog textarea", "new-url")
	p.confirm("Replace")

	p.edit("pool: 1", "a: typed\nb: ")
	p.selectAfter("a: ", "typed")
	p.click(".editor button", "Seal…")
	p.seeCode(".editor", "a: "+sealedLabel)
	p.selectAfter("\nb: ", "")
	p.click(".editor button", "Seal…")
	p.fill("dialog textarea", "asked")
	p.confirm("Insert")
	p.withView(`const from = view.state.doc.toString().indexOf('(v1.') + 6
		const pin = view.state.doc.toString().indexOf('"p-4711')
		view.dispatch({ changes: [{ from, to: from + 2 }, { from: pin + 1, to: pin + 3 }], userEvent: 'input.replace.all' })`)
	p.review()
	p.confirm("Publish")
	opened := strings.NewReplacer("hush-url", "new-url", "p-4711", "4711", "pool: 1", "a: typed\r\nb: asked").Replace(shopYAML)
	f.expectShop(withLabels(opened, "hush-old", "new-url", "typed", "asked"), opened)

	const unsealed = "db:\n  password: plain\n"
	p.withView(`view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: %q } })`, unsealed)
	p.review()
	p.click("dialog footer button:enabled", "Publish")
	p.see("dialog .objections", "db.password")
	p.script(`for (const box of document.querySelectorAll('dialog .objections [name=accept]')) box.click()`)
	p.confirm("Publish")
	opened = "\ufeff" + strings.ReplaceAll(unsealed, "\n", "\r\n")
	f.expectShop(opened, opened)

	f.send("alice", "GET", "/nacos/v1/cs/configs", "", "tenant="+production, "group=DEFAULT_GROUP", "dataId=shop.yaml")
	evaluate[bool](p, fmt.Sprintf(`(async () => (%s.askToRollBack({ namespace: %q, group: 'DEFAULT_GROUP', dataId: 'shop.yaml' }, 1), true))()`,
		module("configs/rollback.js"), production))
	p.click("dialog footer button:enabled", "Roll back")
	p.see("dialog .objections", "alice")
	p.click("dialog .objections [name=accept]", "")
	p.confirm("Roll back")
	f.expectShop(withLabels(shopYAML, "hush-old"), shopYAML)

	f.publish(staging, "shop.yaml", unsealed)
	evaluate[bool](p, fmt.Sprintf(`(async () => (%s.copy([{ namespace: %q, group: 'DEFAULT_GROUP', dataId: 'shop.yaml' }], %q), true))()`,
		module("configs/transfer.js"), staging, production))
	p.see("dialog .objections", "db.password")
	p.click("dialog .objections [name=accept]", "")
	p.confirm("Copy")
	f.expectShop(unsealed, unsealed)
}

// testSealedExcerpts searches for words whose excerpts begin or end within a sealed value.
func testSealedExcerpts(t *testing.T, chromium context.Context) {
	f := newShop(t)
	long := strings.Repeat("hush", 100)
	f.publish(production, "shop.yaml", fmt.Sprintf("db: {first: 1, pin: %s, last: 2, password: hush}\n", long))
	f.sealShop("db.pin")
	p := newTab(t, chromium, f.url(), "status of 403")
	p.login("nacos")
	for i, tt := range []struct{ word, begin string }{{"first", `db: {first: 1, pin: `}, {"last", ""}} {
		if i > 0 {
			p.click("main button", "Hide secrets")
		}
		p.open("#/configs?contents=true&namespace=" + production + "&search=" + tt.word)
		const shows = `document.querySelector('#configs .data').innerText.replaceAll('"', '') === %q`
		want := "1: " + tt.begin + sealedLabel + ", last: 2, password: %s}"
		p.until(shows, fmt.Sprintf(want, mask))
		p.click("main button", "Show secrets")
		p.until(shows, fmt.Sprintf(want, "hush"))
	}
}
