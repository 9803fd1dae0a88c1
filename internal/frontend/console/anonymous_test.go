//go:build integration

package console_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

func withAnonymousClients(c *server.Config) {
	c.Auth.Enabled, c.Auth.AdminPassword, c.Auth.Guard.Anonymous = true, password, true
}

// callAsSDK makes a call without a login, which must succeed, and returns the answer.
func callAsSDK(t *testing.T, s *servertest.Server, method, path string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, s.URL()+"/nacos/v1"+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Client-AppName", "<b>shop</b>")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: %s, %s, %v", method, path, resp.Status, body, err)
	}
	return string(body)
}

func testAnonymous(t *testing.T, chromium context.Context) {
	s := servertest.New(t, servertest.WithOwnHost(), withAnonymousClients)
	callAsSDK(t, s, http.MethodGet, "/ns/instance/list?serviceName=orders&namespaceId=prod")
	p := newTab(t, chromium, s.URL(), "status of 403")
	p.login("nacos")
	p.open("#/overview")
	p.click("[role=note] a", "See what is open")
	p.see("#anonymous tr", "prod")
	p.see("#anonymous tr", "Open")
	p.see("#anonymous tr", "<b>shop</b>")

	evaluate[int](p, `fetch('rollcall/v1/anonymous/close?all=true&force=true', { method: 'POST' }).then((r) => r.status)`)
	p.open("#/overview")
	p.open("#/access")
	p.see("#anonymous", "All clients must log in")
}

// testOtherSite lets a page of another site try the calls that are open to SDKs.
func testOtherSite(t *testing.T, chromium context.Context) {
	s := servertest.New(t, servertest.WithOwnHost(), withAnonymousClients)
	const config = "/cs/configs?group=mapping&dataId=a"
	callAsSDK(t, s, http.MethodPost, config+"&content=window.stolen%3D1")
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "<!doctype html><title>other</title><iframe name=sink></iframe>")
	}))
	t.Cleanup(other.Close)

	p := newTab(t, chromium, other.URL, "") // the browser reports each refusal
	read := evaluate[string](p, `(async () => {
		const api = '`+s.URL()+`/nacos/v1', config = api + '`+config+`', instance = api + '/ns/instance?serviceName=orders&ip=127.0.0.1&port=80'
		const beat = api + '/ns/api/clientBeat?dom=orders&beat=' + encodeURIComponent('{"ip":"127.0.0.1","port":81,"dom":"orders"}')
		const load = (element, src) => new Promise((done) => document.body.append(Object.assign(element, { src, onload: done, onerror: done })))
		const text = (url, init) => fetch(url, init).then((r) => r.ok ? r.text() : '', () => '')
		const form = Object.assign(document.createElement('form'), { method: 'POST', action: config + '&content=by-form', target: 'sink' })
		document.body.append(form)
		await new Promise((done) => { document.querySelector('iframe').onload = done; form.submit() })
		await load(new Image(), beat)
		await load(document.createElement('script'), config)
		return [window.stolen ?? '', ...await Promise.all([
			text(config),
			text(config, { headers: { 'User-Agent': 'Nacos-Java-Client:v1.4.8' } }),
			text(config, { method: 'DELETE' }),
			text(config + '&content=by-fetch', { method: 'POST', mode: 'no-cors', referrerPolicy: 'no-referrer' }),
			text(instance, { method: 'POST', mode: 'no-cors' }),
			text(beat, { mode: 'no-cors' }),
		])].join('')
	})()`)
	if read != "" {
		t.Errorf("the page has read %q", read)
	}
	if got := callAsSDK(t, s, http.MethodGet, config); got != "window.stolen=1" {
		t.Errorf("the page has changed the configuration to %q", got)
	}
	if got := callAsSDK(t, s, http.MethodGet, "/ns/instance/list?serviceName=orders"); strings.Contains(got, "127.0.0.1") {
		t.Errorf("the page has registered an instance: %s", got)
	}
}
