package account

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/auth/identity/oidc"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// The server is the only client of the OpenID provider, also for `rollcall login`. The state of a
// login in progress is sealed and kept by the browser or the command, so any member can continue it.

const (
	oidcStart = operatorAPI + "oidc/start"

	browserLoginTime = 10 * time.Minute
	ticketTime       = time.Minute
	maxDeviceTime    = 30 * time.Minute
	maxReturn        = 1500 // bytes; the sealed state must fit into a cookie

	// The purposes of sealed values.
	forBrowser, forTicket, forDevice = "browser login", "ticket", "device login"
)

// browserLogin is the state between the start and the callback. It is kept in a cookie.
type browserLogin struct {
	State, Nonce, Verifier string
	// Return is the query-encoded page of the console at which the login ends.
	Return string `json:",omitempty"`
	// Port and Challenge are set if a command waits for the result on loopback.
	Port      uint64 `json:",omitempty"`
	Challenge string `json:",omitempty"`
}

// ticket is the result of a browser login for a command. Only the command that knows the verifier
// of the challenge can exchange it for a session.
type ticket struct {
	auth.Admission
	Challenge string
}

// deviceLogin is the state of a device flow.
type deviceLogin struct{ Code, Verifier string }

func errNoOIDC() error {
	return auth.Refuse(auth.NotFound, "this server has no OpenID provider: the setting oidc.issuer is missing")
}

// publicURL returns the address at which browsers reach the server, without a slash at its end.
func (a *API) publicURL() string {
	return strings.TrimSuffix(a.providers.OIDC.RedirectURL(), opsv1.OIDCCallback)
}

// setOIDCCookie sets a cookie for the operator API at the public address.
func (a *API) setOIDCCookie(x *httpd.Exchange, name, value string, ttl time.Duration, site http.SameSite) {
	public, _ := url.Parse(a.publicURL() + operatorAPI) // the setting is validated
	c := http.Cookie{
		Name: name, Value: value, Path: strings.TrimSuffix(public.EscapedPath(), "/"), MaxAge: int(ttl / time.Second),
		HttpOnly: true, Secure: public.Scheme == "https", SameSite: site,
	}
	x.SetHeader("Set-Cookie", c.String())
}

// stateCookie returns the name of the cookie of one login. Several tabs may log in at once.
func stateCookie(state string) string { return "rollcall-login-" + state[:min(len(state), 8)] }

// startBrowserLogin answers GET /rollcall/v1/oidc/start. Parameters: return, a fragment of the console's
// URL; or port and challenge of a command.
func (a *API) startBrowserLogin(x *httpd.Exchange) {
	x.SetHeader("Cache-Control", "no-store")
	login, err := newBrowserLogin(x)
	if a.providers.OIDC == nil {
		err = errNoOIDC()
	}
	if err != nil {
		a.failBrowserLogin(x, browserLogin{}, err)
		return
	}
	page, err := a.providers.OIDC.AuthURL(x.Context(), login.State, login.Nonce, login.Verifier)
	var sealed string
	if err == nil {
		sealed, err = a.guard.Seal(forBrowser, login, browserLoginTime)
	}
	if err != nil {
		a.failBrowserLogin(x, login, err)
		return
	}
	// Lax, because the callback is a navigation from the site of the provider.
	a.setOIDCCookie(x, stateCookie(login.State), sealed, browserLoginTime, http.SameSiteLaxMode)
	x.Redirect(page)
}

func newBrowserLogin(x *httpd.Exchange) (login browserLogin, err error) {
	login = browserLogin{State: auth.NewSecret(), Nonce: auth.NewSecret(), Verifier: oauth2.GenerateVerifier(), Challenge: param(x, "challenge")}
	page := param(x, "return")
	if page != "" && page[0] != '#' {
		return login, auth.Refuse(auth.Invalid, "return: %q is not a page of the console, such as #/services", clip(page))
	}
	page = url.QueryEscape(page)
	if len(page) <= maxReturn { // otherwise the login ends at the first page
		login.Return = page
	}
	if port := param(x, "port"); port != "" {
		const challengeLength = 43 // SHA-256 in Base64
		if login.Port, err = strconv.ParseUint(port, 10, 16); err != nil || login.Port == 0 || len(login.Challenge) != challengeLength {
			return login, auth.Refuse(auth.Invalid, "the login URL has an invalid port or challenge parameter; start the login with `rollcall login`")
		}
	} else {
		login.Challenge = ""
	}
	return login, nil
}

// finishBrowserLogin answers the callback of the provider.
func (a *API) finishBrowserLogin(x *httpd.Exchange) {
	x.SetHeader("Cache-Control", "no-store")
	x.SetHeader("Referrer-Policy", "no-referrer")
	login, err := a.resumeBrowserLogin(x)
	if err == nil {
		err = a.completeBrowserLogin(x, login)
	}
	if err != nil {
		a.failBrowserLogin(x, login, a.auditOIDC(x, err))
	}
}

// resumeBrowserLogin returns the login that this browser has started with the parameter state.
func (a *API) resumeBrowserLogin(x *httpd.Exchange) (login browserLogin, err error) {
	if a.providers.OIDC == nil {
		return login, errNoOIDC()
	}
	state := param(x, "state")
	if sealed := cookieValue(x, stateCookie(state)); sealed != "" {
		if err := a.guard.Unseal(forBrowser, sealed, &login); err != nil {
			return browserLogin{}, err
		}
	}
	if state == "" || login.State != state {
		return browserLogin{}, auth.Refuse(auth.BadToken,
			"this login was started in another browser or has expired; start it again at %s/", a.publicURL())
	}
	a.setOIDCCookie(x, stateCookie(state), "", -time.Second, http.SameSiteLaxMode)
	return login, nil
}

func (a *API) completeBrowserLogin(x *httpd.Exchange, login browserLogin) error {
	if code := param(x, "error"); code != "" {
		return oidc.Refused(code, param(x, "error_description"))
	}
	person, err := a.providers.OIDC.Exchange(x.Context(), x.Client(), param(x, "code"), login.Nonce, login.Verifier)
	if err != nil {
		return err
	}
	admission, err := a.guard.Admit(x.Context(), cause(x, "login"), person)
	if err != nil {
		return err
	}
	if login.Port != 0 {
		sealed, err := a.guard.Seal(forTicket, ticket{admission, login.Challenge}, ticketTime)
		if err == nil {
			login.tellCommand(x, "ticket", sealed)
		}
		return err
	}
	session, err := a.guard.StartSession(admission)
	if err != nil {
		return err
	}
	a.authorizer.RecordLogin(loginCause(x, "oidc"), session.User)
	a.setOIDCCookie(x, cookieName(x), session.Token, session.TTL, http.SameSiteStrictMode)
	page, _ := url.QueryUnescape(login.Return) // newBrowserLogin has escaped it
	x.Redirect(a.publicURL() + "/" + page)
	return nil
}

// tellCommand sends the browser to the command that waits on its machine.
func (l browserLogin) tellCommand(x *httpd.Exchange, name, value string) {
	x.Redirect("http://127.0.0.1:" + strconv.FormatUint(l.Port, 10) + "/?" + url.Values{"challenge": {l.Challenge}, name: {value}}.Encode())
}

// failBrowserLogin shows why a login has failed.
func (a *API) failBrowserLogin(x *httpd.Exchange, login browserLogin, err error) {
	refusal, ok := errors.AsType[*auth.Error](err)
	if !ok {
		a.log.Error("login failed", "err", err)
		refusal = auth.Refuse(auth.Unavailable, httpd.InternalErrorText)
	}
	if login.Port != 0 {
		login.tellCommand(x, "error", refusal.Text)
		return
	}
	x.Page(opswire.StatusOfReason(refusal.Reason), "The login has failed: "+refusal.Text)
}

// auditOIDC records a refused login in the history, and returns err.
func (a *API) auditOIDC(x *httpd.Exchange, err error) error {
	if refusal, ok := errors.AsType[*auth.Error](err); ok {
		a.authorizer.Record(loginCause(x, "oidc"), refusal)
	}
	return err
}

// startDeviceLogin answers POST /rollcall/v1/oidc/device.
func (a *API) startDeviceLogin(x *httpd.Exchange) (any, error) {
	if a.providers.OIDC == nil {
		return nil, errNoOIDC()
	}
	verifier := oauth2.GenerateVerifier()
	device, err := a.providers.OIDC.StartDevice(x.Context(), x.Client(), verifier)
	if err != nil {
		return nil, err
	}
	const defaultInterval = 5 // seconds, by RFC 8628
	sealed, err := a.guard.Seal(forDevice, deviceLogin{device.DeviceCode, verifier}, maxDeviceTime)
	return opsv1.DeviceLogin{
		Device: sealed, URL: cmp.Or(device.VerificationURIComplete, device.VerificationURI), UserCode: device.UserCode,
		Interval: cmp.Or(device.Interval, defaultInterval),
	}, err
}

// oidcToken answers POST /rollcall/v1/oidc/token. Parameters: ticket and verifier, or device.
func (a *API) oidcToken(x *httpd.Exchange) (any, error) {
	admission, err := a.redeem(x)
	if slow := errors.Is(err, oidc.ErrSlowDown); slow || errors.Is(err, oidc.ErrPending) {
		return opsv1.OIDCToken{SlowDown: slow}, nil
	}
	if err != nil {
		return nil, a.auditOIDC(x, err)
	}
	session, err := a.guard.StartSession(admission)
	if err != nil {
		return nil, a.auditOIDC(x, err)
	}
	a.authorizer.RecordLogin(loginCause(x, "oidc"), session.User)
	return opsv1.OIDCToken{Login: &opsv1.Login{Token: session.Token, Expires: x.Received().Add(session.TTL).UnixMilli(), Self: a.selfOf(session.User)}}, nil
}

// redeem returns the user for whom a command has logged in.
func (a *API) redeem(x *httpd.Exchange) (auth.Admission, error) {
	if a.providers.OIDC == nil {
		return auth.Admission{}, errNoOIDC()
	}
	if sealed := param(x, "ticket"); sealed != "" {
		var t ticket
		err := a.guard.Unseal(forTicket, sealed, &t)
		if err == nil && oauth2.S256ChallengeFromVerifier(param(x, "verifier")) != t.Challenge {
			err = auth.Refuse(auth.BadToken, "the login ticket was issued for a different login attempt")
		}
		return t.Admission, err
	}
	var device deviceLogin
	if err := a.guard.Unseal(forDevice, param(x, "device"), &device); err != nil {
		return auth.Admission{}, err
	}
	person, err := a.providers.OIDC.PollDevice(x.Context(), x.Client(), device.Code, device.Verifier)
	if err != nil {
		return auth.Admission{}, err
	}
	return a.guard.Admit(x.Context(), cause(x, "login"), person)
}
