//go:build integration

package console_test

import (
	"context"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

// testUndo undoes a promotion while somebody else publishes, and then undoes that undo.
func testUndo(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	f := &fleet{t: t, members: []*servertest.Server{s}}
	t.Cleanup(f.running.Wait)
	put(t, s, "orders.yaml", "pool: 10")
	put(t, s, "stock.yaml", "size: 1")
	p := newTab(t, chromium, s.URL()+"/#/history", "status of 409")
	p.see(".history", "stock.yaml") // the later changes have later times
	f.send("", "PUT", "/rollcall/v1/config/gray", "pool: 20", "dataId=orders.yaml", "percent=50", "message=the step")
	p.see(".history", "the step")
	f.send("", "POST", "/rollcall/v1/config/promote", "", "dataId=orders.yaml", "message=the promotion")
	p.see(".history", "the promotion")

	p.script(`[...document.querySelectorAll('.history tr')].find((row) => row.innerText.includes('the promotion')).querySelector('.undo').click()`)
	p.see("dialog .banner", "lies within a rollout")
	p.see("dialog .preview", "1 restored")
	p.expectAccessibleBesideCode()
	p.click("dialog button", "Go back to before the rollout")
	p.until(`document.querySelector('dialog .preview') && !document.querySelector('dialog .banner')`)

	put(t, s, "new.yaml", "a: 1")
	f.connect(application{namespace: "public", name: "orders", ip: "10.0.0.1", configs: []string{"new.yaml"}})
	f.send("", "PUT", "/rollcall/v1/config", `{"name":"<b>weather</b>","versionDetails":[{"version":"1"}]}`,
		"group=mcp-server-versions", "dataId=7935b905-eefc-46d8-b15d-675a3f7c0c30-mcp-versions.json")
	p.click("dialog footer button:enabled", "Undo these changes")
	p.see("dialog .fault", "the preview is outdated")
	p.see("dialog .preview li:has(.fresh)", "new.yaml")
	p.see("dialog label:has([name=accept])", "which clients listen to")
	p.see("dialog .banner.warn", "no longer find them: <b>weather</b>")
	p.until(`!document.querySelector('dialog form').checkValidity()`)
	expectContent(t, s, "dataId=orders.yaml", "pool: 20")

	p.fill("dialog select[name=scope]", "config")
	p.until(`document.querySelectorAll('dialog .preview > ul > li').length === 1`)
	p.confirm("Undo these changes")
	expectContent(t, s, "dataId=orders.yaml", "pool: 10")
	expectContent(t, s, "dataId=new.yaml", "a: 1")

	p.click("#messages button", "Undo")
	p.see("dialog .preview", "1 changed")
	p.confirm("Undo these changes")
	expectContent(t, s, "dataId=orders.yaml", "pool: 20")
}
