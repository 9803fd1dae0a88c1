package account

import (
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// A server whose authentication is off may still have accounts: its clients are being prepared for
// logins, or other members of its cluster require them.

// OpenRoutes returns the routes for a server without authentication. nacos are the routes that
// accept any login. Those of Rollcall's own API answer that authentication is off, because a 404
// would suggest that the server does not know them.
func (a *API) OpenRoutes(nacos []httpd.Route) []httpd.Route {
	for i := range nacos {
		if r := &nacos[i]; strings.HasSuffix(r.Path, "/login") {
			r.Handler = a.tryLogin(r.Handler)
		}
	}
	routes := a.operatorRoutes()
	for i := range routes {
		switch r := &routes[i]; r.Path {
		case countPath:
		case selfPath:
			r.Resource = httpd.Open
			r.Handler = func(x *httpd.Exchange) {
				opswire.Answer(x, 200, opsv1.Self{Admin: true, HidesCopies: true, KeepsCopies: true, NacosGeneration: a.generation()})
			}
		default:
			r.Resource = httpd.Open
			r.Handler = func(x *httpd.Exchange) {
				opswire.Refuse(x, 409, "authentication is off: start the server with --auth=on to manage users, permissions, tokens and keys")
			}
		}
	}
	return slices.Concat(nacos, firstAdminRoutes("authentication is off"), routes)
}

// tryLogin returns a handler that answers a correct password with a real session, which is valid
// also where authentication is on. It passes other logins to acceptAny.
func (a *API) tryLogin(acceptAny httpd.Handler) httpd.Handler {
	return func(x *httpd.Exchange) {
		if !a.accounts.Empty() {
			if login, err := a.guard.Login(loginCredentials(x)); err == nil {
				a.authorizer.RecordLogin(loginCause(x, "http"), login.User)
				values.Login(x, values.LoginAnswer{User: login.User, Token: login.Token, TTL: login.TTL, Admin: true})
				return
			}
		}
		acceptAny(x)
	}
}

// AuthorizeOpen is the check of HTTP requests on a server without authentication. It protects only
// the accounts, because they are valid again when authentication is on.
func (a *API) AuthorizeOpen() httpd.AuthorizeFunc {
	authorize := Authorize(a.authorizer)
	return func(x *httpd.Exchange, need auth.Access) (auth.Caller, *httpd.Denial) {
		if r := x.Route().Resource; r != httpd.Secrets && r != httpd.Follow || a.accounts.Empty() {
			return auth.Unrestricted(""), nil
		}
		caller, denied := authorize(x, need)
		if denied != nil {
			denied.Reason = "authentication is off, but this request needs the login of an administrator to protect the stored users and keys: " + denied.Reason
		}
		return caller, denied
	}
}
