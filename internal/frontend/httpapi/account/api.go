package account

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/base/paging"
	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
	"github.com/rollcall-registry/rollcall/internal/base/wildcard"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// API serves the calls for users and their rights. Create it with [New].
type API struct {
	generation func() int
	clients    Clients

	accounts   *auth.Accounts
	guard      *auth.Guard
	authorizer *auth.Authorizer
	providers  Providers
	log        *slog.Logger
}

// Clients knows the clients of all members.
type Clients interface {
	// Uses is as in [auth.Clients].
	Uses(ctx context.Context, keys []string) (auth.Uses, error)
	// AnonymousClients returns the clients without a login, with an entry for each of the namespaces.
	AnonymousClients(ctx context.Context, namespaces []string) (opsv1.Anonymous, error)
	// Consequences adds the running clients to a forecast.
	Consequences(context.Context, auth.Forecast) opsv1.Consequences
	// CreatedNamespaces returns the IDs of the namespaces that administrators have created.
	CreatedNamespaces() []string
	// DescribeLockout returns what a revocation has left open and whom it has cut off.
	DescribeLockout(context.Context, auth.Remaining) []opsv1.Notice
}

// New returns an API. generation returns the nacos-generation in force.
func New(accounts *auth.Accounts, guard *auth.Guard, authorizer *auth.Authorizer, providers Providers, clients Clients, generation func() int,
	logger *slog.Logger,
) *API {
	return &API{
		accounts: accounts, guard: guard, authorizer: authorizer, providers: providers, clients: clients, generation: generation,
		log: logger.With("component", "auth"),
	}
}

const (
	resourceUsers       httpd.Resource = "console/users"
	resourceRoles       httpd.Resource = "console/roles"
	resourcePermissions httpd.Resource = "console/permissions"
)

// Routes returns the routes of all generations, without the context path.
func (a *API) Routes() []httpd.Route {
	old := nacosAPI{a, oldForm{}}
	modern := nacosAPI{a, modernForm{}}
	return slices.Concat(
		[]httpd.Route{
			httpd.Change("POST", "/v1/auth/login", httpd.Open, old.login),
			httpd.Change("POST", "/v1/auth/users/login", httpd.Open, old.login),
			httpd.Change("POST", "/v3/auth/user/login", httpd.Open, modern.login),
		},
		firstAdminRoutes("the administrator was already created at the first start. "+
			"Change the password with `rollcall users password`. For a new server, set ROLLCALL_ADMIN_PASSWORD before the first start"),
		old.routes("/v1/auth/users", "/v1/auth/roles", "/v1/auth/permissions", ""),
		modern.routes("/v3/auth/user", "/v3/auth/role", "/v3/auth/permission", "/list"),
		a.operatorRoutes(),
	)
}

// nacosAPI are the calls of one generation of Nacos.
type nacosAPI struct {
	*API
	form form
}

func (a nacosAPI) routes(user, role, permission, list string) []httpd.Route {
	return []httpd.Route{
		httpd.Get(user+list, resourceUsers, a.users),
		httpd.Get(user+"/search", resourceUsers, a.searchUsers),
		httpd.Change("POST", user, resourceUsers, a.createUser),
		httpd.Change("PUT", user, resourcePassword, a.setPassword),
		httpd.Change("DELETE", user, resourceUsers, a.deleteUser),

		httpd.Get(role+list, resourceRoles, a.roles),
		httpd.Get(role+"/search", resourceRoles, a.searchRoles),
		httpd.Change("POST", role, resourceRoles, a.addRole),
		httpd.Change("DELETE", role, resourceRoles, a.dropRole),

		httpd.Get(permission+list, resourcePermissions, a.permissions),
		httpd.Change("POST", permission, resourcePermissions, a.addPermission),
		httpd.Change("DELETE", permission, resourcePermissions, a.dropPermission),
	}
}

// login answers every login of Nacos clients, which send user and password in the
// query, in the form, or one in each.
func (a nacosAPI) login(x *httpd.Exchange) {
	logIn := a.guard.Login
	if x.Header(opsv1.SessionHeader) == opsv1.SessionStored {
		logIn = a.guard.LoginPerson
	}
	login, err := a.checkLogin(x, "http", logIn)
	refusal, ok := errors.AsType[*auth.Error](err)
	if ok && refusal.IsFinal() && auth.IsForeign(err) && a.guard.AdmitsAnonymous() && !isBrowser(x) && x.UserAgent() != opsv1.CommandApp {
		// Several SDKs do not start after a refused login. People must learn of it.
		x.SetHeader(reasonHeader, "unknown user or wrong password, so this token has only the permissions of "+auth.AnonymousRole)
		values.AnonymousLogin(x)
		return
	}
	if err != nil {
		a.refuseLogin(x, err)
		return
	}
	values.Login(x, values.LoginAnswer{User: login.User, Token: login.Token, TTL: login.TTL, Admin: login.Admin})
}

func loginCredentials(x *httpd.Exchange) auth.Credentials {
	return auth.Credentials{User: x.Params().Optional("username", ""), Password: password(x, "password"), Address: x.Client()}
}

// hasAdmin is the text with which Nacos refuses a second first administrator.
const hasAdmin = "have admin user cannot use it"

// firstAdminRoutes returns the calls that create the first administrator of a Nacos server. Rollcall creates the
// administrator itself. So they answer like a Nacos that has one, with status 200, and tell why in a header.
func firstAdminRoutes(why string) []httpd.Route {
	refuse := func(answer envelope) httpd.Handler {
		return func(x *httpd.Exchange) {
			x.SetHeader(reasonHeader, "the password was not set, because "+why)
			opswire.Answer(x, 200, answer)
		}
	}
	return []httpd.Route{
		httpd.Change("POST", "/v1/auth/users/admin", httpd.Open, refuse(envelope{Code: 409, Message: hasAdmin, Data: hasAdmin})),
		httpd.Change("POST", "/v3/auth/user/admin", httpd.Open, refuse(envelope{Code: 409, Message: hasAdmin + "."})),
	}
}

func (a nacosAPI) refuseLogin(x *httpd.Exchange, err error) {
	refusal, ok := errors.AsType[*auth.Error](err)
	if !ok {
		a.log.Error("login failed", "err", err)
		x.Text(503, "logins cannot be checked now, see the server's log")
		return
	}
	explain(x, refusal)
	a.form.refuseLogin(x, refusal)
}

// checkLogin checks the password of a login with logIn, and records the outcome in the audit trail.
func (a *API) checkLogin(x *httpd.Exchange, api string, logIn func(auth.Credentials) (auth.Login, error)) (auth.Login, error) {
	login, err := logIn(loginCredentials(x))
	if err == nil {
		a.authorizer.RecordLogin(loginCause(x, api), login.User)
	} else if refusal, ok := errors.AsType[*auth.Error](err); ok {
		a.authorizer.Record(loginCause(x, api), refusal)
	}
	return login, err
}

func loginCause(x *httpd.Exchange, api string) command.Cause {
	return command.Cause{Kind: command.CauseRequest, API: api, Op: auth.OpLogin, From: x.Client()}
}

// clip shortens a value for an error text.
func clip(text string) string { return textvalue.Shorten(text, 64) }

// change answers a request for a change: with the message done, or with err.
func (a nacosAPI) change(x *httpd.Exchange, done string, err error) {
	if err != nil {
		a.fail(x, err)
		return
	}
	a.form.done(x, done)
}

// fail answers an error. Unexpected errors are logged; the client gets a generic 500.
func (a nacosAPI) fail(x *httpd.Exchange, err error) {
	if missing, ok := errors.AsType[*httpd.ParamError](err); ok {
		a.form.refuseParam(x, missing)
		return
	}
	if refusal, ok := errors.AsType[*auth.Error](err); ok {
		a.form.refuse(x, refusal.Text)
		return
	}
	if refusal, ok := errors.AsType[*command.Error](err); ok { // the durable log accepts no changes now
		x.ErrorPage(503, refusal.Msg)
		return
	}
	x.LogInternalError(a.log, err)
	x.ErrorPage(500, httpd.InternalErrorText)
}

// required returns clones of required parameters; see [param].
func required(x *httpd.Exchange, names ...string) ([]string, error) {
	list := make([]string, len(names))
	for i, name := range names {
		value, err := x.Params().Bound(name)
		if err != nil {
			return nil, err
		}
		list[i] = strings.Clone(value)
	}
	return list, nil
}

// cause returns the cause of a change that a request makes.
func cause(x *httpd.Exchange, op string) command.Cause {
	return command.Cause{Kind: command.CauseRequest, API: "http", Op: op, From: x.Client(), Actor: x.User()}
}

// unasked is [cause] with the objections to a change. Nacos's clients can accept none, so the audit trail notes them.
func (a nacosAPI) unasked(x *httpd.Exchange, op string, change auth.Command) command.Cause {
	forecast, _ := a.accounts.Foresee(x.Context(), change, "", runningClients{a.API}) // the change does not depend on it
	return auth.Despite(cause(x, op), forecast.Objections)
}

func (a nacosAPI) createUser(x *httpd.Exchange) {
	p, err := required(x, "username", "password")
	if err == nil {
		_, err = a.accounts.CreateUser(x.Context(), cause(x, "create user"), p[0], p[1])
		err = reword(err, auth.Exists, "user '"+p[0]+"' already exist!")
	}
	a.change(x, "create user ok!", err)
}

func (a nacosAPI) setPassword(x *httpd.Exchange) {
	p, err := required(x, "username", "newPassword")
	if err == nil {
		_, err = a.accounts.SetPassword(x.Context(), cause(x, "set password"), p[0], p[1])
		err = reword(err, auth.NotFound, "user "+clip(p[0])+" not exist!")
	}
	a.change(x, "update user ok!", err)
}

// deleteUser succeeds for a user that does not exist, as in Nacos.
func (a nacosAPI) deleteUser(x *httpd.Exchange) {
	p, err := required(x, "username")
	if err == nil {
		err = a.accounts.DeleteUser(x.Context(), cause(x, "delete user"), p[0])
	}
	a.change(x, "delete user ok!", ignore(err, auth.NotFound))
}

// ignore returns nil if err is a refusal for the reason, and err otherwise.
func ignore(err error, reason auth.Reason) error {
	if errors.Is(err, &auth.Error{Reason: reason}) {
		return nil
	}
	return err
}

// reword gives a refusal for the reason the text of Nacos, which provisioning tools search for.
// It returns other errors unchanged.
func reword(err error, reason auth.Reason, text string) error {
	if errors.Is(err, &auth.Error{Reason: reason}) {
		return &auth.Error{Reason: reason, Text: text}
	}
	return err
}

// addRole refuses the role of administrators, as Nacos does. Rollcall's own API can give it. A role without users keeps
// its permissions here, because tools move a role to another user by deleting it and adding it again.
func (a nacosAPI) addRole(x *httpd.Exchange) {
	p, err := required(x, "role", "username")
	if err == nil && p[0] == auth.AdminRole {
		err = &auth.Error{Reason: auth.Forbidden, Text: "role '" + auth.AdminRole + "' is not permitted to create! Use: rollcall roles add " + auth.AdminRole + " USER"}
	}
	if err == nil {
		err = a.accounts.AddRole(x.Context(), a.unasked(x, "add role", &auth.AddRole{Role: p[0], User: p[1]}), p[0], p[1])
		err = reword(err, auth.Exists, "user '"+p[1]+"' already bound to the role '"+p[0]+"'!")
		err = reword(err, auth.NotFound, "user '"+clip(p[1])+"' not found!")
	}
	a.change(x, "add role ok!", err)
}

func (a nacosAPI) dropRole(x *httpd.Exchange) {
	p, err := required(x, "role")
	user := strings.Clone(x.Params().Optional("username", ""))
	if err == nil && user == "" {
		err = a.accounts.DropRole(x.Context(), a.unasked(x, "delete role", &auth.DropRole{Role: p[0]}), p[0], "")
	} else if err == nil {
		err = a.accounts.DropRole(x.Context(), cause(x, "delete role"), p[0], user)
	}
	a.change(x, "delete role of user "+user+" ok!", ignore(err, auth.NotFound))
}

func permission(x *httpd.Exchange) (auth.Permission, error) {
	p, err := required(x, "role", "resource", "action")
	if err != nil {
		return auth.Permission{}, err
	}
	return auth.Permission{Role: p[0], Resource: p[1], Action: p[2]}, nil
}

// addPermission succeeds if the role has the permission already, as in Nacos.
func (a nacosAPI) addPermission(x *httpd.Exchange) {
	p, err := permission(x)
	if err == nil {
		err = a.accounts.AddPermission(x.Context(), cause(x, "add permission"), p)
		err = reword(err, auth.NotFound, "role "+clip(p.Role)+" not found!")
	}
	a.change(x, "add permission ok!", ignore(err, auth.Exists))
}

func (a nacosAPI) dropPermission(x *httpd.Exchange) {
	p, err := permission(x)
	if err == nil {
		err = a.accounts.DropPermission(x.Context(), a.unasked(x, "delete permission", &auth.DropPermission{Permission: p}), p)
	}
	a.change(x, "delete permission ok!", ignore(err, auth.NotFound))
}

// user is a user in the answers of Nacos. Password is always empty: Nacos sends the hash.
type user struct {
	Username string `json:"username"`
	Password string `json:"password"`
}

func (a nacosAPI) users(x *httpd.Exchange) {
	list := []user{}
	for _, name := range a.accounts.Users() {
		if matches(x, "username", name) {
			list = append(list, user{Username: name})
		}
	}
	answerPage(a, x, list)
}

func (a nacosAPI) roles(x *httpd.Exchange) {
	answerPage(a, x, slices.DeleteFunc(a.accounts.Roles(), func(m auth.RoleMember) bool {
		return !matches(x, "username", m.User) || !matches(x, "role", m.Role)
	}))
}

// hasPermission answers whether a role has a permission for exactly the resource. Nacos 2.5 answers
// this call in the format of 3.x.
func (a nacosAPI) hasPermission(x *httpd.Exchange) {
	asked, err := permission(x)
	if err != nil {
		a.fail(x, err)
		return
	}
	modernForm{}.data(x, slices.ContainsFunc(a.accounts.Permissions(), func(p auth.Permission) bool {
		return p.Role == asked.Role && p.Resource == asked.Resource && (p.Action == asked.Action || p.Action == "rw")
	}))
}

// permissions answers a page of permissions, or the question for a single one, which has the same path.
func (a nacosAPI) permissions(x *httpd.Exchange) {
	if param(x, "pageNo") == "" && param(x, "resource") != "" {
		a.hasPermission(x)
		return
	}
	answerPage(a, x, slices.DeleteFunc(a.accounts.Permissions(), func(p auth.Permission) bool { return !matches(x, "role", p.Role) }))
}

// matches reports whether value equals the parameter param, or contains it if the request has
// search=blur; then * stands for any text. Without the parameter everything matches.
func matches(x *httpd.Exchange, param, value string) bool {
	p := x.Params()
	filter := p.Optional(param, "")
	if p.Optional("search", "") == "blur" {
		return wildcard.Match("*"+filter+"*", value)
	}
	return filter == "" || filter == value
}

func (a nacosAPI) searchUsers(x *httpd.Exchange) { a.search(x, "username", a.accounts.Users()) }

func (a nacosAPI) searchRoles(x *httpd.Exchange) {
	var roles []string
	for _, m := range a.accounts.Roles() { // sorted by role
		roles = append(roles, m.Role)
	}
	a.search(x, "role", slices.Compact(roles))
}

// search answers with the names that contain the value of the parameter param.
func (a nacosAPI) search(x *httpd.Exchange, param string, names []string) {
	p, err := required(x, param)
	if err != nil {
		a.fail(x, err)
		return
	}
	found := []string{}
	for _, name := range names {
		if strings.Contains(name, p[0]) {
			found = append(found, name)
		}
	}
	a.form.data(x, found)
}

// page is a page of a list in the answers of Nacos.
type page[T any] struct {
	Total  int `json:"totalCount"`
	Number int `json:"pageNumber"`
	Pages  int `json:"pagesAvailable"`
	Items  []T `json:"pageItems"`
}

// answerPage answers the page of items that the parameters pageNo and pageSize ask for.
func answerPage[T any](a nacosAPI, x *httpd.Exchange, items []T) {
	number, err := x.Params().BoundInt("pageNo")
	if err != nil {
		a.fail(x, err)
		return
	}
	size, err := x.Params().BoundInt("pageSize")
	if err != nil {
		a.fail(x, err)
		return
	}
	number = max(number, 1)
	size = max(size, 1)
	from, to := paging.Numbered(number, size, len(items))
	a.form.data(x, page[T]{Total: len(items), Number: number, Pages: (len(items) + size - 1) / size, Items: append([]T{}, items[from:to]...)})
}
