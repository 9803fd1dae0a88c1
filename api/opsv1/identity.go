package opsv1

// OIDCCallback is the path to which an OpenID provider sends browsers back.
const OIDCCallback = "/rollcall/v1/oidc/callback"

// LoginMethods is the answer of GET /rollcall/v1/login: the ways to log in besides local users.
type LoginMethods struct {
	// OIDC is the URL at which a browser starts a login through OpenID Connect, if there is a provider.
	OIDC string `json:"oidc,omitempty"`
	// LDAP is true if the passwords of a directory are accepted.
	LDAP bool `json:"ldap"`
	// Anonymous is as in [Self].
	Anonymous bool `json:"anonymous,omitempty"`
}

// DeviceLogin is the answer of POST /rollcall/v1/oidc/device.
type DeviceLogin struct {
	// Device is the parameter for POST /rollcall/v1/oidc/token. It is a secret.
	Device string `json:"device"`
	// URL is the page at which the person enters or confirms UserCode.
	URL      string `json:"url"`
	UserCode string `json:"userCode"`
	// Interval is the pause between requests for the token, in seconds.
	Interval int64 `json:"interval"`
}

// OIDCToken is the answer of POST /rollcall/v1/oidc/token.
type OIDCToken struct {
	// Login is nil while the person has not confirmed a device login.
	Login *Login `json:"login,omitempty"`
	// SlowDown asks for five seconds more between requests.
	SlowDown bool `json:"slowDown,omitempty"`
}

// ProviderChecks is the answer of GET /rollcall/v1/providers.
type ProviderChecks struct {
	Checks []ProviderCheck `json:"checks"`
}

// ProviderCheck is the result of one check of the identity providers.
type ProviderCheck struct {
	// Name is "ldap", "oidc", "roles" or "account".
	Name string `json:"name"`
	OK   bool   `json:"ok"`
	Text string `json:"text"`
}
