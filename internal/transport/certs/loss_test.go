package certs

import (
	"crypto/x509"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/transport/certs/certstest"
)

func startWith(t *testing.T, pair certstest.Pair) *rig {
	t.Helper()
	r := &rig{dir: t.TempDir()}
	pair.Write(t, r.dir)
	r.open(t, r.config().Source())
	return r
}

func (r *rig) renew(t *testing.T, pair certstest.Pair) {
	t.Helper()
	pair.Write(t, r.dir)
	r.Reload()
}

// named returns a certificate with the common name a.example.test, and only these alternative names.
func named(t *testing.T, by *certstest.Authority, names ...string) certstest.Pair {
	t.Helper()
	return by.IssueWith(t, 2, func(c *x509.Certificate) {
		c.Subject.CommonName = "a.example.test"
		c.DNSNames = names
		c.IPAddresses = nil
	})
}

func TestWhatARenewalHasLost(t *testing.T) {
	root := certstest.NewAuthority(t)
	upper := root.Intermediate(t, "upper")
	lower := upper.Intermediate(t, "lower")
	next := upper.Intermediate(t, "next")
	direct := root.Intermediate(t, "direct")
	foreign := certstest.NewAuthority(t).Intermediate(t, "unknown root").Intermediate(t, "foreign")
	oldUpper := root.Reissue(t, upper, expiredYesterday)
	under := func(issuers ...*certstest.Authority) certstest.Pair {
		return issuers[0].Issue(t, 2, soon()).With(issuers...)
	}
	full := under(lower, upper)
	for name, tt := range map[string]struct {
		before, after certstest.Pair
		want          Loss
	}{
		"an address as a DNS name":   {named(t, root, "b.example.test", "10.0.0.1"), named(t, root, "b.example.test", "10.0.0.1"), Loss{}},
		"only such a name":           {named(t, root, "10.0.0.1"), named(t, root, "10.0.0.1"), Loss{}},
		"the same chain":             {full, under(lower, upper), Loss{}},
		"another intermediate":       {full, under(next, upper), Loss{}},
		"a shorter chain":            {full, under(direct), Loss{}},
		"an unknown root":            {full, under(foreign), Loss{}},
		"without the root":           {under(lower, upper, root), full, Loss{}},
		"without an expired issuer":  {under(lower, oldUpper), under(lower), Loss{}},
		"without the upper":          {full, under(lower), Loss{Issuer: "CN=upper"}},
		"another, without the upper": {full, under(next, root), Loss{Issuer: "CN=upper"}},
		"expired at the end":         {full, under(lower, oldUpper), Loss{Issuer: "CN=upper"}},
		"expired below the root":     {full, under(lower, oldUpper, root), Loss{Issuer: "CN=upper"}},
		"no names":                   {full, named(t, root), Loss{Names: []string{"localhost", "127.0.0.1", "::1"}, AllNames: true}},
		"no addresses":               {full, named(t, root, "LOCALHOST"), Loss{Names: []string{"127.0.0.1", "::1"}}},
		"to a wildcard":              {named(t, root, "a.example.test"), named(t, root, "*.example.test"), Loss{}},
		"the same wildcard":          {named(t, root, "*.example.test"), named(t, root, "b", "*.example.test"), Loss{}},
		"from a wildcard":            {named(t, root, "b", "*.example.test"), named(t, root, "b", "a.example.test"), Loss{Names: []string{"*.example.test"}}},
		"the same common name":       {named(t, root), named(t, root), Loss{}},
		"a hidden common name":       {named(t, root), named(t, root, "b"), Loss{Names: []string{"a.example.test"}, AllNames: true}},
	} {
		r := startWith(t, tt.before)
		r.renew(t, tt.after)
		if len(r.Faults()) > 0 || r.Check() != nil {
			t.Errorf("%s: refused with %v and %v", name, r.Faults(), r.Check())
		}
		if got := r.Losses()["tls.cert"]; !slices.Equal(got.Names, tt.want.Names) || got.AllNames != tt.want.AllNames || got.Issuer != tt.want.Issuer {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestLossLastsUntilItIsMendedOrAccepted(t *testing.T) {
	root := certstest.NewAuthority(t)
	r := startWith(t, named(t, root, "a", "b"))
	expect := func(step, want string) (id string) {
		t.Helper()
		loss := r.Losses()["tls.cert"]
		if got := strings.Join(loss.Names, " "); got != want {
			t.Errorf("%s: lost %q, want %q", step, got, want)
		}
		return loss.ID
	}
	r.renew(t, named(t, root, "a", "typo"))
	first := expect("renewed", "b")
	r.renew(t, named(t, root, "a", "typo"))
	expect("renewed again", "b")
	r.renew(t, named(t, root, "a", "b"))
	expect("mended", "")
	r.renew(t, named(t, root, "a"))
	r.Accept(first)
	r.Accept(expect("an earlier loss is accepted", "b"))
	expect("accepted", "")
	r.renew(t, named(t, root, "a"))
	expect("renewed after that", "")
}
