package account

import (
	"context"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/auth/authtest"
)

// operate sends a request such as "GET /users" to the operator API, as the administrator.
func (r *rig) operate(request string) answer {
	r.t.Helper()
	return r.ask(r.admin, strings.Replace(request, " /", " "+operatorAPI, 1))
}

func wantEqual[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("\n got %+v\nwant %+v", got, want)
	}
}

func TestOperatorLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.operate("POST /roles?role=ops&user=nacos").want(200)
		r.operate("POST /permissions?role=ops&resource=prod:*:*&action=r").want(200)
		r.operate("POST /permissions?role=dev&resource=dev:g:*&action=w").want(200)
		const request = "POST /rollcall/v1/login?username=alice&password=" + authtest.Password
		self := opsv1.Self{
			User: "alice", Auth: true, HidesCopies: true, KeepsCopies: true, NacosGeneration: 2, Namespaces: []string{"dev"},
			Grants: []opsv1.Grant{{Resource: "dev:*:*", Action: "r"}, {Resource: "dev:g:*", Action: "w"}},
		}
		login := decode[opsv1.Login](r.ask("", request))
		wantEqual(t, login, opsv1.Login{Token: login.Token, Expires: time.Now().Add(5 * time.Hour).UnixMilli(), Self: self})
		wantEqual(t, decode[opsv1.Self](r.ask(login.Token, "GET "+selfPath)), self)
		wantEqual(t, decode[opsv1.Self](r.operate("GET /self")).Admin, true)

		for origin, secure := range map[string]bool{"http://a": false, "https://a": true} {
			got := r.ask("", request+"&cookie=true", "Origin", origin)
			cookie := got.cookie()
			if !cookie.HttpOnly || cookie.SameSite != http.SameSiteStrictMode || cookie.Secure != secure || cookie.MaxAge != 5*3600 {
				t.Errorf("the cookie for %s is %s", origin, cookie)
			}
			wantEqual(t, decode[opsv1.Login](got).Token, "") // scripts must not see it
			r.ask("", "GET /rollcall/v1/who", "Cookie", cookie.Name+"="+cookie.Value).is("user alice")
		}
		if cookie := r.ask("", "POST /rollcall/v1/logout").cookie(); cookie.Name != "rollcall" || cookie.MaxAge >= 0 {
			t.Errorf("a logout sets the cookie %s", cookie)
		}
	})
}

func TestUsers(t *testing.T) {
	r := newRig(t)
	hash := authtest.Hash(t)
	r.operate("POST /users?name=bob&password=nacos").want(200, `"warning"`)
	r.ask("", "POST /rollcall/v1/login?username=bob&password=nacos").want(200, `"warning"`)
	r.operate("POST /users?name=carol&passwordHash=" + hash).want(200)
	r.operate("POST /users?name=dave&password=both at once&passwordHash=" + hash).want(400)
	r.operate("PUT /users/bob/password?password=both at once&passwordHash=" + hash).want(400)
	r.operate("PUT /users/bob/password?passwordHash=" + hash).want(200)
	r.operate("POST /roles?role=ROLE_ADMIN&user=carol").want(200)
	wantEqual(t, decode[opsv1.Users](r.operate("GET /users")).Users[1:3], []opsv1.User{
		{Name: "bob", Roles: []string{}, PasswordID: opsv1.PasswordID(hash)},
		{Name: "carol", Roles: []string{"ROLE_ADMIN"}, Admin: true, PasswordID: opsv1.PasswordID(hash)},
	})

	bob := r.session("bob", authtest.Password)
	r.operate("DELETE /users/bob").want(200)
	r.operate("DELETE /users/bob").want(404)
	r.ask(bob, "GET /v2/who").want(403)
	r.operate("DELETE /users/alice/sessions").want(200)
	r.ask(r.alice, "GET /v2/who").want(403)
	r.session("alice", authtest.Password)
}

func TestRolesAndPermissions(t *testing.T) {
	r := newRig(t)
	permissions := func() []opsv1.Permission { return decode[opsv1.Permissions](r.operate("GET /permissions")).Permissions }
	r.operate("POST /roles?role=dev&user=nacos").want(200)
	r.operate("POST /permissions?role=dev&resource=prod:*:*&action=rw").want(200)
	r.operate("DELETE /permissions?role=dev&resource=dev:*:*&action=r").want(200)
	r.operate("DELETE /roles?role=dev&user=").want(400) // an unset variable must not delete the role
	r.operate("DELETE /roles?role=dev&user=alice").want(200)
	wantEqual(t, permissions(), []opsv1.Permission{{Role: "dev", Resource: "prod:*:*", Action: "rw"}})
	wantEqual(t, decode[opsv1.Self](r.ask(r.alice, "GET "+selfPath)).Grants, nil)
	r.operate("DELETE /roles?role=dev").want(200)
	wantEqual(t, permissions(), []opsv1.Permission{})
}

func TestMachineTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		for _, wrong := range []string{"ttl=0s&grant=r *", "ttl=-1h&grant=r *", "ttl=soon&grant=r *", "grant=r"} {
			r.operate("POST /tokens?name=ci&" + wrong).want(400)
		}
		got := decode[opsv1.Token](r.operate("POST /tokens?name=ci&ttl=1h&grant=r dev:*:*&grant=rw prod:*:*"))
		r.ask(got.Token, "GET /v2/who").is("user token:ci")
		wantEqual(t, decode[opsv1.Tokens](r.operate("GET /tokens")).Tokens, []opsv1.Token{{
			Use:  &opsv1.KeyUse{State: opsv1.KeyUnused},
			Name: "ci", Creator: "nacos", Created: time.Now().UnixMilli(), Expires: time.Now().Add(time.Hour).UnixMilli(),
			Grants: []opsv1.Grant{{Resource: "dev:*:*", Action: "r"}, {Resource: "prod:*:*", Action: "rw"}},
		}})
		r.operate("DELETE /tokens/ci").want(200)
		r.ask(got.Token, "GET /v2/who").want(403)
	})
}

func TestKeysAndCertificates(t *testing.T) {
	r := newRig(t)
	key := decode[opsv1.AccessKey](r.operate("POST /access-keys?user=alice&region=north"))
	if list := r.operate("GET /access-keys").want(200, key.ID, "alice", "north"); strings.Contains(list.Body, key.Secret) {
		t.Errorf("the list shows the secret: %s", list.Body)
	}
	r.operate("POST /certificates?subject=CN%3Dapp&user=alice").want(200)
	r.operate("POST /certificates?subject=CN%3Dapp").want(400) // it would remove the entry
	wantEqual(t, decode[opsv1.Certificates](r.operate("GET /certificates")).Certificates, []opsv1.Certificate{{Subject: "CN=app", User: "alice"}})
	r.operate("POST /tokens?name=ci&grant=r *").want(200)
	counts := func() opsv1.AccountCounts { return decode[opsv1.AccountCounts](r.operate("GET /accounts")) }
	wantEqual(t, counts(), opsv1.AccountCounts{Users: 2, Permissions: 1, Tokens: 1, AccessKeys: 1, Certificates: 1})
	r.operate("DELETE /access-keys/" + key.ID).want(200)
	r.operate("DELETE /certificates?subject=CN%3Dapp").want(200)
	wantEqual(t, counts(), opsv1.AccountCounts{Users: 2, Permissions: 1, Tokens: 1})

	r.operate("POST /signing-keys").want(200)
	wantEqual(t, len(decode[opsv1.SigningKeys](r.operate("GET /signing-keys")).SigningKeys), 2)
}

// askedClients calls asked for each question about uses.
type askedClients struct {
	noClients
	asked func()
}

func (c askedClients) Uses(ctx context.Context, keys []string) (auth.Uses, error) {
	c.asked()
	return c.noClients.Uses(ctx, keys)
}

func TestRevocationWaitsForNoMember(t *testing.T) {
	for _, request := range []string{
		"DELETE /rollcall/v1/tokens/ci", "DELETE /rollcall/v1/access-keys/KEY", "DELETE /rollcall/v1/users/alice?credentials=delete",
		"DELETE /rollcall/v1/roles?role=ROLE_ADMIN&user=alice&credentials=delete",
	} {
		r := newRig(t)
		r.must(r.accounts.Apply(&auth.AddRole{Role: auth.AdminRole, User: "alice"}))
		r.ask(r.alice, "POST /rollcall/v1/tokens?name=ci&grant=r+*").want(200)
		key := decode[opsv1.AccessKey](r.ask(r.alice, "POST /rollcall/v1/access-keys?user=nacos"))
		var valid []int // at each question
		r.clients = askedClients{asked: func() { valid = append(valid, len(r.accounts.MachineTokens())+len(r.accounts.AccessKeys())) }}
		r.ask(r.admin, strings.Replace(request, "KEY", key.ID, 1)).want(200)
		if len(valid) != 1 || valid[0] == 2 {
			t.Errorf("%s: the members were asked while %v credentials were valid, want one question after the deletion", request, valid)
		}
	}
}
