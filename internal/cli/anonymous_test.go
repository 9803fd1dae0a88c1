package cli

import (
	"net/http"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
)

func newAnonymousTarget(t *testing.T, from string) *importTarget {
	t.Helper()
	return newImportTarget(t, from, func(c *server.Config) { c.Auth.Guard.Anonymous = true })
}

func TestAnonymousCommand(t *testing.T) {
	t.Parallel()
	s := newAnonymousTarget(t, "")
	s.want("namespaces add prod --name Production", exitOK)
	resp, err := http.Get("http://" + s.login[1] + "/nacos/v1/ns/instance/list?namespaceId=prod&serviceName=orders&app=shop")
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()

	s.want("anonymous", exitOK, "prod open in use shop at 127.0.0.1", "public open unknown", "less than two minutes ago")
	s.want("anonymous --json", exitOK, `"application": "shop"`, `"complete": false`)
	s.want("status", exitOK, "nacos, administrator; SDKs need none")
	s.want("doctor --grpc off", exitOK, "anybody can make the calls of SDKs in all namespaces")
	for _, wrong := range []string{"anonymous close", "anonymous close prod --all"} {
		s.want(wrong, exitUsage, "name one namespace, or give --all")
	}
	s.want("anonymous close prdo --force", exitFailed, `"prdo" does not exist`)
	s.want("anonymous close Production --dry-run", exitOK, "prod shop at 127.0.0.1")
	s.want("anonymous close prod", exitFailed, "prod: shop 127.0.0.1", "nothing was changed", "--accept 'anonymous-clients prod/shop'")
	s.want("anonymous close public", exitFailed, "less than two minutes ago", "--accept 'unknown-clients recent-start'")
	s.want("anonymous close prod --force", exitOK, "closed the namespace prod", "created later are closed",
		"rollcall permissions add ROLE_ANONYMOUS rw 'prod:*:naming/*'")
	s.want("anonymous close prod", exitOK, "clients must log in for the namespace prod already")
	s.want("doctor --grpc off", exitOK, "in these namespaces: public")
	s.want("anonymous close --all --force", exitOK, "closed all namespaces")
	s.want("anonymous", exitOK, "all clients must log in")
	s.want("doctor --grpc off", exitOK, "clients have to log in")
}

func TestWrongPasswordIsNotAnonymous(t *testing.T) {
	t.Parallel()
	s := newAnonymousTarget(t, "")
	s.login[3] = "nobody"
	s.want("users", exitFailed, "check the user name and the password")
}
