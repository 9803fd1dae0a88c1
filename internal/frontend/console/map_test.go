//go:build integration

package console_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/servertest"
)

// startRing starts applications of which each calls three others, in a circle. It returns their connections.
func startRing(t *testing.T, s *servertest.Server, namespace string, size int) (clients []*grpctest.Client) {
	t.Helper()
	for n := range size {
		c := grpctest.Dial(t, s.Addr())
		stream := c.Open(t)
		stream.Say(t, grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"module":"naming"},"abilityTable":{}}`)
		stream.Expect(t, grpcv2.SetupAck)
		c.Call(t, "InstanceRequest", fmt.Sprintf(`{"namespace":%q,"serviceName":"app-%02d","groupName":"DEFAULT_GROUP","type":"registerInstance",`+
			`"instance":{"ip":"10.0.0.%d","port":80,"weight":1,"healthy":true,"enabled":true,"ephemeral":true}}`, namespace, n, n+1))
		for _, step := range []int{1, 4, 9} {
			c.Call(t, "SubscribeServiceRequest", fmt.Sprintf(`{"namespace":%q,"serviceName":"app-%02d","groupName":"DEFAULT_GROUP","subscribe":true}`, namespace, (n+step)%size))
		}
		clients = append(clients, c)
	}
	return clients
}

// placesOnMap opens the map of a namespace anew, waits for a box, and returns the places of all boxes.
func placesOnMap(p *tab, namespace, box string) string {
	p.t.Helper()
	p.open("#/clients")
	p.see("h1", "Clients")
	p.open("#/map?namespace=" + namespace)
	p.until(`document.querySelector(%q)`, box)
	return evaluate[string](p, `[...document.querySelectorAll('svg .box')].map((e) => e.querySelector('.name').textContent + e.querySelector('g').getAttribute('transform')).join()`)
}

// noLineBehindBoxes is true if no line of a map runs through a box.
const noLineBehindBoxes = `[...document.querySelectorAll('.map:not(.neighbours) g > path')].every((path) => {
	const boxes = [...document.querySelectorAll('.box rect')].map((e) => e.getBoundingClientRect())
	return Array.from({ length: 200 }, (_, i) => path.getPointAtLength(path.getTotalLength() * i / 200).matrixTransform(path.getScreenCTM()))
		.every(({ x, y }) => !boxes.some((b) => x > b.left + 2 && x < b.right - 2 && y > b.top + 2 && y < b.bottom - 2))
})`

// testDenseMap stops one of 45 applications whose calls form a circle, and then four more.
func testDenseMap(t *testing.T, chromium context.Context) {
	s := servertest.New(t, keepSilentClients)
	clients := startRing(t, s, "public", 45)
	p := newTab(t, chromium, s.URL())
	before := placesOnMap(p, "public", ".box.ok")
	p.see(".map-card", "Sorted by name")
	p.until(`document.querySelectorAll('.box').length === 45 && !document.querySelector('.map g > path')`)

	clients[20].Close()
	p.see("#impact", "3 applications are affected directly, and 41 indirectly")
	p.until(`[...document.querySelectorAll('.box.affected .name')].map((e) => e.textContent).join() === 'app-11,app-16,app-19'`)
	p.see(".neighbours:has(+ .map) .chosen", "app-20") // the outage comes before the grid
	p.until(`document.querySelectorAll('.map:not(.neighbours) g > path').length === 3`)
	p.until("%s", noLineBehindBoxes)
	if after := placesOnMap(p, "public", ".box.bad"); after != before {
		t.Errorf("the outage has moved boxes:\n%s\n%s", before, after)
	}

	p.fill("main input[type=search]", "app-19")
	p.click("#map-found a", "app-19")
	p.until(`[...document.querySelectorAll('.neighbours .box strong')].map((e) => e.innerText.trim()).join() === 'app-10,app-15,app-18,app-19,app-20,app-23,app-28'`)
	p.see("#callees .box.bad", "app-20")
	p.until(`document.querySelectorAll('.lines-harm path').length === 1 && document.querySelector('.box.affected').ariaCurrent`)

	for _, n := range []int{5, 12, 33, 40} {
		clients[n].Close()
	}
	p.open("#/map?namespace=public")
	p.see(`#impact a[href^="#/applications?namespace=public"]`, "2 more")
	p.see(".map-card", "Arrows lead only to app-05")
	p.script(`[...document.querySelectorAll('svg .box.bad')].at(-1).dispatchEvent(new Event('pointerenter'))`)
	p.see(".map-card", "Arrows lead only to app-40")
	p.until(`document.querySelectorAll('.map:not(.neighbours) g > path').length === 3`)
}

// testCommonPrefix checks which words the map drops from long names.
func testCommonPrefix(t *testing.T, chromium context.Context) {
	p := newTab(t, chromium, servertest.New(t).URL())
	for names, want := range map[string]string{
		"acme-shop-orders":                          "",
		"acme-shop-orders gateway acme-shop-offers": "acme-shop-",
		"a-orders a-offers b-users c-stock gateway": "",
	} {
		got := evaluate[string](p, fmt.Sprintf(`(async () => %s.commonPrefix(%q.split(' ')))()`, module("applications/picture.js"), names))
		if got != want {
			t.Errorf("the common prefix of %s is %q, want %q", names, got, want)
		}
	}
}

// holdAnswers lets a test hold or fail the page's requests for applications, by setting window.answers.
const holdAnswers = `const plainFetch = window.fetch
	window.fetch = async (url, options) => {
		if (!url.pathname?.endsWith('/applications')) return plainFetch(url, options)
		while (window.answers === 'held') await new Promise((done) => setTimeout(done, 50))
		return window.answers === 'fail' ? Promise.reject(new TypeError()) : plainFetch(url, options)
	}`

// testOldFigures stops an application while the overview gets no figures.
func testOldFigures(t *testing.T, chromium context.Context) {
	s := servertest.New(t, keepSilentClients)
	clients := startRing(t, s, "dev", 10)
	post(t, s, "POST", "/rollcall/v1/namespaces", "id=dev", "name=Workshop")
	p := newTab(t, chromium, s.URL())
	p.see(".tiles", "10/10")
	p.script("%s; window.answers = 'held'", holdAnswers)
	clients[0].Close()
	p.see(".problems", "Workshop")
	p.see(".problems strong", "app-00 is down")
	p.until(`document.querySelector('main.outdated')`)
	p.see(".state", "Figures are")
	p.see(".tiles", "10/10")

	p.script(`window.answers = 'fail'`)
	p.see(".fault", "")
	p.see(".state", "Figures are")

	p.script(`window.answers = ''`)
	p.see(".tiles", "9/10")
	p.see(".state", "Live")
	p.until(`!document.querySelector('.age, .outdated')`)
}
