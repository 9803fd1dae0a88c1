package auth

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// PasswordVerifier checks passwords at an identity provider.
type PasswordVerifier interface {
	// Verify returns the owner of a name and a password, within a timeout of its own. The error is
	// an [Error] with the reason BadCredentials, or Unavailable if the provider gave no verdict.
	Verify(ctx context.Context, name, password string) (Person, error)
}

const (
	maxRemotePassword = 1024 // bytes
	// refusalCacheTime is the longest time for which a refusal of the provider is cached.
	refusalCacheTime = time.Minute
)

// remotePasswords caches the verdicts of a provider, so that a fleet of clients with one
// password causes one request.
type remotePasswords struct {
	verifier  PasswordVerifier
	cacheTime time.Duration
	verdicts  *cache[*verdict]
}

func newRemotePasswords(v PasswordVerifier, cacheTime time.Duration) *remotePasswords {
	return &remotePasswords{verifier: v, cacheTime: cacheTime, verdicts: newCache[*verdict](cachedPasswords)}
}

// verdict is the answer of the provider for a name and a password.
type verdict struct {
	admission Admission
	refusal   error
	at        time.Time
	// asked is when a request last began to renew the verdict, in Unix nanoseconds.
	asked atomic.Int64
}

// checkRemotePassword is [Guard.checkPassword] for a name that is not local.
//
// A client that sends its password with each request counts as logged in. When its verdict is
// out of date, one request renews it and the others do not wait. While the provider is down, the
// verdict lasts as long as a session would.
func (g *Guard) checkRemotePassword(name string, c Credentials, login bool) (User, error) {
	password := strings.TrimRight(c.Password, "\r\n") // spaces may be a part of it
	if trimPassword(password) == "" || len(password) > maxRemotePassword {
		return User{}, errBadCredentials()
	}
	// Directories ignore case, so another spelling must not give further guesses.
	a := attempt{user: User{Name: strings.ToLower(name)}, addr: HostPrefix(c.Address)}
	pair := g.fingerprint(User{Name: name}, password)
	place := g.fingerprint(a.user, a.addr.String())
	_, a.familiar = g.familiar.get(place)
	now := g.now()
	cacheTime := g.remote.cacheTime

	var user User
	var usable bool
	if v, ok := g.remote.verdicts.get(pair); ok && !now.Before(v.at) {
		age := now.Sub(v.at)
		if v.refusal != nil && age < min(cacheTime, refusalCacheTime) {
			return User{}, v.refusal
		}
		user, usable = g.admitted(v.admission)
		usable = usable && (age < cacheTime || !login && age < g.cfg.TokenTTL)
		if usable && (age < cacheTime || !v.claimRenewal(now, cacheTime)) {
			if wait := g.throttle.wait(a, now); wait > 0 {
				return User{}, throttled(wait)
			}
			g.becomeFamiliar(a, place)
			return user, nil
		}
	}
	admission, err := g.askProvider(pair, a, Credentials{User: name, Password: password, Address: c.Address})
	switch {
	case usable && errors.Is(err, &Error{Reason: Unavailable}):
		return user, nil
	case err != nil:
		return User{}, err
	}
	g.becomeFamiliar(a, place)
	return User{Name: admission.User, Generation: admission.Generation, Source: SourceLDAP}, nil
}

// claimRenewal returns true for one caller in each period.
func (v *verdict) claimRenewal(now time.Time, period time.Duration) bool {
	last := v.asked.Load()
	return now.UnixNano()-last >= int64(period) && v.asked.CompareAndSwap(last, now.UnixNano())
}

// askProvider verifies a password, caches the verdict under pair, and counts a wrong password.
// Concurrent calls for one pair share one request.
func (g *Guard) askProvider(pair string, a attempt, c Credentials) (Admission, error) {
	ask := func() (any, error) {
		ctx := context.Background() // the request serves several callers
		var admission Admission
		person, err := g.remote.verifier.Verify(ctx, c.User, c.Password)
		if err == nil {
			admission, err = g.Admit(ctx, command.Cause{Kind: command.CauseRequest, API: SourceLDAP, Op: "login", From: c.Address}, person)
		}
		if err != nil {
			admission = Admission{}
		}
		if !errors.Is(err, &Error{Reason: Unavailable}) {
			g.remote.verdicts.put(pair, &verdict{admission: admission, refusal: err, at: g.now()})
		}
		return admission, err
	}
	admission, err, _ := g.logins.Do(pair+a.addr.String(), func() (any, error) {
		if wait := g.throttle.take(a, g.now()); wait > 0 {
			return Admission{}, throttled(wait)
		}
		admission, err, _ := g.hashes.Do(pair, ask)
		if !errors.Is(err, &Error{Reason: BadCredentials}) {
			g.throttle.refund(a, g.now())
		}
		return admission, err
	})
	return admission.(Admission), err
}
