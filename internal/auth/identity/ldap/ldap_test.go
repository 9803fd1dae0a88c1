package ldap_test

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/auth/identity/identitytest"
	"github.com/rollcall-registry/rollcall/internal/auth/identity/ldap"
	"github.com/rollcall-registry/rollcall/internal/transport/certs"
)

func open(t *testing.T, cfg ldap.Config) *ldap.Directory {
	t.Helper()
	d, err := ldap.New(cfg, certs.NewSet(slog.New(slog.DiscardHandler)), slog.New(slog.DiscardHandler))
	if err = errors.Join(cfg.Validate(), err); err != nil {
		t.Fatal(err)
	}
	return d
}

// silentServer returns the address of a server that never answers.
func silentServer(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l.Addr().String()
}

func TestVerify(t *testing.T) {
	t.Parallel()
	server := identitytest.StartLDAP(t)
	const right, wrong = identitytest.Password, "unknown user or wrong password"
	for _, url := range []string{server.Config.URLs[0], server.StartTLS} {
		cfg := server.Config
		cfg.URLs = []string{url}
		d := open(t, cfg)
		for _, tt := range []struct{ name, password, want string }{
			{"alice", right, "alice [developers] [dev]"},
			{"ALICE", right, "alice [developers] [dev]"},
			{"root", right, "root [admins] [ROLE_ADMIN]"},
			{"carol", right, "carol [sales] []"},
			{"dave", right, "dave [] []"},
			{"o(b)*", right, "o(b)* [developers] [dev]"},
			{"alice", "another", wrong},
			{"alice", "", wrong},
			{"nobody", right, wrong},
			{"twin", right, wrong},
			{"ali*", right, wrong},
			{"alice)(uid=alice", right, wrong},
			{`\61lice`, right, wrong},
			{"alice\x00", right, wrong},
		} {
			p, err := d.Verify(t.Context(), tt.name, tt.password)
			got := fmt.Sprint(p.Name, " ", p.Groups, p.Roles)
			if err != nil {
				got = err.Error()
			}
			if got != tt.want {
				t.Errorf("%s, %q with %q: got %q, want %q", url, tt.name, tt.password, got, tt.want)
			}
		}
	}

	cfg := server.Config
	cfg.UserFilter = "(mail={user})"
	cfg.URLs = []string{strings.Replace(server.StartTLS, "ldap:", "ldaps:", 1), server.StartTLS}
	if p, err := open(t, cfg).Verify(t.Context(), "alice@example.com", right); err != nil || p.Name != "alice" {
		t.Errorf("by mail, at the second server: got %+v, %v; want alice", p, err)
	}
	for name, want := range map[string]string{"twin": "several entries", "nobody": "matches (uid=nobody)"} {
		if _, err := open(t, server.Config).Lookup(t.Context(), name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Lookup(%s): got %v, want %q", name, err, want)
		}
	}
}

func TestEntriesWithOneNameAreTwoAccounts(t *testing.T) {
	t.Parallel()
	cfg := identitytest.StartLDAP(t).Config
	cfg.UserFilter = "(cn={user})"
	d := open(t, cfg)
	verify := func(login string) auth.Person {
		p, err := d.Verify(t.Context(), login, identitytest.Password)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	first, second := verify("twin"), verify("double")
	if first.Name != second.Name || first.Subject == second.Subject || first.Subject != verify("TWIN").Subject {
		t.Errorf("got %+v and %+v, want one name and a subject for each entry", first, second)
	}
	if strings.Contains(first.Subject, "dc=") {
		t.Errorf("the subject %q would change when the entry is moved", first.Subject)
	}
	if got, want := verify("dave").Subject, "uid=dave,dc=example,dc=com"; got != want {
		t.Errorf("without a readable ID: got the subject %q, want %q", got, want)
	}
}

func TestGroupsWithOneNameShareNoRole(t *testing.T) {
	t.Parallel()
	cfg := identitytest.StartLDAP(t).Config
	cfg.UserFilter = "(cn={user})"
	cfg.Roles = []string{"ops=ops", "dba=dba", "qa=in-both", "projects=like-a-unit", "cn=ops,ou=groups,dc=example,dc=com=by-dn"}
	d := open(t, cfg)
	for login, want := range map[string]string{"twin": "[by-dn in-both like-a-unit]", "double": "[]"} {
		p, err := d.Verify(t.Context(), login, identitytest.Password)
		if err != nil || fmt.Sprint(p.Roles) != want {
			t.Errorf("%s: got the roles %v (%v), want %s", login, p.Roles, err, want)
		}
		if !strings.Contains(strings.ToLower(fmt.Sprint(p.Groups)), "cn=ops,") {
			t.Errorf("%s: the groups %q lack the DN that ldap.roles needs", login, p.Groups)
		}
	}
}

func TestOnlyGroupsAreNamesakes(t *testing.T) {
	t.Parallel()
	cfg := identitytest.StartLDAP(t).Config
	cfg.UserFilter = "(cn={user})"
	cfg.Roles = []string{"person=person", "computer=computer", "empty=empty"}
	own := cfg
	own.GroupFilter = "(|(member={dn})(roleOccupant={dn}))"
	own.Roles = append(own.Roles, "vacant=vacant", "occupied=occupied")
	for _, cfg := range []ldap.Config{cfg, own} {
		p, err := open(t, cfg).Verify(t.Context(), "twin", identitytest.Password)
		if want := "[computer person]"; err != nil || fmt.Sprint(p.Roles) != want {
			t.Errorf("%s: got the roles %v (%v), want %s", cfg.GroupFilter, p.Roles, err, want)
		}
	}
}

func TestFaults(t *testing.T) {
	t.Parallel()
	server := identitytest.StartLDAP(t)
	if err := open(t, server.Config).Check(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	silent := func(scheme string) func(*ldap.Config) {
		return func(c *ldap.Config) { c.URLs, c.Timeout = []string{scheme + silentServer(t)}, 50*time.Millisecond }
	}
	for _, tt := range []struct {
		change func(*ldap.Config)
		want   string
	}{
		{func(c *ldap.Config) { c.CA = "" }, "ldap.ca"},
		{func(c *ldap.Config) { c.CA, c.URLs = "", []string{server.StartTLS} }, "ldap.ca"},
		{func(c *ldap.Config) { c.BindDN = "uid=nobody,dc=example,dc=com" }, "ldap.bind-dn"},
		{func(c *ldap.Config) { c.Base = "dc=other" }, "ldap.base"},
		{silent("ldap://"), "no answer within 50ms"},
		{silent("ldaps://"), "no answer within 50ms"},
		{func(*ldap.Config) { server.Stop() }, "refused"},
	} {
		cfg := server.Config
		tt.change(&cfg)
		d := open(t, cfg)
		if err := d.Check(t.Context(), 0); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("Check: got %v, want %q", err, tt.want)
		}
		if _, err := d.Verify(t.Context(), "alice", identitytest.Password); !errors.Is(err, &auth.Error{Reason: auth.Unavailable}) {
			t.Errorf("Verify with the fault %q: got %v, want Unavailable", tt.want, err)
		}
	}
}

func TestValidate(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*ldap.Config){
		"ldap.url: required":         func(c *ldap.Config) { c.URLs = nil },
		"ldap.url: \"directory\"":    func(c *ldap.Config) { c.URLs = []string{"directory"} },
		"ldap.base":                  func(c *ldap.Config) { c.Base = "example.com" },
		"ldap.bind-dn":               func(c *ldap.Config) { c.BindDN = "cn=x" },
		"add the placeholder {user}": func(c *ldap.Config) { c.UserFilter = "(uid={0})" },
		"ldap.group-filter":          func(c *ldap.Config) { c.GroupFilter = "member={dn}" },
		"by semicolons":              func(c *ldap.Config) { c.Roles = []string{"a=b,c=d"} },
		"nobody could log in":        func(c *ldap.Config) { c.Roles = nil },
		"not of the form GROUP=RO":   func(c *ldap.Config) { c.Roles = []string{"developers"} },
	} {
		cfg := ldap.DefaultConfig()
		cfg.URLs = []string{"ldaps://127.0.0.1"}
		cfg.Base = "dc=example"
		cfg.Roles = []string{"a=b"}
		change(&cfg)
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
