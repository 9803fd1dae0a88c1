//go:build integration

package console_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/rollcall-registry/rollcall/servertest"
)

// mall is the ID of a namespace with 20 applications and 300 services.
const mall = "9c2f4d7e-61b3-4a58-b0e9-3d5a8c17f246"

// mallCalls has the applications of the mall with those that they call. Names that end in -center use Dubbo.
var mallCalls = [][]string{
	{"mall-gateway", "mall-web", "search-service", "open-api"},
	{"mall-web", "order-center", "cart-center", "member-center"},
	{"open-api", "order-center", "logistics-center"},
	{"search-service", "product-center"},
	{"admin-console", "report-center", "product-center", "refund-center"},
	{"order-center", "inventory-center", "payment-center", "promotion-center", "logistics-center"},
	{"cart-center", "product-center", "promotion-center"},
	{"refund-center", "payment-center", "inventory-center"},
	{"report-center", "settlement-center"},
	{"payment-center", "risk-center", "account-center"},
	{"settlement-center", "account-center"},
	{"promotion-center", "coupon-center"},
	{"logistics-center", "message-center"},
	{"member-center", "message-center"},
	{"product-center"},
	{"inventory-center"},
	{"coupon-center"},
	{"risk-center"},
	{"account-center"},
	{"message-center"},
}

// mallInterfaces returns the 19 interfaces of a Dubbo application, and none for others.
func mallInterfaces(name string) (services []string) {
	domain, isDubbo := strings.CutSuffix(name, "-center")
	if !isDubbo {
		return nil
	}
	for topic := range strings.FieldsSeq("Query Command History Template Notification Reconciliation Export Import Audit Rule Statistics Batch Callback Approval Archive Tag Snapshot Config Admin") {
		services = append(services, fmt.Sprintf("providers:com.example.mall.%s.api.facade.%s%s%sFacadeService:1.0.0:mall", domain, strings.ToUpper(domain[:1]), domain[1:], topic))
	}
	return services
}

// addMall starts the applications of the mall, or only some. Two of them share each machine.
func (f *fleet) addMall(only ...string) {
	f.stops = map[string][]func(){}
	f.operate("POST", "/namespaces", "id="+mall, "name=mall")
	f.operate("POST", "/permissions", "role=developers", "action=rw", "resource="+mall+":*:*")
	f.publish(mall, "common.yaml", "timeout: 3s\n")
	for n, names := range mallCalls {
		if len(only) > 0 && !slices.Contains(only, names[0]) {
			continue
		}
		a := application{namespace: mall, name: names[0], version: "3.4.1", interfaces: mallInterfaces(names[0]), fragile: true}
		a.configs = []string{a.name + ".yaml", "common.yaml"}
		f.publish(mall, a.configs[0], "pool: 20\n")
		for _, callee := range names[1:] {
			if interfaces := mallInterfaces(callee); interfaces != nil {
				a.calls = append(a.calls, interfaces[:2]...)
			} else {
				a.calls = append(a.calls, callee)
			}
		}
		for i := range 2 + n%2 {
			a.ip = fmt.Sprintf("10.40.%d.%d", 1+n/2, 11+i)
			f.stops[a.name] = append(f.stops[a.name], f.connect(a))
		}
	}
}

// breakMall publishes a version that crashes payment-center.
func (f *fleet) breakMall(p *tab) {
	p.open("#/applications?namespace=" + mall)
	p.see(".filters output", "20 applications")
	f.publish(mall, "payment-center.yaml", "pool: broken\n", "message=Tune the pool")
	p.see("#applications tbody tr:first-child", "payment-center")
	p.until(`document.querySelector('#applications .badge.bad')`)
}

// testApplications follows an outage that a configuration has caused, from the overview to its rollback.
func testApplications(t *testing.T, chromium context.Context) {
	f := &fleet{t: t, host: servertest.OwnHost(), tokens: map[string]string{}}
	f.startMembers()
	t.Cleanup(f.running.Wait)
	f.addAccounts()
	f.addMall()
	p := newTab(t, chromium, f.url()+"/#/applications", "status of 400", "status of 403", "status of 503")
	p.login("nacos")
	p.see(".filters output", "20 applications · 50 of 50 processes")
	if evaluate[bool](p, `performance.getEntriesByType('resource').some((e) => e.name.includes('dagre'))`) {
		t.Error("the layout library was loaded before a map was opened")
	}
	useMap(p)
	drainMachine(p)
	drainNetwork(p)
	before := placesOnMap(p, mall, ".box.ok")
	f.breakMall(p)
	if after := placesOnMap(p, mall, ".box.bad"); after != before {
		t.Errorf("the outage has moved boxes:\n%s\n%s", before, after)
	}
	followOutage(p)
	checkApplicationPages(p)

	p.open("#/overview")
	p.until(`document.querySelector('.problems a[href^="#/history?namespace=%s&since="]')`, mall)
	p.click(".problems button", "Roll back payment-center.yaml to v1")
	p.confirm("Roll back")
	p.see("#messages", "v3")
}

func useMap(p *tab) {
	p.open("#/map?namespace=" + mall)
	p.until(`document.querySelectorAll('.box.ok').length === 20 && document.querySelectorAll('.map g > path').length === 27`)
	p.until("%s", noLineBehindBoxes)
	if overlap := evaluate[bool](p, `[...document.querySelectorAll('.box rect')].map((e) => e.getBoundingClientRect())
		.some((a, i, all) => all.slice(0, i).some((b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom))`); overlap {
		p.t.Error("boxes of the map overlap")
	}
	p.script(`document.querySelector('.box[href*=coupon-center]').focus()`)
	p.do(chromedp.KeyEvent("\r"))
	p.see("#impact", "6 applications")
	p.see("#callers", "promotion-center")
	p.until(`document.activeElement.id === 'impact'`)
	p.see("#callers", "5 more applications")
	p.until(`document.querySelectorAll('.box').length === 2`)
	p.click(".tabs a", "Table")
	p.see("#map-table tr", "Affected indirectly")
	p.fill("main input[type=search]", "RiskAudit")
	p.click("#map-found a", "risk-center")
	p.see("#impact h2", "risk-center")
	p.click("#impact a", "Open")
	p.see("#callers", "payment-center")
	p.see("#processes tr", "risk-center.yaml v1")
	p.see("#app-changes li", "19 services")
	p.click("#app-services summary", "19 services")
	p.see("#app-services a", "RiskAuditFacadeService")
	p.see(".over-time", "now 3")
	p.click(".over-time button", "Day")
	p.until(`document.querySelector('.over-time canvas') && performance.getEntriesByType('resource').some((e) => e.name.includes('since=24h'))`)
}

// drainMachine begins on the page of risk-center, which shares machines with coupon-center.
func drainMachine(p *tab) {
	p.click("#processes tr:first-child button", "Drain")
	p.see("dialog .plan", "19 services")
	p.click("dialog button", "Machine 10.40.9.11")
	p.see("dialog .plan", "coupon-center")
	p.see("dialog pre", "rollcall drain 10.40.9.11 --for 15m")
	p.until(`!document.querySelector('dialog footer .primary').disabled`)
	p.confirm("Drain")
	p.see("#messages", "Calls can still arrive for")
	p.see("#processes tr", "Drained")
	p.open("#/history?namespace=*&kind=override+set")
	p.see(".history tbody tr", "38 instances")
	p.until(`document.querySelectorAll('.history .event').length === 1`)

	// The other instance of coupon-center is its last.
	p.open("#/applications?namespace=" + mall)
	p.click(".head button", "machine")
	p.fill("dialog input[name=address]", "10.40.9.12")
	p.see("dialog .objections", "would lose its last available instance")
	p.until(`!document.querySelector('dialog form').checkValidity()`)
	p.click("dialog .objections button", "Accept all 19")
	p.until(`document.querySelector('dialog form').checkValidity()`)
	p.fill("dialog input[name=address]", "10.40.9.11")
	p.click("dialog .segments button", "Undrain")
	p.until(`!document.querySelector('dialog footer .primary').disabled`)
	p.confirm("Undrain")
	p.until(`!document.querySelector('#maintenance')`)

	for action, opposite := range map[string]string{"Drain": "Undrain", "Disable": "Enable"} {
		p.click(".head button", "machine")
		p.fill("dialog input[name=address]", "10.40.9.11")
		p.click("dialog .segments button", action)
		p.until(`!document.querySelector('dialog footer .primary').disabled`)
		p.confirm(action)
		p.see("#maintenance tbody tr", "and 37 more")
		p.click("#maintenance button", opposite)
		p.confirm(opposite)
		p.until(`!document.querySelector('#maintenance')`)
	}

	p.click(".head button", "machine")
	p.fill("dialog input[name=address]", "10.40.9.11")
	p.click("dialog .segments button", "Until I end it")
	p.fill("dialog input[name=reason]", "new <disk>")
	p.see("dialog pre", "rollcall drain 10.40.9.11 --keep --reason 'new <disk>'")
	p.until(`!document.querySelector('dialog footer .primary').disabled`)
	p.confirm("Drain")
	p.see("#maintenance tbody tr", "new <disk>")
	p.click("#maintenance button", "Undrain")
	p.confirm("Undrain")
	p.until(`!document.querySelector('#maintenance')`)
	p.see(".filters output", "50 of 50")
}

func drainNetwork(p *tab) {
	p.click(".head button", "machine")
	p.fill("dialog input[name=address]", "10.40.9.11/31")
	p.see("dialog .plan", "write 10.40.9.10/31")
	p.fill("dialog input[name=address]", "10.40.0.0/16")
	p.see("dialog .preview li", "traffic, 0 will stay")
	p.until(`document.querySelector('dialog .objections') && !document.querySelector('dialog form').checkValidity()`)
	p.fill("dialog input[name=address]", "10.8.0.0/24")
	p.fill("dialog input[name=reason]", "VPN")
	p.see("dialog .plan", "No process would leave")
	p.see("dialog pre", "rollcall drain 10.8.0.0/24 --keep --reason VPN")
	p.confirm("Drain")
	p.see("#maintenance tbody tr", "10.8.0.0/24")
	p.click("#maintenance button", "Undrain")
	p.confirm("Undrain")
	p.until(`!document.querySelector('#maintenance')`)
}

func followOutage(p *tab) {
	p.open("#/configs")
	p.see("header .open-problems", "1 problem")
	p.until(`document.querySelector('header .cluster .mark.ok')`) // the problem is not one of the members
	p.click("header .open-problems", "")
	p.see(".problems li", "payment-center.yaml")
	p.see(".map-card", "2 applications are affected directly, and 4 indirectly")
	p.see(".tiles", "missing")
	p.until(`document.querySelector('.problems a[href^="docs/problems.md#"]') && !document.querySelector('.problems strong').innerText.includes(%q)`, mall)
	p.until(`document.querySelector('.box.bad')?.textContent.includes('0/3')`)
	p.see(".changes li", "19 services")
	p.see(".problems .main-action", "Roll back")
	p.click(".problems .other-actions a", "Details")
	p.see("h1", "payment-center")
	p.until(`[...document.querySelectorAll('#processes tbody tr')].filter((e) => e.innerText.includes('Missing')).length === 3`)
	p.see("#processes", "the process crashed")
	p.see("#app-configs", "payment-center.yaml")
	p.click("#must-run", "Mark as must run")
	p.click("#must-run", "Remove “must run”")
	p.see("#must-run", "Mark as must run")
	p.see("#app-changes", "v2")
	p.click(".over-time summary", "now 0")
	p.see(".over-time li", "Problem")
	p.see(".over-time li", "payment-center.yaml v2")
	p.open("#/services?namespace=" + mall)
	p.see("#services tbody tr:first-child", "0/3")
}

// checkApplicationPages checks the pages with axe, in both themes and at two widths.
func checkApplicationPages(p *tab) {
	axe, err := os.ReadFile("testdata/axe/axe.min.js")
	if err != nil {
		p.t.Fatal(err)
	}
	p.do(chromedp.Evaluate[chromedp.Void](string(axe)))
	for _, view := range []struct{ path, ready string }{
		{"#/applications?namespace=" + mall, "#applications"},
		{"#/application/" + mall + "/DEFAULT_GROUP/payment-center", "#processes"},
		{"#/map?application=payment-center&group=DEFAULT_GROUP&namespace=" + mall, ".box[aria-current]"},
		{"#/map?view=table&namespace=" + mall, "#map-table"},
	} {
		p.open(view.path)
		p.until(`document.querySelector(%q)`, view.ready)
		for width, theme := range map[int64]string{400: "dark", 1280: "light"} {
			p.size(width, 900, theme)
			p.until(`document.documentElement.scrollWidth <= innerWidth`)
			if found := evaluate[string](p, `axe.run().then((r) => r.violations.map((v) => v.id + ' ' + v.nodes[0].html).join('\n'))`); found != "" {
				p.t.Errorf("%s at %d: %s", view.path, width, found)
			}
		}
	}
	p.size(1280, 900, "light")
}

// testHiddenCallers lists an application for a user who may read neither its caller nor its callee.
func testHiddenCallers(t *testing.T, chromium context.Context) {
	f := &fleet{t: t, host: servertest.OwnHost(), tokens: map[string]string{}}
	f.startMembers()
	t.Cleanup(f.running.Wait)
	f.addAccounts()
	f.addMall("mall-gateway", "search-service", "product-center")
	f.operate("POST", "/users", "name=omar", "password="+password)
	f.operate("POST", "/roles", "user=omar", "role=omar")
	f.operate("POST", "/permissions", "role=omar", "action=r", "resource="+mall+":DEFAULT_GROUP:naming/search-service")
	p := newTab(t, chromium, f.url()+"/#/applications", "status of 403", "status of 503")
	p.login("omar")
	p.until(`[...document.querySelectorAll('#applications td.number')].map((e) => e.textContent).join() === '1,1,1'`)
	p.click("#applications a", "search-service")
	p.see("#callers h2", "Called by 1")
	p.see("#callees h2", "Calls 1")
}

// testProcessAction disables one of three processes, of which two share a machine.
func testProcessAction(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	for _, address := range []string{"10.0.0.1:80", "10.0.0.1:81", "10.0.0.2:80"} {
		register(t, s, "orders", address)
	}
	register(t, s, "billing", "10.0.0.1:90")
	p := newTab(t, chromium, s.URL()+"/#/application/public/DEFAULT_GROUP/orders")
	p.click("#processes tr:first-child button", "Disable")
	p.see("dialog h2", "Disable 10.0.0.1:80?")
	p.see("dialog .plan", "Afterwards, 2 of 3 processes of orders are available.")
	text := evaluate[string](p, `document.querySelector('dialog').innerText`)
	if strings.Contains(text, "Undrain") || strings.Contains(text, "application's page") {
		t.Errorf("the dialog offers other actions, or the page that is open:\n%s", text)
	}
	p.expectAccessible()
	p.click("dialog button", "Machine 10.0.0.1")
	p.see("dialog h2", "Disable 10.0.0.1?")
	p.see("dialog .plan", "Afterwards, 1 of 3 processes of orders is available.")
	p.click("dialog button", "Process 10.0.0.1:80")
	p.see("dialog .plan", "2 of 3")
	p.confirm("Disable")

	// The process is out of traffic already, so a drain takes no further one.
	p.see("#processes", "Disabled")
	p.click("#processes tr:first-child button", "Drain")
	p.see("dialog h2", "Drain 10.0.0.1:80?")
	p.see("dialog .plan", "2 of 3")
	p.click("dialog footer button", "Cancel")
	p.click("#processes button", "Enable")
	p.see("dialog h2", "Enable 10.0.0.1:80?")
	p.confirm("Enable")
	p.see(".head", "3/3")
}
