//go:build integration

package console_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/rollcall-registry/rollcall/servertest"
)

// holdRequests returns the URL of a proxy that holds the requests whose target contains part, until release is called.
func holdRequests(t *testing.T, s *servertest.Server, part string) (address string, release func()) {
	target, err := url.Parse(s.URL())
	if err != nil {
		t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(target)
	held, release := context.WithCancel(t.Context())
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.RequestURI, part) {
			<-held.Done()
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	return front.URL, release
}

// testEarlyEnter presses Enter in the search before the server has answered.
func testEarlyEnter(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	register(t, s, "orders", "10.0.0.1:80")
	register(t, s, "billing", "10.0.0.2:80")
	enterEarly := func(text string) (p *tab, answer func()) {
		address, answer := holdRequests(t, s, "search=")
		p = newTab(t, chromium, address+"/#/namespaces")
		p.click("header .find", "")
		p.fill(".finder input", text)
		p.do(chromedp.KeyEvent(kb.Enter))
		return p, answer
	}
	p, answer := enterEarly("ord")
	answer()
	p.see("h1", "orders")

	// Further typing takes the Enter back.
	p, answer = enterEarly("ord")
	p.fill(".finder input", "bill")
	answer()
	p.see("#found a", "billing")
	p.see("h1", "Namespaces")

	p, answer = enterEarly("nothing")
	answer()
	p.see(".finder", "Nothing matches")
}

// testSlowEditor opens a content and a difference before the editor's script has arrived.
func testSlowEditor(t *testing.T, chromium context.Context) {
	s := servertest.New(t)
	put(t, s, "app.yaml", "pool: 10")
	put(t, s, "app.yaml", "pool: 20")
	for box, query := range map[string]string{".editor": "", ".difference": "?tab=versions"} {
		address, release := holdRequests(t, s, "codemirror.js")
		p := newTab(t, chromium, address+"/#/namespaces")
		p.see("h1", "Namespaces")
		p.open("#/config/public/DEFAULT_GROUP/app.yaml" + query)
		p.see(box+" .code", "Loading…")
		release()
		p.seeCode(box, "pool: 20")
		p.until(`!document.querySelector('.code p')`)
	}
}
