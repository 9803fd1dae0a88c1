package auth

import (
	"crypto/sha256"
	"time"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

const (
	cachedPasswords = 10_000
	// familiarAddresses is the number of pairs of user and address that are remembered.
	familiarAddresses = 100_000
	// hashings is the number of passwords that are hashed concurrently. Each takes about 50 ms
	// of processor time.
	hashings = 2
	// hashQueue is the number of logins that may wait for hashing. Further ones are refused.
	hashQueue = 200
)

// Login is the result of a successful login.
type Login struct {
	User  string
	Token string
	TTL   time.Duration
	Admin bool
}

// Login checks a password and issues a session token.
func (g *Guard) Login(c Credentials) (Login, error) { return g.loginByPassword(c, "") }

// LoginPerson is like [Guard.Login], but [Guard.LogOut] can end the session.
func (g *Guard) LoginPerson(c Credentials) (Login, error) { return g.loginByPassword(c, NewSecret()) }

func (g *Guard) loginByPassword(c Credentials, sessionID string) (Login, error) {
	if c.User == "" || trimPassword(c.Password) == "" {
		g.failed.Add(1)
		return Login{}, g.asFailedLogin(c.User, Refusal(NoCredentials, phrase.New("login-incomplete", "username and password are required", "需要用户名和密码。")))
	}
	user, err := g.checkPassword(c, true)
	if err != nil {
		g.failed.Add(1)
		return Login{}, g.asFailedLogin(c.User, err)
	}
	return g.loginAs(user, sessionID)
}

// loginAs issues a session token for a verified user.
func (g *Guard) loginAs(user User, sessionID string) (Login, error) {
	g.logged.Add(1)
	now := g.now()
	token, err := g.issue(user, sessionID, now)
	g.sessionEnds.extend(user, now.Add(g.cfg.TokenTTL))
	return Login{User: user.Name, Token: token, TTL: g.cfg.TokenTTL, Admin: g.dir.IsAdmin(user.Name)}, err
}

// checkPassword returns the user if the password in c is correct. Results are cached: after an
// outage all clients log in at once, and clients with an outdated password repeat it for ever. So
// a wrong password counts as one failure, however often it is sent. login is false if the password
// is for one request, and not for a new session.
func (g *Guard) checkPassword(c Credentials, login bool) (User, error) {
	name, err := UserName(c.User)
	if err != nil {
		return User{}, errBadCredentials()
	}
	user, known := g.dir.user(name)
	known = known && user.Source == ""
	if !known && g.remote != nil {
		return g.checkRemotePassword(name, c, login)
	}
	if len(trimPassword(c.Password)) > maxPassword {
		return User{}, errBadCredentials()
	}
	if !known {
		user = User{Name: name, Hash: decoy}
	}
	pair := g.fingerprint(user, c.Password)
	if _, wrong := g.wrongPasswords.get(pair); wrong {
		return User{}, errBadCredentials()
	}
	a := attempt{user: user, addr: HostPrefix(c.Address)}
	place := g.fingerprint(user, a.addr.String())
	_, a.familiar = g.familiar.get(place)
	if _, right := g.rightPasswords.get(pair); right {
		if wait := g.throttle.wait(a, g.now()); wait > 0 {
			return User{}, throttled(wait)
		}
	} else if right, err := g.compare(pair, a, c.Password, known); err != nil {
		return User{}, err
	} else if !right {
		return User{}, errBadCredentials()
	}
	g.becomeFamiliar(a, place)
	return user, nil
}

func errBadCredentials() *Error {
	return Refusal(BadCredentials, phrase.New("bad-credentials", "unknown user or wrong password", "用户不存在或密码错误"))
}

// becomeFamiliar records that the password of an attempt has worked from its address.
func (g *Guard) becomeFamiliar(a attempt, place string) {
	if !a.familiar {
		g.familiar.put(place, struct{}{})
	}
}

// fingerprint returns a cache key for a text and a user with the current password. Some SDKs send their password
// with each call, so this must be cheap. The result never leaves the process, so it need not be an HMAC.
func (g *Guard) fingerprint(user User, text string) string {
	input := append(make([]byte, 0, 256), g.key[:]...)
	for _, field := range []string{user.Name, " ", user.Hash, " ", text} { // names and hashes have no spaces
		input = append(input, field...)
	}
	sum := sha256.Sum256(input)
	return string(sum[:])
}

func throttled(wait time.Duration) *Error {
	refusal := Refusal(Throttled, phrase.New("login-throttled", "too many failed logins from this address: try again in %{seconds}d s",
		"登录失败次数过多，请 {seconds} 秒后再试。", int(wait.Seconds())+1))
	refusal.RetryAfter = wait
	return refusal
}

// compare reports whether a password is that of a known user, caches the result under pair, and
// counts a failure. Concurrent calls for one pair and address share one hash.
func (g *Guard) compare(pair string, a attempt, password string, known bool) (bool, error) {
	right, err, _ := g.logins.Do(pair+a.addr.String(), func() (any, error) {
		if wait := g.throttle.take(a, g.now()); wait > 0 {
			return false, throttled(wait)
		}
		right, err := g.hash(pair, a.user.Hash, password, known)
		if right || err != nil {
			g.throttle.refund(a, g.now())
		}
		return right, err
	})
	return right.(bool), err
}

// hash does the work of [Guard.compare]. Concurrent calls for one pair share it. At most hashings
// passwords are hashed concurrently, hashQueue further ones wait, and more are refused.
func (g *Guard) hash(pair, hash, password string, known bool) (bool, error) {
	right, err, _ := g.hashes.Do(pair, func() (any, error) {
		select {
		case g.waiting <- struct{}{}:
			defer func() { <-g.waiting }()
		default:
			return false, &Error{Reason: Throttled, RetryAfter: time.Second, Text: "too many logins at once: try again in 1 s"}
		}
		g.hashing <- struct{}{}
		defer func() { <-g.hashing }()
		if matchesHash(hash, password) && known {
			g.rightPasswords.put(pair, struct{}{})
			return true, nil
		}
		g.wrongPasswords.put(pair, struct{}{})
		return false, nil
	})
	return right.(bool), err
}
