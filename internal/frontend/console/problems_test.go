//go:build integration

package console_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

func testSilences(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	p := newTab(t, chromium, s.URL())
	p.click("#silences summary", "0 silences")
	p.click("#silences button", "Add a silence")
	p.fill("dialog input[name=reason]", "<b>moving</b>")
	p.fill("dialog input[name=application]", "orders")
	p.see("dialog pre", "rollcall problems silence orders --namespace '*' --for 1h --message '<b>moving</b>'")
	p.click("dialog footer button", "Silence")
	p.see("#silences li", "Application orders")
	p.see("#silences li", "<b>moving</b>")
	p.click("#silences li button", "End the silence")
	p.see("#silences summary", "0 silences")

	post(t, s, http.MethodPost, "/rollcall/v1/silences", "namespace=test", "daily=22:00-06:00", "zone=UTC", "reason=night")
	p.see("#silences li", "Every day 22:00-06:00 (UTC)")
}

func testDecisions(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	for _, service := range []string{"providers:A", "providers:B"} {
		for _, ip := range []string{"10.0.0.1", "10.0.0.2"} {
			// Without heartbeats, they expire.
			post(t, s, http.MethodPost, "/nacos/v1/ns/instance", "serviceName="+service, "ip="+ip, "port=20880",
				`metadata={"application":"shop","preserved.heart.beat.interval":"500","preserved.heart.beat.timeout":"2000","preserved.ip.delete.timeout":"2500"}`)
		}
		post(t, s, http.MethodGet, "/nacos/v1/ns/instance/list?app=checkout&serviceName="+service)
	}
	p := newTab(t, chromium, s.URL())
	const card = "main > .problems > li"
	p.see(card, "Application shop")
	p.see(card, "2 services")
	p.until(`document.querySelectorAll('%s').length === 1`, card)
	p.click(card+" button", "Silence")
	p.fill("dialog input[name=reason]", "moving")
	p.see("dialog pre", "rollcall problems silence --problem ")
	p.click("dialog label", "Only this problem")
	p.see("dialog pre", "rollcall problems silence shop --namespace public")
	p.click("dialog label", "Only this problem")
	p.see("dialog pre", "rollcall problems silence --problem ")
	p.click("dialog footer button", "Silence")
	p.see(card, "Silenced until")
	p.see("header .open-problems:not(.bad, .warn)", "1 silenced problem")
	p.click(card+" button", "Resolve")
	p.click("dialog footer button", "Resolve")
	p.until(`!document.querySelector('%s')`, card)
	p.open("#/history")
	p.see(".history .event", "shop at 10.0.0.1:20880 stopped answering")
	p.see(".history .event", "Application shop")
	p.click(".tabs a", "Problems")
	p.see(".past-problems .badge", "Resolved")
}

// testRecovering lets three applications recover that failed after another one, which stays down.
func testRecovering(t *testing.T, chromium context.Context) {
	s := servertest.New(t, keepSilentClients)
	clients := startRing(t, s, "prod", 4)
	p := newTab(t, chromium, s.URL()+"/#/overview?namespace=prod")
	const card = "main > .problems > li"
	clients[3].Close()
	p.see(card, "app-03")
	for _, c := range clients[:3] {
		c.Close()
	}
	p.until(`document.querySelectorAll('%s.critical').length === 4`, card)
	startRing(t, s, "prod", 3)
	p.until(`[...document.querySelectorAll(%q)].filter((e) => e.innerText.includes('Recovering')).length === 3`, card)
	got := evaluate[string](p, `[...document.querySelectorAll('`+card+`')].map((e) => e.className).join()`)
	if got != "critical,warning,warning,warning" {
		t.Errorf("the cards are %s, want the outage, and then three calm ones", got)
	}
	p.see(card+":first-child", "app-03")
	p.see(card+":first-child", "The last instance") // the rest of the cause differs on a stalled server
	p.see(".open-problems.bad", "4 problems")
	p.expectAccessible()

	p.open("#/services?namespace=prod")
	p.see("#services tbody tr:first-child", "app-03")
	p.see("#services tbody tr:last-child", "Recovering")
	p.open("#/history?namespace=prod&kind=problem")
	p.see(".past-problems .badge.warn", "Recovering")
	p.open("#/history?namespace=prod")
	p.see(".history .key.bad", "app-03")
	p.see(".history .key.warn", "Recovering")

	startRing(t, s, "prod", 4)
	p.see(".open-problems.warn", "problem")
}

// testCrashLoop looks at an application that runs again after its second crash.
func testCrashLoop(t *testing.T, chromium context.Context) {
	s := servertest.New(t, keepSilentClients)
	clients := startRing(t, s, "prod", 4)
	p := newTab(t, chromium, s.URL()+"/#/overview?namespace=prod")
	const card = "main > .problems > li"
	clients[0].Close()
	p.see(card+".critical", "app-00")
	restarted := startRing(t, s, "prod", 1)
	p.see(card+".warning", "Recovering")
	restarted[0].Close()
	p.see(card+".critical", "app-00")
	startRing(t, s, "prod", 1)
	p.see(card+".critical", "has gone down 2 times, and runs at the moment")
	p.see(card+" .badge", "Unstable")
	p.see(".open-problems.bad", "1 problem")
	p.expectAccessible()

	p.open("#/services?namespace=prod")
	p.see("#services tbody tr:first-child .bad", "Unstable")
	p.open("#/applications?namespace=prod")
	p.see("tbody tr:first-child .bad", "Unstable")
	p.open("#/history?namespace=prod&kind=problem")
	p.see(".past-problems .badge.bad", "Unstable")
	p.open("#/history?namespace=prod")
	p.see(".history .key.bad", "Unstable")

	p.open("#/overview?namespace=prod")
	p.click("#user-menu button", "中文")
	p.see(card+".critical", "已中断 2 次")
	p.see(card+" .badge", "反复中断")
}
