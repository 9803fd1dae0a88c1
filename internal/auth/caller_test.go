package auth

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

type noAudit struct{}

func (noAudit) LoggedIn(command.Cause)                             {}
func (noAudit) PasswordAccepted(command.Cause)                     {}
func (noAudit) LoginFailed(command.Cause, phrase.Phrase)           {}
func (noAudit) AccessRefused(command.Cause, string, phrase.Phrase) {}

func (r *rig) authorizer() *Authorizer {
	return NewAuthorizer(r.Guard, noAudit{}, slog.New(slog.DiscardHandler))
}

func TestZeroCallerMayDoNothing(t *testing.T) {
	dev := Resource{Namespace: "dev"}
	if c := (Caller{}); c.May(Read, dev) || c.Check(Read, dev) == nil || c.Rights().InNamespace("dev") {
		t.Error("the zero Caller has rights")
	}
}

func TestExpiredLoginIsNoMissingPermission(t *testing.T) {
	r := newRig(t)
	a := r.authorizer()
	caller, refusal := a.Authorize(Credentials{Token: r.login(t, "root", "root-password").Token}, Access{})
	if refusal != nil {
		t.Fatal(refusal)
	}
	caller.id.expires = 1 // as for a session with an ID
	for range persistentCount {
		r.time = r.time.Add(persistentTime)
		caller.Report(command.Cause{From: netip.MustParseAddr(office)}, Read, Resource{Namespace: "dev", Name: "orders"})
	}
	if got := a.Problems(); len(got) != 1 || !strings.Contains(got[0].Cause.EN, "has expired") || strings.Contains(got[0].Summary.EN, "permission") {
		t.Errorf("got %+v, want one problem that says that the login has expired", got)
	}
}

func TestPasswordChange(t *testing.T) {
	r := newRig(t)
	apply(t, r.dir, &MapCertificate{Subject: "CN=eve", User: "eve"})
	session := Credentials{Token: r.login(t, "eve", "eve-password").Token}
	root := Credentials{Token: r.login(t, "root", "root-password").Token}
	for name, tt := range map[string]struct {
		c         Credentials
		user, old string
		ok        bool
	}{
		"administrator":         {root, "eve", "", true},
		"its own":               {root, "root", "root-password", true},
		"its own, with a guess": {root, "root", "guess", false},
		"its own, without one":  {root, "root", "", false},
		"session":               {session, "eve", "eve-password", true},
		"password":              {Credentials{User: "eve", Password: "eve-password"}, "eve", "", true},
		"without the old one":   {session, "eve", "", false},
		"with a wrong old one":  {session, "eve", "guess", false},
		"of another user":       {session, "root", "root-password", false},
		"certificate":           {Credentials{Certificate: &x509.Certificate{Subject: pkix.Name{CommonName: "eve"}}}, "eve", "eve-password", false},
	} {
		caller, refusal := r.authorizer().Authorize(tt.c, Access{})
		if refusal != nil {
			t.Fatal(refusal)
		}
		if refusal := caller.CheckPasswordChange(tt.user, tt.old, false, netip.Addr{}); (refusal == nil) != tt.ok {
			t.Errorf("%s: %v", name, refusal)
		}
	}
}

func TestTokensOfNacos(t *testing.T) {
	// The Base64 form of secret, and a character that Nacos ignores.
	const key, secret = "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDEy3", "012345678901234567890123456789012"
	r := newRig(t)
	token := func(method jwt.SigningMethod, secret, user string) Credentials {
		text, err := jwt.NewWithClaims(method, jwt.MapClaims{"sub": user, "exp": r.time.Add(5 * time.Hour).Unix()}).SignedString([]byte(secret))
		if err != nil {
			t.Fatal(err)
		}
		return Credentials{Token: text}
	}
	eve := token(jwt.SigningMethodHS256, secret, "eve")
	root := token(jwt.SigningMethodHS384, key, "root")
	readDev := Access{Action: Read, Resource: Resource{Namespace: "dev"}}

	a := r.authorizer()
	_, refusal := a.Authorize(eve, readDev)
	a.Record(command.Cause{From: netip.MustParseAddr(office)}, refusal)
	if got := a.Problems(); len(got) != 1 || !strings.Contains(got[0].Cause.EN, office) || !strings.Contains(got[0].Advice.ZH, "login.nacos-key-file") {
		t.Errorf("warnings without the key: %v", got)
	}
	r.time = r.time.Add(noticeTime)
	if got := a.Problems(); len(got) > 0 {
		t.Errorf("warnings after the clients have gone: %v", got)
	}

	r.nacos = newNacosTokens(key, r.time.Add(time.Hour))
	check := func(what string, c Credentials, need Access, want Reason) {
		t.Helper()
		var got Reason
		if _, refusal := a.Authorize(c, need); refusal != nil {
			got = refusal.Reason
		}
		if got != want {
			t.Errorf("%s: %v, want %v", what, got, want)
		}
	}
	check("a user", eve, readDev, 0)
	check("beyond the user's rights", eve, Access{Action: Write, Resource: readDev.Resource}, Forbidden)
	check("an administrator", root, Access{Action: Write, Resource: Resource{Kind: KindConfig}}, 0)
	check("administration", root, Access{Action: Read, Resource: Resource{Kind: KindAdmin}}, Forbidden)
	check("an unknown user", token(jwt.SigningMethodHS256, secret, "bob"), readDev, BadToken)
	apply(t, r.dir, &SyncUser{Name: "bob", Source: SourceOIDC, Roles: []string{AdminRole}})
	check("an external user", token(jwt.SigningMethodHS256, secret, "bob"), readDev, BadToken)
	check("another key", token(jwt.SigningMethodHS256, "other", "eve"), readDev, BadToken)
	apply(t, r.dir, &RevokeTokens{Name: "eve"})
	check("after a logout", eve, readDev, BadToken)
	r.time = r.time.Add(time.Hour)
	check("at the end, cached", root, readDev, TokenExpired)
	check("at the end", token(jwt.SigningMethodHS512, secret, "root"), readDev, BadToken)
}
