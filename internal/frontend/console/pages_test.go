//go:build integration

package console_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// post sends a form to a server.
func post(t *testing.T, s *servertest.Server, method, path string, pairs ...string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, s.URL()+path, strings.NewReader(form(pairs...).Encode()))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("User-Agent", "Nacos-Java-Client:v1.4.7")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != 200 {
		t.Fatalf("%s %s %v: %s", method, path, pairs, resp.Status)
	}
}

// register registers a persistent instance, which needs no heartbeats. Its health does not change,
// because test servers probe only addresses of this machine.
func register(t *testing.T, s *servertest.Server, service, address string, more ...string) {
	t.Helper()
	ip, port, _ := strings.Cut(address, ":")
	post(t, s, "POST", "/nacos/v1/ns/instance", append([]string{"serviceName=" + service, "ip=" + ip, "port=" + port, "ephemeral=false"}, more...)...)
}

// TestConsole uses the console in a browser. All subtests share it, because it takes longer to start
// than most of them run.
func TestConsole(t *testing.T) {
	chromium := browser(t)
	for name, test := range map[string]func(t *testing.T, chromium context.Context){
		"find a failing instance and take it out": testOperate,
		"live updates":                testLive,
		"undo keeps a drain":          testUndoKeepsDrain,
		"problems by namespace":       testProblemsByNamespace,
		"recovering problems":         testRecovering,
		"crash loop":                  testCrashLoop,
		"hidden callers":              testHiddenCallers,
		"action on a process":         testProcessAction,
		"enter before the results":    testEarlyEnter,
		"slow editor":                 testSlowEditor,
		"contrast of a difference":    testDifferenceContrast,
		"names in the history":        testHistoryNames,
		"late start":                  testLateStart,
		"escaping":                    testEscaping,
		"page Why":                    testWhy,
		"many instances":              testManyInstances,
		"registry in the past":        testPast,
		"callers and callees":         testCalls,
		"login, expired in a form":    testLogin,
		"logout in all tabs":          testLogout,
		"clients without a login":     testAnonymous,
		"closing a namespace":         testClosing,
		"grant access":                testGrantAccess,
		"start clean":                 testStartClean,
		"page Access control":         testAccessPage,
		"ended access":                testEndedAccess,
		"unconfirmed logout":          testUnconfirmedLogout,
		"settings and namespaces":     testSettings,
		"languages":                   testLanguages,
		"errors":                      testErrors,
		"accessible at every width":   testAccessibility,
		"rest of lists":               testRestOfLists,
		"narrow lists":                testNarrowLists,
		"same name, other group":      testNamesakes,
		"edit a configuration":        testEdit,
		"conflict during a read":      testConflictDuringRead,
		"release and copy":            testRelease,
		"lost canaries":               testLostCanaries,
		"roll out in steps":           testSteps,
		"steps beside others":         testStepsBesideOthers,
		"end a rollout":               testEndOfSteps,
		"reach of a publish":          testReach,
		"two people, one config":      testTwoPeopleAtAConfig,
		"two people, a rollout":       testTwoPeopleAtARollout,
		"two people, many configs":    testTwoPeopleAtManyConfigs,
		"two people, a service":       testTwoPeopleAtAService,
		"undo since a time":           testUndo,
		"copy under a new name":       testCopy,
		"export":                      testExport,
		"choose gray clients":         testGrayClients,
		"find and read":               testFindAndRead,
		"create in one group":         testOneGroup,
		"tab in the editor":           testTabInEditor,
		"large content":               testLargeContent,
		"MCP servers":                 testMCP,
		"MCP servers and rights":      testMCPRights,
		"odd MCP servers":             testOddMCP,
		"many MCP servers":            testManyMCP,
		"backups":                     testBackups,
		"rules":                       testRules,
		"find secrets":                testFindSecrets,
		"masks":                       testMasks,
		"masks in the editor":         testEditorMasks,
		"edits of masks":              testMaskEdits,
		"seal and show":               testSeal,
		"replace a sealed value":      testReplaceSealed,
		"objections to sealed values": testSealedObjections,
		"sealed values in a search":   testSealedExcerpts,
		"secrets by name":             testNamedSecrets,
		"compare with any other":      testCompareWith,
		"accept a proposal":           testAcceptProposal,
		"copy keys":                   testCopyKeys,
		"copy keys in steps":          testCopyKeysInSteps,
		"erase a version":             testErase,
		"common prefix":               testCommonPrefix,
		"patches":                     testPatches,
		"sites":                       testSites,
		"silences":                    testSilences,
		"silence and resolve":         testDecisions,
		"applications":                testApplications,
		"incident":                    testIncident,
		"period of the history":       testPeriod,
		"drag over a chart":           testChartDrag,
		"row cut by the page":         testCutRow,
		"rows of the history":         testGroups,
		"badges of namespaces":        testBadges,
		"actions on rows":             testRowActions,
		"damaged history":             testDamagedHistory,
		"dense map":                   testDenseMap,
		"old figures":                 testOldFigures,
		"fleet":                       testFleet,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // each in a tab of its own
			test(t, chromium)
		})
	}
}

// testUndoKeepsDrain lets another operator drain an instance before the undo of its weight.
func testUndoKeepsDrain(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	register(t, s, "orders", "10.0.0.1:80")
	register(t, s, "orders", "10.0.0.2:80", "weight=5")
	p := newTab(t, chromium, s.URL()+"/#/service/public/DEFAULT_GROUP/orders")
	p.clickInRow("10.0.0.2:80", "Weight")
	p.fill("dialog input[name=weight]", "9")
	p.click("dialog footer button", "Set weight")
	p.see("#messages", "10.0.0.2:80: 9")
	post(t, s, "POST", "/rollcall/v1/instances/drain?service=orders", "instance=10.0.0.2:80")
	p.click("#messages button", "Undo")
	p.until(`/Undone.*Drained/.test(document.querySelector('#messages').innerText)`)
	p.see("#instances tbody tr", "Drained")
	post(t, s, "POST", "/rollcall/v1/instances/undrain?service=orders", "instance=10.0.0.2:80")
	p.until(`[...document.querySelectorAll('#instances tbody tr')].some((r) => !r.innerText.includes('Drained') &&
		r.querySelector('.number')?.innerText.trim() === '5')`)
}

func testOperate(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	register(t, s, "billing", "10.0.0.1:80")
	register(t, s, "orders", "10.0.0.1:80")
	register(t, s, "orders", "10.0.0.2:80", "healthy=false")
	p := newTab(t, chromium, s.URL())
	p.click("a.tile", "1 unhealthy")
	p.see("#applications", "1 unhealthy")
	p.until(`!document.querySelector('#applications').innerText.includes('billing')`)
	p.click("#applications a", "orders")
	p.click("#app-services a", "orders")
	p.see("#instances tr", "10.0.0.2:80")
	p.click(".filters label", "With problems only")
	p.until(`document.querySelectorAll('#instances tbody tr').length === 1`)
	p.script(`document.querySelector('#instances tbody input').click()`)
	p.click("main .actions button", "Drain")
	p.see("dialog pre", "rollcall drain orders 10.0.0.2:80 --for 15m --server "+s.URL())
	p.click("dialog footer button", "Drain")
	p.see("#messages", "10.0.0.2:80 drained")
	p.see("#instances tbody tr", "Drained")
	p.click("#messages button", "Undo")
	p.until(`!document.querySelector('#instances tbody tr').innerText.includes('Drained')`)

	// Another operator changes the weight while the dialog is open.
	p.click("main .actions button", "Weight")
	post(t, s, "PATCH", "/rollcall/v1/instances?service=orders", "instance=10.0.0.2:80", "weight=5")
	p.fill("dialog input[name=weight]", "7")
	p.click("dialog footer button", "Set weight")
	p.see("dialog .fault", "set the weight to 5")
	p.click("dialog footer button", "Set weight")
	p.see("#messages", "10.0.0.2:80: 7")
	p.click("#messages p:last-child button", "Undo")
	p.see("#instances tbody tr .number", "5")

	p.click("main .actions button", "Disable")
	p.see("dialog pre", "rollcall disable orders 10.0.0.2:80")
	p.click("dialog footer button", "Disable")
	p.see("#instances tbody tr", "by an operator")
	p.click("main .actions button", "Metadata")
	p.fill("dialog textarea", "zone=a\nnote=<b>= &")
	p.see("dialog pre", "rollcall label orders 10.0.0.2:80 zone=a 'note=<b>= &'")
	p.click("dialog footer button", "Set metadata")
	p.see("#instances tbody tr", "note=<b>= &")
	p.click("main .actions button", "Reset")
	p.click("dialog footer button", "Reset")
	p.until(`!document.querySelector('#instances tbody tr').innerText.includes('zone=a')`)
	p.click("main .actions button", "Deregister")
	p.click("dialog footer button", "Deregister")
	p.see("main .empty", "No instance matches")
}

// testLive registers instances while the page shows the list, also after a restart of the server.
func testLive(t *testing.T, chromium context.Context) {
	data := t.TempDir()
	s := servertest.New(t, servertest.WithDataDir(data), servertest.WithOwnHost())
	address := s.Addr()
	register(t, s, "orders", "10.0.0.1:80")
	// While the server is stopped, the browser logs each attempt to connect.
	p := newTab(t, chromium, s.URL()+"/#/services", "ERR_CONNECTION", "ERR_INCOMPLETE", "ERR_EMPTY")
	p.see("#services", "orders")
	register(t, s, "payments", "10.0.0.1:80")
	p.see("#services", "payments")
	s.Stop(t)
	p.see(".state", "Reconnecting")
	p.see("#services", "payments")
	s = servertest.New(t, servertest.WithDataDir(data), func(c *server.Config) { c.Listen = []string{address} })
	p.see(".state", "Live")
	register(t, s, "users", "10.0.0.1:80")
	p.see("#services", "users")
}

// testLateStart opens the console while the server cannot answer its first request. The console must
// show the error and then try again.
func testLateStart(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	target, err := url.Parse(s.URL())
	if err != nil {
		t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(target)
	var ready atomic.Bool
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/self") && !ready.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	p := newTab(t, chromium, front.URL+"/#/services", "status of 503")
	p.see(".fault", "status 503")
	ready.Store(true)
	p.see("h1", "Services")
}

// testEscaping shows texts from clients that contain HTML, quotes, and characters that change the
// direction of text.
func testEscaping(t *testing.T, chromium context.Context) {
	const nasty = `"><img src=x onerror=alert(1)><script>alert(2)</script>`
	s := servertest.New(t)
	metadata, err := json.Marshal(map[string]string{nasty: nasty, "name": "abc\u202edef", "long": strings.Repeat("x", 4000)})
	if err != nil {
		t.Fatal(err)
	}
	register(t, s, "orders", "10.0.0.1:80", "metadata="+string(metadata))
	p := newTab(t, chromium, s.URL()+"/#/service/public/DEFAULT_GROUP/orders", "status of 404")
	p.see("#instances", "<script>alert(2)</script>")
	p.see("#instances", "abc‹202e›def")
	p.click("#instances a", "10.0.0.1:80")
	p.see(".metadata", "<script>alert(2)</script>")
	p.open("#/service/public/" + url.PathEscape(nasty) + "/" + url.PathEscape(nasty))
	p.see("main .fault", "there is no service "+nasty)
	p.open("#/why?" + url.Values{"ip": {nasty}}.Encode())
	p.see("h1", "Diagnose")
	if found := evaluate[int](p, `document.querySelectorAll('main img, main script').length`); found > 0 {
		t.Errorf("%d elements on the page come from the name of a service", found)
	}
}

func testWhy(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	register(t, s, "orders", "10.0.0.1:80")
	register(t, s, "orders", "10.0.0.2:80")
	post(t, s, "DELETE", "/rollcall/v1/instances?service=orders", "instance=10.0.0.2:80")
	p := newTab(t, chromium, s.URL()+"/#/why")
	p.fill("main input[name=service]", "orders")
	p.fill("main input[name=address]", "10.0.0.2:80")
	p.click("main button", "Diagnose")
	p.see(".answer", "10.0.0.2:80 is not in orders")
	p.see(".answer", "from 127.0.0.1")
	p.see(".timeline .current", "Deregistered")
	p.see(".timeline .current", "from 127.0.0.1")
	p.see(".command pre", "rollcall why orders 10.0.0.2:80")

	post(t, s, "POST", "/nacos/v1/ns/instance", "serviceName=orders", "ip=2001:db8::7", "port=80", "ephemeral=false")
	for _, address := range []struct{ entered, shown string }{
		{"2001:db8::7", "2001:db8::7"}, {"[2001:db8::7]:80", "[2001:db8::7]:80"}, {"[2001:db8::7]", "2001:db8::7"},
	} {
		p.fill("main input[name=address]", address.entered)
		p.click("main button", "Diagnose")
		p.until(`document.querySelector('h1').innerText === %q`, address.shown)
		p.see(".answer", "[2001:db8::7]:80 is in orders")
	}
	p.fill("main input[name=address]", "10.0.0.2:80")
	p.click("main button", "Diagnose")
	p.see(".answer", "10.0.0.2:80 is not in orders")
	p.click("main a", "Full history")
	p.see(".history .event.off", "orders at 10.0.0.2:80 was removed")
	p.fill("main select[name=kind]", "registered")
	p.until(`document.querySelectorAll('.history .event').length === 1`)

	post(t, s, "POST", "/nacos/v1/ns/instance", "serviceName=bridge", "ip=172.17.0.1", "port=80",
		`metadata={"preserved.heart.beat.timeout":"600000","preserved.ip.delete.timeout":"600000"}`)
	p.open("#/instance/public/DEFAULT_GROUP/bridge?ip=172.17.0.1&port=80")
	p.see(".mismatches", "172.17.0.1:80 was registered from a different address: 127.0.0.1.")
	p.see(".mismatches a[href='docs/troubleshooting.md#some-calls-fail']", "if calls fail")
}

func testPast(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	register(t, s, "orders", "10.0.0.1:80")
	register(t, s, "orders", "10.0.0.2:80")
	at := time.Now().UnixMilli()
	for time.Now().UnixMilli() == at { // changes of the same millisecond count as before
		runtime.Gosched()
	}
	post(t, s, "DELETE", "/rollcall/v1/instances?service=orders", "instance=10.0.0.2:80")
	p := newTab(t, chromium, s.URL()+"/#/past", "status of 400")
	p.see("#past tbody tr", "New service") // the page begins with the start of the history
	for _, odd := range []string{"abc", "-5", "99999999999999999"} {
		p.open("#/past?at=" + odd)
		p.see("main .fault", "at: ")
	}
	p.open(fmt.Sprint("#/past?at=", at))
	p.see("#past tbody tr", "1 removed")
	p.see(".command pre", "--different")
	p.click("#past a", "orders")
	p.see("main", "2 instances then, 1 now")
	p.see("#past tbody tr", "from 127.0.0.1")
	p.click(".filters label", "Include unchanged entries")
	p.see("#past tbody tr", "Unchanged")
	p.click("#past a", "10.0.0.2:80")
	p.see(".answer", "is not in")
}

// keepSilentClients lets clients stay connected that answer no request of the server.
func keepSilentClients(c *server.Config) { c.GRPC.ProbeAfter = time.Hour }

// subscribeAs connects a client of an application and subscribes to a service.
func subscribeAs(t *testing.T, s *servertest.Server, app, service string) *grpctest.Client {
	t.Helper()
	c := grpctest.Dial(t, s.Addr())
	stream := c.Open(t)
	stream.Say(t, grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"module":"naming","AppName":"`+app+`"},"abilityTable":{}}`)
	stream.Expect(t, grpcv2.SetupAck)
	c.Call(t, "SubscribeServiceRequest", `{"namespace":"public","serviceName":"`+service+`","groupName":"DEFAULT_GROUP","subscribe":true}`)
	return c
}

// testCalls shows a service with two applications that subscribe to it.
func testCalls(t *testing.T, chromium context.Context) {
	s := servertest.New(t, keepSilentClients)
	register(t, s, "stock", "10.0.0.1:80")
	for _, app := range []string{"shop", "returns"} {
		c := subscribeAs(t, s, app, "stock")
		if app == "returns" {
			c.Call(t, "InstanceRequest", `{"namespace":"public","serviceName":"returns","groupName":"DEFAULT_GROUP","type":"registerInstance","instance":{"ip":"127.0.0.1","port":81,"ephemeral":true}}`)
		}
	}
	p := newTab(t, chromium, s.URL()+"/#/calls")
	p.fill(".chooser input", "sto")
	p.until(`document.querySelectorAll('.chooser li').length === 1`)
	p.click(".chooser a", "called by 2")
	p.see(".callers li", "shop")
	p.until(`document.querySelectorAll('.edges path').length === 2`)
	p.click(".callers a", "returns")
	p.see(".centre", "returns")
	p.click(".callees a", "stock")
	p.click(".centre a", "stock")
	p.see("#instances", "10.0.0.1:80")
}

func testManyInstances(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	const lasting = "metadata=preserved.heart.beat.timeout=600000,preserved.ip.delete.timeout=600000"
	for n := range 1000 {
		post(t, s, "POST", "/nacos/v1/ns/instance", "serviceName=big", fmt.Sprintf("ip=10.1.%d.%d", n/100, 100+n%100), "port=80", lasting)
	}
	p := newTab(t, chromium, s.URL()+"/#/service/public/DEFAULT_GROUP/big")
	p.see(".filters output", "1,000 instances")
	p.see(".rollout", "Instances by") // it is read separately, and moves the table when it appears
	p.script(`scrollTo(0, document.body.scrollHeight)`)
	p.see("#instances a", "10.1.9.199:80")
	if rows := evaluate[int](p, `document.querySelectorAll('#instances tr').length`); rows > 100 {
		t.Errorf("%d rows are drawn, want only the visible ones", rows)
	}
	// A new instance above the visible rows does not move them.
	const place = `(() => { const a = [...document.querySelectorAll('#instances a')].find((a) => a.innerText === '10.1.9.170:80'); return a ? Math.round(a.getBoundingClientRect().top) : 0 })()`
	p.script(`scrollTo(0, document.body.scrollHeight - 1800)`)
	p.until(`%s !== 0`, place)
	before := evaluate[int](p, place)
	post(t, s, "POST", "/nacos/v1/ns/instance", "serviceName=big", "ip=10.0.0.1", "port=80", lasting)
	p.see(".filters output", "1,001 instances")
	p.until(`%s === %d`, place, before)
	// Disable more instances than one request can change.
	p.script(`document.querySelector('#instances thead input').click()`)
	p.click("main .actions button", "Disable")
	p.click("dialog footer button", "Disable")
	p.see(".head", "1,001 disabled")
	p.click("main .actions button", "Select none")
	p.fill("main input[type=search]", "10.1.7.107:")
	p.see(".filters output", "1 instance")
	p.see("#instances a", "10.1.7.107:80")
}

// testRestOfLists opens what shortened lists leave out.
func testRestOfLists(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	for n := range 9 {
		register(t, s, "orders", fmt.Sprint("10.0.0.", n+1, ":80"), fmt.Sprint("metadata=version=v", n+1))
	}
	for n := range 203 {
		put(t, s, fmt.Sprintf("app-%03d.yaml", n), "a: 1")
	}
	p := newTab(t, chromium, s.URL()+"/#/service/public/DEFAULT_GROUP/orders")
	p.click(".rollout summary", "more")
	p.until(`document.querySelector('.rollout').innerText.match(/v\d/g).length === 9`)
	p.click("#instances thead input", "")
	p.click("main .actions button", "Disable")
	p.click("dialog summary", "and 4 more")
	p.see("dialog .folded[open]", "10.0.0.9:80")
	p.click("dialog footer button", "Cancel")

	p.open("#/configs?namespace=public")
	p.importExport()
	p.click("dialog .preview button", "and 3 more")
	p.until(`document.querySelectorAll('dialog .preview li').length === 203`)
}

// testNarrowLists shows long lists in a narrow window, which hides some columns. The names must fit.
func testNarrowLists(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	for n := range 60 {
		register(t, s, fmt.Sprint("orders-", n), "10.0.0.1:80")
		register(t, s, "big", fmt.Sprint("10.0.1.", n, ":80"))
	}
	p := newTab(t, chromium, s.URL())
	p.size(400, 800, "light")
	for view, list := range map[string]string{"#/services": "#services", "#/service/public/DEFAULT_GROUP/big": "#instances"} {
		p.open(view)
		p.see(list+" td.main a", "")
		if cut := evaluate[int](p, fmt.Sprintf(`[...document.querySelectorAll('%s td.main')].filter((e) => e.scrollWidth > e.clientWidth).length`, list)); cut > 0 {
			t.Errorf("%s: %d names do not fit", view, cut)
		}
	}
}

// testNamesakes checks that the overview shows the group and the namespace of a service whose name
// exists twice.
func testNamesakes(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	register(t, s, "orders", "10.0.0.1:80")
	register(t, s, "orders", "10.0.0.2:80", "healthy=false", "namespaceId=dev", "groupName=returns")
	post(t, s, "DELETE", "/rollcall/v1/instances?service=orders&namespace=dev&group=returns", "instance=10.0.0.2:80")
	register(t, s, "orders", "10.0.0.3:80", "healthy=false", "namespaceId=dev", "groupName=returns")
	p := newTab(t, chromium, s.URL())
	for _, heading := range []string{"Needs attention", "Latest changes"} {
		p.until(`[...document.querySelectorAll('main section')].some((e) => e.innerText.startsWith(%q) && /dev \/ returns/.test(e.innerText))`, heading)
	}
	p.open("#/members")
	p.see("main td", "Standalone")

	// A name that looks like a flag must not become one in a command.
	p.open("#/why/dev/DEFAULT_GROUP/-s127.0.0.9:8000")
	p.see(".command pre", "rollcall why --namespace dev --server "+s.URL()+" -- -s127.0.0.9:8000")
}

const password = "a-long-enough-one"

func testLogin(t *testing.T, chromium context.Context) {
	s := servertest.New(t, func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, password })
	// The browser logs each refused request.
	p := newTab(t, chromium, s.URL()+"/#/services", "status of 403", "status of 401")
	login := func(password string) {
		t.Helper()
		p.see("dialog.login h2", "Log in")
		p.fill("dialog.login input[name=username]", "nacos")
		p.fill("dialog.login input[name=password]", password)
		p.click("dialog.login button", "Log in")
	}
	login("a-wrong-password")

	p.see("dialog.login .fault", "Unknown user or wrong password")
	login(password)
	p.see(".welcome", "server-addr="+s.Addr())
	p.see(".user", "nacos")
	if refused := evaluate[string](p, `fetch('rollcall/v1/history?kind=access-refused').then((r) => r.text())`); strings.Contains(refused, "/self") || !strings.Contains(refused, "wrong password") {
		t.Errorf("the history has other refusals than the wrong password: %s", refused)
	}

	p.open("#/history?kind=audit")
	p.see("table.history td", "Logged in")
	p.open("#/history?kind=audit&service=orders")
	p.see("p.fault", "cannot select requests by application, service")
	p.open("#/history?ip=127.0.0.1")
	p.see("table.history td", "Logged in")
	p.open("#/services")
	p.see(".welcome", "server-addr="+s.Addr())

	// The session ends. The page notices it when it opens its event stream again.
	evaluate[int](p, `fetch('rollcall/v1/logout', { method: 'POST' }).then((r) => r.status)`)
	p.script(`document.dispatchEvent(new Event('visibilitychange'))`)
	login(password)
	p.see(".state", "Live")

	if cookie := evaluate[string](p, `document.cookie`); cookie != "" {
		t.Errorf("scripts can read the session: %s", cookie)
	}

	p.click("main button", "Create service")
	p.fill("dialog input[name=service]", "orders")
	// The session ends while the form is open.
	evaluate[int](p, `fetch('rollcall/v1/logout', { method: 'POST' }).then((r) => r.status)`)
	p.click("dialog footer button", "Create")
	login(password)
	p.see("h1", "orders")
	p.open("#/access")
	p.do(chromedp.Reload())
	p.see("main", "ROLE_ADMIN")
	p.see(".state", "Live")

	// One form creates a user with a permission for one namespace.
	evaluate[int](p, `fetch('rollcall/v1/namespaces?id=dev&name=Development', { method: 'POST' }).then((r) => r.status)`)
	p.see("#namespaces-menu button", "Development")
	p.click("main button", "Grant access")
	p.fill("dialog input[name=user]", "alice")
	p.fill("dialog input[name=password]", "alice-has-a-password")
	p.fill("dialog select[name=namespace]", "dev")
	p.see("dialog pre", "rollcall users add alice")
	p.confirm("Grant access")
	p.see("main .grant", "Development")
	p.see("main code", "dev:*:*")
	deleteOneOfTwoKeys(p)
	p.click("#user-menu button", "Log out")
	p.see("dialog.login.first h2", "Log in")
	p.fill("dialog.login input[name=username]", "alice")
	p.fill("dialog.login input[name=password]", "alice-has-a-password")
	p.click("dialog.login button", "Log in")
	p.see(".user", "alice")
	p.open("#/services")
	p.see(".welcome", "No service")
	p.until(`!document.querySelector('main .fault') && !document.querySelector('a[href="#/access"]')`)
}

func deleteOneOfTwoKeys(p *tab) {
	for range 2 {
		key := evaluate[string](p, `fetch('rollcall/v1/access-keys?user=alice', { method: 'POST' }).then((r) => r.json()).then((key) => key.id)`)
		p.see("main code", key)
	}
	p.click("main section:last-of-type td button", "Delete")
	p.see("dialog p", "Uses are known since")
	p.click("dialog footer button", "Delete")
	p.see("dialog p", "access keys of alice stay valid")
	p.confirm("Close")
}

func testSettings(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	register(t, s, "orders", "10.0.0.1:80")
	p := newTab(t, chromium, s.URL()+"/#/service/public/DEFAULT_GROUP/orders?tab=settings")
	p.fill("main input[name=protectThreshold]", "0.5")
	p.fill("main textarea", "team=a")
	p.click("main form button", "Save")
	p.see("#messages", "Saved")
	p.click("main table button", "Edit")
	p.fill("dialog select", "none")
	p.click("dialog footer button", "Save")
	p.see("main table", "None")
	p.open("#/namespaces")
	p.click("main button", "Create namespace")
	p.fill("dialog input[name=id]", "dev")
	p.fill("dialog input[name=name]", "Development")
	p.see("dialog pre", "rollcall namespaces add dev")
	p.click("dialog footer button", "Create")
	p.see("main table", "Development")
	p.open("#/switches")
	p.click("main tr:first-child button", "Turn off")
	p.see("dialog pre", "rollcall switches pushEnabled false")
	p.click("dialog footer button", "Turn off")
	p.see("main tr:first-child", "Off")
	for _, status := range [][2]string{{"READ_ONLY", "READ_ONLY"}, {"null", "–"}} {
		p.click("main tr:last-child button", "Edit")
		p.fill("dialog select", status[0])
		p.confirm("Save")
		p.see("main tr:last-child", status[1])
	}
	p.open("#/nothing")
	p.see("h1", "Overview")
}

func testLanguages(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	p := newTab(t, chromium, s.URL()+"/nacos/#/serviceManagement", "status of 404") // a bookmark of the console of Nacos
	p.see("h1", "Services")
	p.click("#user-menu button", "中文")
	p.see("h1", "服务")
	if language := evaluate[string](p, `document.documentElement.lang`); language != "zh" {
		t.Errorf("the page says that its language is %s", language)
	}
	p.open("#/service/public/DEFAULT_GROUP/none")
	p.see("main .fault", "没有服务 DEFAULT_GROUP@@none")
	p.script(`localStorage.clear()`)
}

// testAccessibility checks every page with axe-core.
func testAccessibility(t *testing.T, chromium context.Context) {
	axe, err := os.ReadFile("testdata/axe/axe.min.js")
	if err != nil {
		t.Fatal(err)
	}
	s := servertest.New(t, keepSilentClients)
	register(t, s, "orders", "10.0.0.1:80", "healthy=false", "metadata=zone=a")
	register(t, s, "orders", "10.0.0.2:80", "enabled=false")
	subscribeAs(t, s, "shop", "orders")
	put(t, s, "orders.yaml", ordersYAML)
	p := newTab(t, chromium, s.URL())
	p.do(chromedp.Evaluate[chromedp.Void](string(axe)))
	look := func(what string) {
		t.Helper()
		found := evaluate[string](p, `axe.run().then((r) => r.violations.map((v) => v.id + ': ' + v.help + ': ' + v.nodes.map((n) => n.html.slice(0, 200)).slice(0, 3).join(' and ')).join('\n'))`)
		if found != "" {
			t.Errorf("%s:\n%s", what, found)
		}
	}
	views := []struct{ path, shown string }{
		{"overview", ".plot canvas"},
		{"services", "#services td a"},
		{"service/public/DEFAULT_GROUP/orders", "#instances td a"},
		{"service/public/DEFAULT_GROUP/orders?tab=settings", "main textarea"},
		{"why/public/DEFAULT_GROUP/orders?ip=10.0.0.1&port=80", ".timeline li"},
		{"configs", "#configs td a"},
		{"config/public/DEFAULT_GROUP/orders.yaml", ".delivery p"},
		{"config/public/DEFAULT_GROUP/orders.yaml?tab=sample", ".sample pre"},
		{"history", ".history td"},
		{"clients", "main h1"},
		{"past", "#past td a"},
		{"calls", ".chooser"},
		{"namespaces", "main td"},
		{"switches", "main td"},
	}
	// Each check takes seconds, so only the first three pages are checked in a narrow window.
	for _, tt := range []struct {
		width   int64
		theme   string
		checked int // the number of pages
	}{{1280, "light", len(views)}, {400, "dark", 3}} {
		p.size(tt.width, 900, tt.theme)
		for n, view := range views {
			p.open("#/" + view.path)
			p.until(`document.querySelector(%q) !== null`, view.shown)
			if n < tt.checked {
				look(fmt.Sprint(view.path, " at ", tt.width))
			}
			if wide := evaluate[int](p, `document.documentElement.scrollWidth`); wide > int(tt.width) {
				t.Errorf("%s at %d: it is %d wide", view.path, tt.width, wide)
			}
		}
	}
	p.open("#/service/public/DEFAULT_GROUP/orders")
	p.until(`document.querySelector('#instances tbody input') !== null`)
	p.script(`document.querySelector('#instances tbody input').click()`)
	p.click("main .actions button", "Weight")
	p.see("dialog h2", "Weight of")
	look("a dialog")
}
