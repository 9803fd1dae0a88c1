//go:build integration

package console_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// expectUncut checks that the first element of a selector shows all of its text within its container.
func (p *tab) expectUncut(selector, container string) {
	p.t.Helper()
	p.until(`((e) => e.scrollWidth <= e.clientWidth &&
		e.getBoundingClientRect().right <= e.closest(%q).getBoundingClientRect().right)(document.querySelector(%q))`,
		container, selector)
}

func (p *speaker) cancel() {
	p.t.Helper()
	p.click("dialog footer button", "")
	p.until(`!document.querySelector('dialog')`)
}

func testFirstHour(t *testing.T, p *speaker) {
	post(t, p.s, "POST", "/nacos/v1/ns/instance", "serviceName=hello", "ip=127.0.0.1", "port=8080",
		`metadata={"preserved.heart.beat.interval":"100","preserved.heart.beat.timeout":"500","preserved.ip.delete.timeout":"1000"}`)
	p.open("#/service/public/DEFAULT_GROUP/hello")
	p.see(".removed", "127.0.0.1:8080")
	p.open("#/overview?namespace=*")
	p.see(".welcome", "curl")
	p.until(`!document.querySelector('main .bad')`)
	post(t, p.s, "DELETE", "/rollcall/v1/service?service=hello")

	post(t, p.s, "POST", "/rollcall/v1/namespaces", "id=stage")
	post(t, p.s, "POST", "/rollcall/v1/silences", "namespace=st*", "for=1h", "reason=for the stage")
	post(t, p.s, "POST", "/rollcall/v1/silences", "namespace=public", "for=1h", "reason=for the public")
	p.until(`document.querySelector('#namespaces-menu').textContent.includes('stage')`)
	p.open("#/overview?namespace=stage")
	p.until(`((text) => text.includes('for the stage') && !text.includes('for the public'))(document.querySelector('#silences').textContent)`)
	post(t, p.s, "DELETE", "/rollcall/v1/namespaces/stage")
	p.see(".switcher", p.label("namespace.all"))

	p.open("#/services?namespace=public")
	p.click("main .head button", p.label("service.create"))
	p.fill("dialog input[name=service]", "支付 服务")
	p.click("dialog footer button:last-child", "")
	p.see("dialog .fault", p.of("must not have blanks", "不能包含空格"))
}

func testEndedSilence(t *testing.T, p *speaker) {
	const card = "main > .problems > li"
	post(t, p.s, "POST", "/nacos/v1/ns/instance", "serviceName=orders", "ip=10.0.0.1", "port=80",
		`metadata={"preserved.heart.beat.interval":"500","preserved.heart.beat.timeout":"2000","preserved.ip.delete.timeout":"2500"}`)
	waittest.Until(t, "a caller misses the service", func() bool {
		post(t, p.s, "GET", "/nacos/v1/ns/instance/list?app=checkout&serviceName=orders")
		_, problems := fetch(t, p.s.URL()+"/rollcall/v1/problems", "*/*")
		return strings.Contains(problems, "service-down")
	})
	post(t, p.s, "POST", "/rollcall/v1/silences", "application=orders", "for=1h", "reason=moving")
	p.see(card, p.of("Silenced until", "已静默至"))
	register(t, p.s, "orders", "10.0.0.2:80")
	post(t, p.s, "DELETE", "/rollcall/v1/silences/1")
	p.see(card, p.label("problems.silence.ended"))
}

func testServiceDetails(t *testing.T, p *speaker) {
	register(t, p.s, "orders", "10.0.0.1:80", "weight=7")
	register(t, p.s, "orders", "10.0.0.2:80", "healthy=false")
	register(t, p.s, "orders", "10.0.0.9:80", "namespaceId=stage")
	p.open("#/why?namespace=*")
	p.fill("input[name=service]", "orders")
	p.fill("input[name=address]", "10.0.0.9:80")
	p.click("form.filters button", "")
	p.until(`location.hash.startsWith('#/why/stage/')`)

	post(t, p.s, "PATCH", "/rollcall/v1/service?service=orders", "protectThreshold=0.6")
	p.selectOrders()
	p.see("main .banner.warn", "0.6")
	p.script(`document.querySelectorAll('#instances tbody input')[1].click()`)
	p.see("main .toolbar .actions span", "2")
	post(t, p.s, "DELETE", "/rollcall/v1/instances?service=orders&instance=10.0.0.2:80")
	p.see("main .toolbar .actions span", "1")
	p.until(`!document.querySelector('main .banner.warn')`)

	post(t, p.s, "POST", "/rollcall/v1/instances/drain?service=orders", "instance=10.0.0.1:80")
	p.see("#instances tbody tr", p.label("drained"))
	p.act("weight")
	p.until(`document.querySelector('dialog input[name=weight]').value === '7'`)
	p.cancel()
	p.act("reset")
	p.see("dialog .banner", p.of("ends the drain of 1 instance", "结束 1 个实例"))
	p.submit()

	post(t, p.s, "POST", "/rollcall/v1/address/maintain", "address=10.0.0.1", "confirm=true")
	p.see("#instances tbody tr", p.label("maintenance"))
	p.click("#instances .act button", p.label("undrain"))
	p.see("dialog", p.of("There is no drain to end", "没有可以结束"))
	p.cancel()
	p.size(390, 800, "light")
	p.act("disable")
	p.submit()
	p.see("#messages button", p.label("undo"))
	p.see("#instances td.health", p.label("disabled"))
	p.expectUncut("#messages button", "p")
	p.expectUncut("#instances .health .mark:last-of-type", "td")
	p.size(1280, 900, "light")

	post(t, p.s, "PATCH", "/rollcall/v1/cluster?service=orders&cluster=DEFAULT", "probe=http", "path=/healthz")
	p.open("#/service/public/DEFAULT_GROUP/orders?tab=settings")
	p.see("main table", "/healthz")
	p.click("main table button", "")
	p.fill("dialog select[name=probe]", "tcp")
	p.submit()
	p.until(`((text) => text.includes('TCP') && !text.includes('healthz'))(document.querySelector('main table').innerText)`)

	// The service disappears just before the request.
	p.script(`const send = window.fetch
		window.fetch = (url, options) => send(options?.method === 'PATCH' ? String(url).replace('service=orders', 'service=gone') : url, options)`)
	p.fill("input[name=protectThreshold]", "0.5")
	p.click("main form footer .primary", "")
	p.see("main .fault", p.of("there is no service", "中没有服务"))
}

func testVersionDetails(t *testing.T, p *speaker) {
	const page = "#/config/public/DEFAULT_GROUP/a"
	post(t, p.s, "POST", "/rollcall/v1/namespaces", "id=prod")
	put(t, p.s, "a", "a: : 1", "type=yaml", "force=true")
	put(t, p.s, "a", "a: 1", "description=old")
	put(t, p.s, "a", "a: 1", "type=text", "description=new")
	put(t, p.s, "a", "a: 1", "type=yaml", "namespace=prod")
	p.open(page + "?tab=versions")
	p.see(".difference", p.label("type")+": yaml → text")
	p.see(".difference", p.label("description")+": old → new")
	p.see(".difference", p.label("difference.content"))
	p.click(".versions li:last-child .row-action:last-child", "v1")
	p.see("dialog .difference", p.label("type")+": text → yaml")
	p.see("dialog .banner.bad", "v1")
	p.cancel()
	p.click(".versions li:nth-child(2) .row-action:last-child", "v2")
	p.see("dialog .kept", p.of("Description stays “new”; v2 had “old”.", "描述仍为“new”；v2 中是“old”。"))
	p.cancel()

	p.until(`document.querySelector('#namespaces-menu').textContent.includes('prod')`)
	p.size(390, 800, "light")
	p.open("#/compare?from=public&to=prod")
	p.see("#compare", p.label("compare.format"))
	p.until(`getComputedStyle(document.querySelectorAll('#compare td.fit')[1], '::before').content.includes('prod')`)
	p.open(page + "?tab=sample")
	p.until(`((pre) => pre.nextElementSibling.getBoundingClientRect().top >=
		pre.getBoundingClientRect().bottom - parseFloat(getComputedStyle(pre).paddingBottom))(document.querySelector('.sample pre'))`)
	p.size(1280, 900, "light")

	p.open("#/configs?namespace=*")
	p.click("main button", p.label("import"))
	p.until(`document.querySelector('dialog select[name=namespace]').value === ''`)
	p.cancel()
}

// testLostAnswers publishes in each way, while the answers do not arrive.
func testLostAnswers(t *testing.T, p *speaker) {
	p.script(`const send = window.fetch
		window.fetch = async (url, options) => {
			const isChange = ['PUT', 'POST'].includes(options?.method) && !String(url).includes('dryRun')
			if (isChange && window.losesRequests) throw new TypeError('lost')
			const answer = await send(url, options)
			if (isChange) throw new TypeError('lost')
			return answer
		}`)
	review := func(old, text string) {
		p.script(`document.getElementById('messages')?.replaceChildren()`)
		p.edit(old, text)
		p.click(".editor button:enabled", p.label("publish.review"))
	}
	expectFault := func() {
		p.click("dialog footer button:enabled:last-child", "")
		p.see("dialog .fault", p.label("unreachable"))
	}
	// An equal configuration that has existed before is not the user's.
	put(t, p.s, "old.yaml", "a: 1")
	p.open("#/config?dataId=old.yaml")
	review("", "a: 1")
	expectFault()
	p.cancel()

	p.fill("main input[name=dataId]", "a.yaml")
	review("a: 1", "a: 1")
	p.submit()
	p.see("#messages", "v1")
	p.see("h1", "a.yaml")

	review("a: 1", "a: 2")
	p.submit()
	p.see("#messages", "v2")
	expectContent(t, p.s, "dataId=a.yaml", "a: 2")

	review("a: 2", "a: 3")
	p.see("dialog select[name=audience]", p.of("Gray release: IP", "灰度发布：按 IP"))
	p.fill("dialog select[name=audience]", "steps")
	p.until(`document.querySelector('dialog select[name=hold] option:last-child').text === %q`, p.of("1 hr", "1小时"))
	p.script(`window.losesRequests = true`)
	expectFault()
	p.fill("dialog select[name=audience]", "addresses")
	p.until(`!document.querySelector('dialog .fault')`)
	p.fill("dialog [name=rule]", "10.0.0.2, 10.0.0.1")
	expectFault()
	p.script(`window.losesRequests = false`)
	p.submit()
	p.see("#messages", "v3")
	p.until(`location.hash.includes('gray=beta')`)

	f := &fleet{t: t, members: []*servertest.Server{p.s}}
	t.Cleanup(f.running.Wait)
	for _, ip := range []string{"10.0.0.1", "10.0.0.2"} {
		f.connect(application{namespace: "public", name: "orders", ip: ip, configs: []string{"old.yaml"}})
	}
	p.open("#/config/public/DEFAULT_GROUP/old.yaml")
	p.see("h1", "old.yaml")
	p.see(".delivery", "2/2")
	review("a: 1", "a: 4")
	p.fill("dialog select[name=audience]", "steps")
	p.submit()
	p.see("#messages", p.label("steps.busy"))
	p.see(".steps.running", "v2")
}

func testUndoRows(t *testing.T, p *speaker) {
	names := []string{"mine", "theirs", "late"}
	for _, name := range names {
		put(t, p.s, name, "old")
	}
	p.open("#/history")
	p.see(".history", "late") // the later changes have later times
	put(t, p.s, "mine", "new", "message=the mistake")
	p.see(".history", "the mistake")
	put(t, p.s, "theirs", "new")
	p.script(`[...document.querySelectorAll('.history tr')].find((row) => row.innerText.includes('the mistake')).querySelector('.undo').click()`)
	toggle := func(name string) {
		p.see("dialog .choice", name)
		p.script(`document.querySelector('dialog .choice input[aria-label*=%s]').click()`, name)
	}
	toggle("mine")
	toggle("theirs")
	p.see("dialog .preview", p.of("2 left out", "2 项不撤销"))
	p.until(`document.querySelector('dialog footer button:last-child').disabled`)

	// A change that the preview lacks is shown before it can be undone.
	put(t, p.s, "late", "new")
	toggle("mine")
	p.see("dialog .choice:has(.fresh)", "late")
	toggle("late")
	p.see("dialog .preview", p.of("2 left out", "2 项不撤销"))
	p.expectAccessibleBesideCode()
	p.submit()
	for i, want := range []string{"old", "new", "new"} {
		expectContent(t, p.s, "dataId="+names[i], want)
	}
}

// testRefusalBeforeLogin delays two refusals of an ended session until the user has logged in again.
func testRefusalBeforeLogin(t *testing.T, chromium context.Context) {
	s := servertest.New(t, func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, password })
	p := newTab(t, chromium, s.URL(), "status of 403")
	p.see("dialog.login", "initial-admin-password")
	p.login("nacos")
	evaluate[bool](p, fmt.Sprintf(`(async () => {
		const api = %s, session = %s, send = window.fetch
		await send('rollcall/v1/logout', { method: 'POST' })
		const gate = new Promise((open) => { window.openGate = open }), refusals = []
		window.fetch = (url, options) => {
			refusals.push(send(url, options))
			return refusals.at(-1).then((answer) => gate.then(() => answer))
		}
		window.late = Promise.all([api.get('about'), session.sessionRenewer()()])
		window.fetch = send
		await Promise.all(refusals)
		session.login()
		return true
	})()`, module("api.js"), module("session.js")))
	p.see("dialog.login", "Your session has ended")
	p.until(`getComputedStyle(document.querySelector('h1')).visibility === 'hidden'`)
	p.login("nacos")
	p.until(`!document.querySelector('dialog')`)
	if !evaluate[bool](p, `(window.openGate(), window.late.then(([about]) => about.members === 1 && !document.querySelector('dialog')))`) {
		t.Error("the console asks for the password again")
	}
}
