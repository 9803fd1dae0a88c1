package account

import (
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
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

// logout answers POST /rollcall/v1/logout. It deletes the cookie; the token stays valid until
// it expires.
func (a *API) logout(x *httpd.Exchange) (any, error) {
	setCookie(x, "", -time.Second)
	return opsv1.Done{}, nil
}
