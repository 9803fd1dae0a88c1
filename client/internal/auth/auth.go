// Package auth provides the credentials of requests: a token from a login, or a signature. Both
// protocols of a client share one [Provider]. It is safe for concurrent use and starts no
// goroutine.
package auth

import (
	"context"
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // the signature that servers of the protocol check
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"
)

// Credentials identify the client. If several are set, the access key comes first, then the
// token, then the user name.
type Credentials struct {
	Username, Password   string
	AccessKey, SecretKey string
	Token                string
}

// Source returns the current credentials. It is called before each login and after a server has
// refused the credentials. It may block until ctx ends.
type Source func(ctx context.Context) (Credentials, error)

// Field is a parameter of an HTTP request or a header of a gRPC message: accessToken, or ak,
// data and signature.
type Field struct{ Name, Value string }

// FieldToken is the name of the field that has a token.
const FieldToken = "accessToken"

// The names of the other fields. Source: the security proxies of Nacos clients.
const (
	fieldKey       = "ak"
	fieldData      = "data"
	fieldSignature = "signature"
)

// Login exchanges a user name and a password for a token that is valid for ttl. 0 means that it
// does not expire.
type Login func(ctx context.Context, username, password string) (token string, ttl time.Duration, err error)

// pause is the minimum time between two attempts to get new credentials after a failure or a
// refusal, so that a wrong password does not cause a flood of logins.
const pause = 5 * time.Second

// Provider creates the fields of requests.
type Provider struct {
	source Source
	login  Login
	sign   func(c *Credentials, resource string, now time.Time) []Field

	busy chan struct{} // capacity 1: held while credentials are read or a login runs

	mu      sync.Mutex
	known   bool // credentials have been read
	current Credentials
	token   string
	ends    time.Time // expiry of token; zero for never
	renew   time.Time // when to renew token before it expires
	tried   time.Time // the last attempt to read credentials or to log in
	refused time.Time // when a server last refused the current credentials
	failure error     // error of the last attempt, or nil
}

// New returns a provider. With a nil source, requests get no fields.
func New(source Source, login Login) *Provider {
	return &Provider{source: source, login: login, sign: sign, busy: make(chan struct{}, 1)}
}

// NewForConfigs is [New] for requests about configurations, which are signed in another way.
// Their resource is tenant+group, the group alone, or empty.
func NewForConfigs(source Source, login Login) *Provider {
	p := New(source, login)
	p.sign = signConfig
	return p
}

// Fields returns the fields for a request. resource is group@@service or empty; it is part of
// signatures. If there is no valid token, Fields logs in first.
func (p *Provider) Fields(ctx context.Context, resource string) ([]Field, error) {
	if p == nil || p.source == nil {
		return nil, nil
	}
	if fields, good := p.present(resource); good {
		return fields, nil
	}
	select {
	case p.busy <- struct{}{}:
		defer func() { <-p.busy }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if fields, good := p.present(resource); good {
		return fields, nil
	}
	if err := p.refresh(ctx); err != nil {
		if fields, usable := p.usable(resource); usable {
			return fields, nil
		}
		return nil, err
	}
	fields, _ := p.usable(resource)
	return fields, nil
}

// Refused records that a server refused fields. It returns true if the request should be
// repeated once, because newer credentials exist or may exist.
func (p *Provider) Refused(fields []Field) bool {
	if p == nil || p.source == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if used := valueOf(fields, FieldToken); used != "" && p.token != "" && used != p.token {
		return true
	}
	if !p.refused.IsZero() && time.Since(p.refused) < pause || p.failure != nil && time.Since(p.tried) < pause {
		return false
	}
	p.refused = time.Now()
	p.known = false
	p.token = ""
	return true
}

func valueOf(fields []Field, name string) string {
	if i := slices.IndexFunc(fields, func(f Field) bool { return f.Name == name }); i >= 0 {
		return fields[i].Value
	}
	return ""
}

// present returns the fields if they are valid and not due for renewal.
func (p *Provider) present(resource string) (fields []Field, good bool) {
	p.mu.Lock()
	due := !p.renew.IsZero() && !time.Now().Before(p.renew)
	known := p.known
	p.mu.Unlock()
	if !known || due {
		return nil, false
	}
	return p.usable(resource)
}

// usable returns the fields that can be created without a login.
func (p *Provider) usable(resource string) (fields []Field, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch c := &p.current; {
	case !p.known:
		return nil, false
	case c.AccessKey != "":
		return p.sign(c, resource, time.Now()), true
	case c.Token == "" && c.Username == "":
		return nil, true
	case p.token == "" || !p.ends.IsZero() && !time.Now().Before(p.ends):
		return nil, false
	default:
		return []Field{{FieldToken, p.token}}, true
	}
}

// refresh reads the credentials and logs in, unless that has just failed. The caller holds the
// p.busy.
func (p *Provider) refresh(ctx context.Context) error {
	p.mu.Lock()
	if p.failure != nil && time.Since(p.tried) < pause {
		defer p.mu.Unlock()
		return p.failure
	}
	p.mu.Unlock()
	c, err := p.source(ctx)
	if err != nil {
		err = fmt.Errorf("credentials: %w", err)
	}
	token := c.Token
	ttl := time.Duration(0)
	if err == nil && token == "" && c.AccessKey == "" && c.Username != "" {
		token, ttl, err = p.login(ctx, c.Username, c.Password)
		if err == nil && token == "" {
			err = errors.New("the login response has no token")
		}
	}
	if ctx.Err() != nil && err != nil {
		return err // ctx ended; the credentials may be valid
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tried = time.Now()
	p.failure = err
	if err != nil {
		return err
	}
	p.known = true
	p.current = c
	p.token = token
	p.ends = time.Time{}
	p.renew = time.Time{}
	if ttl > 0 {
		p.ends = p.tried.Add(ttl)
		p.renew = p.ends.Add(-ttl/15 - rand.N(ttl/30+1)) // like Nacos clients: when a tenth to a fifteenth of ttl is left
	}
	return nil
}

// sign creates the fields for an access key: an HMAC-SHA1 of the time and the resource, as
// Nacos clients send it.
func sign(c *Credentials, resource string, now time.Time) []Field {
	data := strconv.FormatInt(now.UnixMilli(), 10)
	if resource != "" {
		data += "@@" + resource
	}
	return []Field{{fieldKey, c.AccessKey}, {fieldData, data}, {fieldSignature, signature(c, data)}}
}

// signConfig is sign for a request about configurations.
func signConfig(c *Credentials, resource string, now time.Time) []Field {
	timestamp := strconv.FormatInt(now.UnixMilli(), 10)
	data := timestamp
	if resource != "" {
		data = resource + "+" + timestamp
	}
	return []Field{{"Spas-AccessKey", c.AccessKey}, {"Timestamp", timestamp}, {"Spas-Signature", signature(c, data)}}
}

func signature(c *Credentials, data string) string {
	mac := hmac.New(sha1.New, []byte(c.SecretKey))
	mac.Write([]byte(data))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}
