//go:build integration

package console_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	stored "github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// speaker is a tab that shows its own server in one language.
type speaker struct {
	*tab
	s        *servertest.Server
	language string
}

// TestMessages checks, in both languages, that the console reports what the server has done.
func TestMessages(t *testing.T) {
	chromium := browser(t)
	for name, test := range map[string]func(*testing.T, *speaker){
		"actions on instances":    testActionMessages,
		"no probe":                testNoProbe,
		"metadata":                testMetadataLines,
		"silences":                testSilenceMessages,
		"export":                  testExportMessages,
		"vanished service":        testVanishedService,
		"new service":             testNewService,
		"harmful switches":        testHarmfulSwitches,
		"addresses":               testAddressDialog,
		"subscriber that left":    testFormerSubscriber,
		"search":                  testSearchForMCP,
		"past callers":            testPastCallers,
		"ended gray release":      testEndedGray,
		"stopped rollout":         testStoppedRollout,
		"times":                   testLocalTimes,
		"stored messages":         testStoredMessages,
		"namespace ID":            testNamespaceID,
		"obstacles at an address": testAddressObstacles,
		"details of services":     testServiceDetails,
		"details of versions":     testVersionDetails,
		"lost answers":            testLostAnswers,
		"rows of an undo":         testUndoRows,
		"ended silence":           testEndedSilence,
		"first hour":              testFirstHour,
	} {
		for _, language := range []string{"en", "zh"} {
			t.Run(name+" in "+language, func(t *testing.T) {
				t.Parallel()
				s := servertest.New(t)
				test(t, speak(newTab(t, chromium, s.URL(), "status of 400", "status of 404", "status of 409"), s, language))
			})
		}
	}
	for name, test := range map[string]func(*testing.T, context.Context){
		"phone": testPhone, "new rights": testNewRights, "reader": testReaderMessages, "late answer": testLateAnswer,
		"refusal from before a login": testRefusalBeforeLogin,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, chromium)
		})
	}
}

func speak(p *tab, s *servertest.Server, language string) *speaker {
	p.until(`document.querySelector('h1')`)
	p.script(`document.querySelector('#user-menu button[lang=%s]').click()`, language)
	return &speaker{p, s, language}
}

// of returns the text of the tab's language.
func (p *speaker) of(en, zh string) string {
	if p.language == "zh" {
		return zh
	}
	return en
}

// label returns a text of the console.
func (p *speaker) label(key string) string {
	return evaluate[string](p.tab, fmt.Sprintf(`(async () => %s.t(%q))()`, module("i18n.js"), key))
}

// act begins an action on the selected instances.
func (p *speaker) act(key string) {
	p.t.Helper()
	p.script(`document.getElementById('messages')?.replaceChildren()`)
	p.click("main .actions button", p.label(key))
}

func (p *speaker) submit() {
	p.t.Helper()
	p.click("dialog footer button:enabled:last-child", "")
	p.until(`!document.querySelector('dialog')`)
}

// selectOrders opens the service orders, and selects its instance.
func (p *speaker) selectOrders() {
	p.t.Helper()
	p.open("#/service/public/DEFAULT_GROUP/orders")
	p.see("#instances tbody tr", "10.0.0.1:80")
	p.script(`document.querySelector('#instances tbody input').click()`)
}

func testActionMessages(t *testing.T, p *speaker) {
	const instance = "instance=10.0.0.1:80"
	register(t, p.s, "orders", "10.0.0.1:80", "enabled=false")
	post(t, p.s, "POST", "/rollcall/v1/instances/drain?service=orders", instance)
	p.selectOrders()
	p.act("undrain")
	p.submit()
	p.see("#messages", p.of("1 instance still gets no calls: Disabled.", "仍有 1 个实例不接收调用："+p.label("disabled")))

	post(t, p.s, "POST", "/rollcall/v1/instances/drain?service=orders", instance)
	p.act("enable")
	p.submit()
	p.see("#messages", p.of("still gets no calls: Drained.", "不接收调用："+p.label("drained")))

	// The dialog refuses if the row's weight is outdated.
	p.until(`!document.querySelector('#instances tbody tr').innerText.includes(%q)`, p.label("disabled"))
	p.act("weight")
	p.fill("dialog input[name=weight]", "0.001")
	p.submit()
	p.until(`/[:：] ?0\.01[.。]$/.test(document.querySelector('#messages span')?.innerText)`)

	post(t, p.s, "POST", "/rollcall/v1/address/maintain", "address=10.0.0.1", "confirm=true")
	p.see("#instances tbody tr", p.label("maintenance"))
	p.act("weight")
	p.fill("dialog input[name=weight]", "5")
	p.submit()
	p.see("#messages", p.of("5. 1 instance still gets no calls: ", "5。 仍有 1 个实例不接收调用：")+p.label("maintenance"))

	p.act("deregister")
	p.submit()
	p.until(`!document.querySelector('main .toolbar .actions')`)
}

func testNoProbe(t *testing.T, p *speaker) {
	register(t, p.s, "orders", "10.0.0.1:80", "healthy=false")
	p.selectOrders()
	p.see("#instances tbody tr", p.of("probe fails", "健康检查失败"))
	post(t, p.s, "PATCH", "/rollcall/v1/cluster?service=orders&cluster=DEFAULT", "probe=none")
	p.see("#instances tbody tr", p.of("there is no probe", "没有健康检查"))
	p.act("health.set")
	p.submit()
	p.see("#messages", p.of("marked as healthy", "标记为健康"))
	p.until(`document.querySelector('#instances tbody .mark.ok')`)
}

func testMetadataLines(t *testing.T, p *speaker) {
	register(t, p.s, "orders", "10.0.0.1:80", `metadata={"constructor":"a","padded":" b "}`)
	p.selectOrders()
	p.act("metadata")
	p.until(`document.querySelector('dialog textarea')?.value === 'constructor=a\npadded=" b "'`)
	p.fill("dialog textarea", "env = gray\npadded=\" b \"")
	p.see("dialog pre", "orders 10.0.0.1:80 constructor- env=gray --server")
	p.submit()
	p.see("#instances tbody tr", "env=gray")
	p.until(`!document.querySelector('#instances tbody').innerText.includes('constructor')`)
}

func testSilenceMessages(t *testing.T, p *speaker) {
	startRing(t, p.s, "public", 2)[1].Close()
	p.see("main > .problems > li", "app-01")
	p.click("#silences summary", "")
	p.click("#silences > button", "")
	p.fill("dialog input[name=reason]", "night shift")
	p.fill("dialog select[name=time]", "daily")
	p.fill("dialog input[name=from]", time.Now().Add(6*time.Hour).Format("15:04"))
	p.fill("dialog input[name=to]", time.Now().Add(7*time.Hour).Format("15:04"))
	p.fill("dialog input[name=application]", "app-01")
	p.submit()
	p.see("#messages", p.of("not active at this time of day. When it is, it covers 1 of", "尚未生效。生效时，它将匹配当前问题中的 1 个"))
	p.open("#/history")
	p.see("main table", "night shift")
}

func testExportMessages(t *testing.T, p *speaker) {
	put(t, p.s, "a.txt", "a")
	put(t, p.s, "..", "b")
	p.script(`HTMLAnchorElement.prototype.click = () => {}`) // saves no file
	evaluate[bool](p.tab, fmt.Sprintf(`(async () => (%s.exportNamespace({}), true))()`, module("configs/export.js")))
	p.see("dialog", p.of("Selected: 2 configurations", "已选择"))
	p.see("dialog", p.of("does not include gray releases", "不含灰度发布"))
	p.submit()
	p.see("#messages", p.of("Exported 1 configuration. Left out: 1", "已导出 1 个配置。 另有 1 个未导出"))
}

func testVanishedService(t *testing.T, p *speaker) {
	register(t, p.s, "orders", "10.0.0.1:80", "namespaceId=prod", "groupName=SHOP")
	post(t, p.s, "DELETE", "/rollcall/v1/instances?namespace=prod&group=SHOP&service=orders&instance=10.0.0.1:80")
	post(t, p.s, "DELETE", "/rollcall/v1/service?namespace=prod&group=SHOP&service=orders")
	p.open("#/why?namespace=*")
	p.fill("input[name=service]", "orders")
	p.fill("input[name=address]", "10.0.0.1：80")
	p.click("form.filters button", "")
	p.until(`location.hash.startsWith('#/why/prod/SHOP/orders?ip=10.0.0.1&port=80')`)
	p.see(".timeline", "10.0.0.1:80")
}

func testFormerSubscriber(t *testing.T, p *speaker) {
	c := grpctest.Dial(t, p.s.Addr())
	stream := c.Open(t)
	stream.Say(t, grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"module":"naming"},"abilityTable":{}}`)
	stream.Expect(t, grpcv2.SetupAck)
	c.Call(t, "SubscribeServiceRequest", `{"namespace":"public","serviceName":"orders","groupName":"DEFAULT_GROUP","subscribe":true}`)
	register(t, p.s, "orders", "10.0.0.1:80")
	f := &fleet{t: t, members: []*servertest.Server{p.s}}
	waittest.Until(t, "the server has the acknowledgement", func() bool {
		select {
		case push := <-stream.Frames():
			stream.Say(t, strings.TrimSuffix(push.Type, "Request")+"Response", fmt.Sprintf(`{"resultCode":200,"requestId":%q}`, push.Members(t)["requestId"]))
		default:
		}
		got := f.send("", "GET", "/rollcall/v1/explain", "", "service=orders")
		return strings.Contains(got, `"state":"acknowledged"`)
	})
	c.Close()
	p.open("#/why/public/DEFAULT_GROUP/orders")
	p.see(".told", p.of("Has left", "已取消订阅"))
}

func testNewService(t *testing.T, p *speaker) {
	const service = "/rollcall/v1/service?service=%E4%BC%9A%E5%91%98"
	p.open("#/services?namespace=public")
	p.click("main .head button", p.label("service.create"))
	p.fill("dialog input[name=service]", "会员")
	p.submit()
	p.see("main section", p.of("You can choose a probe", "即可选择健康检查方式"))
	post(t, p.s, "DELETE", service)
	p.see("main .fault", "会员")
	p.until(`!document.querySelector('main form.card')`)
}

func testHarmfulSwitches(_ *testing.T, p *speaker) {
	p.open("#/switches")
	p.until(`document.querySelector('#menu .manual a[href$="cli.md"]')`)
	for _, tt := range []struct{ key, harmful, harmless, want string }{
		{"overriddenServerStatus", "DOWN", "UP", p.of("503 for look-ups, registrations", "查询、注册和心跳都将收到 503")},
		{"clientBeatInterval", "60000", "6000", p.of("unhealthy after 15 s", "15 秒没有心跳")},
	} {
		p.click("#switches button[aria-label$="+tt.key+"]", "")
		p.fill("dialog [name=value]", tt.harmful)
		p.see("dialog .banner.bad", tt.want)
		p.fill("dialog [name=value]", tt.harmless)
		p.until(`!document.querySelector('dialog .banner.bad')`)
		p.submit()
	}
}

// openAddressDialog opens the dialog for machines. request is JavaScript.
func (p *speaker) openAddressDialog(request string) {
	evaluate[bool](p.tab, fmt.Sprintf(`(async () => (%s.changeAddress({ %s, done() {} }), true))()`, module("applications/address.js"), request))
}

func testAddressDialog(t *testing.T, p *speaker) {
	register(t, p.s, "orders", "10.0.0.1:80")
	post(t, p.s, "POST", "/rollcall/v1/address/maintain", "address=10.0.0.1", "confirm=true")
	p.openAddressDialog(`ip: '10.0.0.1', port: 80, home: 'public', action: 'undrain'`)
	p.see("dialog .plan", p.of("To end that maintenance, undrain 10.0.0.1.", "请恢复 10.0.0.1 的流量"))
	p.click("dialog footer button", p.label("cancel"))

	p.openAddressDialog(`action: 'disable'`)
	p.fill("dialog input[name=address]", "10.1.0.0/24")
	p.see("dialog pre", "rollcall drain 10.1.0.0/24")
	p.click("dialog footer button", p.label("cancel"))

	register(t, p.s, "stock", "10.0.0.2:80")
	p.openAddressDialog(`ip: '10.0.0.2', port: 80, home: 'public', action: 'disable'`)
	p.see("dialog .objections", p.of("stock would lose its last available instance", "stock 将失去最后一个可用实例"))
	p.until(`!document.querySelector('dialog form').checkValidity()`)
	p.click("dialog .objections input", "")
	p.see("dialog pre", "--accept 'last-instance public/DEFAULT_GROUP/stock'")
	p.click("dialog footer button", p.label("disable"))
	p.see("#messages", "10.0.0.2:80")
}

// testLateAnswer delays an answer of the overview that lacks a member, until the user has left that page and the member is back.
func testLateAnswer(t *testing.T, chromium context.Context) {
	var last server.Config
	members := servertest.NewCluster(t, 3, func(c *server.Config) { last = *c })
	target, err := url.Parse(members[0].URL())
	if err != nil {
		t.Fatal(err)
	}
	var isSlow, isHeld atomic.Bool
	held, release := context.WithCancel(t.Context())
	defer release()
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(r *http.Response) error {
		if r.StatusCode == http.StatusOK && strings.HasSuffix(r.Request.URL.Path, "/overview") && isSlow.CompareAndSwap(true, false) {
			isHeld.Store(true)
			<-held.Done()
		}
		return nil
	}
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)

	members[2].Stop(t)
	tab := newTab(t, chromium, front.URL+"/#/overview?namespace=*", "status of 503")
	for _, language := range []string{"en", "zh"} {
		p := speak(tab, members[0], language)
		p.see(".banner", p.of("did not answer", "没有响应"))
	}
	tab.open("#/switches")
	tab.until(`document.querySelector('#switches')`)
	isSlow.Store(true)
	tab.open("#/overview?namespace=*")
	waittest.Until(t, "the server has answered", isHeld.Load)
	tab.open("#/members")
	servertest.New(t, func(c *server.Config) { *c = last })
	tab.see(".cluster", "3/3")
	tab.script(`performance.clearResourceTimings()`)
	release()
	tab.until(`performance.getEntriesByType('resource').some((r) => r.name.includes('/v1/overview'))`)
	evaluate[bool](tab, `fetch('rollcall/v1/members').then((r) => r.ok)`) // the page reads the answer meanwhile
	for _, language := range []string{"en", "zh"} {
		p := speak(tab, members[0], language)
		p.see("h1", p.label("members"))
		p.until(`!document.body.innerText.includes(%q)`, p.of("did not answer", "没有响应"))
		p.see(".cluster", "3/3")
	}
}

func testSearchForMCP(t *testing.T, p *speaker) {
	post(t, p.s, "POST", "/nacos/v3/admin/ai/mcp", `serverSpecification={"name":"weather","protocol":"stdio","version":"1"}`)
	p.see("#menu a", p.label("mcp"))
	p.click("button.find", "")
	p.fill("dialog.finder input", "weath")
	p.click("#found a[href*=mcpserver]", "weather")
	p.see("h1", "weather")
}

// testNewRights checks that an open tab follows the permissions of its user.
func testNewRights(t *testing.T, chromium context.Context) {
	s := servertest.New(t, servertest.WithOwnHost(), func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, password })
	tab := newTab(t, chromium, s.URL()+"/#/services?namespace=*", "status of 403")
	tab.until(`document.querySelector('dialog')`)
	grant := func(action string) {
		tab.nacos("POST", "/v1/auth/permissions", "role=dev", "resource=public:*:*", "action="+action)
	}
	tab.nacos("POST", "/v1/auth/users", "username=dev", "password="+password)
	tab.nacos("POST", "/v1/auth/roles", "username=dev", "role=dev")
	grant("w")
	tab.login("dev")
	for _, language := range []string{"en", "zh"} {
		p := speak(tab, s, language)
		p.see("main", p.of("needs the permission to read", "需要读权限"))
	}
	grant("r")
	tab.until(`document.querySelector('main input[type=search]')`)

	for i, language := range []string{"en", "zh"} {
		p := speak(tab, s, language)
		p.openAddressDialog(`home: '*'`)
		p.fill("dialog input[name=address]", fmt.Sprintf("10.%d.0.0/24", i))
		p.fill("dialog select[name=namespace]", "public")
		p.see("dialog pre", "--namespace public")
		p.submit()
	}
}

// testReaderMessages checks what a user gets who may read only one namespace.
func testReaderMessages(t *testing.T, chromium context.Context) {
	s := servertest.New(t, servertest.WithOwnHost(), func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, password })
	tab := newTab(t, chromium, s.URL()+"/#/services?namespace=*", "status of 403")
	tab.until(`document.querySelector('dialog')`)
	tab.nacos("POST", "/v1/auth/users", "username=dev", "password="+password)
	tab.nacos("POST", "/v1/auth/roles", "username=dev", "role=dev")
	tab.nacos("POST", "/v1/auth/permissions", "role=dev", "resource=prod:*:*", "action=r")
	tab.nacos("POST", "/v1/ns/service", "namespaceId=prod", "groupName=SHOP", "serviceName=orders")
	tab.nacos("DELETE", "/v1/ns/service?namespaceId=prod&groupName=SHOP&serviceName=orders")
	tab.login("dev")
	for _, language := range []string{"en", "zh"} {
		p := speak(tab, s, language)
		p.open("#/why?namespace=*")
		p.see("main", p.label("why.what"))
		p.fill("input[name=service]", "orders")
		p.click("form.filters button", "")
		p.until(`location.hash.startsWith('#/why/prod/SHOP/orders')`)
		p.see(".timeline", p.label("kind.service removed"))

		p.click("button.user", "")
		p.click("#user-menu button", p.label("password.change"))
		p.fill("dialog input[name=oldPassword]", "a guess")
		p.fill("dialog input[name=password]", "a long new password")
		p.fill("dialog input[name=again]", "a long new password")
		p.click("dialog footer button:enabled:last-child", "")
		p.see("dialog .fault", p.of("current password is wrong", "当前密码不正确"))
		p.click("dialog footer button", p.label("cancel"))
	}
}

func testPastCallers(t *testing.T, p *speaker) {
	clients := startRing(t, p.s, "prod", 2)
	p.open("#/overview?namespace=prod")
	clients[1].Close()
	callers := p.of("Direct callers: app-00.", "直接调用方：app-00。")
	p.see("main > .problems > li", callers)
	waittest.Until(t, "the record of the callers, which follows the list within a second", func() bool {
		_, records := fetch(t, p.s.URL()+"/rollcall/v1/history/problems?namespace=prod", "application/json")
		return strings.Contains(records, `"names":["app-00"]`)
	})
	// The other client answers no probes, so on a slow machine it has a problem too.
	row := fmt.Sprintf(`[...document.querySelectorAll('main > .problems > li')].find((e) => e.innerText.includes(%q))`, callers)
	around := evaluate[string](p.tab, row+`.querySelector('a[href*=began]').hash`)
	p.script(`[...%s.querySelectorAll('button')].find((e) => e.innerText === %q).click()`, row, p.label("resolve"))
	p.fill("dialog input[name=reason]", "retired")
	p.submit()
	for _, view := range []string{around, "#/history?namespace=prod"} {
		p.open(view)
		p.see("main table", p.label("kind.problem resolved"))
		p.see("main table", "retired")
		p.see("main table", p.of("· resolve ·", "· 标记为符合预期 ·"))
	}
	p.click(".tabs a", p.label("review.tab"))
	p.see(".past-problems .badge", p.label("review.reason.resolved"))
	p.click(".past-problems .subject button", "app-01")
	p.see(".problem-facts", callers)
}

func testEndedGray(t *testing.T, p *speaker) {
	const gray = "/rollcall/v1/config/gray?dataId=a.txt"
	edit := func(old, text string) {
		p.seeCode(".editor", old)
		p.edit(old, text)
		p.click(".editor button:enabled", p.label("publish.review"))
		p.see("dialog h2", "a.txt")
	}
	put(t, p.s, "a.txt", "normal")
	post(t, p.s, "PUT", gray+"&tag=canary", "first=1")
	p.open("#/config/public/DEFAULT_GROUP/a.txt?gray=tag_canary")
	edit("first", "second")
	post(t, p.s, "POST", "/rollcall/v1/config/promote?dataId=a.txt&gray=tag_canary")
	p.click("dialog footer button:enabled:last-child", "")
	p.see("dialog", p.of("Publishing starts a new one", "将开始新的灰度发布"))
	p.submit()
	expectContent(t, p.s, "dataId=a.txt", "first=1")
	expectContent(t, p.s, "dataId=a.txt&gray=tag_canary", "second=1")

	p.see(".editor .segments", "v5")
	post(t, p.s, "POST", "/rollcall/v1/config/promote?dataId=a.txt&gray=tag_canary")
	p.see(".editor .bar small", "v6")
	p.until(`!document.querySelector('.editor .segments')`)
	edit("second", "third")
	p.submit()
	expectContent(t, p.s, "dataId=a.txt", "third=1")
}

func testStoppedRollout(t *testing.T, p *speaker) {
	put(t, p.s, "a.txt", "normal")
	f := &fleet{t: t, members: []*servertest.Server{p.s}}
	t.Cleanup(f.running.Wait)
	for i := range 20 {
		f.connect(application{namespace: "public", name: "orders", ip: fmt.Sprint("10.0.0.", i+1), configs: []string{"a.txt"}})
	}
	f.send("", "POST", "/rollcall/v1/config/rollout", "new", "dataId=a.txt", "steps=10,50", "hold=20m", "message=pool")
	p.open("#/config/public/DEFAULT_GROUP/a.txt?tab=versions")
	p.see("main li", p.of("pool (rollout: 10%, 50%, then all; 20 min each)", "pool（分批发布：10%, 50%，然后全量；每批 20"))
	p.click(".steps button", p.label("steps.stop"))
	p.submit()
	p.until(`[...document.querySelectorAll('.steps p')].some((e) => e.innerText === %q)`, p.of("The new content was taken back.", "新内容已撤回。"))
}

func testLocalTimes(t *testing.T, p *speaker) {
	put(t, p.s, "a.txt", "a", "message=rollback to 2026-06-15T12:00:00.000Z")
	post(t, p.s, "POST", "/rollcall/v1/silences", "namespace=public", "for=1h", "reason=moving")
	post(t, p.s, "POST", "/nacos/v3/admin/ai/mcp", `serverSpecification={"name":"weather","protocol":"stdio","version":"1"}`)
	p.open("#/history")
	p.see("main table", p.of("rollback to Jun 1", "回滚到 2026年6月1"))
	p.see("main table", "moving")
	p.see("main table", p.of("version 1 of the MCP server weather", "MCP 服务 weather 的版本 1"))
	if p.language == "zh" { // English rows are the server's own text
		p.until(`!/\dT\d\d:/.test(document.querySelector('main table').innerText)`)
	}
}

func testNamespaceID(_ *testing.T, p *speaker) {
	p.open("#/namespaces")
	p.click("main button", p.label("namespace.create"))
	p.see("dialog label", p.of("Up to 64 characters", "最多 64 个字符"))
}

func testAddressObstacles(t *testing.T, p *speaker) {
	register(t, p.s, "orders", "10.0.0.1:80")
	post(t, p.s, "POST", "/rollcall/v1/address/disable", "address=10.0.0.1", "confirm=true")
	for _, tt := range []struct{ action, obstacle string }{{"undrain", "disabled"}, {"enable", "drained"}} {
		post(t, p.s, "POST", "/rollcall/v1/instances/drain?service=orders", "instance=10.0.0.1:80")
		p.openAddressDialog(fmt.Sprintf(`ip: '10.0.0.1', action: %q`, tt.action))
		p.submit()
		p.see("#messages", p.of("1 instance still gets no calls: ", "仍有 1 个实例不接收调用：")+p.label(tt.obstacle))
	}
}

// testStoredMessages checks the messages that the server and the commands store in English.
func testStoredMessages(t *testing.T, p *speaker) {
	f := &fleet{t: t, members: []*servertest.Server{p.s}}
	put(t, p.s, "a.properties", "pool=1\nold=1\n")
	put(t, p.s, "b.properties", "url=x\n")
	f.send("", "POST", "/rollcall/v1/config/keys", `{"from": {"dataId": "b.properties"},
		"edits": [{"op": "set", "key": "pool", "value": "2"}, {"op": "delete", "key": "old"}, {"op": "copy", "key": "url"}]}`, "dataId=a.properties")
	edited := p.of("set pool; deleted old; copied url from public/DEFAULT_GROUP/b.properties, version 1 by ",
		"设置 pool；删除 old；复制 url，来源：public/DEFAULT_GROUP/b.properties 的版本 1")
	p.open("#/history")
	p.see("main table", edited)

	messages := [][2]string{
		{"set a, b, c, d, e and 2 more", "设置 a, b, c, d, e 及另外 2 个"},
		{"copied from test/G/a.txt, version 4 by ada as bot", "复制自 test/G/a.txt 的版本 4（ada as bot 发布）"},
		{"copied from test, dev", "复制自 test, dev"},
		{"copied from 7 namespaces", "复制自 7 个命名空间"},
		{"from the primary site", "来自主站点"},
		{"restores version 3, which a copy from the primary site has overtaken", "恢复被主站点的副本覆盖的版本 3"},
		{"set the pool to 5", "set the pool to 5"},
		{"set pool; ask Ada first", "set pool; ask Ada first"},
		{"copied from the old wiki", "copied from the old wiki"},
	}
	for i, m := range messages {
		put(t, p.s, "a.properties", fmt.Sprint("pool=", i+3), "message="+m[0])
	}
	for _, m := range []struct {
		note             phrase.Phrase
		english, chinese string
	}{
		{
			stored.Plan{Steps: []int{10}, Hold: time.Second / 2, Message: "copied a, … from test/a.txt v3"}.Note(),
			"copied a, … from test/a.txt v3 (rollout: 10%, then all; 500ms each)", "复制 a, …，来源：test/a.txt v3（分批发布：10%",
		},
		{stored.StoppedNote(phrase.Plain("a check failed")), "rollout stopped: a check failed", "分批发布已停止："},
		{stored.GrayNameNote("canary"), "gray release canary", "灰度发布 canary"},
	} {
		put(t, p.s, "a.properties", fmt.Sprint("pool=", len(messages)+3), "message="+m.note.Text, "messageCode="+string(m.note.Code))
		messages = append(messages, [2]string{m.english, m.chinese})
	}
	p.open("#/config/public/DEFAULT_GROUP/a.properties?tab=versions")
	p.see("main li", edited)
	for _, m := range messages {
		p.see("main li", p.of(strings.TrimSuffix(m[0], " each)"), m[1]))
	}
}

// testPhone checks that a phone has room for the namespace beside the name of the server, and for the warning about backups.
func testPhone(t *testing.T, chromium context.Context) {
	s := servertest.New(t, func(c *server.Config) { c.DisplayName, c.Backups.To = "Production Hangzhou East", t.TempDir() })
	tab := newTab(t, chromium, s.URL())
	tab.size(390, 800, "light")
	for _, language := range []string{"en", "zh"} {
		p := speak(tab, s, language)
		p.open("#/services?namespace=public")
		p.see(".brand", "Production")
		p.until(`document.querySelector('.switcher bdi').clientWidth >= 80`)
		p.open("#/members")
		p.see(".backups .mark", p.of("share a file system", "同一个文件系统"))
		p.until(`((e) => e.getBoundingClientRect().right <= 390 && e.scrollWidth <= e.clientWidth)(document.querySelector('.backups .mark'))`)
	}
}
