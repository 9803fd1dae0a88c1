package auth

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// maxToken is the maximum length of a token, in bytes. Tokens of this package have about 200.
const maxToken = 4096

// claims are the content of a session token.
type claims struct {
	jwt.RegisteredClaims
	// Generation is the generation of the user; see [User].
	Generation uint64 `json:"gen"`
}

// NewSigningKey returns a random key for session tokens.
func NewSigningKey(now time.Time) SigningKey {
	secret := make([]byte, 64)
	rand.Read(secret)
	return SigningKey{ID: rand.Text()[:8], Secret: secret, Created: now.UnixMilli()}
}

// issue returns a session token for a user. sessionID may be empty.
func (g *Guard) issue(user User, sessionID string, now time.Time) (string, error) {
	key, ok := g.dir.signingKey("")
	if !ok {
		return "", errors.New("issue a token: there is no signing key")
	}
	expires := now.Add(g.cfg.TokenTTL + time.Second - 1) // a token has whole seconds: round up
	token := jwt.NewWithClaims(jwt.SigningMethodHS256, claims{
		RegisteredClaims: jwt.RegisteredClaims{
			ID: sessionID, Subject: user.Name, IssuedAt: jwt.NewNumericDate(now), ExpiresAt: jwt.NewNumericDate(expires),
		},
		Generation: user.Generation,
	})
	token.Header["kid"] = key.ID
	text, err := token.SignedString(key.Secret)
	if err != nil {
		return "", fmt.Errorf("issue a token: %w", err)
	}
	return text, nil
}

// errBadToken returns the error for a session token that is malformed or forged.
func errBadToken() *Error {
	return Refusal(BadToken, phrase.New("token-invalid", "the token is not valid: log in again", "令牌无效，请重新登录。"))
}

// errUnknownKey returns the error for a token that was signed with a key that is not known here.
func errUnknownKey() *Error {
	err := Refusal(BadToken, phrase.New("token-foreign", "the token was signed by another server, or with a key that was removed: log in again",
		"令牌由其他服务端签发，或其密钥已被删除，请重新登录。"))
	err.unknownKey = true
	return err
}

// verify checks the algorithm and the signature of a session token.
func (g *Guard) verify(token string) (session, error) {
	token = strings.TrimRight(token, "\r\n") // a token from a file ends with a line break, which the parser refuses
	var c claims
	unverified, _, err := g.parser.ParseUnverified(token, &c)
	if err != nil || c.ExpiresAt == nil || unverified.Method == jwt.SigningMethodNone {
		return session{}, errBadToken()
	}
	id, _ := unverified.Header["kid"].(string)
	if id == "" {
		return g.verifyNacos(token)
	}
	key, ok := g.dir.signingKey(id)
	if !ok {
		return session{}, errUnknownKey()
	}
	if _, err := g.parser.ParseWithClaims(token, &c, func(*jwt.Token) (any, error) { return key.Secret, nil }); err != nil {
		return session{}, errBadToken()
	}
	return session{user: c.Subject, generation: c.Generation, expires: c.ExpiresAt.Time, key: key.ID, id: c.ID}, nil
}

// newParser returns a parser that accepts only HMAC-SHA256. [Guard.identifyToken] checks the expiry.
func newParser() *jwt.Parser {
	return jwt.NewParser(jwt.WithValidMethods([]string{jwt.SigningMethodHS256.Alg()}), jwt.WithoutClaimsValidation())
}
