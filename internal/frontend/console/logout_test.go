//go:build integration

package console_test

import (
	"context"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// testLogout logs out in one tab while others show a configuration and hold a draft.
func testLogout(t *testing.T, chromium context.Context) {
	s := servertest.New(t, servertest.WithOwnHost(), func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, password })
	const view = "#/config/public/DEFAULT_GROUP/db.yaml"
	first := newTab(t, chromium, s.URL(), "status of 403")
	first.login("nacos")
	evaluate[int](first, `fetch('rollcall/v1/config?dataId=db.yaml', { method: 'PUT', body: 'pool: 1\npassword: hush' }).then((r) => r.status)`)
	first.open(view)
	first.edit("pool: 1", "pool: 2")
	first.click("button.reveal", "Show secrets")
	first.seeCode(".editor", "hush")
	withOwnCookie := newTab(t, chromium, s.URL()+"/nacos/"+view, "status of 403")
	withOwnCookie.login("nacos")
	last := newTab(t, chromium, s.URL()+"/"+view, "status of 403")
	last.see("h1", "db.yaml")
	expectEverywhere := func(selector, text string) {
		t.Helper()
		for _, p := range []*tab{first, withOwnCookie, last} {
			p.see(selector, text)
			p.until(`!document.querySelector('.code') && !(document.documentElement.textContent + Object.keys(sessionStorage)).includes('db.yaml')`)
		}
	}

	last.script(`window.realFetch = fetch; window.fetch = () => Promise.reject(new TypeError('offline'))`)
	last.click("#user-menu button", "Log out")
	expectEverywhere(".logout", "You are still logged in")

	last.script(`window.fetch = async () => new Response('', { status: 502 })`)
	last.click(".logout button", "Try again")
	expectEverywhere(".logout", "status 502")

	last.script(`window.fetch = realFetch`)
	last.click(".logout button", "Try again")
	expectEverywhere("dialog.login.first", "your session has ended")
}

// testUnconfirmedLogout checks that the browser logs out, and warns, if the session may still be valid.
func testUnconfirmedLogout(t *testing.T, chromium context.Context) {
	s := servertest.New(t, servertest.WithOwnHost(), func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, password })
	p := newTab(t, chromium, s.URL(), "status of 403")
	p.login("nacos")
	// The answer does not confirm the logout.
	p.see(".state", "Live")
	p.script(`const real = fetch; window.fetch = (url, init) => real(url, init).then((r) => String(url).includes('logout') ? new Response('{}') : r)`)
	p.click("#user-menu button", "Log out")
	p.see("dialog.login .banner", "rollcall users logout")

	// The sessions of SDKs have no ID.
	evaluate[string](p, `fetch('nacos/v1/auth/login', { method: 'POST', body: new URLSearchParams({ username: 'nacos', password: '`+password+`' }) })
		.then((r) => r.json()).then(({ accessToken: token }) => document.cookie = 'rollcall-' + location.port + '=' + token + '; path=/rollcall/v1')`)
	p.do(chromedp.Reload())
	p.click("#user-menu button", "Log out")
	p.see("dialog.login .banner", "by an SDK")

	// A starting server cannot show the login page, so the warning must appear without a reload.
	p.login("nacos")
	p.see(".state", "Live")
	p.script(`const real = fetch, logout = { ended: false, reason: 'it is starting', reasonCode: { code: 'server-starting' } }
		window.fetch = (url, init) => real(url, init).then((r) => String(url).includes('logout') ? Response.json({ logout }) : r)`)
	p.click("#user-menu button", "Log out")
	p.see(".logout .banner", "This browser is logged out")
	p.click(".logout button", "Log in")
	p.see("dialog.login .banner", "is starting")
}
