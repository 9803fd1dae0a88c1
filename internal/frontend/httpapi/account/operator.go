package account

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

const (
	selfPath  = operatorAPI + "self"
	countPath = operatorAPI + "accounts"
)

// resourceAccounts is the resource of routes for administrators.
const resourceAccounts httpd.Resource = "rollcall/accounts"

// operatorRoutes are the calls of Rollcall's own API. The commands and the console
// use them.
func (a *API) operatorRoutes() []httpd.Route {
	const base = "/rollcall/v1"
	get := func(path string, h httpd.Handler) httpd.Route {
		return httpd.Get(base+path, resourceAccounts, h)
	}
	change := func(method, path string, h func(x *httpd.Exchange) (any, error)) httpd.Route {
		return httpd.Change(method, base+path, resourceAccounts, a.answer(h))
	}
	login := httpd.Change("POST", base+"/login", httpd.Open, a.answer(a.operatorLogin))
	return append(a.providerRoutes(),
		login,
		httpd.Change("POST", base+"/logout", httpd.Open, a.answer(a.logout)),
		httpd.Get(selfPath, httpd.LoggedIn, a.self),

		httpd.Get(countPath, httpd.Secrets, a.count),

		get("/users", a.listUsers),
		change("POST", "/users", a.newUser),
		change("DELETE", "/users/{name}", a.removeUser),
		httpd.Change("PUT", base+"/users/{name}/password", resourcePassword, a.answer(a.newPassword)),
		change("DELETE", "/users/{name}/sessions", a.endSessions),
		// No path can have a name such as a/b or "..", so these take it as a parameter.
		change("DELETE", "/users", a.removeUser),
		httpd.Change("PUT", base+"/passwords", resourcePassword, a.answer(a.newPassword)),
		change("DELETE", "/sessions", a.endSessions),
		change("DELETE", "/tokens", a.removeToken),

		get("/consequences/accounts", opswire.Reply(a.log, a.consequences)),
		get("/revocation", opswire.Reply(a.log, a.revocation)),

		change("POST", "/grants", a.grantAccess),
		change("POST", "/roles", a.giveRole),
		change("DELETE", "/roles", a.takeRole),

		get("/permissions", a.listPermissions),
		change("POST", "/permissions", a.givePermission),
		change("DELETE", "/permissions", a.takePermission),

		get("/anonymous", opswire.Reply(a.log, a.listAnonymous)),
		change("POST", "/anonymous/close", a.closeAnonymous),

		get("/access-keys", opswire.Reply(a.log, a.listAccessKeys)),
		change("POST", "/access-keys", a.newAccessKey),
		change("DELETE", "/access-keys/{id}", a.removeAccessKey),

		get("/tokens", opswire.Reply(a.log, a.listTokens)),
		change("POST", "/tokens", a.newToken),
		change("DELETE", "/tokens/{name}", a.removeToken),

		get("/certificates", a.listCertificates),
		change("POST", "/certificates", a.mapCertificate),
		change("DELETE", "/certificates", a.unmapCertificate),

		get("/signing-keys", a.listSigningKeys),
		change("POST", "/signing-keys", a.rotate),
	)
}

func (a *API) answer(h opswire.Handler) httpd.Handler { return opswire.Serve(a.log, h) }

// revoked returns the answer to a change that takes access away. left is from before the change.
func (a *API) revoked(x *httpd.Exchange, left auth.Remaining, err error) (opsv1.Revoked, error) {
	if err != nil {
		return opsv1.Revoked{}, err
	}
	left.EndsOwnSession = left.LoggedOut != "" && left.LoggedOut == x.User()
	return opsv1.Revoked{Notices: a.clients.DescribeLockout(x.Context(), left)}, nil
}

// param returns a clone of a parameter, so that a stored name keeps no password in memory.
func param(x *httpd.Exchange, name string) string {
	return strings.Clone(x.Params().Optional(name, ""))
}

func pathValue(x *httpd.Exchange, name string) string { return strings.Clone(x.PathValue(name)) }

// accountName returns the name of the user or token that a request is about.
func accountName(x *httpd.Exchange) string { return cmp.Or(pathValue(x, "name"), param(x, "name")) }

// operatorLogin answers POST /rollcall/v1/login. With cookie=true, for browsers, it sends the
// token as a cookie and not in the body.
func (a *API) operatorLogin(x *httpd.Exchange) (any, error) {
	isBrowser := param(x, "cookie") == "true"
	login, err := a.checkLogin(x, "operator", a.guard.LoginPerson)
	if err != nil {
		return nil, err
	}
	token := login.Token
	if isBrowser {
		setCookie(x, token, login.TTL)
		token = ""
	}
	answer := opsv1.Login{Token: token, Expires: x.Received().Add(login.TTL).UnixMilli(), Self: a.selfOf(login.User)}
	if answer.Source == "" {
		answer.Warning = auth.WeakPassword(login.User, password(x, "password"))
	}
	return answer, nil
}

func (a *API) self(x *httpd.Exchange) {
	name := x.User()
	opswire.Answer(x, 200, a.selfOf(name))
}

// selfOf returns the rights of a user.
func (a *API) selfOf(name string) opsv1.Self {
	self := opsv1.Self{User: name, Source: a.accounts.Source(name), Admin: a.accounts.IsAdmin(name), Auth: true, HidesCopies: true, KeepsCopies: true, NacosGeneration: a.generation()}
	self.Anonymous = a.guard.AdmitsAnonymous()
	roles := map[string]bool{}
	for _, m := range a.accounts.Roles() {
		roles[m.Role] = roles[m.Role] || m.User == name
	}
	for _, p := range a.accounts.Permissions() {
		if namespace, _, _ := strings.Cut(p.Resource, ":"); roles[p.Role] {
			self.Namespaces = append(self.Namespaces, registry.NamespaceID(namespace))
			self.Grants = append(self.Grants, opsv1.Grant{Resource: p.Resource, Action: p.Action})
		}
	}
	slices.Sort(self.Namespaces)
	self.Namespaces = slices.Compact(self.Namespaces)
	return self
}

// count answers GET /rollcall/v1/accounts with the numbers of what a restore would replace.
func (a *API) count(x *httpd.Exchange) {
	d := a.accounts
	opswire.Answer(x, 200, opsv1.AccountCounts{
		Users: len(d.Users()), Permissions: len(d.Permissions()), Tokens: len(d.MachineTokens()),
		AccessKeys: len(d.AccessKeys()), Certificates: len(d.Certificates()),
	})
}

func (a *API) listUsers(x *httpd.Exchange) {
	roles := map[string][]string{}
	for _, m := range a.accounts.Roles() {
		roles[m.User] = append(roles[m.User], m.Role)
	}
	list := opsv1.Users{Users: []opsv1.User{}}
	for _, name := range a.accounts.Users() {
		list.Users = append(list.Users, opsv1.User{
			Name: name, Source: a.accounts.Source(name), Roles: append([]string{}, roles[name]...), Admin: slices.Contains(roles[name], auth.AdminRole),
			PasswordID: opsv1.PasswordID(a.accounts.PasswordHash(name)),
		})
	}
	opswire.Answer(x, 200, list)
}

// newUser answers POST /rollcall/v1/users. Parameters: name, and password or passwordHash (bcrypt).
func (a *API) newUser(x *httpd.Exchange) (any, error) {
	hash, err := passwordHash(x)
	if err != nil {
		return nil, err
	}
	if hash != "" {
		return opsv1.Done{}, a.accounts.ImportUser(x.Context(), cause(x, "import user"), param(x, "name"), hash)
	}
	warning, err := a.accounts.CreateUser(x.Context(), cause(x, "create user"), param(x, "name"), password(x, "password"))
	return opsv1.Done{Warning: warning}, err
}

// passwordHash returns the parameter that a request may have in place of password.
func passwordHash(x *httpd.Exchange) (string, error) {
	hash := param(x, "passwordHash")
	if hash != "" && password(x, "password") != "" {
		return "", &auth.Error{Reason: auth.Invalid, Text: "send either password or passwordHash"}
	}
	return hash, nil
}

// newPassword answers PUT /rollcall/v1/users/{name}/password. Parameters: password or passwordHash.
func (a *API) newPassword(x *httpd.Exchange) (any, error) {
	hash, err := passwordHash(x)
	if err != nil {
		return nil, err
	}
	name := accountName(x)
	left := a.guard.Remaining(&auth.SetPassword{Name: name})
	if hash != "" {
		err = a.accounts.SetPasswordHash(x.Context(), cause(x, "set password"), name, hash)
		return a.revoked(x, left, err)
	}
	weakness, err := a.accounts.SetPassword(x.Context(), cause(x, "set password"), name, password(x, "password"))
	answer, err := a.revoked(x, left, err)
	answer.Warning = weakness
	return answer, err
}

// removeUser answers DELETE /rollcall/v1/users. Parameters: name, credentials, and the [opswire.Terms].
func (a *API) removeUser(x *httpd.Exchange) (any, error) {
	change := &auth.RemoveUser{Name: accountName(x)}
	return a.review(x, change, func(accepted confirm.Accepted) (opsv1.Revoked, error) {
		return a.dismiss(x, "delete user", auth.Dismissal{User: change.Name, Accepted: accepted}, a.guard.Remaining(change))
	})
}

// dismiss carries out an order with the parameter credentials.
func (a *API) dismiss(x *httpd.Exchange, op string, order auth.Dismissal, left auth.Remaining) (opsv1.Revoked, error) {
	order.Credentials = auth.Fate(param(x, "credentials"))
	outcome, err := a.accounts.Dismiss(x.Context(), cause(x, op), order)
	left.Warnings, left.Notes = append(left.Warnings, outcome.Warnings...), append(outcome.Notes, left.Notes...)
	return a.revoked(x, left, err)
}

func (a *API) endSessions(x *httpd.Exchange) (any, error) {
	left := a.guard.Remaining(&auth.RevokeTokens{Name: accountName(x)})
	err := a.accounts.RevokeTokens(x.Context(), cause(x, "end sessions"), accountName(x))
	return a.revoked(x, left, err)
}

// grantAccess answers POST /rollcall/v1/grants. Parameters: user; password, for a new user; grant, as for a token.
func (a *API) grantAccess(x *httpd.Exchange) (any, error) {
	grants, err := grantsOf(x)
	if err != nil {
		return nil, err
	}
	weakness, warnings, err := a.accounts.GrantAccess(x.Context(), cause(x, "grant access"), param(x, "user"), password(x, "password"), grants)
	notices := a.clients.Consequences(x.Context(), auth.Forecast{Warnings: warnings}).Notices
	return opsv1.Revoked{Done: opsv1.Done{Warning: weakness}, Notices: notices}, err
}

// giveRole answers POST /rollcall/v1/roles. Parameters: role, user, and the [opswire.Terms].
func (a *API) giveRole(x *httpd.Exchange) (any, error) {
	change := &auth.AddRole{Role: param(x, "role"), User: storedName(x, "user")}
	return a.review(x, change, func(confirm.Accepted) (opsv1.Revoked, error) {
		return opsv1.Revoked{}, a.accounts.AddRole(x.Context(), cause(x, "add role"), change.Role, change.User)
	}, opswire.Accepts(opsv1.NeedsKeepPermissions, confirm.LeftOverPermission))
}

// storedName returns the user in a parameter as it is stored. The change refuses an invalid one.
func storedName(x *httpd.Exchange, name string) string {
	user, err := auth.UserName(param(x, name))
	if err != nil {
		return param(x, name)
	}
	return user
}

// takeRole answers DELETE /rollcall/v1/roles. Without the parameter user, it deletes the role with
// its permissions. An empty one is more likely an unset variable of a script.
func (a *API) takeRole(x *httpd.Exchange) (any, error) {
	if _, sent := x.Params().Get("user"); sent && param(x, "user") == "" {
		return nil, &auth.Error{Reason: auth.Invalid, Field: "user", Text: "the parameter user is empty. Specify the user who should lose the role, or omit the parameter to delete the whole role"}
	}
	role, user := param(x, "role"), storedName(x, "user")
	return a.review(x, roleDeletion(role, user), func(accepted confirm.Accepted) (opsv1.Revoked, error) {
		left := a.guard.Remaining(&auth.DropRole{Role: role, User: user})
		if role == auth.AdminRole && user != "" {
			return a.dismiss(x, "delete role", auth.Dismissal{User: user, KeepsAccount: true, Accepted: accepted}, left)
		}
		return a.revoked(x, left, a.accounts.DropRole(x.Context(), cause(x, "delete role"), role, user))
	}, force())
}

func (a *API) listPermissions(x *httpd.Exchange) {
	list := opsv1.Permissions{Permissions: []opsv1.Permission{}}
	for _, p := range a.accounts.Permissions() {
		list.Permissions = append(list.Permissions, opsv1.Permission(p))
	}
	opswire.Answer(x, 200, list)
}

func permissionOf(x *httpd.Exchange) auth.Permission {
	return auth.Permission{Role: param(x, "role"), Resource: param(x, "resource"), Action: param(x, "action")}
}

func (a *API) givePermission(x *httpd.Exchange) (any, error) {
	return opsv1.Done{}, a.accounts.AddPermission(x.Context(), cause(x, "add permission"), permissionOf(x))
}

func (a *API) takePermission(x *httpd.Exchange) (any, error) {
	change := &auth.DropPermission{Permission: permissionOf(x)}
	return a.review(x, change, func(confirm.Accepted) (opsv1.Revoked, error) {
		left := a.guard.Remaining(change)
		return a.revoked(x, left, a.accounts.DropPermission(x.Context(), cause(x, "delete permission"), change.Permission))
	}, force())
}

func wireKey(k auth.AccessKey) opsv1.AccessKey {
	return opsv1.AccessKey{ID: k.ID, Secret: k.Secret, User: k.User, Region: k.Region, Creator: k.Creator}
}

func (a *API) listAccessKeys(x *httpd.Exchange) (any, error) {
	keys := a.accounts.AccessKeys()
	ids := make([]string, len(keys))
	for i, k := range keys {
		ids[i] = k.ID
	}
	uses, err := a.clients.Uses(x.Context(), ids)
	list := opsv1.AccessKeys{AccessKeys: []opsv1.AccessKey{}, UsesKnownSince: uses.KnownSince, Unanswered: uses.Unanswered, UnknownSites: uses.UnknownSites}
	for _, k := range keys {
		key := wireKey(k)
		key.Use = uses.ByKey[k.ID]
		list.AccessKeys = append(list.AccessKeys, key)
	}
	return list, err
}

func (a *API) newAccessKey(x *httpd.Exchange) (any, error) {
	key, err := a.accounts.CreateAccessKey(x.Context(), cause(x, "create access key"), param(x, "user"), param(x, "region"))
	return wireKey(key), err
}

func (a *API) removeAccessKey(x *httpd.Exchange) (any, error) {
	change := &auth.DropAccessKey{ID: pathValue(x, "id")}
	return a.review(x, change, func(confirm.Accepted) (opsv1.Revoked, error) {
		left := a.guard.Remaining(change)
		return a.revoked(x, left, a.accounts.DeleteAccessKey(x.Context(), cause(x, "delete access key"), change.ID))
	})
}

func wireToken(t auth.MachineToken) opsv1.Token {
	token := opsv1.Token{Name: t.Name, Grants: []opsv1.Grant{}, Created: t.Created, Expires: t.Expires, Creator: t.Creator}
	for _, g := range t.Grants {
		token.Grants = append(token.Grants, opsv1.Grant(g))
	}
	return token
}

func (a *API) listTokens(x *httpd.Exchange) (any, error) {
	tokens := a.accounts.MachineTokens()
	list := opsv1.Tokens{Tokens: []opsv1.Token{}}
	if len(tokens) == 0 {
		return list, nil
	}
	keys := make([]string, len(tokens))
	for i, t := range tokens {
		keys[i] = t.UseKey()
	}
	uses, err := a.clients.Uses(x.Context(), keys)
	list.UsesKnownSince = uses.KnownSince
	list.Unanswered = uses.Unanswered
	for i, t := range tokens {
		token := wireToken(t)
		token.Use = uses.ByKey[keys[i]]
		list.Tokens = append(list.Tokens, token)
	}
	return list, err
}

// grantsOf reads the parameter grant, which may be repeated.
func grantsOf(x *httpd.Exchange) (grants []auth.Grant, err error) {
	for name, value := range x.Params().All() {
		if name != "grant" {
			continue
		}
		action, resource, ok := strings.Cut(strings.TrimSpace(strings.Clone(value)), " ")
		if !ok {
			return nil, &auth.Error{Reason: auth.Invalid, Field: "grant", Text: `grant: write the action and the resource, such as "r public:*:*"`}
		}
		grants = append(grants, auth.Grant{Resource: strings.TrimSpace(resource), Action: action})
	}
	return grants, nil
}

// newToken answers POST /rollcall/v1/tokens. Parameters: name; ttl, such as 90d (without it,
// the token does not expire); grant, once for each permission, with the action and the
// resource, as in "rw dev:*:*".
func (a *API) newToken(x *httpd.Exchange) (any, error) {
	var ttl time.Duration
	if text := param(x, "ttl"); text != "" {
		parsed, err := textvalue.ParseDuration(text)
		if err != nil || parsed <= 0 {
			return nil, auth.FieldRefusal(auth.Invalid, "ttl", phrase.New("ttl-invalid", "ttl: write a duration such as 12h or 90d",
				"有效时长应写成 12h 或 90d 的形式。"))
		}
		ttl = parsed
	}
	grants, err := grantsOf(x)
	if err != nil {
		return nil, err
	}
	secret, token, err := a.accounts.CreateToken(x.Context(), cause(x, "create token"), param(x, "name"), grants, ttl)
	created := wireToken(token)
	created.Token, created.Creator = secret, x.User()
	return created, err
}

func (a *API) removeToken(x *httpd.Exchange) (any, error) {
	change := &auth.DropToken{Name: accountName(x)}
	return a.review(x, change, func(confirm.Accepted) (opsv1.Revoked, error) {
		left := a.guard.Remaining(change)
		return a.revoked(x, left, a.accounts.DeleteToken(x.Context(), cause(x, "delete token"), change.Name))
	})
}

func (a *API) listCertificates(x *httpd.Exchange) {
	list := opsv1.Certificates{Certificates: []opsv1.Certificate{}}
	for _, c := range a.accounts.Certificates() {
		list.Certificates = append(list.Certificates, opsv1.Certificate{Subject: c.Subject, User: c.User})
	}
	opswire.Answer(x, 200, list)
}

func (a *API) mapCertificate(x *httpd.Exchange) (any, error) {
	subject := param(x, "subject")
	user := param(x, "user")
	if subject == "" || user == "" {
		return nil, &auth.Error{Reason: auth.Invalid, Text: "subject and user are required"}
	}
	return opsv1.Done{}, a.accounts.MapCertificate(x.Context(), cause(x, "map certificate"), subject, user)
}

func (a *API) unmapCertificate(x *httpd.Exchange) (any, error) {
	left := a.guard.Remaining(&auth.MapCertificate{Subject: param(x, "subject")})
	err := a.accounts.MapCertificate(x.Context(), cause(x, "unmap certificate"), param(x, "subject"), "")
	return a.revoked(x, left, err)
}

func (a *API) listSigningKeys(x *httpd.Exchange) {
	list := opsv1.SigningKeys{SigningKeys: []opsv1.SigningKey{}}
	for _, k := range a.accounts.SigningKeys() {
		list.SigningKeys = append(list.SigningKeys, opsv1.SigningKey{ID: k.ID, Created: k.Created})
	}
	opswire.Answer(x, 200, list)
}

func (a *API) rotate(x *httpd.Exchange) (any, error) {
	left := a.guard.Remaining(&auth.AddSigningKey{})
	err := a.accounts.RotateKey(x.Context(), cause(x, "rotate signing key"))
	return a.revoked(x, left, err)
}
