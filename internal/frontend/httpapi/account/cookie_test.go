package account

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth/authtest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func TestLogout(t *testing.T) {
	r := newRig(t)
	logIn := func() string {
		return r.ask("", "POST /rollcall/v1/login?cookie=true&username=alice&password="+authtest.Password).cookie().Value
	}
	logOut := func(token string) answer {
		t.Helper()
		got := r.ask("", "POST /rollcall/v1/logout", "Cookie", "rollcall="+token)
		if cookie := got.cookie(); cookie.MaxAge >= 0 {
			t.Errorf("a logout sets the cookie %s", cookie)
		}
		return got
	}
	token, other := logIn(), logIn()
	r.ask(token, "GET /v1/ns/who").is("user alice")
	for range 2 {
		logOut(token).is(`{"logout":{"ended":true}}`)
	}
	r.ask("", "GET /rollcall/v1/who", "Cookie", "rollcall="+token).want(403, "revoked")
	r.ask(token, "GET /v1/ns/who").want(403, "token invalid!")

	logOut("").is(`{"logout":{"ended":false}}`)
	logOut(r.alice).want(200, `"warning"`, `"ended":false`, "session-without-id")
	r.ask("", "POST /rollcall/v1/logout", "Cookie", "rollcall="+other, "Sec-Fetch-Site", "cross-site").want(403)
	r.logErr = errors.New("an internal error")
	logOut(other).want(200, `"warning"`, `"ended":false`, "log says why")

	r.ask(other, "GET /v1/ns/who").is("user alice")
	r.ask(r.alice, "GET /v1/ns/who").is("user alice")
	if len(r.changes) != 1 || r.changes[0].Actor != "alice" || r.changes[0].Op != "logout" {
		t.Errorf("the changes are %+v, want one logout by alice", r.changes)
	}
}

func TestLogoutWhileStarting(t *testing.T) {
	r := &rig{t: t}
	r.serve(nil, []httpd.Route{LogoutWhileStarting(slog.New(slog.DiscardHandler))})
	got := r.ask("", "POST /rollcall/v1/logout", "Cookie", "rollcall=token").want(200, `"warning"`, `"ended":false`, `"code":"server-starting"`)
	if cookie := got.cookie(); cookie.Name != "rollcall" || cookie.MaxAge >= 0 {
		t.Errorf("a logout sets the cookie %s", cookie)
	}
	r.ask("", "POST /rollcall/v1/logout", "Sec-Fetch-Site", "cross-site").want(403)
}
