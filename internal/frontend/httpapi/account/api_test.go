package account

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rollcall-registry/rollcall/internal/auth/authtest"
	"github.com/rollcall-registry/rollcall/internal/command"
)

// nacosLogin is the answer to a login of a Nacos client.
type nacosLogin struct {
	AccessToken, Username string
	TokenTTL              int
	GlobalAdmin           bool
}

func TestNacosLogin(t *testing.T) {
	r := newRig(t)
	for path, refusal := range map[string]string{
		"/v1/auth/login": "user not found!", "/v1/auth/users/login": "user not found!", "/v3/auth/user/login": "Access Denied",
	} {
		for _, user := range []string{"nacos", "alice"} {
			got := decode[nacosLogin](r.ask("", "POST "+path+"?username="+user+"&password="+authtest.Password))
			if want := (nacosLogin{got.AccessToken, user, 18000, user == "nacos"}); got != want {
				t.Errorf("%s: got %+v, want %+v", path, got, want)
			}
			r.ask(got.AccessToken, "GET /v2/who").is("user " + user)
		}
		r.ask("", "POST "+path+"?username=alice&password=wrong").want(403, refusal)
		r.ask("", "POST "+path+"?username=nobody&password="+authtest.Password).want(403, refusal)
	}
	refused := r.ask("", "POST /v1/auth/users/admin?password=other").want(200, `"code":409`, `"data":"have admin user`)
	if reason := refused.header.Get(reasonHeader); !strings.Contains(reason, "ROLLCALL_ADMIN_PASSWORD") {
		t.Errorf("the reason %q does not say how to choose the password", reason)
	}
}

func TestNacosAsksForOnePermission(t *testing.T) {
	r := newRig(t)
	r.ask(r.admin, "POST /v1/auth/permissions?role=dev&resource=test:*:*&action=rw").want(200, `"data":"add permission ok!"`)
	for query, want := range map[string]string{
		"role=dev&resource=dev:*:*&action=r":  "true",
		"role=dev&resource=dev:*:*&action=rw": "false",
		"role=dev&resource=test:*:*&action=w": "true",
		"role=ops&resource=dev:*:*&action=r":  "false",
	} {
		r.ask(r.admin, "GET /v1/auth/permissions?"+query).want(200, `{"code":0,"message":"success","data":`+want+`}`)
	}
}

func TestThrottledLoginsAreToldToWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		for n := range 10 {
			r.ask("", "POST /v1/auth/login?username=nacos&password=wrong"+strings.Repeat("x", n)).want(403)
		}
		for _, request := range []string{"POST /v1/auth/login", "POST /v3/auth/user/login", "POST /rollcall/v1/login", "GET /v2/who"} {
			if r.ask("", request+"?username=nacos&password=another").want(429).header.Get("Retry-After") == "" {
				t.Errorf("%s: no Retry-After", request)
			}
		}
	})
}

func TestNacosAccounts(t *testing.T) {
	for _, g := range []struct {
		user, role, permission, list, done, refused string
		missing                                     int // the status if a parameter is missing
	}{
		{"/v1/auth/users", "/v1/auth/roles", "/v1/auth/permissions", "", `{"code":200,"message":"`, "", 500},
		{"/v3/auth/user", "/v3/auth/role", "/v3/auth/permission", "/list", `{"code":0,"message":"success","data":"`, `"code":20002`, 400},
	} {
		r := newRig(t)
		change := func(request, message string) { t.Helper(); r.ask(r.admin, request).want(200, g.done+message+`"`) }
		list := func(path, filter, items string) {
			t.Helper()
			r.ask(r.admin, "GET "+path+g.list+"?pageNo=1&pageSize=9&"+filter).want(200, `"pageItems":[`+items+`]`)
		}
		const permission = "?role=ops&resource=prod:*:*&action=rw"

		change("POST "+g.user+"?username=bob&password=a password of bob", "create user ok!")
		change("POST "+g.role+"?role=ops&username=bob", "add role ok!")
		change("POST "+g.role+"?role=ops&username=alice", "add role ok!")
		change("POST "+g.permission+permission, "add permission ok!")
		r.session("bob", "a password of bob")
		r.ask(r.admin, "POST "+g.user+"?username=bob&password=another password").want(400, g.refused, "user 'bob' already exist!")
		r.ask(r.admin, "POST "+g.role+"?role=ops&username=bob").want(400, g.refused, "user 'bob' already bound to the role 'ops'!")
		change("POST "+g.permission+permission, "add permission ok!") // a second time
		r.ask(r.admin, "PUT "+g.user+"?username=carol&newPassword=a password").want(400, g.refused, "user carol not exist!")
		r.ask(r.admin, "POST "+g.role+"?role=ops&username=carol").want(400, g.refused, "user 'carol' not found!")
		r.ask(r.admin, "POST "+g.permission+"?role=qa&resource=:*:*&action=r").want(400, g.refused, "role qa not found!")
		r.ask(r.admin, "POST "+g.user+"?username=carol").want(g.missing, g.refused, "password")
		r.ask(r.admin, "POST "+g.role+"?role=ROLE_ADMIN&username=bob").want(400, g.refused, "not permitted")
		r.ask(r.admin, "DELETE "+g.user+"?username=nacos").want(400, g.refused)
		r.ask(r.admin, "GET "+g.user+g.list+"?pageNo=1").want(g.missing, "pageSize")

		list(g.user, "username=bob", `{"username":"bob","password":""}`)
		list(g.user, "username=bo", "")
		list(g.user, "username=*bo*&search=blur", `{"username":"bob","password":""}`)
		list(g.user, "username=b*b&search=blur", `{"username":"bob","password":""}`)
		list(g.role, "role=ops&username=alice", `{"role":"ops","username":"alice"}`)
		list(g.permission, "role=ops", `{"role":"ops","resource":"prod:*:*","action":"rw"}`)
		r.ask(r.admin, "GET "+g.user+g.list+"?pageNo=2&pageSize=2").want(200, `{"totalCount":3,"pageNumber":2,"pagesAvailable":2,"pageItems":[{"username":"nacos","password":""}]}`)
		r.ask(r.admin, "GET "+g.user+g.list+"?pageNo=0&pageSize=0").want(200, `"pageNumber":1,"pagesAvailable":3`)
		r.ask(r.admin, "GET "+g.user+"/search?username=c").want(200, `["alice","nacos"]`)
		r.ask(r.admin, "GET "+g.role+"/search?role=op").want(200, `["ops"]`)

		for range 2 { // as in Nacos, deleting what is missing succeeds
			change("DELETE "+g.permission+permission, "delete permission ok!")
			change("DELETE "+g.role+"?role=ops&username=alice", "delete role of user alice ok!")
			list(g.permission, "role=ops", "")
			list(g.role, "role=ops", `{"role":"ops","username":"bob"}`)
		}
		for range 2 {
			change("DELETE "+g.user+"?username=bob", "delete user ok!")
			list(g.user, "username=bob", "")
		}
		if slices.ContainsFunc(r.changes, func(c command.Cause) bool { return c.Actor != "nacos" || c.Op == "" || c.API != "http" }) {
			t.Errorf("the changes do not all name who made them: %+v", r.changes)
		}
	}
}

func TestChangeThatIsNotStored(t *testing.T) {
	r := newRig(t)
	for _, request := range []string{"DELETE /v1/auth/users?username=alice", "DELETE /rollcall/v1/users/alice"} {
		r.logErr = command.Refuse(command.Unavailable, "", "", "no leader")
		r.ask(r.admin, request).want(503, "no leader")
		r.logErr = errors.New("cannot write /private/path")
		if got := r.ask(r.admin, request).want(500); strings.Contains(got.Body, "private") {
			t.Errorf("%s shows an internal error: %s", request, got.Body)
		}
	}
}
