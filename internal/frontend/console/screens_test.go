package console_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/rollcall-registry/rollcall/servertest"
)

// TestScreenshots writes pictures of a fleet to the folder ROLLCALL_SCREENSHOTS; `make screenshots`
// runs it.
func TestScreenshots(t *testing.T) {
	folder := os.Getenv("ROLLCALL_SCREENSHOTS")
	if folder == "" {
		t.Skip("ROLLCALL_SCREENSHOTS is not set")
	}
	f := newFleet(t, servertest.OwnHost())
	p := newTab(t, browser(t), f.url(), "status of 403")
	save := func(name string) {
		p.script(`document.getElementById('messages')?.remove()`)
		evaluate[bool](p, `new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))`)
		picture, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
		if err == nil {
			err = os.WriteFile(filepath.Join(folder, name+".png"), picture, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	p.size(1280, 760, "light")
	p.login("nacos")
	p.open("#/services?namespace=" + production)
	p.see("#services", "1/2")
	p.see(".cluster", "3/3")
	save("services")

	p.open(inProduction("config", "order-service.yaml"))
	p.edit("retries: 2", "retries: 3")
	p.review()
	p.fill("dialog input[name=message]", "Retry once more")
	p.confirm("Publish")
	p.see(".delivery", "5 of 6 clients")
	p.see(".editor .bar", "v4")
	save("configuration")

	p.size(1280, 760, "dark")
	p.open(inProduction("service", "order-service"))
	p.see(".rollout", "2.5.0")
	p.see("#instances", "10.20.1.22")
	save("rollout")

	f.addMall()
	f.breakMall(p)
	p.size(1400, 900, "light")
	p.open("#/map?namespace=" + mall)
	p.see("#impact", "affected")
	p.until(`document.querySelector('.box.bad')`)
	save("map")
	p.click("#user-menu button", "中文")
	p.see("h1", "调用关系")
	save("map-zh")
}
