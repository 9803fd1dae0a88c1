package auth

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// signIn logs a person in, and returns the credentials of the session.
func (c *company) signIn(p Person) Credentials {
	c.t.Helper()
	admission, err := c.Admit(c.t.Context(), command.Cause{}, p)
	c.expect(err, "")
	login, err := c.StartSession(admission)
	c.expect(err, "")
	return Credentials{Token: login.Token}
}

func (c *company) expectUsers(want ...string) {
	c.t.Helper()
	if got := c.dir.Users(); !slices.Equal(got, want) {
		c.t.Errorf("the users are %q, want %q", got, want)
	}
}

func TestRenamedAccount(t *testing.T) {
	for name, test := range map[string]struct {
		newName string
		roles   []string
		refusal string
		users   []string
	}{
		"with its roles":     {"dev2", []string{AdminRole}, "", []string{"dev2", "nacos"}},
		"without roles":      {"dev2", nil, "is in no group", []string{"dev2", "nacos"}},
		"to a name in use":   {"nacos", []string{AdminRole}, "belongs to a local user", []string{"nacos"}},
		"to an invalid name": {"token:a", []string{AdminRole}, "cannot be used", []string{"nacos"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCompany(t)
			old := c.signIn(Person{Source: SourceOIDC, Subject: "1", Name: "dev1", Roles: []string{AdminRole}})
			_, err := c.Admit(t.Context(), command.Cause{}, Person{Source: SourceOIDC, Subject: "1", Name: test.newName, Roles: test.roles})
			c.expect(err, test.refusal)
			c.expect(c.use(old), "revoked")
			c.expectUsers(test.users...)
		})
	}
}

func TestAccountWithTwoNames(t *testing.T) {
	c := newCompany(t)
	ctx := t.Context()
	cause := command.Cause{}
	as := func(name, alias, role string) Credentials {
		return c.signIn(Person{Source: SourceLDAP, Subject: "1", Name: name, Aliases: []string{alias}, Roles: []string{role}})
	}
	other := c.signIn(Person{Source: SourceLDAP, Subject: "2", Name: "bob", Roles: []string{"dev"}})
	first := as("ann", "anna", AdminRole)
	second := as("anna", "ann", "dev")
	c.expect(c.use(first), "")
	if c.dir.IsAdmin("ann") {
		t.Error("the first name has kept a role that the account has lost")
	}
	c.expect(c.accounts.RevokeTokens(ctx, cause, "ANNA"), "")
	c.expect(c.use(first), "revoked")
	c.expect(c.use(second), "revoked")
	c.expect(c.use(other), "")
	c.expect(c.accounts.DeleteUser(ctx, cause, "ann"), "")
	c.expectUsers("bob", "nacos")
}

func TestExternalUserOwnsItsNameInEveryCase(t *testing.T) {
	c := newCompany(t)
	ctx := t.Context()
	cause := command.Cause{}
	c.signIn(Person{Source: SourceLDAP, Subject: "1", Name: "ops1", Roles: []string{"dev"}})
	_, err := c.accounts.CreateUser(ctx, cause, "OPS1", "a-long-password")
	c.expect(err, "logs in through ldap")
	c.expect(c.accounts.ImportUser(ctx, cause, "Ops1", decoy), "logs in through ldap")
	c.expect(c.accounts.RevokeTokens(ctx, cause, "NACOS"), "does not exist")
}

func TestSubscriptionNeedsAValidSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCompany(t)
		otherMember, _ := New(DefaultConfig(), c.dir, directLog{c.dir}, Providers{Passwords: c}, time.Now)
		go c.ShareSessions(t.Context())
		go otherMember.ShareSessions(t.Context())
		subscribe := func(user, password string) Identity {
			id, err := c.Identify(Credentials{Token: c.login(user, password, "")})
			c.expect(err, "")
			return id
		}
		external := subscribe("alice", "right")
		local := subscribe("nacos", "local")
		expectPushes := func(when string, want bool) {
			t.Helper()
			if got := c.rightsOf(external) != nil; got != want {
				t.Errorf("%s: the subscription gets pushes: %t, want %t", when, got, want)
			}
		}
		loginElsewhere := func() {
			_, err := otherMember.Login(Credentials{User: "alice", Password: "right"})
			c.expect(err, "")
		}

		time.Sleep(4*time.Hour + 30*time.Minute)
		loginElsewhere()
		time.Sleep(4 * time.Hour)
		expectPushes("after a login at another member", true)
		time.Sleep(time.Hour)
		expectPushes("after the last session", false)
		if c.rightsOf(local) == nil {
			t.Error("the subscription of a local user is suspended")
		}
		loginElsewhere()
		time.Sleep(6 * time.Minute)
		expectPushes("after a new login", true)

		time.Sleep(6 * time.Hour)
		c.expect(c.use(Credentials{User: "alice", Password: "right"}), "")
		expectPushes("after a request with the password", true)
	})
}
