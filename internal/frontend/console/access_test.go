//go:build integration

package console_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// clickInRow clicks a button in the first row of the page that has a text.
func (p *tab) clickInRow(row, button string) {
	p.t.Helper()
	const find = `[...document.querySelectorAll('main tr')].filter((r) => r.innerText.includes(%q)).flatMap((r) => [...r.querySelectorAll('button')])
		.find((b) => b.innerText.includes(%q))`
	p.until("!!"+find, row, button)
	p.script(find+".click()", row, button)
}

func testEndedAccess(t *testing.T, chromium context.Context) {
	f := &fleet{t: t, host: servertest.OwnHost(), tokens: map[string]string{}}
	f.startMembers()
	f.addAccounts()
	for user, role := range map[string]string{"a/b": "team", "chief": "ROLE_ADMIN"} {
		f.operate("POST", "/users", "name="+user, "password="+password)
		f.operate("POST", "/roles", "user="+user, "role="+role)
		f.login(user)
	}
	f.operate("POST", "/namespaces", "id=old-team")
	f.operate("POST", "/permissions", "role=team", "action=rw", "resource=old-team:*:*")
	f.operate("POST", "/access-keys", "user=a/b")
	f.send("a/b", "GET", "/nacos/v1/ns/instance/list", "", "namespaceId=old-team", "serviceName=orders", "app=till")
	var token opsv1.Token
	if err := json.Unmarshal([]byte(f.send("chief", "POST", "/rollcall/v1/tokens", "", "name=chiefs", "grant=rw *")), &token); err != nil {
		t.Fatal(err)
	}
	f.tokens["job"] = token.Token
	p := newTab(t, chromium, f.url(), "status of 403", "status of 409", "status of 503")
	p.login("nacos")
	const submit = "dialog footer button:last-child:enabled"

	p.open("#/namespaces")
	p.clickInRow("old-team", "Delete")
	p.see("dialog", "team (a/b) rw old-team:*:*")
	p.confirm("Delete")
	p.click("main button", "Create namespace")
	p.fill("dialog input[name=id]", "old-team")
	p.fill("dialog input[name=name]", "Another team")
	p.click(submit, "Create")
	p.click("dialog .objections label", "team (a/b) rw old-team:*:*")
	p.see("dialog pre", "--accept 'left-over-permission team rw old-team:")
	p.expectAccessible()
	p.confirm("Create")
	p.see("main table", "Another team")

	p.open("#/access")
	p.clickInRow("a/b", "×")
	p.see("dialog .banner", "lose these permissions: rw old-team:*:*")
	p.see("dialog .banner", "till 127.")
	p.click("dialog footer button", "Cancel")
	p.clickInRow("a/b", "Delete")
	p.see("dialog .banner", "cannot be created again: AK")
	p.click(submit, "Delete")
	p.see("dialog", "are revoked too")
	p.confirm("Close")

	p.clickInRow("chief", "Add role")
	p.fill("dialog input[name=role]", "team")
	p.see("dialog .grant", "Another team")
	p.click(submit, "Add role")
	p.click("dialog .objections label", "has no users")
	p.confirm("Add role")

	f.send("job", "GET", "/nacos/v1/ns/instance/list", "", "serviceName=orders", "app=job")
	p.see("main tr", "In use job (127.")
	p.clickInRow("chief", "Delete")
	p.see("dialog .objections label", "token:chiefs stays valid")
	p.click("dialog label", "Also delete the tokens")
	p.click("dialog .objections label", "token:chiefs is in use by these clients (1), which will be refused until they restart with other credentials: job 127.")
	p.until(`!document.querySelector('dialog').innerText.includes('No running client')`)
	p.expectAccessible()
	f.send("chief", "POST", "/rollcall/v1/tokens", "", "name=later", "grant=rw *")
	p.click(submit, "Delete")
	p.see("dialog .banner", "token:later")
	p.click("dialog .objections label", "token:chiefs is in use")
	p.click(submit, "Delete")
	p.see("dialog", "Deleted the tokens")
	p.confirm("Close")
	if got := f.operate("GET", "/tokens"); strings.Contains(got, "chief") {
		t.Errorf("got the tokens %s", got)
	}

	p.clickInRow("nacos", "Password")
	p.fill("dialog input[name=oldPassword]", "a guess")
	p.fill("dialog input[name=password]", "a long new password")
	p.fill("dialog input[name=again]", "a long new password")
	p.click(submit, "Save")
	p.see("dialog .fault", "current password is wrong")
}

func testClosing(t *testing.T, chromium context.Context) {
	s := servertest.New(t, servertest.WithOwnHost(), withAnonymousClients)
	p := newTab(t, chromium, s.URL(), "status of 403")
	p.login("nacos")
	const submit = "dialog footer button:last-child:enabled"
	p.open("#/namespaces")
	p.click("main button", "Create namespace")
	p.fill("dialog input[name=id]", "pay")
	p.fill("dialog input[name=name]", "Payments")
	p.click(submit, "Create")
	p.see("dialog .banner", "open to clients without a login")
	p.confirm("Close")

	p.open("#/access")
	p.see("#anonymous tr", "Payments")
	for n := range 7 { // after the page has loaded
		resp, err := http.Get(fmt.Sprintf("%s/nacos/v1/ns/instance/list?serviceName=orders&namespaceId=pay&app=till%d", s.URL(), n))
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if n == 0 { // the page reads once more when its stream opens, and that read must not show all clients
			p.see("#anonymous tr", "till0")
		}
	}
	p.see("#anonymous tr", "7 clients")
	p.see("#anonymous li", "till0 (127.")
	p.expectAccessible()
	p.clickInRow("*:*:naming/*", "Delete")
	p.see("dialog .objections label", "till0 127.")
	p.click("dialog footer button", "Cancel")

	p.clickInRow("Payments", "Require a login")
	p.see("dialog .objections label", "till0 127.")
	p.script(`for (const box of document.querySelectorAll('dialog .objections input')) box.click()`)
	p.see("dialog pre", "anonymous close pay --accept 'anonymous-clients pay/till0'")
	p.expectAccessible()
	p.confirm("Require a login")
	p.see("#anonymous tr", "Closed")
	p.see("#anonymous tr .mark.bad", "Refused")
}

// newAdministrator starts a server with accounts, and logs in at the page Access control.
func newAdministrator(t *testing.T, chromium context.Context) (*fleet, *tab) {
	f := &fleet{t: t, tokens: map[string]string{}}
	f.members = append(f.members, servertest.New(t, servertest.WithOwnHost(), func(c *server.Config) {
		c.Auth.Enabled = true
		c.Auth.AdminPassword = password
	}))
	f.addAccounts()
	p := newTab(t, chromium, f.url(), "status of 400", "status of 403", "status of 409", "ERR_INCOMPLETE_CHUNKED_ENCODING") // a demotion ends the events
	p.login("nacos")
	p.open("#/access")
	return f, p
}

func testGrantAccess(t *testing.T, chromium context.Context) {
	f, p := newAdministrator(t, chromium)
	const submit = "dialog footer button:last-child:enabled"
	fill := func(user, action, names string) {
		p.click("main button:enabled", "Grant access")
		p.fill("dialog input[name=user]", user)
		p.fill("dialog select[name=action]", action)
		p.fill("dialog select[name=namespace]", "public")
		p.fill("dialog select[name=kind]", "config")
		p.fill("dialog input[name=pattern]", names)
	}
	want := func(permissions ...string) {
		t.Helper()
		var list opsv1.Permissions
		if err := json.Unmarshal([]byte(f.operate("GET", "/permissions")), &list); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, permission := range list.Permissions {
			if permission.Role == "user-fiona" {
				got = append(got, permission.Action+" "+permission.Resource)
			}
		}
		if !slices.Equal(got, permissions) {
			t.Errorf("got %q, want %q", got, permissions)
		}
	}
	fill("fiona", "rw", "a.yaml, b.yaml")
	p.confirm("Grant access")
	want("rw public:*:config/a.yaml", "rw public:*:config/b.yaml")

	p.see("main code", "config/b.yaml")
	fill("fiona", "rw", "a.yaml")
	f.operate("DELETE", "/permissions", "role=user-fiona", "action=rw", "resource=public:*:config/a.yaml")
	p.confirm("Grant access")
	fill("fiona", "r", "b.yaml")
	p.confirm("Grant access")
	want("rw public:*:config/a.yaml", "r public:*:config/b.yaml")

	fill("newcomer", "r", strings.Repeat("n", 2000))
	p.fill("dialog input[name=password]", password)
	p.click(submit, "Grant access")
	p.see("dialog .fault", "longer than")
	p.click("dialog footer button", "Cancel")
	if got := f.operate("GET", "/users"); strings.Contains(got, "newcomer") {
		t.Errorf("a refused form has left a login: %s", got)
	}

	for _, kind := range []string{"audit", "account changed"} {
		p.open("#/history?namespace=public&kind=" + kind)
		p.see("main", "public:*:config/b.yaml")
	}
}

func testStartClean(t *testing.T, chromium context.Context) {
	f, p := newAdministrator(t, chromium)
	f.operate("POST", "/namespaces", "id=stage")
	f.operate("POST", "/permissions", "role=finance", "action=r", "resource=stage:*:*")
	f.send("nacos", "PUT", "/rollcall/v1/config", "password=hush", "namespace=stage", "dataId=db.properties")
	f.operate("DELETE", "/config", "namespace=stage", "dataId=db.properties")
	p.open("#/configs?namespace=stage")
	p.see(".switcher", "stage")
	p.open("#/namespaces")
	p.clickInRow("stage", "Delete")
	p.see("dialog", "history of the deleted configurations will stay")
	p.confirm("Delete")
	p.see(".switcher", "All namespaces")

	p.click("main button", "Create namespace")
	p.fill("dialog input[name=id]", "stage")
	p.fill("dialog input[name=name]", "Another team")
	p.click("dialog footer button:last-child:enabled", "Create")
	p.see("dialog .objections label", "db.properties")
	p.see("dialog .objections label", "finance (fiona) r stage:*:*")
	p.click("dialog label", "Start clean")
	p.see("dialog pre", "--start-clean")
	p.expectAccessible()
	p.confirm("Create")
	p.see("main table", "Another team")
	_, old := f.try("nacos", "GET", "/rollcall/v1/config", form("namespace=stage", "dataId=db.properties", "version=1"), "")
	if left := f.operate("GET", "/permissions"); !strings.Contains(old, "erased") || strings.Contains(left, "stage:") {
		t.Errorf("got the old version %s, and the permissions %s", old, left)
	}
}

func testAccessPage(t *testing.T, chromium context.Context) {
	f, p := newAdministrator(t, chromium)
	const submit = "dialog footer button:last-child:enabled"
	p.clickInRow("ROLE_ADMIN", "Delete")
	p.see("dialog .fault", "only administrator")
	p.click("dialog footer button", "Cancel")

	f.operate("DELETE", "/users", "name=fiona")
	p.see("main tr", "finance No user has this role")
	p.clickInRow("finance", "Delete role")
	p.see("dialog pre", "roles delete finance --all")
	p.click(submit, "Delete")
	p.confirm("Close")
	p.until(`!document.querySelector('main').innerText.includes('finance')`)

	p.click("main button", "Create access key")
	p.until(`document.querySelector('dialog select').value === ''`)
	p.fill("dialog select", "alice")
	p.click(submit, "Create")
	p.until(`[...document.querySelectorAll('dialog .command')].filter((e) => /Key[^]+Copy/i.test(e.innerText)).length === 2`)
	p.confirm("Close")
	p.click("main button", "Create token")
	p.fill("dialog input[name=name]", strings.Repeat("t", 60))
	p.fill("dialog input[name=ttl]", "90d")
	p.click(submit, "Create")
	p.see("dialog .command:has(button)", "rollcall_")
	p.confirm("Close")

	p.see("#messages", "Saved")
	p.until(`document.querySelector('#messages p').getBoundingClientRect().right < document.querySelector('main td.number button').getBoundingClientRect().left`)
	long := strings.Repeat("w", 60)
	f.operate("POST", "/namespaces", "id="+long)
	f.operate("POST", "/grants", "user="+long, "password="+password, "grant=r "+long+":"+long+":config/"+long)
	f.operate("POST", "/access-keys", "user="+long)
	p.see("main .tag", long)
	p.expectFit("Access control with long names")

	p.clickInRow("developers", "×")
	p.see("dialog .banner", "alice will lose")
	p.click("dialog footer button", "Cancel")

	p.clickInRow("nacos", "Password")
	p.fill("dialog input[name=oldPassword]", password)
	for _, field := range []string{"password", "again"} {
		p.fill("dialog input[name="+field+"]", password)
	}
	p.click(submit, "Save")
	p.see("dialog", "as an administrator stay valid")
	p.until(`!document.querySelector('dialog').innerText.includes('have ended')`)
	p.confirm("Close")

	f.login("nacos")
	f.operate("POST", "/roles", "role=ROLE_ADMIN", "user=alice")
	f.operate("DELETE", "/roles", "role=ROLE_ADMIN", "user=nacos", "credentials=keep")
	p.see("main", "no longer an administrator")
	p.script(`performance.clearResourceTimings()`)
	p.until(`performance.getEntriesByType('resource').filter((e) => e.name.includes('/about')).length > 1`)
	if evaluate[bool](p, `performance.getEntriesByType('resource').some((e) => /users|events/.test(e.name)) || document.body.innerText.includes('alice')`) {
		t.Error("a demoted administrator's tab keeps the accounts, or asks for them")
	}

	f.send("alice", "DELETE", "/rollcall/v1/sessions", "", "name=nacos")
	p.see("dialog.login h2", "Log in")
	p.until(`!/rgba|\//.test(getComputedStyle(document.querySelector('dialog.login'), '::backdrop').backgroundColor)`)
}
