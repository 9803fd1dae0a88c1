//go:build integration

package console_test

import (
	"context"
	"net/http"
	"net/url"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// testSites looks at a primary and at its follower, which also uses its instances.
func testSites(t *testing.T, chromium context.Context) {
	east := servertest.New(t, func(c *server.Config) { c.Sites.Name = "east" })
	west := servertest.New(t, func(c *server.Config) {
		c.Sites.Name = "west"
		c.Sites.Follow = []string{east.URL()}
		c.Sites.Fallback = []string{east.URL()}
		c.Sites.FallbackServices = []string{"*"}
	})
	done := func(resp *http.Response, err error) {
		t.Helper()
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatal(resp, err)
		}
		resp.Body.Close()
	}
	done(http.PostForm(east.URL()+"/nacos/v1/cs/configs", url.Values{"dataId": {"orders.yaml"}, "group": {"DEFAULT_GROUP"}, "content": {"a: 1"}}))
	done(http.PostForm(east.URL()+"/nacos/v1/ns/instance", url.Values{
		"serviceName": {"orders"}, "ip": {"10.0.0.7"}, "port": {"80"}, "metadata": {`{"preserved.heart.beat.timeout":"3600000","preserved.ip.delete.timeout":"3600000"}`},
	}))
	done(http.Get(west.URL() + "/nacos/v1/ns/instance/list?serviceName=orders"))

	p := newTab(t, chromium, east.URL(), "net::ERR_") // the tab stays open when east stops
	p.open("#/members")
	p.see("#sites", "east, is the primary")
	p.see("#sites tbody", "Up to date")
	p.open("#/config/public/DEFAULT_GROUP/orders.yaml")
	p.see(".delivery", "west")

	p = newTab(t, chromium, west.URL())
	p.open("#/members")
	p.see("#sites tbody", "serves 1 service")
	p.open("#/service/public/DEFAULT_GROUP/orders")
	p.see("#instances", "from site east")
	east.Stop(t)
	p.open("#/members")
	p.see("#sites tbody", "No contact")
	p.see("#sites .command", "sites promote --dry-run")
}
