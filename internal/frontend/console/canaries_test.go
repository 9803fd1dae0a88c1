//go:build integration

package console_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

// testLostCanaries stops two clients of a gray release: one after an operator has disabled its instance, and one without.
func testLostCanaries(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	f := &fleet{t: t, members: []*servertest.Server{s}}
	t.Cleanup(f.running.Wait)
	put(t, s, "orders.yaml", "pool: 10")
	var stops []func()
	for i := range 3 {
		stops = append(stops, f.connect(application{namespace: "public", name: "orders", ip: fmt.Sprint("10.0.0.", i+1), configs: []string{"orders.yaml"}}))
	}
	f.send("", "PUT", "/rollcall/v1/config/gray", "pool: 20", "dataId=orders.yaml", "percent=100")
	p := newTab(t, chromium, s.URL()+"/#/config/public/DEFAULT_GROUP/orders.yaml")
	p.see(".release", "3/3")
	p.click(".release button", "Promote")
	p.see("dialog h2", "Publish v2")
	p.until(`!document.querySelector('dialog .banner, .excuses')`)
	p.click("dialog button", "Cancel")

	post(t, s, "PUT", "/nacos/v1/ns/instance", "serviceName=orders", "ip=10.0.0.1", "port=8080", "enabled=false")
	stops[0]()
	stops[1]()
	const excused, lost = "1 client of orders ended, but an operator", "1 of 3 clients disconnected after fetching v2"
	p.see(".delivery .excuses", excused)
	p.see(".delivery", lost)
	p.click(".release button", "Promote")
	p.see("dialog .banner", lost)
	p.see("dialog .excuses", excused)
	p.confirm("Promote")
	expectContent(t, s, "dataId=orders.yaml", "pool: 20")
}
