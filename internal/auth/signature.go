package auth

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Signature is the signature of a request with an access key.
type Signature struct {
	AccessKey string
	// Data is the time in milliseconds. Clients of naming may append "@@" and the name of a
	// service.
	Data  string
	Value string
	// Version is "v4" for clients that derive the key from a region ID.
	Version string

	// prefixes are the texts that the client may have signed before Data.
	prefixes []string
}

// NamingSignature returns the signature that a client of naming has sent, or nil. get returns a
// parameter or header of the request.
func NamingSignature(get func(name string) string) *Signature {
	key := get("ak")
	if key == "" {
		return nil
	}
	return &Signature{AccessKey: key, Data: get("data"), Value: get("signature"), Version: get("signatureVersion")}
}

// ConfigSignature returns the signature that a client of configurations has sent, or nil. tenant and
// group come from the request, as the client has spelled them.
func ConfigSignature(header func(name string) string, tenant, group string) *Signature {
	key, value := header("Spas-AccessKey"), header("Spas-Signature")
	if key == "" || value == "" {
		return nil
	}
	// SDKs sign tenant+group+time, and differ in what they leave out if a part is empty. The
	// Node.js SDK writes an absent tenant as "undefined".
	prefixes := []string{tenant + "+" + group + "+"}
	switch {
	case tenant == "" && group == "":
		prefixes = []string{"+", "undefined+"}
	case tenant == "" || group == "":
		prefixes = append(prefixes, tenant+group+"+")
	}
	if group == "" { // requests about MCP servers name no group, and SDKs sign this one
		prefixes = append(prefixes, tenant+"+DEFAULT_GROUP+")
	}
	return &Signature{
		AccessKey: key, Data: cmp.Or(header("Timestamp"), header("timeStamp")), Value: value,
		Version: header("signatureVersion"), prefixes: prefixes,
	}
}

// signatureAge is the maximum difference between the time in a signature and the server's clock.
// Clients sign each request separately.
const signatureAge = 15 * time.Minute

// verifySignature returns the access key that signed a request for a service.
func (g *Guard) verifySignature(s Signature, service string, now time.Time) (AccessKey, error) {
	key, ok := g.dir.accessKey(s.AccessKey)
	if !ok {
		return AccessKey{}, g.refuseUnknownKey(s.AccessKey)
	}
	if refusal := s.check(key, service, now); refusal != nil {
		return AccessKey{}, refusal.of(key.User, key.ID)
	}
	return key, nil
}

func errBadSignature() *Error {
	return Refusal(BadCredentials, phrase.New("signature-wrong", "the access key is unknown or the signature is wrong", "访问密钥不存在，或签名不正确。"))
}

// refuseUnknownKey names the key only if it has existed, because people mix up the ID and the secret.
func (g *Guard) refuseUnknownKey(id string) *Error {
	if user, wasRevoked := g.dir.formerOwner(AccessKey{ID: id}.fingerprint()); wasRevoked {
		return errBadSignature().of(user, strings.Clone(id))
	}
	return errBadSignature()
}

// check returns nil if key has made the signature, recently and for the service.
func (s Signature) check(key AccessKey, service string, now time.Time) *Error {
	millis, signed, _ := strings.Cut(s.Data, "@@")
	sent, err := strconv.ParseInt(millis, 10, 64)
	if err != nil {
		return errBadSignature()
	}
	secrets := []string{key.Secret}
	if s.Version == "v4" {
		secrets = regionSecrets(key, time.UnixMilli(sent))
	}
	signedAfter := func(prefix string) bool { return signedWithAny(secrets, prefix+s.Data, s.Value) }
	if !slices.ContainsFunc(s.prefixes, signedAfter) && !signedAfter("") {
		return errBadSignature()
	}
	if age := now.Sub(time.UnixMilli(sent)); age > signatureAge || age < -signatureAge {
		return Refusal(TokenExpired,
			phrase.New("signature-old", "the request was signed %{age}s ago by the client's clock: synchronize the clocks of client and server",
				"按客户端的时钟，请求的签名时间与现在相差 {age}。请同步客户端和服务端的时钟。", age.Round(time.Second)))
	}
	if signed != "" && service != "" && signed != service && !strings.HasSuffix(signed, "@@"+service) {
		return Refusal(BadCredentials, phrase.New("signature-of-other-service", "the request was signed for a different service, %{service}q",
			"请求的签名属于另一个服务 {service}。", signed))
	}
	return nil
}

// signedWithAny reports whether value is the Base64 form of the HMAC-SHA1 of data with one of the
// secrets. The official SDKs use this algorithm.
func signedWithAny(secrets []string, data, value string) bool {
	got, err := base64.StdEncoding.DecodeString(value)
	if err != nil {
		return false
	}
	for _, secret := range secrets {
		mac := hmac.New(sha1.New, []byte(secret))
		mac.Write([]byte(data))
		if hmac.Equal(got, mac.Sum(nil)) {
			return true
		}
	}
	return false
}

// regionSecrets returns the keys that SDKs with a region ID may derive: HMAC-SHA256 over the day,
// the region, the product and a constant, in Base64. The client computes the day in UTC shortly
// before or after sent, so two days are possible around midnight.
func regionSecrets(key AccessKey, sent time.Time) []string {
	var secrets []string
	for _, at := range []time.Time{sent, sent.Add(-time.Minute), sent.Add(time.Minute)} {
		derived := []byte("aliyun_v4" + key.Secret)
		for _, part := range []string{at.UTC().Format("20060102"), key.Region, "mse", "aliyun_v4_request"} {
			mac := hmac.New(sha256.New, derived)
			mac.Write([]byte(part))
			derived = mac.Sum(nil)
		}
		secrets = append(secrets, base64.StdEncoding.EncodeToString(derived))
	}
	return secrets
}
