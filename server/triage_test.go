package server_test

import (
	"net/url"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

// triageServer is a server with logins. The user alice may change one service in the namespace prod.
type triageServer struct {
	t            *testing.T
	server       *servertest.Server
	admin, alice string // tokens
}

func newTriageServer(t *testing.T, service string) *triageServer {
	t.Helper()
	s := &triageServer{t: t, server: servertest.New(t, servertest.WithDataDir(t.TempDir()), withAuth)}
	s.admin = loginAs(t, s.server, "nacos", adminPassword)
	s.call(s.admin, 200, "POST /users", "name=alice&password=first-password")
	s.call(s.admin, 200, "POST /roles", "role=shop&user=alice")
	s.call(s.admin, 200, "POST /permissions", "role=shop&resource=prod:*:naming/"+service+"&action=rw")
	s.alice = loginAs(t, s.server, "alice", "first-password")
	return s
}

// call makes a call of the operator API, checks its status, and returns its answer.
func (s *triageServer) call(token string, wantStatus int, route, form string) string {
	s.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	values, err := url.ParseQuery(form)
	if err != nil {
		s.t.Fatal(err)
	}
	status, body := as(s.t, s.server, token, method, "/rollcall/v1"+path, values)
	want(s.t, route+" "+form, status, body, wantStatus)
	return body
}

func (s *triageServer) restart() {
	s.server.Stop(s.t)
	s.server = servertest.New(s.t, servertest.WithDataDir(s.server.DataDir()), withAuth)
}

func TestSilencesNeedRightsAndSurviveARestart(t *testing.T) {
	t.Parallel()
	s := newTriageServer(t, "orders")

	s.call("", 403, "POST /silences", "kind=*&for=1h&reason=anonymous")
	s.call(s.alice, 403, "POST /silences", "namespace=prod&for=1h&reason=all")
	s.call(s.alice, 403, "POST /silences", "kind=member-down&for=1h&reason=server")
	s.call(s.alice, 400, "POST /silences", "namespace=prod&application=orders&for=soon&reason=typo")
	s.call(s.alice, 200, "POST /silences", "namespace=prod&application=orders&for=1d&reason=moving")
	s.call(s.admin, 200, "POST /silences", "namespace=secret&for=1d&reason=hidden")
	s.call(s.alice, 404, "DELETE /silences/2", "")

	s.restart()
	for route, reason := range map[string]string{"GET /silences": "moving", "GET /history?kind=silence-added": "): moving"} {
		if seen := s.call(s.alice, 200, route, ""); strings.Count(seen, reason) != 1 || strings.Contains(seen, "hidden") {
			t.Errorf("%s shows alice %s, want her silence alone", route, seen)
		}
	}
	s.call(s.alice, 200, "DELETE /silences/1", "")
}
