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

// reviewInSteps opens the publish dialog for an edit, and chooses steps that are watched for some seconds.
func (p *tab) reviewInSteps(old, text, steps string, hold int) {
	p.t.Helper()
	p.edit(old, text)
	p.review()
	p.fill("dialog select[name=audience]", "steps")
	p.chooseSteps(steps, hold)
}

func (p *tab) chooseSteps(steps string, hold int) {
	p.t.Helper()
	p.fill("dialog input[name=steps]", steps)
	p.script(`document.querySelector('dialog select[name=hold]').add(new Option('', '%d'))`, hold) // tests do not wait for 10 s
	p.fill("dialog select[name=hold]", fmt.Sprint(hold))
}

// testSteps rolls out a good and a bad change as a user with rights in one namespace, and watches them as a reader.
func testSteps(t *testing.T, chromium context.Context) {
	f := &fleet{t: t, host: servertest.OwnHost(), tokens: map[string]string{}}
	f.startMembers()
	t.Cleanup(f.running.Wait)
	f.addAccounts()
	f.operate("POST", "/permissions", "role=finance", "action=r", "resource="+production+":*:*")
	f.publish(production, "orders.yaml", "pool: 10")
	for i := range 4 {
		f.connect(application{namespace: production, name: "orders", ip: fmt.Sprint("10.0.0.", i+1), configs: []string{"orders.yaml"}, fragile: true})
	}
	page := f.url() + "/" + inProduction("config", "orders.yaml")
	p := newTab(t, chromium, page, "status of 400", "status of 403", "status of 503")
	p.login("alice")
	p.see(".delivery", "4 of 4")
	p.reviewInSteps("10", "20", "50, 25", 3)
	p.see("dialog .step-plan .fault", "ascending percentages")
	p.fill("dialog input[name=steps]", "25%, 30%, 50%")
	p.see("dialog .step-plan", "1, then 2, then all 4 clients; about 6 sec")
	p.expectAccessibleBesideCode()
	p.confirm("Publish")
	p.click("#user-menu button", "Log out") // the rollout outlasts the session
	waittest.Until(t, "the rollout is promoted", func() bool {
		return strings.Contains(f.operate("GET", "/config/rollout", "namespace="+production, "dataId=orders.yaml"), `"state":"promoted"`)
	})

	p = newTab(t, chromium, page, "status of 403", "status of 503")
	p.login("fiona")
	p.see(".steps", "All clients get the new content as v5.")
	p.see(".delivery", "4 of 4")
	f.send("alice", "POST", "/rollcall/v1/config/rollout", "pool: 30", "namespace="+production, "dataId=orders.yaml", "steps=25", "hold=1h")
	p.see(".steps .now", "25 %, 59:")
	p.see(".steps", "New content: 1 fetched, 0 failed. Old: 3, 0 failed.")
	p.until(`!document.querySelector('.steps button, .release')`)
	f.operate("DELETE", "/config/gray", "namespace="+production, "dataId=orders.yaml")
	p.see(".steps", "has stopped the rollout")

	f.send("alice", "POST", "/rollcall/v1/config/rollout", "pool: broken", "namespace="+production, "dataId=orders.yaml", "steps=25", "hold=1h")
	p.see(".steps.aborted", "failed with the new content")
	p.expectAccessibleBesideCode()
	p.click("button", "中文")
	p.see(".steps.aborted", "个出现故障")
	p.click("button", "English")
	f.publish(production, "orders.yaml", "pool: 40")
	p.until(`!document.querySelector('.steps')`)
}

// testEndOfSteps stops and promotes rollouts, and continues one after a restart.
func testEndOfSteps(t *testing.T, chromium context.Context) {
	s := servertest.New(t, servertest.WithOwnHost())
	f := &fleet{t: t, members: []*servertest.Server{s}}
	t.Cleanup(f.running.Wait)
	put(t, s, "orders.yaml", "pool: 10")
	connect := func() {
		for i := range 20 {
			f.connect(application{namespace: "public", name: "orders", ip: fmt.Sprint("10.0.0.", i+1), configs: []string{"orders.yaml"}})
		}
	}
	connect()
	p := newTab(t, chromium, s.URL()+"/#/config/public/DEFAULT_GROUP/orders.yaml", "ERR_", "status of 503")

	p.reviewInSteps("10", "20", "10", 3600)
	p.confirm("Publish")
	p.click(".steps button", "Stop")
	p.confirm("Stop")
	p.see(".steps.aborted", "has stopped the rollout")
	p.see(".steps .reason", "Reason: ")
	expectContent(t, s, "dataId=orders.yaml", "pool: 10")

	p.click(".steps button", "Edit this content")
	p.until(`document.querySelector('.editor .code')?.shadowRoot?.textContent.includes('pool: 20')`)
	p.reviewInSteps("20", "30", "10", 3600)
	p.confirm("Publish")
	p.click(".steps button", "Promote now")
	p.see("dialog h2", "to all clients")
	p.until(`document.querySelector('dialog [name=message]').value === ''`) // the plan is not what has happened
	p.confirm("Promote")
	p.see(".steps.promoted", "promoted it during the step of 10 %")
	p.until(`getComputedStyle(document.querySelector('.steps .reason'), '::first-letter').textTransform === 'none'`) // case tells users apart
	expectContent(t, s, "dataId=orders.yaml", "pool: 30")

	f.send("", "POST", "/rollcall/v1/config/rollout", "pool: 40", "dataId=orders.yaml", "steps=10,35", "hold=1h", "message=larger")
	p.see(".steps.running", "10 %")
	address := s.Addr()
	s.Stop(t)
	p.see(".steps.unknown", "does not answer")
	p.until(`!document.querySelector('.release')`)
	s = servertest.New(t, servertest.WithDataDir(s.DataDir()), func(c *server.Config) { c.Listen = []string{address} })
	f.members[0] = s
	connect()
	p.open("#/configs")
	p.see(".problems", "The rollout of orders.yaml is unfinished at 10%.")
	p.click(".problems .main-action a", "Details")
	p.see(".steps.unfinished", "server that ran the rollout has stopped")
	p.click(".steps button", "Continue")
	p.until(`['steps', 'hold', 'message'].map((name) => document.querySelector('dialog [name=' + name + ']')?.value).join('|') === '10, 35|3600|larger'`)
	p.chooseSteps("10", 1)
	p.see("dialog .step-plan", "2, then all 20 clients")
	p.confirm("Continue")
	p.see(".steps.promoted", "Promoted")
	expectContent(t, s, "dataId=orders.yaml", "pool: 40")
}

// testStepsBesideOthers has a rollout beside a gray release, a small application and a colleague's hotfix.
func testStepsBesideOthers(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	f := &fleet{t: t, members: []*servertest.Server{s}}
	t.Cleanup(f.running.Wait)
	const old = "pool: 10\nname: shop\ntimeout: 30\n"
	put(t, s, "shared.yaml", old)
	for i, name := range []string{"orders", "orders", "stock", "orders", "orders"} {
		f.connect(application{namespace: "public", name: name, ip: fmt.Sprint("10.0.0.", i+1), configs: []string{"shared.yaml"}})
	}
	f.send("", "PUT", "/rollcall/v1/config/gray", "pool: 1", "dataId=shared.yaml", "addresses=10.0.0.4,10.0.0.5")
	p := newTab(t, chromium, s.URL()+"/#/config/public/DEFAULT_GROUP/shared.yaml")
	f.send("", "POST", "/rollcall/v1/config/rollout", strings.Replace(old, "10", "50", 1), "dataId=shared.yaml", "hold=1h", "description=larger")
	p.see(".steps.running", "10 %")
	put(t, s, "shared.yaml", strings.Replace(old, "30", "99", 1))
	p.see(".steps.unfinished", "Stop the rollout")
	p.click(".steps button", "Stop")
	p.confirm("Stop")
	p.click(".steps button", "Edit this content")
	p.seeCode(".editor", "pool: 50")
	p.click(".banner button", "Merge into my text")
	p.seeCode(".editor", "timeout: 99")
	p.until(`document.querySelector('input[name=description]').value === 'larger'`)

	p.review()
	p.fill("dialog select[name=audience]", "steps")
	p.chooseSteps("10", 1)
	p.see("dialog .step-plan", "1, then 2, then 3 clients; about 2 sec. 2 keep the content of a gray release.")
	p.see("dialog .step-plan", "10 %: 1 of 2 applications")
	p.see("dialog .step-plan", "The server adds this step")
	p.expectAccessibleBesideCode()
	p.confirm("Publish")
	p.see(".steps.promoted", "2 keep the content of a gray release.")
	expectContent(t, s, "dataId=shared.yaml", "pool: 50\nname: shop\ntimeout: 99\n")
}

// testReach checks that the console says where a publish goes, and whom it reaches.
func testReach(t *testing.T, chromium context.Context) {
	s := servertest.New(t, func(c *server.Config) { c.DisplayName, c.Sites.Name = "<b>Live</b>", "east" })
	f := &fleet{t: t, members: []*servertest.Server{s}}
	t.Cleanup(f.running.Wait)
	put(t, s, "shared.yaml", "pool: 10")
	for i, name := range []string{"orders", "orders", "stock"} {
		f.connect(application{namespace: "public", name: name, ip: fmt.Sprint("10.0.0.", i+1), configs: []string{"shared.yaml"}})
	}
	p := newTab(t, chromium, s.URL()+"/#/config/public/DEFAULT_GROUP/shared.yaml")
	p.see(".brand", "<b>Live</b>")
	p.until(`document.title === '<b>Live</b> · shared.yaml – Rollcall'`)
	p.edit("10", "20")
	p.review()
	p.see("dialog .recipients", "all 3 clients in 2 applications")
	p.click("dialog button", "Cancel")
	f.send("", "PUT", "/rollcall/v1/config/gray", "pool: 30", "dataId=shared.yaml", "addresses=10.0.0.3")
	p.review()
	p.see("dialog .recipients", "2 clients in 1 application at once. 1 keeps the content of a gray release.")

	site := servertest.New(t, func(c *server.Config) { c.Sites.Name = "east" })
	newTab(t, chromium, site.URL()).see(".brand", "east")
}
