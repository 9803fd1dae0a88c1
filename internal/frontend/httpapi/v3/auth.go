package v3

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// OpenAuthRoutes returns the calls for users of a server without authentication,
// which are not among [API.Routes]. Any login succeeds, because fleets bring the
// passwords of their old server. Users, roles and permissions can be read, are empty,
// and cannot be changed.
func (a *API) OpenAuthRoutes() []httpd.Route {
	const user, role, permission = "/v3/auth/user", "/v3/auth/role", "/v3/auth/permission"
	grant := []string{"role", "resource", "action"}
	return []httpd.Route{
		httpd.Change("POST", user+"/login", httpd.Open, a.login),

		httpd.Get(user+"/list", resourceUsers, a.emptyPage),
		httpd.Get(user+"/search", resourceUsers, a.emptySearch("username")),
		httpd.Change("POST", user, resourceUsers, a.unchangeable("username", "password")),
		httpd.Change("PUT", user, resourceUsers, a.unchangeable("username", "newPassword")),
		httpd.Change("DELETE", user, resourceUsers, a.unchangeable("username")),

		httpd.Get(role+"/list", resourceRoles, a.emptyPage),
		httpd.Get(role+"/search", resourceRoles, a.emptySearch("role")),
		httpd.Change("POST", role, resourceRoles, a.unchangeable("role", "username")),
		httpd.Change("DELETE", role, resourceRoles, a.unchangeable("role")),

		httpd.Get(permission+"/list", resourcePermission, a.emptyPage),
		httpd.Change("POST", permission, resourcePermission, a.unchangeable(grant...)),
		httpd.Change("DELETE", permission, resourcePermission, a.unchangeable(grant...)),
	}
}

// login answers POST /auth/user/login, without the envelope.
func (a *API) login(x *httpd.Exchange) {
	f := modern.NewParams(x)
	username := f.Need("username")
	f.Need("password")
	if err := f.Err(); err != nil {
		a.Fail(x, err)
		return
	}
	values.OpenLogin(x, username, a.Core.Now().Wall)
}

// emptyPage answers with a page of an empty list.
func (a *API) emptyPage(x *httpd.Exchange) {
	f := modern.NewParams(x)
	p := page{f.NeedInt("pageNo"), f.NeedInt("pageSize")}
	if err := f.Err(); err != nil {
		a.Fail(x, err)
		return
	}
	a.Value(x, p.with([]any{}, 0))
}

// emptySearch returns a handler for a search that never finds anything. It requires param.
func (a *API) emptySearch(param string) httpd.Handler {
	return func(x *httpd.Exchange) {
		f := modern.NewParams(x)
		f.Need(param)
		if err := f.Err(); err != nil {
			a.Fail(x, err)
			return
		}
		a.Value(x, []any{})
	}
}

// unchangeable returns a handler that refuses a change after it checked the required
// parameters.
func (a *API) unchangeable(params ...string) httpd.Handler {
	return func(x *httpd.Exchange) {
		f := modern.NewParams(x)
		for _, param := range params {
			f.Need(param)
		}
		err := f.Err()
		if err == nil {
			err = &modern.Fault{
				Status: 403, Code: modern.AccessDenied,
				Data: values.AuthOffText,
			}
		}
		a.Fail(x, err)
	}
}
