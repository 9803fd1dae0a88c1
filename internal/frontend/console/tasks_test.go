//go:build integration

package console_test

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// testCopy copies one configuration under a new name, and two into another group.
func testCopy(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	put(t, s, "orders.yaml", "a: 1", "description=shop", "tags=x")
	put(t, s, "users.yaml", "b: 1")
	p := newTab(t, chromium, s.URL()+"/#/config/public/DEFAULT_GROUP/orders.yaml", "status of 400")
	p.click("main button", "Copy to")
	p.see("dialog h2", "Copy orders.yaml")
	p.see("dialog", "Enter another data ID")
	p.fill("dialog input[name=dataId0]", "users.yaml")
	p.see("dialog .preview", "1 skipped")
	p.fill("dialog input[name=dataId0]", "refunds.yaml")
	p.fill("dialog input[name=group]", "PAY")
	p.see("dialog .preview", "refunds.yaml PAY")
	p.confirm("Copy")
	p.see("#messages", "Created 1 configuration.")
	p.see("h1", "refunds.yaml")
	p.until(`document.querySelector('input[name=description]')?.value === 'shop' && document.querySelector('input[name=tags]').value === 'x'`)
	expectContent(t, s, "group=PAY&dataId=refunds.yaml", "a: 1")

	p.open("#/configs?namespace=public&group=DEFAULT")
	p.see(".filters output", "2 configurations")
	p.click("#configs th.pick input", "")
	p.click(".toolbar button", "Copy to")
	p.fill("dialog input[name=group]", "TEST")
	p.fill("dialog input[name=dataId1]", "orders.yaml")
	p.see("dialog .fault", "twice")
	p.fill("dialog input[name=dataId1]", "people.yaml")
	p.see("dialog .preview", "2 new")
	p.confirm("Copy")
	expectContent(t, s, "group=TEST&dataId=orders.yaml", "a: 1")
	expectContent(t, s, "group=TEST&dataId=people.yaml", "b: 1")
}

// testAcceptProposal copies a proposal over a configuration that gets a hotfix during the review.
func testAcceptProposal(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	post(t, s, "POST", "/rollcall/v1/namespaces", "id=review")
	put(t, s, "o.yaml", "ttl: 30")
	put(t, s, "o.yaml", "ttl: 30", "namespace=review")
	put(t, s, "o.yaml", "ttl: 60", "namespace=review")
	p := newTab(t, chromium, s.URL()+"/#/compare?from=review&to=public", "status of 409", "status of 422")
	p.see("#compare", "Different")
	p.click("#compare tbody input", "")
	p.click("main button:enabled", "Copy to public")
	p.see("dialog .preview", "1 changed")
	put(t, s, "o.yaml", "ttl: 0", "namespace=review")
	put(t, s, "o.yaml", "ttl: 31")
	p.click("dialog footer button", "Copy")
	p.see("dialog .objections", "would undo")
	expectContent(t, s, "dataId=o.yaml", "ttl: 31")
	p.click("dialog input[name=accept]", "")
	p.see("dialog .preview", "1 changed")
	p.confirm("Copy")
	expectContent(t, s, "dataId=o.yaml", "ttl: 60")

	// A publish has the same box for its objection.
	p.open("#/config/public/DEFAULT_GROUP/o.yaml")
	p.edit("ttl: 60", "ttl: : 60")
	p.see(".editor .status", "line 1")
	p.review()
	p.see("dialog .objections", "invalid YAML")
	p.click("dialog input[name=accept]", "")
	p.confirm("Publish")
	expectContent(t, s, "dataId=o.yaml", "ttl: : 60")
}

// export confirms the export dialog, and returns the files in each archive that the page saves.
func (p *tab) export() (archives []string) {
	p.t.Helper()
	p.script(`window.saved = []
		URL.createObjectURL = (blob) => { saved.push(blob); return '#' }
		HTMLAnchorElement.prototype.click = () => {}`)
	p.confirm("Export")
	p.script(`delete HTMLAnchorElement.prototype.click`)
	for _, encoded := range evaluate[[]string](p, `Promise.all(saved.map(async (blob) => btoa(String.fromCharCode(...new Uint8Array(await blob.arrayBuffer())))))`) {
		data, err := base64.StdEncoding.DecodeString(encoded)
		if err != nil {
			p.t.Fatal(err)
		}
		archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
		if err != nil {
			p.t.Fatal(err)
		}
		var names []string
		for _, file := range archive.File {
			if name, ok := strings.CutPrefix(file.Name, "DEFAULT_GROUP/"); ok {
				names = append(names, name)
			}
		}
		archives = append(archives, strings.Join(names, " "))
	}
	return archives
}

// testExport checks that an export has what its dialog says: a search, or a selection.
func testExport(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	for _, name := range []string{"a.txt", "b.txt", "secret.txt"} {
		put(t, s, name, "x")
	}
	put(t, s, "c.txt", "x", "namespace=dev")
	p := newTab(t, chromium, s.URL()+"/#/configs?namespace=public&search=secret")
	expect := func(want ...string) {
		t.Helper()
		if got := p.export(); !slices.Equal(got, want) {
			t.Errorf("the archives have %q, want %q", got, want)
		}
	}
	p.click("main button", "Export")
	p.see("dialog", "Selected: 1 configuration of public")
	p.click("dialog input[name=filtered]", "")
	p.see("dialog", "Selected: 3 configurations")
	expect("a.txt b.txt secret.txt")

	p.open("#/configs?namespace=*")
	for _, name := range []string{"a.txt", "b.txt", "c.txt"} {
		p.click(fmt.Sprintf("#configs input[aria-label*=%q]", name), "")
	}
	p.click(".head button", "Export 3 selected")
	p.see("dialog", "you get 2 archives")
	expect("a.txt b.txt", "c.txt")
	p.see("#messages", "Exported 3 configurations.")
}

// listenAs starts a client that listens to a configuration and states an address as its own.
func listenAs(t *testing.T, s *servertest.Server, address, dataID string) *configs.Watch[configs.Config] {
	t.Helper()
	client, err := configs.New(rollcall.WithServers(s.Addr()), rollcall.WithGRPCPortOffset(0), rollcall.WithProtocol(rollcall.GRPC),
		rollcall.WithLocalIP(address), rollcall.WithAppName("shop"), rollcall.WithTimeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	watch, err := client.Watch(t.Context(), configs.Key{DataID: dataID})
	if err != nil {
		t.Fatal(err)
	}
	return watch
}

// testGrayClients chooses the clients of a gray release from the listeners, and checks that dialogs
// name the configuration and end with its page.
func testGrayClients(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	put(t, s, "orders.yaml", "pool: 10")
	other := listenAs(t, s, "127.41.0.1", "orders.yaml")
	listenAs(t, s, "127.41.0.2", "orders.yaml")
	p := newTab(t, chromium, s.URL()+"/#/config/public/DEFAULT_GROUP/orders.yaml", "status of 404") // of the release that has ended
	p.see(".delivery", "2 of 2")
	p.edit("10", "20")
	p.script(`document.querySelector('input[name=app]').dispatchEvent(new KeyboardEvent('keydown', { key: 's', ctrlKey: true, bubbles: true }))`)
	p.see("dialog hgroup", "Namespace public · Group DEFAULT_GROUP")
	p.fill("dialog select[name=audience]", "addresses")
	p.fill("dialog input[name=rule]", "127.41.0.9")
	p.see(".audience", "No listener has the address 127.41.0.9")
	p.fill("dialog input[name=rule]", "127.41.0.1")
	p.see(".audience", "1 of 2 selected")
	p.click(".audience label", "127.41.0.2")
	p.see(".audience", "2 of 2 selected")
	p.click(".audience label", "127.41.0.1")
	p.until(`document.querySelector('dialog input[name=rule]').value === '127.41.0.2'`)
	p.confirm("Publish")
	p.see(".release", "for 127.41.0.2")
	p.see(".release", "1/1")
	if got := other.Value().Content; got != "pool: 10" {
		t.Errorf("the client that was not chosen has %q", got)
	}

	p.click(".release button", "Promote")
	p.see("dialog h2", "Publish v2 of orders.yaml to all clients")
	p.confirm("Promote")
	p.until(`!document.querySelector('.release')`)
	p.click(".tabs a", "Versions")
	p.click(".versions li:last-child button", "v1")
	p.click("main button", "Roll back to v1")
	p.see("dialog h2", "Roll back orders.yaml to v1")
	p.script(`history.back()`)
	p.until(`!document.querySelector('dialog')`)
	expectContent(t, s, "dataId=orders.yaml", "pool: 20")
}

// testFindAndRead finds a configuration by its content and in the history, and reads it with the
// sample code.
func testFindAndRead(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	put(t, s, "orders.yaml", "a: 1\nhost: mysql-east", "namespace=dev", "group=SHOP")
	put(t, s, "mysql.yaml", "a: 1")
	p := newTab(t, chromium, s.URL())
	p.click("header .find", "")
	p.fill(".finder input", "mysql")
	p.see("#found a", "mysql.yaml")
	p.click("#found a", "Search all contents")
	p.see("#configs", "host: mysql-east")

	p.open("#/history?namespace=*")
	p.see(".history", "mysql.yaml")
	p.fill("main input[name=dataId]", "orders.yaml")
	p.until(`document.querySelector('.history')?.textContent.includes('mysql.yaml') === false`)
	p.see(".history", "orders.yaml")

	p.click("header .find", "")
	p.fill(".finder input", "mysql-east")
	p.click("#found a", "line 2")
	p.see("h1", "orders.yaml")
	p.click(".tabs a", "Sample code")
	p.see(".sample pre", "spring.config.import=nacos:orders.yaml?group=SHOP")
	p.see(".sample pre", "config.namespace=dev")
	p.click(".sample button", "curl")
	p.see(".sample pre", "curl ")
	_, url, _ := strings.Cut(evaluate[string](p, `document.querySelector('.sample pre').innerText`), "curl ")
	if _, got := fetch(t, strings.Trim(url, "'"), "*/*"); got != "a: 1\nhost: mysql-east" {
		t.Errorf("%s answers %q", url, got)
	}
	p.until(`document.querySelector('#menu a[href$="docs/changing-configurations.md"]')`)

	put(t, s, "com.example.shop", "a: 1")
	p.open("#/config/public/DEFAULT_GROUP/com.example.shop?tab=sample")
	p.see(".sample pre", "ends with .yaml")

	delivery := evaluate[string](p, fmt.Sprintf(`(async () => {
		const status = { current: 0, total: 0, listeners: [], verdicts: [{ state: 'unknown', version: 7, missing: 2 }] }
		const box = document.createElement('div')
		const { render } = %s
		render(%s.deliverySummary({ status }), box)
		return box.textContent
	})()`, module("lit/lit-html.js"), module("configs/delivery.js")))
	if !strings.Contains(delivery, "The effect of v7 is unknown: a cluster member failed, and 2 of its clients") {
		t.Errorf("the delivery to clients of a lost member is shown as %q", delivery)
	}
}

// testOneGroup creates a configuration as a user who may write only one group.
func testOneGroup(t *testing.T, chromium context.Context) {
	s := servertest.New(t, servertest.WithOwnHost(), func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, password })
	p := newTab(t, chromium, s.URL()+"/#/configs", "status of 403")
	p.login("nacos")
	evaluate[bool](p, fmt.Sprintf(`(async () => {
		const { send } = %s
		await send('POST', 'users', {}, { name: 'pia', password: %q })
		await send('POST', 'roles', {}, { role: 'pay', user: 'pia' })
		await send('POST', 'permissions', {}, { role: 'pay', action: 'rw', resource: 'public:PAY:config/*' })
		await send('POST', 'namespaces', {}, { id: 'prod' })
		await send('POST', 'permissions', {}, { role: 'pay', action: 'r', resource: 'prod:SHOP:config/*' })
		return true
	})()`, module("api.js"), password))
	p.click("#user-menu button", "Log out")
	p.see("dialog.login.first h2", "Log in")
	p.login("pia")
	p.click("main a", "Create configuration")
	p.until(`document.querySelector('main input[name=group]')?.value === 'PAY'`)
	p.fill("main input[name=dataId]", "a.txt")
	p.edit("", "x")
	p.fill("main input[name=group]", "SHOP")
	p.see("main .banner", "you may write: PAY/*")
	p.until(`document.querySelector('.editor button.primary').disabled`)
	p.fill("main input[name=group]", "PAY")
	p.review()
	p.confirm("Publish")
	p.see("h1", "a.txt")

	p.open("#/compare?from=public&to=prod")
	p.see("#compare", "No permission to read it in prod")
}
