//go:build integration

package console_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

// In these tests, a colleague changes the subject of a dialog while it is open.

const ordersPage = "/#/config/public/DEFAULT_GROUP/orders.yaml"

// colleague changes things through the API.
type colleague struct {
	*fleet
	server *servertest.Server
}

// newColleague starts a server with orders.yaml, and clients that listen to it.
func newColleague(t *testing.T, clients int) colleague {
	s := servertest.New(t)
	c := colleague{&fleet{t: t, members: []*servertest.Server{s}}, s}
	t.Cleanup(c.running.Wait)
	put(t, s, "orders.yaml", "pool: 10")
	for i := range clients {
		c.connect(application{namespace: "public", name: "orders", ip: fmt.Sprint("10.0.0.", i+1), configs: []string{"orders.yaml"}, fragile: true})
	}
	return c
}

// change sends a request about orders.yaml.
func (c colleague) change(request, body string, pairs ...string) {
	c.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	c.send("", method, "/rollcall/v1"+path, body, append(pairs, "dataId=orders.yaml")...)
}

// pressOnce clicks the main button of a dialog, and waits until that has closed.
func (p *tab) pressOnce(label string) {
	p.t.Helper()
	p.click("dialog footer button:enabled:last-child", label)
	p.until(`!document.querySelector('dialog') || document.querySelector('dialog form > .fault')`)
	if evaluate[bool](p, `!!document.querySelector('dialog')`) {
		p.t.Fatalf("%s was refused: %s", label, p.text())
	}
}

// pressInVain clicks the main button of a dialog, and waits for the refusal of its outdated preview.
func (p *tab) pressInVain(label string) {
	p.t.Helper()
	p.click("dialog footer button:enabled:last-child", label)
	p.see("dialog .fault", "the preview is outdated")
}

func testTwoPeopleAtAConfig(t *testing.T, chromium context.Context) {
	c := newColleague(t, 4)
	p := newTab(t, chromium, c.server.URL()+ordersPage, "status of 409", "status of 404")
	p.see(".delivery", "4 of 4 clients up to date")

	p.edit("10", "20")
	p.review()
	p.see("dialog .recipients", "all 4 clients")
	c.change("POST /config/rollout", "pool: 30", "steps=50", "hold=1h", "message=their rollout")
	p.see("dialog .recipients", "reaches 2 clients")
	p.see("dialog .banner", "A rollout is running")
	p.see("dialog .meanwhile", "their rollout")
	p.expectAccessibleBesideCode()
	p.pressInVain("Publish")
	// The second half of a double click confirms nothing.
	p.until(`document.querySelector('dialog footer button:enabled:last-child')`)
	if evaluate[bool](p, `document.querySelector('dialog footer button:last-child').dispatchEvent(new MouseEvent('click', { detail: 2, cancelable: true }))`) {
		t.Error("a double click has confirmed the new preview")
	}
	expectContent(t, c.server, "dataId=orders.yaml", "pool: 10")
	p.pressOnce("Publish")
	p.see(".delivery .mark.warn", "2 of 4 clients have v3")
	p.see(".delivery .mark.warn", "2 of 4 clients have v2 (Gray)")
	p.until(`!document.querySelector('.delivery').innerText.includes('up to date')`)

	p.click(".tabs a", "Versions")
	p.click(".row-actions button", "Roll back to v1")
	p.see("dialog .recipients", "2 keep the content of a gray release")
	c.change("DELETE /config/gray", "")
	p.see("dialog .recipients", "all 4 clients")
	p.pressInVain("Roll back")
	p.pressOnce("Roll back")
	expectContent(t, c.server, "dataId=orders.yaml", "pool: 10")

	p.see(".delivery", "4 of 4 clients up to date")
	p.click(".head button", "Delete")
	p.see("dialog .banner", "4 listening clients")
	c.change("PUT /config/gray", "pool: 40", "tag=t", "message=their trial")
	p.pressInVain("Delete")
	p.see("dialog .meanwhile", "their trial")
	p.pressOnce("Delete")

	p.click(".tabs a", "Versions")
	p.click(".row-actions button", "Roll back to v3")
	p.pressOnce("Roll back")
	expectContent(t, c.server, "dataId=orders.yaml", "pool: 20")
}

func testTwoPeopleAtARollout(t *testing.T, chromium context.Context) {
	c := newColleague(t, 8)
	p := newTab(t, chromium, c.server.URL()+ordersPage, "status of 409")
	open := func(content, button string) {
		c.change("POST /config/rollout", content, "steps=25", "hold=1h", "message="+content)
		p.see(".steps.running", content)
		p.click(".steps button", button)
		p.see("dialog h2", "orders.yaml")
	}
	nextStep := func() {
		c.change("PUT /config/gray", "", "percent=50", "message=the next step")
		p.see("dialog .meanwhile", "the next step")
	}
	expectOver := func() {
		p.see("dialog .banner.bad", "has ended")
		p.until(`document.querySelector('dialog footer button:last-child').disabled`)
		p.click("dialog button", "Cancel")
	}

	open("pool: 20", "Stop")
	nextStep()
	p.pressOnce("Stop")
	expectContent(t, c.server, "dataId=orders.yaml", "pool: 10")

	open("pool: 21", "Promote now")
	nextStep()
	p.pressOnce("Promote")
	expectContent(t, c.server, "dataId=orders.yaml", "pool: 21")

	open("pool: 22", "Stop")
	p.see("dialog", "return to v7")
	c.change("PUT /config", "pool: 23")
	p.pressInVain("Stop")
	p.see("dialog", "return to v10")
	p.pressOnce("Stop")

	open("pool: 24", "Promote now")
	c.change("PUT /config", "pool: 25")
	p.pressInVain("Promote")
	p.see("dialog .banner", "Promoting the gray release overwrites")
	p.until(`!document.querySelector('dialog form').checkValidity()`)
	c.change("DELETE /config/gray", "", "message=their stop")
	p.see("dialog .meanwhile", "their stop")
	expectOver()

	// The click comes before the dialog has learnt of the next rollout.
	open("pool: 26", "Stop")
	p.script(`window.unheld = window.fetch
		const released = new Promise((resolve) => { window.release = resolve })
		window.fetch = async (url, options) => { if (String(url).includes('config/status')) await released; return window.unheld(url, options) }
		window.release = ((release) => () => { window.fetch = window.unheld; release() })(window.release)`)
	c.change("POST /config/promote", "")
	c.change("POST /config/rollout", "pool: 27", "steps=25", "hold=1h")
	p.script(`document.querySelector('dialog form').requestSubmit(); window.release()`)
	p.see("dialog .fault", "the preview is outdated")
	p.see("dialog .meanwhile", "Published with the content of")
	expectOver()
	expectContent(t, c.server, "dataId=orders.yaml&gray=percent", "pool: 27")
	c.change("DELETE /config/gray", "")

	c.change("PUT /config/gray", "pool: 28", "tag=t")
	p.see(".release", "for the tag t") // the ended rollout has that button too
	p.click(".release button", "Abort")
	c.change("PUT /config/gray", "pool: 29", "tag=t")
	p.pressInVain("Abort")
	p.pressOnce("Abort")

	// An open promotion learns that a client has failed.
	stop := c.connect(application{namespace: "public", name: "stock", ip: "10.0.1.1", configs: []string{"orders.yaml"}})
	c.change("PUT /config/gray", "pool: 30", "addresses=10.0.1.1")
	p.see(".release", "1/1")
	p.click(".release button", "Promote")
	p.see("dialog h2", "to all clients")
	stop()
	p.see("dialog .banner", "Check that these clients still run")
}

func testTwoPeopleAtManyConfigs(t *testing.T, chromium context.Context) {
	c := newColleague(t, 2)
	put(t, c.server, "stock.yaml", "size: 1")
	put(t, c.server, "old.yaml", "a: 1")
	p := newTab(t, chromium, c.server.URL()+"/#/configs?namespace=public", "status of 409")
	evaluate[bool](p, `fetch('rollcall/v1/configs/export').then((r) => r.blob()).then((zip) => !!(window.exported = new File([zip], 'a.zip')))`)
	put(t, c.server, "stock.yaml", "size: 2")

	p.click("main button", "Import")
	p.fill("dialog select[name=policy]", "overwrite")
	p.script(`const chosen = new DataTransfer(), field = document.querySelector('dialog [type=file]')
		chosen.items.add(window.exported); field.files = chosen.files; field.dispatchEvent(new Event('change', { bubbles: true }))`)
	p.see("dialog .preview", "1 changed · 2 unchanged")
	p.click("dialog input[value='hotfix public/DEFAULT_GROUP/stock.yaml@2']", "")
	c.change("PUT /config", "pool: 20")
	p.pressInVain("Import")
	p.see("dialog .preview li:has(.fresh)", "orders.yaml")
	p.see("dialog .recipients", "all 2 clients")
	p.until(`document.querySelectorAll('dialog .fresh').length === 1`)
	expectContent(t, c.server, "dataId=orders.yaml", "pool: 20")
	p.click("dialog input[value='hotfix public/DEFAULT_GROUP/stock.yaml@2']", "")
	p.click("dialog input[value^='hotfix public/DEFAULT_GROUP/orders.yaml@']", "")
	p.pressOnce("Import")
	expectContent(t, c.server, "dataId=orders.yaml", "pool: 10")

	p.see(".filters output", "3 configurations")
	p.click("#configs th.pick input", "")
	p.click(".toolbar button", "Delete")
	p.see("dialog", "Gray releases are deleted too")
	put(t, c.server, "old.yaml", "a: 2")
	p.pressInVain("Delete")
	p.see("dialog .banner", "old.yaml")
	p.click("dialog button", "Cancel")

	p.open("#/config/public/DEFAULT_GROUP/stock.yaml")
	p.click(".head button", "Copy to")
	p.fill("dialog select[name=policy]", "overwrite")
	p.fill("dialog input[name=dataId0]", "orders.yaml")
	p.see("dialog .recipients", "all 2 clients")
	c.change("POST /config/rollout", "pool: 30", "steps=50", "hold=1h", "message=their rollout")
	p.see("dialog .recipients", "reaches 1 client")
	p.see("dialog .banner", "A rollout is running")
	p.pressInVain("Copy")
	p.click("dialog button", "Cancel")

	put(t, c.server, "stock.yaml", "size: 1", "description=theirs", "message=their description")
	c.send("", "DELETE", "/rollcall/v1/config", "", "dataId=old.yaml", "message=their deletion")
	p.open("#/history")
	p.see(".history", "their deletion")
	p.script(`[...document.querySelectorAll('.history tr')].find((row) => row.innerText.includes('their rollout')).querySelector('.undo').click()`)
	p.see("dialog .preview", "1 gray release ends · 1 changed · 1 restored")
	p.see("dialog .preview li", "The rollout stops")
	p.see("dialog .preview li", "→")
	p.see("dialog .preview li", "their description")
	p.see("dialog .preview li", "their deletion")
	p.until(`!document.querySelector('dialog .preview .badge.bad, dialog .fresh')`)
	p.expectAccessibleBesideCode()
}

func testTwoPeopleAtAService(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	f := &fleet{t: t, members: []*servertest.Server{s}}
	register(t, s, "orders", "10.0.0.1:80")
	register(t, s, "orders", "10.0.0.2:80")
	p := newTab(t, chromium, s.URL()+"/#/service/public/DEFAULT_GROUP/orders?tab=settings", "status of 409")
	expectSettings := func(parts ...string) {
		t.Helper()
		got := f.operate("GET", "/service", "service=orders")
		for _, part := range parts {
			if !strings.Contains(got, part) {
				t.Errorf("the settings lack %s: %s", part, got)
			}
		}
	}
	save := func(field, value string) {
		p.script(`document.querySelector('#messages')?.replaceChildren()`)
		p.fill(field, value)
		p.click("main form button", "Save")
		p.see("#messages", "Saved")
		p.until(`!document.querySelector('main form .command')`)
	}
	save("main textarea", "mine=1")
	save("main input[name=protectThreshold]", "0.3")
	f.operate("PATCH", "/service", "service=orders", "protectThreshold=0.8", `metadata={"team":"theirs"}`)
	save("main input[name=selector]", "CONSUMER.label.a = PROVIDER.label.a")
	p.until(`document.querySelector('main input[name=protectThreshold]').value === '0.8' && document.querySelector('main textarea').value.includes('theirs')`)
	save("main input[name=selector]", "CONSUMER.label.b = PROVIDER.label.b")
	expectSettings(`"protectThreshold":0.8`, `"team":"theirs"`, "label.b")

	p.click("main table button", "Edit")
	p.fill("dialog input[name=port]", "81")
	f.operate("PATCH", "/cluster", "service=orders", "cluster=DEFAULT", "probe=none")
	p.pressOnce("Save")
	expectSettings(`"probe":"none"`, `"port":81`)

	for _, ip := range []string{"10.0.0.1", "10.0.0.2"} {
		post(t, s, "PUT", "/nacos/v1/ns/health/instance", "serviceName=orders", "ip="+ip, "port=80", "healthy=true")
	}
	p.open("#/service/public/DEFAULT_GROUP/orders")
	p.click("#instances .row-actions button", "Disable")
	p.see("dialog .banner", "1 of 2 instances is available")
	f.operate("POST", "/instances/drain", "service=orders", "instance=10.0.0.2:80")
	p.see("dialog .banner.bad", "No instance of this service will be available")
	p.click("dialog button", "Cancel")
	f.operate("POST", "/instances/undrain", "service=orders", "instance=10.0.0.2:80")

	p.open("#/applications")
	p.click(".head button", "machine")
	p.fill("dialog input[name=address]", "10.0.0.1")
	p.see("dialog .plan", "orders")
	register(t, s, "billing", "10.0.0.1:90")
	register(t, s, "billing", "10.0.0.2:90")
	p.pressInVain("Drain")
	p.see("dialog .plan", "billing")
	p.click("dialog button", "Cancel")

	f.operate("POST", "/address/maintain", "address=10.0.0.9", "reason=mine")
	p.click("#maintenance button", "Undrain")
	p.see("dialog", "mine")
	f.operate("POST", "/address/undrain", "address=10.0.0.9")
	f.operate("POST", "/address/maintain", "address=10.0.0.9", "reason=their repair")
	p.pressInVain("Undrain")
	p.see("dialog", "their repair")
	p.pressOnce("Undrain")
}
