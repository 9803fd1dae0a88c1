package cli

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// accessObjections has no case for [confirm.CredentialInUse], which stops no script; see TestKeysDeleteAsksOnATerminal.
func accessObjections() []objectionCase {
	line := func(s *importTarget, command string) []string { return append(strings.Fields(command), s.login...) }
	return []objectionCase{
		{confirm.CreatedCredential, func(t *testing.T) (Process, []string, func()) {
			s := newImportTarget(t, "")
			s.addUser("bob", "ROLE_ADMIN")
			s.as("bob").addToken("ci", "r *")
			return Process{}, line(s, "users delete bob"), func() { s.as("bob").want("keys add nacos", exitOK) }
		}},
		{confirm.AnonymousClients, func(t *testing.T) (Process, []string, func()) {
			s := newAnonymousTarget(t, "")
			lookUp := func(app string) {
				s.wantHTTP("", "GET /nacos/v1/ns/instance/list?serviceName=orders&app="+app, 200, "")
			}
			lookUp("shop")
			return Process{}, line(s, "anonymous close public"), func() { lookUp("billing") }
		}},
		{confirm.UnknownClients, func(t *testing.T) (Process, []string, func()) {
			members := servertest.NewCluster(t, 3, withKeyAdmin, func(c *server.Config) { c.Auth.Guard.Anonymous = true })
			admin := keyAdmin{t, members[0]}
			return Process{Environ: admin.environ()}, []string{"anonymous", "close", "--all"}, func() {
				members[2].Stop(t)
				waittest.Until(t, "the others have a leader", func() bool { return run(t, Process{Environ: admin.environ()}, "keys", "rotate").code == exitOK })
			}
		}},
		{confirm.LeftOverPermission, func(t *testing.T) (Process, []string, func()) {
			s := newImportTarget(t, "")
			s.addUser("ann", "team")
			s.want("permissions add team r prod:*:*", exitOK)
			s.want("roles delete team ann", exitOK)
			return Process{}, line(s, "roles add team ann"), func() { s.want("permissions add team r prod:G:*", exitOK) }
		}},
		{confirm.OldContents, func(t *testing.T) (Process, []string, func()) {
			s := newImportTarget(t, "")
			s.leaveContents("stage", "a.yaml")
			return Process{}, line(s, "namespaces add stage"), func() { s.leaveContents("stage", "b.yaml") }
		}},
	}
}

// leaveContents publishes a configuration and deletes it.
func (i *importTarget) leaveContents(namespace, dataID string) {
	i.t.Helper()
	for _, method := range []string{"POST", "DELETE"} {
		i.wantHTTP(i.session(), method+" /nacos/v1/cs/configs?group=DEFAULT_GROUP&content=hush&tenant="+namespace+"&dataId="+dataID, 200, "true")
	}
}

func TestStartClean(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	s.want("namespaces add stage", exitOK)
	s.addUser("ann", "team")
	s.want("permissions add team r stage:*:*", exitOK)
	s.leaveContents("stage", "a.txt")
	s.leaveContents("stage", "b.txt")
	s.want("namespaces delete stage", exitOK)
	s.want("namespaces add stage", exitFailed, "team (ann) r stage:*:*", "deleted configurations (2)", "--start-clean")
	s.want("namespaces add stage --keep-permissions", exitFailed, "old-contents stage@")
	s.wantHTTP(s.session(), "POST /rollcall/v1/namespaces?id=stage&dryRun=true", 200, `"kind":"old-contents"`)
	s.wantHTTP(s.session(), "POST /rollcall/v1/namespaces?id=stage&dryRun=true&startClean=true", 200, `"plan"`)
	s.want("config get -n stage a.txt 1", exitOK, "hush")
	s.want("namespaces add stage --start-clean", exitOK, "created")
	for _, name := range []string{"a.txt", "b.txt"} {
		s.want("config get -n stage "+name+" 1", exitFailed, "erased")
	}
	s.as("ann").want("config get -n stage a.txt 1", exitFailed, "no permission")
}

func TestRoutesOfNacosNoteTheirObjections(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	const lookUp = "GET /nacos/v1/ns/instance/list?serviceName=orders"
	for user, request := range map[string]string{"ann": "/v1/auth/users?", "bob": "/v3/auth/user?", "cy": "/v1/auth/roles?role=ROLE_ADMIN&"} {
		s.addUser(user, "ROLE_ADMIN")
		token := s.as(user).addToken(user+"s", "r *")
		s.wantHTTP(s.session(), "DELETE /nacos"+request+"username="+user, 200, "ok")
		s.as(user).want("users", exitFailed)
		s.wantHTTP(token, lookUp, 200, "")
		s.want("history --kind audit", exitOK, "created-credential token:"+user+"s")
		s.want("doctor --grpc off", exitFailed, "token "+user+"s of "+user)
	}

	s.addToken("old", "r stage:*:*")
	s.want("namespaces add stage", exitOK)
	for _, path := range []string{
		"/v1/console/namespaces?customNamespaceId", "/v2/console/namespace?namespaceId",
		"/v3/admin/core/namespace?namespaceId", "/v3/console/core/namespace?customNamespaceId",
	} {
		s.want("namespaces delete stage", exitOK)
		s.wantHTTP(s.session(), "POST /nacos"+path+"=stage&namespaceName=n", 200, "true")
	}
	s.want("history --kind audit", exitOK, "left-over-permission token:old r stage:*:*")
}

func TestClientsOfCredentials(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	s.addUser("bob", "ROLE_ADMIN")
	token := s.as("bob").addToken("ci", "r *")
	s.want("tokens", exitOK, "ci never r * bob none")
	s.wantHTTP(token, "GET /nacos/v1/ns/instance/list?serviceName=orders&app=job", 200, "")
	s.want("tokens", exitOK, "in use job at 127.0.0.1")
	session := s.session()
	for _, request := range []string{
		"DELETE /rollcall/v1/tokens/ci?dryRun=true", "DELETE /rollcall/v1/users/bob?credentials=delete&dryRun=true",
		"DELETE /rollcall/v1/roles?role=ROLE_ADMIN&user=bob&credentials=delete&dryRun=true", "GET /rollcall/v1/consequences/accounts?of=delete-token&name=ci",
	} {
		got := string(s.wantHTTP(session, request, 200, `"accept":"credential-in-use token:ci"`))
		if !strings.Contains(got, "job 127.0.0.1") || strings.Contains(got, "no running client") {
			t.Errorf("%s: got %s", request, got)
		}
	}
	s.want("tokens delete ci", exitOK, "warning: token:ci is in use", "job 127.0.0.1")
	s.addToken("ci", "r *")
	s.want("tokens", exitOK, "ci never r * nacos none")
}

func TestOnlyAdministratorIsRefusedFirst(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	s.addToken("ci", "r *")
	s.want("users delete nacos", exitFailed, "only administrator")
	s.wantHTTP(s.session(), "GET /rollcall/v1/consequences/accounts?of=delete-user&user=nacos", 400, "only administrator")
}

func TestDeleteAWholeRole(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	s.addUser("ann", "team")
	s.want("permissions add team r prod:*:*", exitOK)
	s.want("roles delete team", exitUsage, "--all")
	s.want("roles delete team --all", exitOK, "deleted the role team")
	s.want("roles add team ann", exitOK)
	s.as("ann").want("config get -n prod a", exitFailed, "no permission")
}

func TestTrailOfANamespaceHasItsPermissions(t *testing.T) {
	t.Parallel()
	s := newImportTarget(t, "")
	s.addUser("ann", "team")
	isShown := map[string]bool{"prod:a:*": true, "pr*:b:*": true, "*:c:*": true, "test:d:*": false, ":e:*": false}
	for resource := range isShown {
		s.want("permissions add team r "+resource, exitOK)
	}
	const query = "GET /rollcall/v1/history?namespace=prod&kind=account+changed"
	got := string(s.wantHTTP(s.session(), query, 200, ""))
	for resource, want := range isShown {
		if strings.Contains(got, resource) != want {
			t.Errorf("want %s shown: %t, in %s", resource, want, got)
		}
	}
	s.want("permissions add team r prod:*:*", exitOK)
	if got := string(s.wantHTTP(s.as("ann").session(), query, 200, "")); strings.Contains(got, "permission") {
		t.Errorf("a reader of the namespace gets %s", got)
	}
}
