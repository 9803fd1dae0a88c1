package auth

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// sealed is the content of a text from [Guard.Seal].
type sealed struct {
	Expires int64 `json:"e"` // Unix seconds
	Value   any   `json:"v"`
}

// Seal encrypts a value as text that every member can read with [Guard.Unseal] until ttl has
// passed. So the client keeps the state of a login in progress, and members keep none.
func (g *Guard) Seal(purpose string, value any, ttl time.Duration) (string, error) {
	key, ok := g.dir.signingKey("")
	if !ok {
		return "", refuse(Unavailable, "the server has no signing key yet: try again")
	}
	plain, err := json.Marshal(sealed{g.now().Add(ttl).Unix(), value})
	if err != nil {
		return "", err
	}
	box, err := key.cipher(purpose)
	if err != nil {
		return "", err
	}
	return key.ID + "." + base64.RawURLEncoding.EncodeToString(box.Seal(nil, nil, plain, nil)), nil
}

// Unseal decodes a text that was sealed for the same purpose into the pointer value.
func (g *Guard) Unseal(purpose, text string, value any) error {
	notOurs := Refusal(BadToken, phrase.New("login-unverified", "this server cannot verify the login attempt: log in again", "服务端无法验证这次登录，请重新登录。"))
	id, encoded, _ := strings.Cut(text, ".")
	key, ok := g.dir.signingKey(id)
	data, err := base64.RawURLEncoding.DecodeString(encoded)
	if !ok || err != nil {
		return notOurs
	}
	box, err := key.cipher(purpose)
	if err != nil {
		return err
	}
	content := sealed{Value: value}
	if plain, err := box.Open(nil, nil, data, nil); err != nil || json.Unmarshal(plain, &content) != nil {
		return notOurs
	}
	if g.now().Unix() >= content.Expires {
		return Refusal(TokenExpired, phrase.New("login-too-slow", "this login has taken too long: start it again", "登录耗时过长，请重新开始。"))
	}
	return nil
}

// cipher returns a cipher whose key is derived from k for one purpose.
func (k SigningKey) cipher(purpose string) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, k.Secret, nil, "seal "+purpose, 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
