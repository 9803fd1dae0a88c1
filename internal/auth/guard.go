package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/sync/singleflight"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Config has the settings of a [Guard].
type Config struct {
	TokenTTL time.Duration `config:"login.token-ttl" scope:"cluster" help:"How long a login is valid. Clients renew it automatically."`
	// MinPasswordLength does not apply to existing passwords or to imported hashes.
	MinPasswordLength int `config:"login.min-password-length" scope:"cluster" help:"Minimum number of characters in a new password, or 0 for no minimum."`
	// NacosKey, if set, is the signing key of a Nacos server. Its tokens are accepted before
	// NacosKeyUntil.
	NacosKey      string    `config:"-"`
	NacosKeyUntil time.Time `config:"-"`
	// Anonymous lets the calls of SDKs that have no credentials use the permissions of the role ROLE_ANONYMOUS.
	// It has no effect while authentication is off.
	Anonymous bool `config:"-"`
}

// DefaultConfig returns the default settings. Sessions last five hours, as in Nacos.
func DefaultConfig() Config { return Config{TokenTTL: 5 * time.Hour} }

// Validate returns an error if a setting is invalid.
func (c Config) Validate() error {
	var faults []error
	if c.TokenTTL < time.Second || c.TokenTTL > 365*24*time.Hour {
		faults = append(faults, fmt.Errorf("login.token-ttl: %s is not between 1s and 8760h", c.TokenTTL))
	}
	if c.MinPasswordLength < 0 || c.MinPasswordLength > maxPassword {
		faults = append(faults, fmt.Errorf("login.min-password-length: %d is not between 0 and %d", c.MinPasswordLength, maxPassword))
	}
	return errors.Join(faults...)
}

const (
	cachedTokens        = 20_000 // a token takes about 300 bytes
	cachedForeignTokens = 2000   // anybody can send them, with up to maxToken bytes
)

// MachinePrefix begins every machine token. It distinguishes them from session tokens, and lets
// secret scanners find leaked ones.
const MachinePrefix = "rollcall_"

// machineIdentity begins the name of a caller with a machine token. [UserName] refuses names that
// begin with it.
const machineIdentity = "token:"

// Credentials are the credentials of a request. Only the first one that is present is verified, in
// the order token, signature, password, certificate. A password also counts if the signature fails, because
// Nacos ignores access keys, so an application may have kept one that means nothing.
type Credentials struct {
	// Token is a session token or a machine token.
	Token          string
	Signature      *Signature
	User, Password string
	// Certificate is the verified certificate of a TLS client.
	Certificate *x509.Certificate
	// Service is the service name in the request. A signature may cover it.
	Service string
	// Address is the address of the client. Failed logins are counted for it.
	Address netip.Addr
	// IsSDKCall is true for the kinds of request that may be anonymous; see [Config.Anonymous]. Those of a browser never are.
	IsSDKCall, IsBrowser bool
}

// Identity is a verified caller.
type Identity struct {
	// Name is the user, or "token:NAME" for a machine token.
	Name string

	method     method
	expires    uint32   // of a person's session, in Unix seconds, and otherwise 0. It fits into the padding after method
	machine    *machine // for byToken
	credential string   // the ID of the access key or of a person's session, or the subject of the certificate
	generation uint64   // of the user, for passwords and sessions
}

// method is the kind of credential that a caller has used.
type method uint8

const (
	bySession method = iota
	byPassword
	byToken // a machine token
	byAccessKey
	byCertificate
	byNacosToken
	byNothing // see [AnonymousUser]
)

// Guard verifies credentials and checks permissions. It starts no goroutine.
type Guard struct {
	cfg    Config
	dir    *Directory
	now    func() time.Time
	parser *jwt.Parser

	accounts *Accounts        // stores external users; see [New]
	remote   *remotePasswords // nil if all passwords are local

	sessionEnds sessionEnds

	nacos  *nacosTokens
	tokens *cache[session]
	// foreignTokens has the tokens of anonymous clients, with the time of their last check.
	foreignTokens *cache[time.Time]
	// Sets of results of [Guard.fingerprint]: one for passwords, and one for the addresses from which a
	// password has worked.
	rightPasswords, wrongPasswords, familiar *cache[struct{}]

	key            [32]byte // random key of the fingerprints
	logins, hashes singleflight.Group
	waiting        chan struct{} // holds a token for each login that hashes or waits for it
	hashing        chan struct{} // holds a token for each login that hashes
	throttle       throttle

	logged, failed atomic.Uint64                // successful and failed logins
	refused        [Throttled + 1]atomic.Uint64 // requests, by reason
}

// session is the content of a verified session token.
type session struct {
	user       string
	generation uint64
	expires    time.Time
	key        string // ID of the signing key; empty for a token of Nacos
	id         string // empty unless the session is a person's
}

// NewGuard returns a guard for the local users of a directory. now is the wall clock.
func NewGuard(cfg Config, dir *Directory, now func() time.Time) *Guard {
	g := &Guard{
		cfg: cfg, dir: dir, now: now, parser: newParser(),
		tokens: newCache[session](cachedTokens), nacos: newNacosTokens(cfg.NacosKey, cfg.NacosKeyUntil),
		rightPasswords: newCache[struct{}](cachedPasswords), wrongPasswords: newCache[struct{}](cachedPasswords),
		familiar: newCache[struct{}](familiarAddresses), foreignTokens: newCache[time.Time](cachedForeignTokens),
		waiting: make(chan struct{}, hashings+hashQueue), hashing: make(chan struct{}, hashings),
	}
	rand.Read(g.key[:])
	return g
}

// Identify verifies credentials. The first use of a password takes about 50 ms of processor time.
// If the credentials are refused, the error is an [Error].
func (g *Guard) Identify(c Credentials) (Identity, error) {
	id, err := g.identify(c)
	if err != nil {
		g.count(err)
	}
	return id, err
}

// count counts a refused request.
func (g *Guard) count(err error) {
	if refusal, ok := errors.AsType[*Error](err); ok && refusal.Reason <= Throttled {
		g.refused[refusal.Reason].Add(1)
	}
}

// Refused returns the number of requests that were refused for r, which is at most [Throttled].
func (g *Guard) Refused(r Reason) uint64 { return g.refused[r].Load() }

// Logins returns the number of successful logins.
func (g *Guard) Logins() uint64 { return g.logged.Load() }

// FailedLogins returns the number of failed logins.
func (g *Guard) FailedLogins() uint64 { return g.failed.Load() }

func (g *Guard) identify(c Credentials) (Identity, error) {
	switch {
	case strings.HasPrefix(c.Token, MachinePrefix):
		return g.identifyMachine(c.Token)
	case c.Token != "":
		return g.identifyToken(c.Token)
	case c.Signature != nil:
		key, err := g.verifySignature(*c.Signature, c.Service, g.now())
		if err != nil && c.User != "" && c.Password != "" {
			return g.identifyPassword(c)
		}
		return Identity{Name: key.User, method: byAccessKey, credential: key.ID}, err
	case c.User != "":
		return g.identifyPassword(c)
	case c.Certificate != nil:
		subject := c.Certificate.Subject.String()
		if user, ok := g.dir.userOfCertificate(subject); ok {
			return Identity{Name: user, method: byCertificate, credential: subject}, nil
		}
		return Identity{}, Refusal(NoCredentials, phrase.New("certificate-without-user",
			"no user is assigned to the client certificate %{subject}q: log in, or have an administrator assign a user",
			"客户端证书 {subject} 没有对应的用户。请登录，或请管理员为其指定用户。", subject))
	}
	return Identity{}, Refusal(NoCredentials, phrase.New("no-credentials", "the request has no credentials: "+
		`log in, use an access key, or send a token as "Authorization: Bearer TOKEN"; if the client has a password, look for its refused login`,
		"请求没有携带凭据，请登录。"))
}

func (g *Guard) identifyPassword(c Credentials) (Identity, error) {
	user, err := g.checkPassword(c, false)
	g.sessionEnds.extend(user, g.now().Add(g.cfg.TokenTTL))
	return Identity{Name: user.Name, method: byPassword, generation: user.Generation}, g.asFailedLogin(c.User, err)
}

// rightsOf returns the current rights of an identity, or nil if its credential has been revoked or
// is suspended.
func (g *Guard) rightsOf(id Identity) *Rights {
	if id.method == byToken && id.machine.expired(g.now()) {
		return nil
	}
	if id.expires != 0 && g.now().Unix() >= int64(id.expires) {
		return nil // the directory may have forgotten its logout
	}
	rights, sessionsEnd := g.dir.currentRights(id)
	if g.sessionsEnded(id.Name, sessionsEnd) {
		return nil
	}
	return rights
}

// Allow returns nil if an identity may access a resource.
func (g *Guard) Allow(id Identity, r Resource, action Action) error {
	if g.rightsOf(id).Allow(action, r) {
		return nil
	}
	return g.forbid(id, r, action)
}

// forbid counts and returns the refusal for a missing permission.
func (g *Guard) forbid(id Identity, r Resource, action Action) *Error {
	g.refused[Forbidden].Add(1)
	return missingPermission(id, r, action).of(id.Name, id.accessKey())
}

func missingPermission(id Identity, r Resource, action Action) *Error {
	if r.Kind == KindAdmin && id.method == byNacosToken {
		return Refusal(Forbidden, phrase.New("nacos-token-not-administrator", "a Nacos token does not allow administration: log in to Rollcall",
			"Nacos 令牌不能用于管理操作，请登录 Rollcall。"))
	}
	if r.Kind == KindAdmin && id.method != byNothing {
		return Refusal(Forbidden, phrase.New("not-administrator", "user %{user}q is not an administrator", "{user} 不是管理员。", id.Name))
	}
	refusal := Refusal(Forbidden, phrase.New("no-permission", "user %{user}q has no permission %{action}q on %{resource}s",
		"{user} 没有 {resource} 的 {action} 权限。", id.Name, action, r))
	if id.method == byNothing {
		refusal = loginNeeded(r, action)
	}
	refusal.namespace = fmt.Sprintf("%.*s", maxText, r.Namespace) // a bounded copy of a request's text
	return refusal
}

// identifyToken verifies a session token. It caches the result of the signature check.
func (g *Guard) identifyToken(token string) (Identity, error) {
	if len(token) > maxToken {
		return Identity{}, Refusal(BadToken, phrase.New("token-invalid", "the token is longer than %d bytes", "令牌无效，请重新登录。", maxToken))
	}
	s, known := g.tokens.get(token)
	if !known {
		var err error
		if s, err = g.verify(token); err != nil {
			return Identity{}, err
		}
		g.tokens.put(strings.Clone(token), s)
	}
	if _, ok := g.dir.signingKey(s.key); !ok { // removed since the signature was verified
		return Identity{}, errUnknownKey()
	}
	if !g.now().Before(s.expires) {
		return Identity{}, Refusal(TokenExpired, phrase.New("token-expired", "the token has expired: log in again", "令牌已过期，请重新登录。")).of(s.user, "")
	}
	user, ok := g.dir.user(s.user)
	if !ok || user.Generation != s.generation || g.dir.isLoggedOut(s) {
		return Identity{}, Refusal(BadToken, phrase.New("token-revoked", "the token was revoked: log in again", "令牌已被吊销，请重新登录。")).of(s.user, "")
	}
	g.sessionEnds.extend(user, s.expires)
	id := Identity{Name: s.user, method: bySession, generation: s.generation}
	if s.id != "" {
		id.credential, id.expires = s.id, uint32(s.expires.Unix())
	}
	if s.key == "" {
		id.method = byNacosToken
	}
	return id, nil
}

// machineLength is the length of every machine token, in bytes.
const machineLength = len(MachinePrefix) + 26

// identifyMachine verifies a machine token.
func (g *Guard) identifyMachine(token string) (Identity, error) {
	var text [machineLength]byte
	var m *machine
	if copy(text[:], token) == len(token) {
		sum := sha256.Sum256(text[:])
		m = g.dir.machineToken(sum[:])
	}
	if m == nil {
		name, _ := g.dir.formerOwner(MachineToken{Hash: HashToken(token)}.fingerprint())
		return Identity{}, Refusal(BadToken, phrase.New("token-invalid", "the token is not valid: it was removed, or never existed",
			"令牌无效，请重新登录。")).of(name, "")
	}
	if m.expired(g.now()) {
		return Identity{}, Refusal(TokenExpired, phrase.New("token-expired", "the token %q expired on %s",
			"令牌已过期，请重新登录。", m.Name, time.UnixMilli(m.Expires).UTC().Format(time.DateOnly))).of(m.identity, "")
	}
	return Identity{Name: m.identity, method: byToken, machine: m}, nil
}

func (t MachineToken) expired(now time.Time) bool {
	return t.Expires != 0 && now.UnixMilli() >= t.Expires
}

// HashToken returns the hash that is stored for a machine token. One round of SHA-256 is enough,
// because the token is random.
func HashToken(token string) []byte {
	sum := sha256.Sum256([]byte(token))
	return sum[:]
}
