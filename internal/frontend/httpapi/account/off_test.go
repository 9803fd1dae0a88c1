package account

import (
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth/authtest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func TestAuthenticationIsOff(t *testing.T) {
	r := newEmptyRig(t, Providers{})
	acceptAny := httpd.Change("POST", "/v1/auth/login", httpd.Open, func(x *httpd.Exchange) { x.Text(200, "any login") })
	r.serve(r.AuthorizeOpen(), r.OpenRoutes([]httpd.Route{acceptAny}))
	const login = "POST /v1/auth/login?username=alice&password="

	wantEqual(t, decode[opsv1.Self](r.ask("", "GET "+selfPath)), opsv1.Self{Admin: true, HidesCopies: true, KeepsCopies: true, NacosGeneration: 2})
	r.ask("", "POST /rollcall/v1/users?name=bob&password=a password of bob").want(409, "--auth=on")
	r.ask("", login+authtest.Password).is("any login")
	r.ask("", "GET "+countPath).want(200)
	r.ask("", "GET /follow").want(200)

	r.addAccounts() // they are valid again when authentication is on, so they stay protected
	r.ask("", "GET /v2/secret").want(200)
	for _, request := range []string{"GET " + countPath, "GET /follow"} {
		r.ask("", request).want(403, "to protect the stored users and keys")
		r.ask(r.alice, request).want(403)
		r.ask(r.admin, request).want(200)
	}
	r.ask("", login+"wrong").is("any login")
	got := decode[nacosLogin](r.ask("", login+authtest.Password))
	wantEqual(t, got, nacosLogin{got.AccessToken, "alice", 18000, true})
	r.ask(got.AccessToken, "GET /follow").want(403, "alice")
}
