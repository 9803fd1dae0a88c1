package v1

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// OpenAuthRoutes returns the calls for users of a server without authentication,
// which are not among [API.Routes]. Any login succeeds, because fleets bring the
// passwords of their old server. Users, roles and permissions can be read, are empty,
// and cannot be changed.
func (a *API) OpenAuthRoutes() []httpd.Route {
	const base = "/v1/auth"
	user := []string{"username"}
	role := []string{"role", "username"}
	permission := []string{"role", "resource", "action"}
	return []httpd.Route{
		httpd.Change("POST", base+"/login", httpd.Open, a.login),
		httpd.Change("POST", base+"/users/login", httpd.Open, a.login),

		httpd.Get(base+"/users", resourceUsers, a.emptyPage),
		httpd.Get(base+"/users/search", resourceUsers, a.emptySearch("username")),
		httpd.Change("POST", base+"/users", resourceUsers, a.unchangeable("username", "password")),
		httpd.Change("PUT", base+"/users", resourceUsers, a.unchangeable("username", "newPassword")),
		httpd.Change("DELETE", base+"/users", resourceUsers, a.unchangeable(user...)),

		httpd.Get(base+"/roles", resourceRoles, a.emptyPage),
		httpd.Get(base+"/roles/search", resourceRoles, a.emptySearch("role")),
		httpd.Change("POST", base+"/roles", resourceRoles, a.unchangeable(role...)),
		httpd.Change("DELETE", base+"/roles", resourceRoles, a.unchangeable("role")),

		httpd.Get(base+"/permissions", resourcePermissions, a.emptyPage),
		httpd.Change("POST", base+"/permissions", resourcePermissions, a.unchangeable(permission...)),
		httpd.Change("DELETE", base+"/permissions", resourcePermissions, a.unchangeable(permission...)),
	}
}

// login answers POST /auth/login.
func (a *API) login(x *httpd.Exchange) {
	p := x.Params()
	username, err := p.Bound("username")
	if err == nil {
		_, err = p.Bound("password")
	}
	if err != nil {
		a.fail(x, err)
		return
	}
	values.OpenLogin(x, username, a.core.Now().Wall)
}

// emptyPage answers a list that is always empty.
func (a *API) emptyPage(x *httpd.Exchange) {
	number, _, err := boundPage(x.Params())
	if err != nil {
		a.fail(x, err)
		return
	}
	b := append(x.Scratch[:0], `{"totalCount":0,"pageNumber":`...)
	b = strconv.AppendInt(b, int64(number), 10)
	x.Scratch = append(b, `,"pagesAvailable":0,"pageItems":[]}`...)
	x.JSON(200, x.Scratch)
}

// emptySearch returns a handler for a search that never finds anything. It requires
// param.
func (a *API) emptySearch(param string) httpd.Handler {
	return func(x *httpd.Exchange) {
		if _, err := x.Params().Bound(param); err != nil {
			a.fail(x, err)
			return
		}
		x.JSON(200, []byte("[]"))
	}
}

// unchangeable returns a handler that refuses a change after it has checked the
// required parameters.
func (a *API) unchangeable(params ...string) httpd.Handler {
	return func(x *httpd.Exchange) {
		for _, param := range params {
			if _, err := x.Params().Bound(param); err != nil {
				a.fail(x, err)
				return
			}
		}
		x.Text(403, values.AuthOffText)
	}
}
