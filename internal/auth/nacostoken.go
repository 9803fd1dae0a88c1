package auth

import (
	"encoding/base64"
	"strings"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// nacosTokens verifies the session tokens of a Nacos server whose address this one has taken over.
// Its running clients send them until they expire.
type nacosTokens struct {
	keys  jwt.VerificationKeySet
	until time.Time

	mu sync.Mutex
	// generations has the generation of each user at the first use of such a token. The tokens
	// have none of their own, and must still end with a new password or a logout.
	generations map[string]uint64
}

// newNacosTokens returns the verifier for the value of Nacos's setting token.secret.key. Nacos
// decodes it as Base64, ignoring an incomplete last byte, and otherwise uses the text itself.
func newNacosTokens(key string, until time.Time) *nacosTokens {
	n := &nacosTokens{until: until, generations: map[string]uint64{}}
	if key == "" {
		return n
	}
	n.keys.Keys = append(n.keys.Keys, []byte(key))
	text := strings.TrimRight(key, "=")
	if len(text)%4 == 1 {
		text = text[:len(text)-1]
	}
	if decoded, err := base64.RawStdEncoding.DecodeString(text); err == nil && len(decoded) > 0 {
		n.keys.Keys = append(n.keys.Keys, decoded)
	}
	return n
}

func (n *nacosTokens) accepted(now time.Time) bool {
	return len(n.keys.Keys) > 0 && now.Before(n.until)
}

// generation returns the generation of a user for which tokens of Nacos are valid.
func (n *nacosTokens) generation(user User) uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, seen := n.generations[user.Name]; !seen {
		n.generations[user.Name] = user.Generation
	}
	return n.generations[user.Name]
}

// verifyNacos checks a token that names no signing key.
func (g *Guard) verifyNacos(token string) (session, error) {
	if !g.nacos.accepted(g.now()) {
		return session{}, errUnknownKey()
	}
	var c jwt.RegisteredClaims
	_, err := jwt.ParseWithClaims(token, &c, func(*jwt.Token) (any, error) { return g.nacos.keys, nil },
		jwt.WithValidMethods([]string{"HS256", "HS384", "HS512"}), jwt.WithoutClaimsValidation())
	if err != nil || c.ExpiresAt == nil {
		return session{}, errUnknownKey()
	}
	name, _ := UserName(c.Subject)
	user, ok := g.dir.user(name)
	if !ok {
		return session{}, Refusal(BadToken, phrase.New("nacos-token-without-user", "the Nacos token is for the user %{user}q, who does not exist here",
			"该 Nacos 令牌属于用户 {user}，但这里没有该用户。", c.Subject))
	}
	if user.Source != "" { // the key of Nacos must not bypass the provider
		return session{}, Refusal(BadToken, phrase.New("nacos-token-not-local",
			"a Nacos token is valid only for a local user, and %{user}q logs in through %{source}s: log in again",
			"Nacos 令牌只对本地用户有效，而 {user} 通过 {source} 登录。请重新登录。", user.Name, user.Source))
	}
	s := session{user: user.Name, generation: g.nacos.generation(user), expires: c.ExpiresAt.Time}
	if g.nacos.until.Before(s.expires) {
		s.expires = g.nacos.until
	}
	return s, nil
}
