package account

import (
	"cmp"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// The web console keeps its session token in a cookie. Scripts cannot read it, and the browser
// sends it only with requests from the console's own pages to the operator API. The cookie has
// no Path attribute: browsers then use the path of the login request, which is right also
// behind a proxy that adds a prefix.

// operatorAPI is the prefix of the paths for which the cookie is accepted.
const operatorAPI = "/rollcall/v1/"

// cookieName returns the name of the cookie. It contains the port, because browsers share
// cookies between the ports of a host.
func cookieName(x *httpd.Exchange) string {
	_, port, err := net.SplitHostPort(x.Header("Host"))
	if err != nil || port == "" {
		return "rollcall"
	}
	return "rollcall-" + strings.Map(func(r rune) rune {
		if r < '0' || r > '9' {
			return -1
		}
		return r
	}, port)
}

// setCookie sets the session cookie, which expires after ttl. A negative ttl deletes it.
func setCookie(x *httpd.Exchange, token string, ttl time.Duration) {
	c := http.Cookie{Name: cookieName(x), Value: token, MaxAge: int(ttl / time.Second), HttpOnly: true, SameSite: http.SameSiteStrictMode}
	c.Secure = strings.HasPrefix(x.Header("Origin"), "https://")
	x.SetHeader("Set-Cookie", c.String())
}

// cookieToken returns the session token in the cookie of a request, or "".
func cookieToken(x *httpd.Exchange) string {
	if x.Header("Cookie") == "" || !strings.HasPrefix(x.Route().Path, operatorAPI) {
		return ""
	}
	return cookieValue(x, cookieName(x))
}

// cookieValue returns the value of a cookie, or "". It skips malformed cookies, which other
// applications in the company's domain may have set.
func cookieValue(x *httpd.Exchange, name string) string {
	request := http.Request{Header: http.Header{"Cookie": {x.Header("Cookie")}}}
	if c, err := request.Cookie(name); err == nil {
		return c.Value
	}
	return ""
}

// logout answers POST /rollcall/v1/logout. It ends the session in the cookie, or else that of the token, because a proxy may add
// a token to a browser's requests. It deletes the cookie even if that fails, so that the next user of the browser is not logged in.
func (a *API) logout(x *httpd.Exchange) (any, error) {
	setCookie(x, "", -time.Second)
	err := a.guard.LogOut(x.Context(), cause(x, "logout"), cmp.Or(cookieToken(x), headerToken(x), param(x, "accessToken")))
	if err == nil || errors.Is(err, &auth.Error{Reason: auth.BadToken}) {
		return opsv1.Done{Logout: &opsv1.Logout{Ended: err == nil}}, nil
	}
	return unconfirmedLogout(x, a.log, err), nil
}

// LogoutWhileStarting returns the logout route of a server that has not loaded its accounts, such as a member that was
// restarted without a quorum. It only deletes the cookie, which the console's scripts cannot do.
func LogoutWhileStarting(log *slog.Logger) httpd.Route {
	// The console recognizes the code, because such a server cannot show the login page.
	starting := auth.Refusal(auth.Unavailable,
		phrase.New("server-starting", "the server is loading its data or waiting for its cluster", "服务端正在加载数据或等待集群。"))
	return httpd.Change("POST", operatorAPI+"logout", httpd.Open, opswire.Serve(log, func(x *httpd.Exchange) (any, error) {
		setCookie(x, "", -time.Second)
		return unconfirmedLogout(x, log, starting), nil
	}))
}

// unconfirmedLogout returns the answer to a logout whose session may still be valid because of err.
func unconfirmedLogout(x *httpd.Exchange, log *slog.Logger, err error) opsv1.Done {
	why := opswire.Explain(x, log, err).Body
	return opsv1.Done{
		Warning: "a copy of the session may work until it expires",
		Logout:  &opsv1.Logout{Reason: why.Error, ReasonCode: why.ErrorCode},
	}
}
