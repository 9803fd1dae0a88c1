package auth

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// company is a provider at which everybody has the same password and roles. It takes a second to
// answer.
type company struct {
	*Guard
	t *testing.T

	mu       sync.Mutex
	password string
	roles    []string
	down     bool
	asked    int
}

func newCompany(t *testing.T) *company {
	t.Helper()
	dir := NewDirectory()
	c := &company{t: t, password: "right", roles: []string{"dev"}}
	c.Guard, _ = New(DefaultConfig(), dir, directLog{dir}, Providers{Passwords: c, CacheTime: 5 * time.Minute, Roles: RoleMap{"cn=a,dc=b=dev"}}, time.Now)
	_, err := c.accounts.Initialize(t.Context(), "nacos", "local")
	c.expect(err, "")
	return c
}

func (c *company) Verify(_ context.Context, name, password string) (Person, error) {
	time.Sleep(time.Second)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asked++
	switch {
	case c.down:
		return Person{}, refuse(Unavailable, "down")
	case password != c.password:
		return Person{}, errBadCredentials()
	}
	return Person{Source: SourceLDAP, Name: strings.ToLower(name), Roles: c.roles}, nil
}

// expect checks that err contains want, or is nil if want is empty.
func (c *company) expect(err error, want string) {
	c.t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		c.t.Errorf("got %v, want %q", err, want)
	}
}

func (c *company) login(user, password, want string) string {
	c.t.Helper()
	login, err := c.Login(Credentials{User: user, Password: password})
	c.expect(err, want)
	return login.Token
}

func (c *company) use(credentials Credentials) error {
	_, err := c.Identify(credentials)
	return err
}

func (c *company) expectAsked(n int) {
	c.t.Helper()
	if c.asked != n {
		c.t.Errorf("the provider was asked %d times, want %d", c.asked, n)
	}
	c.asked = 0
}

func TestFleetAsksProviderOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCompany(t)
		for range 2 {
			var fleet sync.WaitGroup
			for range 100 {
				fleet.Go(func() { c.login("alice", "right\n", "") })
				fleet.Go(func() { c.login("alice", "outdated", "wrong password") })
			}
			fleet.Wait()
		}
		c.expectAsked(2)
		c.login("alice", " ", "required")
		c.expect(c.use(Credentials{User: "alice"}), "wrong password")
		c.login("alice", strings.Repeat("x", 2000), "wrong password")
		c.expectAsked(0)

		c.password = "new"
		c.login("alice", "new", "")
		time.Sleep(5 * time.Minute)
		c.login("alice", "right", "wrong password")
		c.expect(c.use(Credentials{User: "alice", Password: "right"}), "wrong password")

		for i := range 2 * userFailures {
			_ = c.use(Credentials{User: []string{"bob", "BOB", "Bob"}[i%3], Password: fmt.Sprint(i)})
		}
		c.expect(c.use(Credentials{User: "boB", Password: "guess"}), "too many failed logins")
	})
}

func TestProviderDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCompany(t)
		token := c.login("alice", "right", "")
		c.down = true
		time.Sleep(time.Hour)
		c.expectAsked(1)
		start := time.Now()
		c.login("nacos", "local", "")
		c.expect(c.use(Credentials{Token: token}), "")
		each := Credentials{User: "alice", Password: "right"}
		var renewal sync.WaitGroup
		renewal.Go(func() { c.expect(c.use(each), "") })
		synctest.Wait()
		c.expect(c.use(each), "")
		if waited := time.Since(start); waited != 0 {
			t.Errorf("clients that are logged in waited for %s", waited)
		}
		renewal.Wait()
		c.expectAsked(1)
		c.login("alice", "right", "down")
		time.Sleep(5 * time.Hour)
		c.expect(c.use(each), "down")
		c.down = false
		c.login("alice", "right", "")
	})
}

func TestExternalUsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCompany(t)
		ctx := t.Context()
		cause := command.Cause{}
		c.expect(c.accounts.AddPermission(ctx, cause, Permission{"dev", "dev:*:*", "r"}), "")
		c.expect(c.accounts.AddPermission(ctx, cause, Permission{"typo", "dev:*:*", "r"}), "does not exist")
		token := c.login("Alice", "right", "")
		if id, err := c.Identify(Credentials{Token: token}); err != nil || id.Name != "alice" || c.Allow(id, Resource{Namespace: "dev"}, Read) != nil {
			t.Errorf("got %+v, %v; want alice, who may read dev", id, err)
		}

		c.login("nacos", "right", "wrong password")
		c.login("NACOS", "right", "belongs to a local user")
		admit := func(name, subject string) error {
			_, err := c.Admit(ctx, cause, Person{Source: SourceOIDC, Subject: subject, Name: name, Roles: []string{AdminRole}})
			return err
		}
		c.expect(admit("Nacos", "1"), "belongs to a local user")
		c.expect(c.dir.Apply(&SyncUser{Name: "nacos", Source: SourceOIDC}), "belongs to a local user")
		c.expect(admit("alice", "1"), "another account, from ldap")
		c.expect(admit("token:ci", "1"), "cannot be used")
		c.expect(admit("bob", "1"), "")
		c.expect(admit("bob", "2"), "another account, from oidc")
		c.expect(c.accounts.DeleteUser(ctx, cause, "nacos"), "only administrator")
		c.expect(c.accounts.DropRole(ctx, cause, AdminRole, "nacos"), "only administrator")

		_, err := c.accounts.SetPassword(ctx, cause, "alice", "a-long-password")
		_, keyErr := c.accounts.CreateAccessKey(ctx, cause, "alice", "")
		for _, err := range []error{
			err, keyErr, c.accounts.MapCertificate(ctx, cause, "CN=a", "alice"),
			c.accounts.AddRole(ctx, cause, "other", "alice"), c.accounts.DropRole(ctx, cause, "dev", "alice"),
		} {
			c.expect(err, "logs in through ldap")
		}

		var snapshot bytes.Buffer
		c.expect(c.dir.Snapshot()(&snapshot), "")
		install, err := c.dir.Restore(&snapshot)
		c.expect(err, "")
		install()
		c.expect(c.use(Credentials{Token: token}), "")
		c.expect(c.accounts.RevokeTokens(ctx, cause, "alice"), "")
		c.expect(c.use(Credentials{Token: token}), "revoked")
		c.asked = 0
		token = c.login("Alice", "right", "")
		c.expectAsked(1) // the logout has also ended the cached verdict

		c.roles = nil
		time.Sleep(5 * time.Minute)
		c.login("alice", "right", "is in no group")
		c.expect(c.use(Credentials{Token: token}), "revoked")
		c.login("dave", "right", "is in no group")
		if c.dir.HasUser("dave") {
			t.Error("a user without roles was stored")
		}
	})
}

func TestSeal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCompany(t)
		text, err := c.Seal("a", "secret", time.Minute)
		c.expect(err, "")
		c.expect(c.accounts.RotateKey(t.Context(), command.Cause{}), "")
		var got string
		if err := NewGuard(DefaultConfig(), c.dir, time.Now).Unseal("a", text, &got); err != nil || got != "secret" {
			t.Errorf("at another member: got %q, %v", got, err)
		}
		c.expect(c.Unseal("b", text, &got), "cannot verify the login attempt")
		c.expect(newCompany(t).Unseal("a", text, &got), "cannot verify the login attempt")
		time.Sleep(time.Minute)
		c.expect(c.Unseal("a", text, &got), "too long")
	})
}

func FuzzUnseal(f *testing.F) {
	dir := NewDirectory()
	if err := dir.Apply(&AddSigningKey{SigningKey{ID: "key", Secret: []byte("secret")}}); err != nil {
		f.Fatal(err)
	}
	g := NewGuard(DefaultConfig(), dir, time.Now)
	for _, seed := range []string{"", ".", "key.AAAA", "key." + strings.Repeat("A", 80)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if err := g.Unseal("a", text, new(Admission)); !errors.Is(err, &Error{Reason: BadToken}) {
			t.Errorf("got %v, want BadToken", err)
		}
	})
}
