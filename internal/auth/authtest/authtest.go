// Package authtest provides accounts in memory for tests of front-ends.
package authtest

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Password is the password of all users.
const Password = "a password for tests"

// Accounts is a directory with an authorizer. Its methods fail the test after an error.
type Accounts struct {
	Authorizer *auth.Authorizer

	t       testing.TB
	dir     *auth.Directory
	guard   *auth.Guard
	refusal atomic.Value // string
}

// Refusals is an [auth.Audit] that passes failed logins and other refusals to a function.
type Refusals func(command.Cause, phrase.Phrase)

func (Refusals) LoggedIn(command.Cause)                                           {}
func (Refusals) PasswordAccepted(command.Cause)                                   {}
func (f Refusals) LoginFailed(cause command.Cause, why phrase.Phrase)             { f(cause, why) }
func (f Refusals) AccessRefused(cause command.Cause, _ string, why phrase.Phrase) { f(cause, why) }

// New returns accounts without users.
func New(t testing.TB) *Accounts {
	t.Helper()
	a := &Accounts{t: t, dir: auth.NewDirectory()}
	a.guard = auth.NewGuard(auth.DefaultConfig(), a.dir, time.Now)
	a.Authorizer = auth.NewAuthorizer(a.guard, Refusals(func(_ command.Cause, why phrase.Phrase) { a.refusal.Store(why.Text) }), slog.New(slog.DiscardHandler))
	a.Apply(&auth.AddSigningKey{SigningKey: auth.NewSigningKey(time.Now())})
	return a
}

// Hash returns a hash of [Password] that is quick to check.
func Hash(t testing.TB) string {
	t.Helper()
	hash, err := bcrypt.GenerateFromPassword([]byte(Password), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	return string(hash)
}

// Apply changes the accounts.
func (a *Accounts) Apply(c auth.Command) {
	a.t.Helper()
	if err := a.dir.Apply(c); err != nil {
		a.t.Fatal(err)
	}
}

// AddUser creates a user with a role of the same name and with permissions such as "rw dev:*:*".
// It returns a session token.
func (a *Accounts) AddUser(name string, permissions ...string) string {
	a.t.Helper()
	a.Apply(&auth.CreateUser{Name: name, Hash: Hash(a.t)})
	a.Apply(&auth.AddRole{Role: name, User: name})
	for _, p := range permissions {
		a.Grant(name, p)
	}
	return a.Login(name)
}

// Grant gives a user a permission such as "rw dev:*:*".
func (a *Accounts) Grant(user, permission string) {
	a.t.Helper()
	action, resource, _ := strings.Cut(permission, " ")
	a.Apply(&auth.AddPermission{Permission: auth.Permission{Role: user, Resource: resource, Action: action}})
}

// Revoke takes a permission back.
func (a *Accounts) Revoke(user, permission string) {
	a.t.Helper()
	action, resource, _ := strings.Cut(permission, " ")
	a.Apply(&auth.DropPermission{Permission: auth.Permission{Role: user, Resource: resource, Action: action}})
}

// Login returns a new session token of a user.
func (a *Accounts) Login(user string) string {
	a.t.Helper()
	login, err := a.guard.Login(auth.Credentials{User: user, Password: Password})
	if err != nil {
		a.t.Fatal(err)
	}
	return login.Token
}

// Caller returns the sender of a request with a token.
func (a *Accounts) Caller(token string) auth.Caller {
	a.t.Helper()
	caller, refusal := a.Authorizer.Authorize(auth.Credentials{Token: token}, auth.Access{})
	if refusal != nil {
		a.t.Fatal(refusal)
	}
	return caller
}

// LastRefusal returns the text of the last refusal that was recorded, or "".
func (a *Accounts) LastRefusal() string {
	text, _ := a.refusal.Load().(string)
	return text
}

// ConfigHeaders returns the headers with which a client of configurations signs a request now.
// prefix is signed before the time, such as "dev+DEFAULT_GROUP+".
func ConfigHeaders(key, secret, prefix string) map[string]string {
	now := strconv.FormatInt(time.Now().UnixMilli(), 10)
	mac := hmac.New(sha1.New, []byte(secret))
	mac.Write([]byte(prefix + now))
	return map[string]string{"Spas-AccessKey": key, "Timestamp": now, "Spas-Signature": base64.StdEncoding.EncodeToString(mac.Sum(nil))}
}
