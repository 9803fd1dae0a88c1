// Package oidc logs people in at an OpenID Connect provider, by an authorization code with PKCE or by
// the device flow. It keeps no state of logins in progress, so each step may run on another member.
// Its errors are of type [auth.Error]. The package is safe for concurrent use.
package oidc

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	gooidc "github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
	"golang.org/x/sync/singleflight"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/transport/certs"
)

const (
	// discoveryTime is how long the description and the keys of the provider are cached. Keys are also
	// read when a token has an unknown one.
	discoveryTime = 10 * time.Minute
	maxAnswer     = 1 << 20 // bytes
)

// Provider is the client of a provider.
type Provider struct {
	cfg        Config
	client     *http.Client
	discovered atomic.Pointer[discovery]
	discovers  singleflight.Group
	// Each flow has its own limits, so that a flood of one does not block the other.
	browsers, devices limiter
}

// discovery is the description that the provider publishes.
type discovery struct {
	*gooidc.Provider `json:"-"`

	at          time.Time
	KeysURL     string   `json:"jwks_uri"`
	AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
}

// New returns a client for valid settings. It does not connect.
func New(cfg Config, certificates *certs.Set) (*Provider, error) {
	trust, err := certificates.Load(certs.Source{CA: certs.File{Setting: "oidc.ca", Path: cfg.CA}})
	if err != nil {
		return nil, err
	}
	return &Provider{cfg: cfg, client: &http.Client{Transport: &limitedTransport{trust: trust, timeout: cfg.Timeout}}}, nil
}

// limitedTransport refuses clear text, and limits the time of requests and the size of answers.
// It reads and closes each body, because package oauth2 does not close all.
type limitedTransport struct {
	trust   *certs.Files
	timeout time.Duration
}

func (t *limitedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if !isSecure(r.URL) {
		return nil, errors.New("the URL does not use https")
	}
	ctx, cancel := context.WithTimeoutCause(r.Context(), t.timeout, fmt.Errorf("no answer within %s (oidc.timeout)", t.timeout))
	defer cancel()
	// Logins are rare, so no connection is kept. The transport fills in the host, which may be that of a proxy.
	next := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: t.trust.ClientTLS(""), DisableKeepAlives: true}
	resp, err := next.RoundTrip(r.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(http.MaxBytesReader(nil, resp.Body, maxAnswer))
	if err != nil {
		return nil, fmt.Errorf("read the answer: %w", err)
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}

// Issuer returns the URL of the provider.
func (p *Provider) Issuer() string { return p.cfg.Issuer }

// RedirectURL returns the URL to which the provider sends browsers back.
func (p *Provider) RedirectURL() string { return p.cfg.RedirectURL }

// discover reads the description of the provider.
func (p *Provider) discover(ctx context.Context) (*discovery, error) {
	d, err, _ := p.discovers.Do("", func() (any, error) {
		// The request serves several callers, so the first must not be able to cancel it.
		provider, err := gooidc.NewProvider(gooidc.ClientContext(context.WithoutCancel(ctx), p.client), p.cfg.Issuer)
		if err != nil {
			return nil, err
		}
		d := &discovery{Provider: provider, at: time.Now()}
		if err := provider.Claims(d); err != nil {
			return nil, err
		}
		p.discovered.Store(d)
		return d, nil
	})
	if err != nil {
		return nil, unavailable(err)
	}
	return d.(*discovery), nil
}

func unavailable(err error) error {
	return auth.Refuse(auth.Unavailable, "the OpenID provider cannot be used now: %v", err)
}

// session has what one step of a login needs.
type session struct {
	*discovery
	cfg   Config
	oauth oauth2.Config
}

// open prepares a step of a login. Requests must use the returned context.
func (p *Provider) open(ctx context.Context) (_ context.Context, s *session, err error) {
	d := p.discovered.Load()
	if d == nil || time.Since(d.at) > discoveryTime {
		if d, err = p.discover(ctx); err != nil {
			return nil, nil, err
		}
	}
	secret, err := p.cfg.secret()
	if err != nil {
		return nil, nil, unavailable(fmt.Errorf("oidc.client-secret-file: %w", err))
	}
	// The library would otherwise try both styles, and so send a code twice.
	endpoint := d.Endpoint()
	endpoint.AuthStyle = oauth2.AuthStyleInParams
	if secret != "" && (len(d.AuthMethods) == 0 || slices.Contains(d.AuthMethods, "client_secret_basic")) {
		endpoint.AuthStyle = oauth2.AuthStyleInHeader
	}
	scopes := slices.DeleteFunc(slices.Clone(p.cfg.Scopes), func(s string) bool { return s == gooidc.ScopeOpenID })
	return gooidc.ClientContext(ctx, p.client), &session{d, p.cfg, oauth2.Config{
		ClientID: p.cfg.ClientID, ClientSecret: secret, Endpoint: endpoint, RedirectURL: p.cfg.RedirectURL,
		Scopes: append([]string{gooidc.ScopeOpenID}, scopes...),
	}}, nil
}

// Check reads the description and the keys of the provider, and tries the secret and the scopes of
// the client.
func (p *Provider) Check(ctx context.Context) error {
	if _, err := p.discover(ctx); err != nil {
		return err
	}
	ctx, s, err := p.open(ctx)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.KeysURL, http.NoBody)
	if err != nil {
		return unavailable(err)
	}
	resp, err := p.client.Do(req)
	if err != nil {
		return unavailable(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return unavailable(fmt.Errorf("%s answers %s", s.KeysURL, resp.Status))
	}
	// Providers check the client before the code.
	_, err = s.oauth.Exchange(ctx, "check-of-the-client", oauth2.VerifierOption(oauth2.GenerateVerifier()))
	if err = explain(err); errors.Is(err, &auth.Error{Reason: auth.Unavailable}) {
		return err
	}
	return p.checkScopes(ctx, s)
}

// checkScopes begins a login, and returns an error if the provider refuses its scopes. The list of
// scopes that a provider publishes does not say which of them a client may request.
func (p *Provider) checkScopes(ctx context.Context, s *session) error {
	page := s.oauth.AuthCodeURL("check-of-the-scopes", oauth2.S256ChallengeOption(oauth2.GenerateVerifier()))
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, page, http.NoBody)
	if err != nil {
		return unavailable(err)
	}
	resp, err := p.client.Transport.RoundTrip(req) // follows no redirect
	if err != nil {
		return unavailable(fmt.Errorf("open its login page: %w", err))
	}
	defer resp.Body.Close()
	if next, err := resp.Location(); err == nil && next.Query().Get("error") == invalidScope {
		return Refused(invalidScope, next.Query().Get("error_description"))
	}
	return nil
}

// AuthURL returns the page of the provider at which a login begins.
func (p *Provider) AuthURL(ctx context.Context, state, nonce, verifier string) (string, error) {
	_, s, err := p.open(ctx)
	if err != nil {
		return "", err
	}
	return s.oauth.AuthCodeURL(state, gooidc.Nonce(nonce), oauth2.S256ChallengeOption(verifier)), nil
}

// Exchange returns the person for the code that the provider has sent to the redirect URL. from is the
// address of the caller, here and in the device flow.
func (p *Provider) Exchange(ctx context.Context, from netip.Addr, code, nonce, verifier string) (auth.Person, error) {
	if err := p.browsers.enter(from); err != nil {
		return auth.Person{}, err
	}
	defer p.browsers.leave(from)
	ctx, s, err := p.open(ctx)
	if err != nil {
		return auth.Person{}, err
	}
	token, err := s.oauth.Exchange(ctx, code, oauth2.VerifierOption(verifier))
	if err != nil {
		return auth.Person{}, explain(err)
	}
	return s.person(ctx, token, nonce)
}

// StartDevice begins a login that the person confirms on another device.
func (p *Provider) StartDevice(ctx context.Context, from netip.Addr, verifier string) (*oauth2.DeviceAuthResponse, error) {
	if err := p.devices.enter(from); err != nil {
		return nil, err
	}
	defer p.devices.leave(from)
	ctx, s, err := p.open(ctx)
	if err != nil {
		return nil, err
	}
	if s.oauth.Endpoint.DeviceAuthURL == "" {
		return nil, auth.Refuse(auth.Invalid, "the OpenID provider does not offer the device flow: log in with a browser on this machine")
	}
	options := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(verifier)}
	if s.oauth.ClientSecret != "" {
		options = append(options, oauth2.SetAuthURLParam("client_secret", s.oauth.ClientSecret))
	}
	device, err := s.oauth.DeviceAuth(ctx, options...)
	return device, explain(err)
}

// These errors of [Provider.PollDevice] mean that the person has not confirmed the login yet.
var (
	ErrPending  = errors.New("the login is not confirmed yet")
	ErrSlowDown = errors.New("the provider asks for slower polling")
)

// PollDevice asks once for the result of [Provider.StartDevice].
func (p *Provider) PollDevice(ctx context.Context, from netip.Addr, deviceCode, verifier string) (auth.Person, error) {
	if p.devices.enter(from) != nil {
		return auth.Person{}, ErrPending // an error would end the login
	}
	defer p.devices.leave(from)
	ctx, s, err := p.open(ctx)
	if err != nil {
		return auth.Person{}, err
	}
	// The library's own method for this grant waits until the login ends.
	s.oauth.RedirectURL = ""
	token, err := s.oauth.Exchange(ctx, "", oauth2.VerifierOption(verifier), oauth2.SetAuthURLParam("device_code", deviceCode),
		oauth2.SetAuthURLParam("grant_type", "urn:ietf:params:oauth:grant-type:device_code"))
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		switch refusal.ErrorCode {
		case "authorization_pending":
			return auth.Person{}, ErrPending
		case "slow_down":
			return auth.Person{}, ErrSlowDown
		}
	}
	if err != nil {
		return auth.Person{}, explain(err)
	}
	return s.person(ctx, token, "")
}

// explain converts the error of a request for a token.
func explain(err error) error {
	refusal, answered := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case err == nil:
		return nil
	case !answered:
		return unavailable(err)
	case refusal.ErrorCode == "invalid_client", refusal.Response.StatusCode == http.StatusUnauthorized:
		return unavailable(errors.New("it rejects the client credentials; check oidc.client-id and oidc.client-secret-file"))
	case refusal.ErrorCode == "", refusal.Response.StatusCode >= http.StatusInternalServerError:
		return unavailable(fmt.Errorf("it answers %s", refusal.Response.Status))
	}
	return Refused(refusal.ErrorCode, refusal.ErrorDescription)
}

// invalidScope is the error code for a scope that the provider does not know or allow (RFC 6749).
const invalidScope = "invalid_scope"

// Refused returns the error for an error code of the provider.
func Refused(code, description string) error {
	var advice string
	if code == invalidScope {
		advice = "; remove the scope from oidc.scopes, or allow it for this client in the provider's settings"
	}
	return auth.Refuse(auth.BadCredentials, "the OpenID provider refused the login: %s (%s)%s", cmp.Or(description, "no details"), code, advice)
}
