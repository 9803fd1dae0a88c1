//go:build integration

package console_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/rollcall-registry/rollcall/servertest"
)

const oldSecret, newSecret = "Shop@2024", "Fresh#2025"

// typist uses the editor with the mouse and keyboard of the browser. The page has the editor in the variable view.
type typist struct{ *tab }

func sendCommand[P, R any](p typist, command cdp.Command[P, R], params P) {
	p.t.Helper()
	if _, err := chromedp.Call(p.ctx, command, params); err != nil {
		p.t.Fatal(err)
	}
}

// point returns a place in the line of the first mask, at a share of the mask's width.
func (p typist) point(share float64) (x, y float64) {
	r := evaluate[map[string]float64](p.tab, `view.dom.querySelector('.cm-mask').getBoundingClientRect().toJSON()`)
	return r["x"] + share*r["width"], r["y"] + r["height"]/2
}

func (p typist) clickMask(share float64, times int, button chromedp.MouseOption) {
	x, y := p.point(share)
	for n := range times {
		p.do(chromedp.MouseClickXY(x, y, button, chromedp.ClickCount(n+1)))
	}
}

func (p typist) press(keys string, modifiers ...chromedp.Modifier) {
	p.do(chromedp.KeyEvent(keys, chromedp.KeyModifiers(modifiers...)))
}

// selectSecret selects a part of the old secret.
func (p typist) selectSecret(from, to int) {
	p.script(`const at = view.state.doc.toString().indexOf(%q); view.dispatch({ selection: { anchor: at + %d, head: at + %d } })`, oldSecret, from, to)
}

// paste sends the event itself, because all tabs share the clipboard.
func (p typist) paste(text string) {
	p.script(`const clipboardData = new DataTransfer()
		clipboardData.setData('text/plain', %q)
		view.contentDOM.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true }))`, text)
}

func (p typist) drop(share float64) {
	x, y := p.point(share)
	data := &input.DragData{Items: []*input.DragDataItem{{MimeType: "text/plain", Data: newSecret}}, DragOperationsMask: 1}
	for _, step := range []input.DispatchDragEventType{"dragEnter", "dragOver", "drop"} {
		sendCommand(p, input.DispatchDragEvent, input.DispatchDragEventParams{Type: step, X: x, Y: y, Data: data})
	}
}

// search fills the search panel, and clicks its buttons.
func (p typist) search(text, replacement string, buttons ...string) {
	p.click(".editor button[aria-label=Find]", "")
	for name, value := range map[string]string{"search": text, "replace": replacement} {
		p.script(`Object.assign(view.dom.querySelector('input[name=%s]'), { value: %q }).dispatchEvent(new Event('change'))`, name, value)
	}
	for _, name := range buttons {
		p.script(`view.dom.querySelector('button[name=%s]').click()`, name)
	}
	p.script(`view.dom.querySelector('button[name=close]').click(); view.focus()`)
}

// try makes an edit of a text, and checks the result.
func (p typist) try(name, text, want string, edit func()) {
	p.t.Helper()
	p.script(`view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: %q }, selection: { anchor: 0 } })
		view.focus()
		document.getElementById('messages')?.remove()`, text)
	edit()
	if got := evaluate[string](p.tab, `view.state.doc.toString()`); got != want {
		p.t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

// selections returns the ways to select the old secret, or a part of it.
func (p typist) selections() map[string]func() {
	return map[string]func(){
		"click":                 func() { p.clickMask(0.3, 1, chromedp.ButtonLeft) },
		"double-click on left":  func() { p.clickMask(0.2, 2, chromedp.ButtonLeft) },
		"double-click on right": func() { p.clickMask(0.8, 2, chromedp.ButtonLeft) },
		"right click":           func() { p.clickMask(0.5, 1, chromedp.ButtonRight) },
		"search":                func() { p.search("2024", "", "next") },
		"arrow": func() {
			p.selectSecret(0, 0)
			p.press(kb.ArrowRight, chromedp.ModifierShift)
		},
		"word to the left": func() {
			p.selectSecret(len(oldSecret), len(oldSecret))
			p.press(kb.ArrowLeft, chromedp.ModifierShift, chromedp.ModifierCtrl)
		},
		"while revealed": func() {
			p.click("main button", "Show secrets")
			p.seeCode(".editor", oldSecret)
			p.selectSecret(1, 3)
			p.click("main button", "Hide secrets")
			p.seeCode(".editor", mask)
		},
	}
}

// inputs returns the ways to enter the new secret.
func (p typist) inputs() map[string]func() {
	return map[string]func(){
		"paste": func() { p.paste(newSecret) },
		"type": func() {
			p.press(newSecret)
			p.seeCode(".editor", newSecret)
		},
		"input method": func() {
			sendCommand(p, input.ImeSetComposition, input.ImeSetCompositionParams{Text: "Fr", SelectionStart: 2, SelectionEnd: 2})
			sendCommand(p, input.InsertText, input.InsertTextParams{Text: newSecret})
		},
	}
}

// testMaskEdits checks that an edit replaces a masked secret as a whole, or not at all.
func testMaskEdits(t *testing.T, chromium context.Context) {
	const yaml = "name: Shop\npassword: " + oldSecret + "\n"
	s := servertest.New(t)
	put(t, s, "db.txt", yaml)
	p := typist{newTab(t, chromium, s.URL()+"/#/config/public/DEFAULT_GROUP/db.txt")}
	sendCommand(p, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
	p.seeCode(".editor", mask)
	evaluate[bool](p.tab, fmt.Sprintf(`(async () => !!(window.view = %s.EditorView.findFromDOM(document.querySelector('.editor .code').shadowRoot)))()`,
		module("codemirror/codemirror.js")))

	for _, text := range []string{yaml, `{"password": "` + oldSecret + `"}`} {
		for selection, selectSecret := range p.selections() {
			for method, enter := range p.inputs() {
				p.try(selection+", "+method, text, strings.Replace(text, oldSecret, newSecret, 1), func() {
					selectSecret()
					enter()
				})
			}
		}
	}
	pasteAt := func(position int, text string) func() {
		return func() {
			p.selectSecret(position, position)
			p.paste(text)
		}
	}
	for name, edit := range map[string]func(){
		"paste before":       pasteAt(0, newSecret),
		"paste within":       pasteAt(4, newSecret),
		"paste a line after": pasteAt(len(oldSecret), " "+newSecret+"\n"),
		"drop before":        func() { p.drop(-0.04) },
		"drop after":         func() { p.drop(1.5) },
		"replace a part":     func() { p.search("2024", "2025", "replace", "replace") },
	} {
		p.try(name, yaml, yaml, func() {
			edit()
			p.see("#messages", "was not changed")
		})
	}
	p.try("drop on the mask", yaml, yaml, func() { p.drop(0.5) })
	p.try("paste the next line", yaml, yaml+"a: 1\n", pasteAt(len(oldSecret), "\na: 1"))
	p.try("replace all", yaml, strings.Replace(yaml, "Shop", "Store", 1), func() { p.search("Shop", "Store", "replaceAll") })
	p.try("delete a word", yaml, strings.Replace(yaml, oldSecret, "", 1), func() {
		p.selectSecret(len(oldSecret), len(oldSecret))
		p.press(kb.Backspace, chromedp.ModifierCtrl)
	})
	changed := strings.Replace(yaml, oldSecret, newSecret, 1)
	p.try("replace the whole", yaml, changed, func() { p.search(oldSecret, newSecret, "replaceAll") })
	p.review()
	p.confirm("Publish")
	expectContent(t, s, "dataId=db.txt", changed)
}
