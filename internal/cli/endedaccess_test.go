package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

// as returns the target with the login of another user, who has the same password.
func (i *importTarget) as(user string) *importTarget {
	other := *i
	other.login = slices.Clone(i.login)
	other.login[3] = user
	return &other
}

func (i *importTarget) addUser(name string, roles ...string) {
	i.t.Helper()
	i.want("users add "+name+" --new-password-file "+i.login[5], exitOK)
	for _, role := range roles {
		i.want("roles add "+role+" "+name, exitOK)
	}
}

func (i *importTarget) addToken(name, grant string) string {
	i.t.Helper()
	got := run(i.t, Process{}, append([]string{"tokens", "add", name, "--allow", grant}, i.login...)...)
	if got.code != exitOK {
		i.t.Fatalf("tokens add: %+v", got)
	}
	return strings.TrimSpace(got.stdout)
}

// wantHTTP sends a request such as "GET /path" with a token, and returns the body.
func (i *importTarget) wantHTTP(token, request string, status int, part string) []byte {
	i.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(i.t.Context(), method, "http://"+i.login[1]+path, nil)
	if err != nil {
		i.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		i.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	if resp.StatusCode != status || !strings.Contains(string(body), part) {
		i.t.Fatalf("%s: got %d %s, want %d with %q", request, resp.StatusCode, body, status, part)
	}
	return body
}

// session logs in like a tool of Nacos.
func (i *importTarget) session() string {
	i.t.Helper()
	var login struct{ AccessToken string }
	if err := json.Unmarshal(i.wantHTTP("", "POST /nacos/v1/auth/login?username="+i.login[3]+"&password="+testPassword, 200, ""), &login); err != nil {
		i.t.Fatal(err)
	}
	return login.AccessToken
}

func TestRepeatedImportKeepsRevocations(t *testing.T) {
	t.Parallel()
	from := newImportTarget(t, "")
	from.addUser("carol", "ROLE_ADMIN", "dev")
	from.want("permissions add dev r shop:*:*", exitOK)
	from.want("permissions add dev r shop:G:config/db", exitOK) // the first import needs only the wider one
	to := newImportTarget(t, from.login[1])
	to.addUser("carol")
	to.want(to.from, exitOK, "ROLE_ADMIN of carol created", "dev r shop:*:* created")
	to.want("roles delete ROLE_ADMIN carol", exitOK)
	to.want("permissions delete dev r shop:*:*", exitOK)
	from.want("permissions add dev r new:*:*", exitOK)
	for _, mode := range []string{" --dry-run", " --overwrite"} {
		to.want(to.from+mode, exitFailed, "import", "1 permission", "ROLE_ADMIN of carol", "dev r shop:*:*", "dev r shop:G:config/db", "--overwrite-only accounts")
	}
	to.as("carol").want("users", exitFailed, "not an administrator")
	to.as("carol").want("config get -n shop -g G db", exitFailed, "no permission")
	to.want(to.from+" --overwrite-only accounts", exitOK, "ROLE_ADMIN of carol created", "dev r shop:*:* created")
}

func TestRepeatedImportKeepsUsersDeleted(t *testing.T) {
	t.Parallel()
	to := newImportTarget(t, recordedNacos(t, "2.5.1", nil))
	to.want(to.from, exitOK, "1 user")
	var list struct{ Users []struct{ Name string } }
	if err := json.Unmarshal(to.wantHTTP(to.session(), "GET /rollcall/v1/users", 200, ""), &list); err != nil {
		t.Fatal(err)
	}
	for _, u := range list.Users {
		if u.Name != "nacos" {
			to.want("users delete "+u.Name, exitOK)
		}
	}
	to.want(to.from, exitFailed, "imported nothing", "was deleted in")
	to.want(to.from+" --overwrite-only accounts", exitOK, "imported 1 user, 1 role")
}

func TestImportStopsAtADeletedNamespace(t *testing.T) {
	t.Parallel()
	to := newImportTarget(t, recordedNacos(t, "2.5.1", nil))
	to.want("namespaces add shop", exitOK)
	to.addToken("old", "r shop:*:*")
	to.want("namespaces delete shop", exitOK)
	to.want(to.from+" --overwrite-only namespaces", exitFailed, "its permissions would apply again")
	to.want("config get -n shop app.yaml", exitFailed)
	to.want("tokens delete old", exitOK)
	to.want(to.from+" --overwrite-only namespaces", exitOK, "imported 1 namespace")
}

func TestLogoutEndsTheSession(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withLogin)
	target := &importTarget{t: t, login: []string{"--server", s.Addr()}}
	logIn := func() (environ []string, token string) {
		home := t.TempDir()
		environ = []string{"HOME=" + home, "ROLLCALL_SERVER=" + s.URL()}
		runSteps(t, environ, step{"login nacos --password-file " + passwordFile(t, testPassword), exitOK, "logged in"})
		var stored map[string]struct{ Token string }
		if err := json.Unmarshal(readFile(t, filepath.Join(home, ".config", "rollcall", "sessions.json")), &stored); err != nil {
			t.Fatal(err)
		}
		return environ, stored[s.URL()].Token
	}
	here, copied := logIn()
	elsewhere, other := logIn()
	runSteps(t, here, step{"logout", exitOK, "logged nacos out"})
	target.wantHTTP(copied, "GET /rollcall/v1/users", 403, "revoked")
	target.wantHTTP(other, "GET /rollcall/v1/users", 200, "nacos")
	s.Stop(t)
	runSteps(t, elsewhere, step{"logout", exitFailed, "rollcall users logout nacos"}, step{"logout", exitOK, "there is no session"})
}

func TestTokensOfALeavingAdministrator(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	s.addUser("bob", "ROLE_ADMIN")
	token := s.as("bob").addToken("bobs", "rw *:*:*")
	const lookUp = "GET /nacos/v1/ns/instance/list?serviceName=orders"
	s.want("tokens", exitOK, "bobs never rw *:*:* bob")
	for _, command := range []string{"users delete bob", "roles delete ROLE_ADMIN bob"} {
		s.want(command, exitFailed, "token:bobs", "--credentials=delete")
	}
	s.want("users logout bob", exitOK, "which stay valid: token:bobs")
	s.want("users delete bob --credentials=drop", exitFailed, `"keep" or "delete"`)
	s.wantHTTP(token, lookUp, 200, "")
	s.want("users delete bob --credentials=delete", exitOK, "deleted user bob", "token:bobs")
	s.wantHTTP(token, lookUp, 403, "")
}

func TestNamespaceWithTheIDOfADeletedOne(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	s.addUser("ann", "team")
	s.want("permissions add team r stage:*:*", exitOK)
	s.want("permissions add team r *:public:*", exitOK)
	s.want("namespaces add stage", exitOK, "created", "already names the namespace: team (ann) r stage:*:*")
	token := s.addToken("old", "r stage:*:*")
	session := s.session()
	s.wantHTTP(session, "DELETE /nacos/v1/console/namespaces?namespaceId=stage", 200, "true")
	s.wantHTTP(token, "GET /nacos/v1/ns/instance/list?serviceName=orders&namespaceId=stage", 200, "")

	s.want("namespaces add stage", exitFailed, "team (ann) r stage:*:*", "token:old r stage:*:*", "--accept")
	s.wantHTTP(session, "POST /rollcall/v1/namespaces?id=stage", 409, "token:old")
	s.wantHTTP(session, "GET /rollcall/v1/consequences/namespace?of=create&namespace=stage", 200, `"needs":"keepPermissions"`)
	s.wantHTTP(session, "POST /rollcall/v1/namespaces?id=stage&keepPermissions=true&ifPlan=outdated", 409, "plan-changed")
	s.want("namespaces add stage --keep-permissions", exitOK, "created")
}

func TestRoleWithoutUsers(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	s.addUser("ann", "team")
	s.want("permissions add team rw prod:*:*", exitOK)
	s.addUser("ben", "team")
	s.want("users delete ann", exitOK)
	s.want("users delete ben", exitOK)
	s.addUser("ann")
	s.want("roles add team ann", exitFailed, "rw prod:*:*", "--accept")
	s.wantHTTP(s.session(), "POST /rollcall/v1/roles?role=team&user=ann", 409, "rw prod:*:*")
	s.want("roles add team ann --keep-permissions", exitOK)
	// This is how the tools of Nacos move a role.
	s.wantHTTP(s.session(), "DELETE /nacos/v1/auth/roles?role=team&username=ann", 200, "ok")
	s.wantHTTP(s.session(), "POST /nacos/v1/auth/roles?role=team&username=nacos", 200, "ok")
}

func TestNamesThatNoPathCanHave(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	for _, name := range []string{"a/b", ".", "..", `a\b`, "a;b", "100%"} {
		s.addUser(name)
		s.as(name).want("users password "+name+" --new-password-file "+s.login[5], exitOK)
		s.as(name).want("users password nacos --new-password-file "+s.login[5], exitFailed, "not an administrator")
		s.want("users logout "+name, exitOK)
		s.want("users delete "+name, exitOK)
		s.want("users delete "+name, exitFailed, "does not exist")
		s.addToken(name, "r *")
		s.want("tokens delete "+name, exitOK)
	}
}

func TestOwnPasswordOfAnAdministrator(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	const own, byNacos = "PUT /rollcall/v1/passwords?name=nacos&password=" + testPassword, "PUT /nacos/v1/auth/users?username=nacos&newPassword=" + testPassword
	s.wantHTTP(s.session(), own, 403, "oldPassword")
	s.wantHTTP(s.session(), own+"&oldPassword=guess", 403, "the current password is wrong")
	s.wantHTTP(s.session(), own+"&oldPassword="+testPassword, 200, "")
	s.wantHTTP(s.session(), byNacos+"&oldPassword=guess", 403, "")
	s.wantHTTP(s.session(), byNacos, 200, "ok")
}

func TestConsequencesOfDeletions(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	s.want("namespaces add prod", exitOK)
	s.addUser("shop", "shop")
	s.want("permissions add shop rw prod:*:*", exitOK)
	s.want("keys add shop", exitOK)
	shop, admin := s.as("shop").session(), s.session()
	s.wantHTTP(shop, "POST /nacos/v1/ns/instance?namespaceId=prod&serviceName=orders&ip=127.0.0.1&port=80&app=orders", 200, "ok")
	s.wantHTTP(shop, "POST /nacos/v1/cs/configs?tenant=prod&group=G&dataId=a&content=x", 200, "true")
	const preview = "GET /rollcall/v1/consequences/"
	for request, parts := range map[string][]string{
		"accounts?of=delete-user&user=shop":                                   {"access keys of shop will be deleted", "orders 127.0.0.1", "sessions"},
		"accounts?of=delete-role&user=shop&role=shop":                         {"lose these permissions: rw prod:*:*", "orders 127.0.0.1"},
		"accounts?of=delete-permission&role=shop&action=rw&resource=prod:*:*": {"orders 127.0.0.1"},
		"namespace?of=delete&namespace=prod": {
			"has configurations", "its services", "shop (shop) rw prod:*:*", "still use", `"blocked":true`,
		},
	} {
		for _, part := range parts {
			s.wantHTTP(admin, preview+request, 200, part)
		}
		s.wantHTTP(shop, preview+request, 403, "")
	}
	s.want("namespaces delete prod", exitFailed, "has configurations", "its services")
}

func TestHarmlessDeletionsNameNoLoss(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	s.want("namespaces add empty", exitOK)
	s.addUser("ann", "team", "spare")
	s.want("permissions add team r prod:*:*", exitOK)
	s.want("permissions add spare r prod:*:*", exitOK)
	admin := s.session()
	for request, part := range map[string]string{
		"accounts?of=delete-user&user=ann":            "sessions",
		"accounts?of=delete-role&user=ann&role=spare": "will lose no permission",
		"namespace?of=delete&namespace=empty":         `"notices":[]`,
	} {
		got := string(s.wantHTTP(admin, "GET /rollcall/v1/consequences/"+request, 200, part))
		for _, loss := range []string{"access keys", "lose these", "may lose their access", `"needs"`, `"blocked"`} {
			if strings.Contains(got, loss) {
				t.Errorf("%s: got %s, want it without %q", request, got, loss)
			}
		}
	}
	s.want("roles delete spare ann", exitOK)
	s.want("users delete ann", exitOK)
	s.want("namespaces delete empty", exitOK)
}

func TestAnonymousClientsAreShownAndProtected(t *testing.T) {
	t.Parallel()
	s := newAnonymousTarget(t, "")
	s.want("namespaces add pay", exitOK, "open to clients without a login", "rollcall anonymous close pay")
	for n := range 7 {
		s.wantHTTP("", fmt.Sprintf("GET /nacos/v1/ns/instance/list?namespaceId=pay&serviceName=orders&app=shop%d", n), 200, "")
	}
	s.want("anonymous", exitOK, "shop6 at 127.0.0.1")
	s.want("anonymous close pay --dry-run", exitOK, "shop6 at 127.0.0.1")
	s.want("permissions delete ROLE_ANONYMOUS rw *:*:naming/*", exitFailed, "pay: shop0 127.0.0.1")
	s.wantHTTP(s.session(), "DELETE /nacos/v1/auth/permissions?role=ROLE_ANONYMOUS&action=r&resource=*:*:config/*", 200, "ok")
	s.want("history --kind audit", exitOK, "anonymous-clients pay/shop0")
	s.want("permissions delete ROLE_ANONYMOUS rw *:*:naming/* --force", exitOK)

	s.want("anonymous close pay --force", exitOK)
	if got := run(t, Process{}, append([]string{"namespaces", "add", "later"}, s.login...)...); got.code != exitOK || got.stderr != "" {
		t.Errorf("a closed namespace: %+v", got)
	}
	s.want("anonymous", exitOK, "later closed")
}
