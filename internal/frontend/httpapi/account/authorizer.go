package account

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// resourcePassword is the password of a user; see [auth.Caller.CheckPasswordChange].
const resourcePassword httpd.Resource = "console/user/password"

// Authorize returns the check of HTTP requests.
func Authorize(authorizer *auth.Authorizer) httpd.AuthorizeFunc {
	return func(x *httpd.Exchange, need auth.Access) (auth.Caller, *httpd.Denial) {
		caller, refusal := decide(authorizer, x, need)
		if caller.UseKey() != "" {
			caller.NoteKeyRequest(x.KeyClient())
		}
		if refusal == nil {
			if x.Route().SDK && !caller.IsAnonymous() {
				caller.NoteUserRequest(x.KeyClient())
			}
			return caller, nil
		}
		// The console requests the caller's identity to find out whether it has to show the login
		// page. The history does not need these requests.
		if loggedOut := refusal.Reason == auth.NoCredentials || refusal.Reason == auth.TokenExpired; x.Route().Path != selfPath || !loggedOut {
			authorizer.Record(command.Cause{
				Kind: command.CauseRequest, API: "http", Op: x.Operation(), From: x.Client(), Actor: caller.Name(),
			}, refusal)
		}
		if resource, isRepeated := repeatedResource(x, need); isRepeated {
			client := auth.RefusedClient{From: x.Client(), User: caller.Name(), Resource: resource}
			if app := x.Header("Client-AppName"); application.IsName(app) {
				client.App = app
			}
			authorizer.NoteRefused(client, refusal)
		}
		if strings.HasSuffix(x.Route().Path, "/address/{action}") && x.PathValue("action") == "drain" {
			authorizer.NoteRefusedDrain(credentials(authorizer, x, need), refusal)
		}
		explain(x, refusal)
		denial := &httpd.Denial{Status: refusalStatus(refusal), Reason: reasonText(x.Route().Path, refusal)}
		if strings.HasPrefix(x.Route().Path, operatorAPI) { // other routes answer exactly as Nacos does
			denial.Code = refusal.TextCode
		} else if !strings.Contains(denial.Reason, refusal.Advice) {
			denial.Reason += " " + refusal.Advice
		}
		return auth.Caller{}, denial
	}
}

// repeatedResource returns the subject of the requests that only a running SDK sends: heartbeats and long polls.
// For a poll, that is its first key.
func repeatedResource(x *httpd.Exchange, need auth.Access) (resource auth.Resource, isRepeated bool) {
	switch path := x.Route().Path; {
	case path == "/v1/cs/configs/listener" && x.Method() == http.MethodPost:
		first, _, _ := strings.Cut(x.Params().Optional("Listening-Configs", ""), "\x01")
		fields := append(strings.SplitN(first, "\x02", 4), "", "", "") // data ID, group, MD5, namespace
		return auth.Resource{Kind: auth.KindConfig, Namespace: cmp.Or(fields[3], "public"), Group: fields[1], Name: fields[0]}, true
	case strings.HasSuffix(path, "/instance/beat"):
		return need.Resource, true
	}
	return resource, false
}

// Identify returns the hook that finds the user of a request before its body has arrived.
func Identify(authorizer *auth.Authorizer) func(*httpd.Exchange) (user string) {
	return func(x *httpd.Exchange) string {
		return authorizer.Identify(credentials(authorizer, x, auth.Access{})).Name()
	}
}

func decide(authorizer *auth.Authorizer, x *httpd.Exchange, need auth.Access) (auth.Caller, *auth.Error) {
	c := credentials(authorizer, x, need)
	if x.Route().Resource != resourcePassword {
		return authorizer.Authorize(c, need)
	}
	caller, refusal := authorizer.Authorize(c, auth.Access{})
	if refusal != nil {
		return caller, refusal
	}
	// The name must be read as the handlers do: Optional would convert it by the parameter "encoding".
	name, _ := x.Params().Raw("username")
	isTool := true // those of Nacos know no old password
	if strings.HasPrefix(x.Route().Path, operatorAPI) {
		name = accountName(x)
		isTool = param(x, "passwordHash") != "" && headerToken(x) != "" // an import
	}
	return caller, caller.CheckPasswordChange(name, password(x, "oldPassword"), isTool, x.Client())
}

// headerToken returns the token in the headers of a request, or "".
func headerToken(x *httpd.Exchange) (token string) {
	scheme, rest, _ := strings.Cut(x.Header("Authorization"), " ")
	if strings.EqualFold(scheme, "Bearer") {
		token = strings.TrimSpace(rest)
	}
	if token == "" {
		token = x.Header("accessToken")
	}
	return token
}

// password returns a parameter without trimming it: package auth has the rule for white space.
func password(x *httpd.Exchange, name string) string {
	value, _ := x.Params().Untrimmed(name)
	return value
}

// reasonHeader is the response header with the full reason of a refusal.
const reasonHeader = "X-Rollcall-Reason"

// explain sets the headers that say why a request is refused, and how long to wait. The body
// has the text that Nacos clients expect, which may say less.
func explain(x *httpd.Exchange, refusal *auth.Error) {
	x.SetHeader(reasonHeader, refusal.Text)
	opswire.SetRetryAfter(x, refusal.RetryAfter)
}

// credentials returns the credentials of a request. Nacos clients send a token in the query,
// the form or a header, or a user and password, or a signature. Browsers send a cookie or a
// certificate.
func credentials(authorizer *auth.Authorizer, x *httpd.Exchange, need auth.Access) auth.Credentials {
	c := auth.Credentials{Service: need.Resource.Name, Address: x.Client(), IsSDKCall: x.Route().SDK}
	c.IsBrowser = c.IsSDKCall && authorizer.AllowsAnonymous() && isBrowser(x)
	c.Token = headerToken(x)
	p := x.Params()
	if sent, _ := p.Get("accessToken"); sent != "" {
		if c.Token != "" && c.Token != sent {
			c.Token = "contradiction" // an invalid token: the request is refused
			return c
		}
		c.Token = sent
	}
	if authorizer.IgnoresToken(c.Token) {
		c.Token = ""
	}
	if c.Token != "" {
		return c
	}
	c.Signature = signature(x)
	if user, password, ok := headerLogin(x); ok {
		c.User = user
		c.Password = password
		return c
	}
	if c.Signature != nil {
		if !aboutAccounts(x.Route().Resource) { // there, the parameters name the account that the request changes
			c.User, c.Password = p.Optional("username", ""), password(x, "password")
		}
		return c
	}
	c.User = p.Optional("username", "")
	if c.User == "" {
		// Without a user name, the parameter "password" is not the caller's, but the new
		// password of an account.
		c.Token = cookieToken(x)
		if c.Token != "" {
			return c
		}
	}
	if certificate := x.Certificate(); certificate != nil {
		c.Certificate = certificate
		if aboutAccounts(x.Route().Resource) {
			c.User = "" // the parameter names the account that the request changes
			return c
		}
	}
	c.Password = password(x, "password")
	return c
}

// headerLogin reads the headers username and password, which the Nacos module of nginx sends, or
// HTTP basic authentication if the route accepts it. The header username alone is no login,
// because proxies may add it.
func headerLogin(x *httpd.Exchange) (user, password string, ok bool) {
	user, password = x.Header("username"), x.Header("password")
	if user != "" && password != "" {
		return user, password, true
	}
	if !x.Route().BasicAuth {
		return "", "", false
	}
	r := http.Request{Header: http.Header{"Authorization": {x.Header("Authorization")}}}
	return r.BasicAuth()
}

// signature reads the signature of a request, or returns nil. Most SDKs send that of naming in
// parameters, nacos-sdk-go 1.x in headers.
func signature(x *httpd.Exchange) *auth.Signature {
	p := x.Params()
	param := func(name string) string { return p.Optional(name, "") }
	if s := cmp.Or(auth.NamingSignature(param), auth.NamingSignature(x.Header)); s != nil {
		return s
	}
	if param("username") != "" {
		return nil // some SDKs send the headers of a signature also if they have no access key
	}
	return auth.ConfigSignature(x.Header, cmp.Or(param("tenant"), param("namespaceId")), cmp.Or(param("group"), param("groupName")))
}

// aboutAccounts reports whether the parameters of requests for r name accounts other than the
// caller's.
func aboutAccounts(r httpd.Resource) bool {
	return slices.Contains([]httpd.Resource{resourceUsers, resourcePassword, resourceRoles, resourcePermissions, resourceAccounts}, r)
}

// reasonText returns the text of a refusal that Nacos sends for the path. Sources: the
// recordings v1-1.4.8-auth, config-auth-2.5.1, auth-2.5.1 and auth-3.0.3.
func reasonText(path string, e *auth.Error) string {
	switch {
	case strings.HasPrefix(path, "/v1/cs/"):
		return nacosReason(e, "user not found!", "token invalid!")
	case strings.HasPrefix(path, "/v1/"):
		return nacosReason(e, "unknown user!", "token invalid!")
	case strings.HasPrefix(path, "/v2/"):
		return nacosReason(e, "user not found!", "Invalid signature")
	case strings.HasPrefix(path, "/v3/"):
		text := nacosReason(e, "User not found! Please check user exist or password is right!", "Invalid signature")
		if e.Reason == auth.Forbidden {
			return "Code: 403, Message: " + text + "."
		}
		return "Code: 401, Message: " + text + "."
	}
	return e.Text
}

func nacosReason(e *auth.Error, unknown, badToken string) string {
	switch e.Reason {
	case auth.NoCredentials, auth.BadCredentials:
		return unknown
	case auth.BadToken:
		return badToken
	case auth.TokenExpired:
		return "token expired!"
	case auth.Forbidden:
		return "authorization failed!"
	case auth.Throttled, auth.Invalid, auth.NotFound, auth.Exists, auth.Unavailable:
	}
	return e.Text
}
