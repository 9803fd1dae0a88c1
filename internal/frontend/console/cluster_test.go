//go:build integration

package console_test

import (
	"context"
	"fmt"
	"net/url"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

func (p *tab) login(user string) {
	p.t.Helper()
	p.fill("dialog.login input[name=username]", user)
	p.fill("dialog.login input[name=password]", password)
	p.click("dialog.login button", "Log in")
	p.see(".user", user)
}

// inProduction returns the view of a service or configuration in the namespace production.
func inProduction(page, name string) string {
	return fmt.Sprintf("#/%s/%s/DEFAULT_GROUP/%s", page, production, url.PathEscape(name))
}

// testFleet uses the console of a fleet. Its steps share a tab, because a browser has one session.
func testFleet(t *testing.T, chromium context.Context) {
	f := newFleet(t, servertest.OwnHost())
	p := newTab(t, chromium, f.url(), "status of 403", "status of 503")
	p.login("nacos")
	findEverything(p)
	showWholeNames(p)
	followChanges(p)

	// fiona may read one group.
	p.click("#user-menu button", "Log out")
	p.see("dialog.login.first h2", "Log in")
	p.login("fiona")
	p.open("#/services")
	p.see("#services", "payment-service")
	p.see(".filters output", "1 service")
	p.click("#services a", "payment-service")
	p.see("#instances", "10.20.4.11")
	p.until(`!document.querySelector('#instances input, #instances td button:not([aria-disabled]), main .fault, a[href="#/access"]')`)
	p.see(".refusal", "write permission in namespace production, group FINANCE")
	p.press("Weight 10.20.4.11:8080")
	p.see("#messages", "You can only read payment-service")
	p.until(`!document.querySelector('dialog')`)
	p.open("#/clients")
	p.see(".filters output", "2 clients")
	p.open("#/calls")
	p.see("main .empty", "No client subscribes")
	p.open("#/config")
	p.until(`document.querySelector('main .empty') && !document.querySelector('.editor')`)
	p.open("#/configs")
	p.see(".filters output", "1 configuration")
	p.click("#configs a", "payment-service.yaml")
	p.see(".editor .bar", "Read-only")
	p.click(".tabs a", "Versions")
	p.see(".refusal", "You can only read payment-service.yaml")
	p.click("#user-menu button", "Change password")
	p.fill("dialog input[name=oldPassword]", password)
	p.fill("dialog input[name=password]", "another-long-enough-one")
	p.fill("dialog input[name=again]", "another-long-enough-one")
	// If a busy member confirms the change too late, a further dialog says so.
	p.script(`setInterval(() => document.querySelector('dialog:not(.ask, .login)')?.close(), 100)`)
	p.confirm("Save")

	p.open("#/clients")
	f.members[2].Stop(t)
	p.see(".banner.warn", f.members[2].Addr())
	f.members[1].Stop(t)
	p.see(".banner.bad", "no leader")
}

func findEverything(p *tab) {
	for _, tt := range []struct{ text, result, heading string }{
		{"10.20.8.18", "inventory-service", "10.20.8.18:8080"},
		{"api-gate", "10.20.2.12", "api-gateway"},
		{"feature-fl", "feature-flags.json", "feature-flags.json"},
	} {
		p.script(`dispatchEvent(new KeyboardEvent('keydown', { key: '/' }))`)
		p.fill(".finder input", tt.text)
		p.click("#found a", tt.result)
		p.see("h1", tt.heading)
	}
	p.open("#/clients?search=10.20.2.12")
	p.click("#clients a", "api-gateway")
	p.see("main li", "gateway-routes.json")
	p.open(inProduction("service", "cart-service") + "?tab=subscribers")
	p.see("#subscribers", "10.20.2.12 via 127.")
	p.open("#/why")
	p.until(`document.querySelector('datalist option[value="FINANCE@@payment-service"]')`)
	p.click("main li a", "sms-sender")
	p.see(".answer", "sms-sender")
	p.open("#/history?service=payment-service") // in another namespace and group than the defaults
	p.see(".history", "10.20.4.11:8080")
	p.open("#/services")
	p.see("#services tbody tr:first-child", "Down")
	p.click("#namespaces-menu button", "staging")
	p.see(".filters output", "1 service")
	p.click("#namespaces-menu button", "production")
	p.see("#services", "7/8")
}

func showWholeNames(p *tab) {
	for _, width := range []int64{400, 1920, 1280} {
		p.size(width, 1200, "light")
		for _, view := range []struct{ path, name string }{
			{"#/services", dubboService}, {inProduction("service", dubboService), "[" + longIPv6 + "]:20880"}, {"#/configs", "east.condition-router"},
		} {
			p.open(view.path)
			p.see("table.long .title", view.name)
			if cut := evaluate[string](p, `[...document.querySelectorAll('.title, html')].filter((e) => e.scrollWidth > e.clientWidth ||
				e.matches('.title') && e.scrollHeight > e.clientHeight + 2).map((e) => e.innerText.slice(0, 100)).join()`); cut != "" {
				p.t.Errorf("%s at %d cuts %s", view.path, width, cut)
			}
		}
	}
}

func followChanges(p *tab) {
	p.open(inProduction("service", "order-service"))
	p.see(".rollout", "2.5.0 × 2")
	p.see(".filters output", "6 instances")
	p.click("#instances thead input", "")
	p.click("main .actions button", "Disable")
	p.see("dialog .banner", "No instance of this service will be available")
	p.until(`document.querySelector('dialog pre').innerText.split('\n').length === 6`)
	p.click("dialog button", "Cancel")

	// The session ends during an edit.
	p.open(inProduction("config", "order-service.yaml"))
	p.edit("retries: 2", "retries: 3")
	evaluate[int](p, `fetch('rollcall/v1/logout', { method: 'POST' }).then((r) => r.status)`)
	p.login("nacos")
	p.until(`!document.querySelector('dialog')`)
	p.review()
	p.confirm("Publish")
	p.see(".delivery", "5 of 6 clients")
	p.see(".delivery", "10.20.1.16")
}
