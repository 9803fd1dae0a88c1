//go:build integration

package console_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/rollcall-registry/rollcall/servertest"
)

// testPeriod chooses periods and filters in another time zone than the server's, and goes back through them.
func testPeriod(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	register(t, s, "orders", "10.0.0.1:80")
	p := newTab(t, chromium, s.URL())
	if _, err := chromedp.Call(p.ctx, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Shanghai"}); err != nil {
		t.Fatal(err)
	}
	night := time.Date(2020, time.March, 1, 18, 0, 0, 0, time.UTC)
	for _, view := range []string{"#/service/public/DEFAULT_GROUP/orders?tab=history&since=24h", "#/history?namespace=public&since=24h"} {
		p.open(view)
		p.see("button.period", "Last 24 hours")
		p.see(".reach", "The history only reaches back to")
		p.click("button.period", "UTC+8")
		p.see("#period", "Asia/Shanghai")
		p.fill("#period [name=since]", "2020-03-02T02:00")
		p.fill("#period [name=until]", "2020-03-02T01:00")
		p.until(`document.querySelector('#period form:invalid')`)
		p.fill("#period [name=until]", "2020-03-02T02:30")
		p.click("#period button", "Show this period")
		p.until(`location.hash.endsWith('since=%d&until=%d')`, night.UnixMilli(), night.Add(30*time.Minute).UnixMilli())
		p.see("main .empty", "no matching entries")
		p.click("#period button", "Last hour")
		p.see(".history", "orders at 10.0.0.1:80 registered")
		p.script(`history.back()`)
		p.see("button.period", "2:30:00")
		p.see("main .empty", "no matching entries")
		p.click("button[title=Earlier]", "")
		p.see("button.period", "1:45:00")
		p.click("button[title=Later]", "")
		p.click("button.period", "2:30:00")
		p.click("#period button", "Show until now")
		p.until(`location.hash.endsWith('since=%d') && document.querySelector('button[title=Later]').disabled`, night.UnixMilli())
		p.see(".history", "orders at 10.0.0.1:80 registered")
	}
	p.click("#period button", "Whole history")
	p.see(".history", "Server started") // although a namespace is chosen
	p.fill("main input[name=service]", "bill")
	p.fill("main input[name=service]", "billing")
	p.see("main .empty", "no matching entries")
	p.script(`history.back()`)
	p.see(".history", "orders")
	p.until(`document.querySelector('main input[name=service]').value === ''`)
}

// testChartDrag drags from the middle of a chart to its right.
func testChartDrag(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	register(t, s, "orders", "10.0.0.1:80", "namespaceId=dev")
	p := newTab(t, chromium, s.URL()+"/#/application/dev/DEFAULT_GROUP/orders")
	p.until(`document.querySelector('.u-over')?.clientWidth && document.querySelector('.drag a[href^="#/history?namespace=dev&since="]')`)
	p.script(`const chart = document.querySelector('.u-over')
		const { left, top, width } = chart.getBoundingClientRect()
		for (const [type, part] of [['mouseenter', 0.5], ['mousedown', 0.5], ['mousemove', 0.9], ['mouseup', 0.9]]) {
			chart.dispatchEvent(new MouseEvent(type, { bubbles: true, clientX: left + part * width, clientY: top + 20, movementX: 1 }))
		}`)
	p.see("h1", "History")
	var since, until int64
	view := evaluate[string](p, `location.hash`)
	if _, err := fmt.Sscanf(view, "#/history?namespace=dev&since=%d&until=%d", &since, &until); err != nil {
		t.Fatalf("%s: %v", view, err)
	}
	if now := time.Now(); since >= until || since < now.Add(-time.Hour).UnixMilli() || until > now.UnixMilli() {
		t.Errorf("got %s, want a part of the last hour", view)
	}
}

// testCutRow shows a process without an application that has more entries than a page.
func testCutRow(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	for n := range 2010 {
		post(t, s, "POST", "/nacos/v1/ns/instance", fmt.Sprint("serviceName=providers:Facade", n), "ip=10.0.0.1", "port=20880")
	}
	p := newTab(t, chromium, s.URL()+"/#/history?kind=registered")
	p.until(`document.querySelector('.what')?.innerText.trim() === '10.0.0.1:20880 registered at least 2,000 services'`)
	p.click(".more button", "Show older")
	p.see(".history", "registered 2,010 services")
	p.click(".banner button", "Refresh")
	p.see(".history", "at least 2,000 services")
}

// testGroups checks which entries share a row, and the colours of the rows.
func testGroups(t *testing.T, chromium context.Context) {
	p := newTab(t, chromium, servertest.New(t).URL())
	for _, tt := range []struct{ name, entries, want string }{
		{"interfaces", `lost('A'), lost('B')`, "2 bad"},
		{"Spring, Dubbo and a consumer", `lost('shop', 8080), lost('shop'), lost('A'), lost('consumers:B', 0)`, "4 bad"},
		{"two of Dubbo on a host", `lost('A'), lost('A', 20881), lost('B', 20881), lost('B')`, "2 bad,2 bad"},
		{"two of Spring on a host", `lost('shop', 8080), lost('shop', 8081)`, "1 bad,1 bad"},
		{"crash loop", `lost('A'), lost('B'), lost('A'), lost('B')`, "2 bad,2 bad"},
		{"reconnection", `{ ...lost('A'), kind: 'owner removed' }, { ...lost('A'), kind: 'owner added' }`, "1 off,1 off"},
		{"two causes", `lost('A'), { ...lost('B'), cause: { kind: 'request' } }`, "1 bad,1 off"},
		{"two namespaces", `lost('A'), { ...lost('B'), namespace: 'test' }`, "1 bad,1 bad"},
		{"a minute apart", `{ ...lost('A'), time: 60000 }, lost('B')`, "1 bad,1 bad"},
		{"clean-up", `...['A', 'B'].map((service) => ({ kind: 'service removed', service, cause: { kind: 'expiry' } }))`, "2 off"},
		{"metadata of Dubbo", `published(true, 'grpc'), published(true, 'grpc'), published(true, 'operator')`, "2 info,1 info"},
		{"publishes", `published(false, 'grpc'), published(false, 'grpc')`, "1 info,1 info"},
	} {
		got := evaluate[string](p, fmt.Sprintf(`(async () => {
			const lost = (service, port = 20880) => (
				{ kind: 'removed', service, cause: { kind: 'connection closed' }, instance: { ip: '10.0.0.1', port, application: 'shop' } })
			const published = (framework, api) => ({ kind: 'config changed', config: { framework }, cause: { kind: 'request', api } })
			const entries = [%s].map((e, seq) => ({ seq, time: 0, ...e }))
			const { toneOf } = %s
			return %s.groupEntries(entries, false).map((g) => g.entries.length + ' ' + toneOf(g.entries[0])).join()
		})()`, tt.entries, module("event.js"), module("history/groups.js")))
		if got != tt.want {
			t.Errorf("%s: got the rows %q, want %q", tt.name, got, tt.want)
		}
	}
}
