package certs

import (
	"crypto/x509"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/certs/certstest"
)

func expiredYesterday(c *x509.Certificate) {
	c.NotBefore = time.Now().Add(-48 * time.Hour)
	c.NotAfter = time.Now().Add(-24 * time.Hour)
}

// Each chain replaces one with two intermediates. A real client, which trusts only the root, confirms each verdict.
func TestChainsAreJudgedLikeAClient(t *testing.T) {
	root := certstest.NewAuthority(t)
	upper := root.Intermediate(t, "upper")
	lower := upper.Intermediate(t, "lower")
	oldRoot := certstest.NewAuthority(t).Intermediate(t, "old root")
	crossSigned := oldRoot.Reissue(t, root, expiredYesterday)
	oldLower := upper.Reissue(t, lower, expiredYesterday)
	oldUpper := root.Reissue(t, upper, expiredYesterday)
	leaf := lower.Issue(t, 2, soon())
	withLower := func(change func(*x509.Certificate)) certstest.Pair {
		return leaf.With(upper.Reissue(t, lower, change), upper)
	}
	for name, tt := range map[string]struct {
		pair certstest.Pair
		want string // part of the error; empty if the chain is valid
		// onlyReload: the file alone does not show the fault.
		onlyReload bool
	}{
		"complete":                 {pair: leaf.With(lower, upper)},
		"unordered, with copies":   {pair: leaf.With(root, upper, lower, upper, root)},
		"old cross-signed root":    {pair: leaf.With(lower, upper, crossSigned)},
		"old copy of the root":     {pair: leaf.With(lower, upper, root.Reissue(t, root, expiredYesterday))},
		"old and new intermediate": {pair: leaf.With(oldLower, lower, upper, oldUpper)},
		"signed by the root":       {pair: root.Issue(t, 2, soon()).With(oldLower, lower)},
		"expired intermediate":     {pair: leaf.With(oldLower, upper), want: `"CN=lower" has expired`},
		"expired below the root":   {pair: leaf.With(lower, oldUpper, root), want: `"CN=upper" has expired`},
		"expired at the end":       {pair: leaf.With(lower, oldUpper), want: `"CN=upper" has expired`, onlyReload: true},
		"early leaf":               {pair: lower.IssueFor(t, 2, soon(), soon().Add(time.Hour)).With(lower, upper), want: `"CN=a test" is not valid before`},
		"early intermediate": {
			pair: withLower(func(c *x509.Certificate) { c.NotBefore = c.NotAfter.Add(-time.Minute) }), want: `"CN=lower" is not valid before`,
		},
		"issuer is no authority": {pair: withLower(func(c *x509.Certificate) { c.IsCA = false }), want: "may not sign"},
		"only for clients": {
			pair: withLower(func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} }), want: "key usage",
		},
		"intermediate with another key": {pair: leaf.With(upper.Intermediate(t, "lower"), upper), want: "is missing"},
		"no intermediate":               {pair: leaf, want: "is missing", onlyReload: true},
		"chain of the former issuer":    {pair: upper.Intermediate(t, "next").Issue(t, 2, soon()).With(lower, upper), want: `"CN=next"`, onlyReload: true},
	} {
		t.Run(name, func(t *testing.T) {
			isGood := tt.want == ""
			r := &rig{dir: t.TempDir()}
			lower.Issue(t, 1, soon()).With(lower, upper).Write(t, r.dir)
			r.open(t, r.config().Source())
			tt.pair.Write(t, r.dir)
			r.Reload()
			if fault := r.Faults()["tls.cert"]; (r.served(t) == 2) != isGood || !strings.Contains(fault, tt.want) {
				t.Errorf("after a reload: certificate %d and the fault %q, want %q", r.served(t), fault, tt.want)
			}

			r.open(t, r.config().Source())
			client := r.ClientTLS("localhost")
			client.RootCAs = root.Pool()
			if _, err := handshake(t, r.ServerTLS(), client); (err == nil) != isGood {
				t.Errorf("a client got %v, want %q", err, tt.want)
			}
			if isGood && r.Expiries()[0].At.Before(time.Now()) {
				t.Errorf("a valid chain has the expiry %+v", r.Expiries()[0])
			}
			if invalid := r.Invalid()["tls.cert"]; !tt.onlyReload && ((r.Check() == nil) != isGood || !strings.Contains(invalid, tt.want)) {
				t.Errorf("at a start: got %v and %q, want %q", r.Check(), invalid, tt.want)
			}
		})
	}
}

func TestIssuerWithAClockAheadIsNoFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.authority.IssueFor(t, 2, time.Now().Add(5*time.Second), soon()).Write(t, r.dir)
		r.Reload()
		if r.served(t) != 1 || len(r.Faults()) > 0 {
			t.Errorf("before its time: certificate %d and the faults %v, want 1 and none", r.served(t), r.Faults())
		}
		time.Sleep(interval)
		r.reloadIfChanged(false)
		if got := r.served(t); got != 2 {
			t.Errorf("certificate %d, want 2", got)
		}
	})
}

func TestBareLeafIsDoubtful(t *testing.T) {
	root := certstest.NewAuthority(t)
	issuer := root.Intermediate(t, "issuer")
	valid := issuer.Issue(t, 1, soon()).With(issuer)
	lapsed := issuer.IssueFor(t, 1, time.Now().Add(-time.Hour), time.Now().Add(-time.Minute)).With(issuer)
	for name, tt := range map[string]struct {
		inUse, next certstest.Pair
		isDoubtful  bool
	}{
		"of another issuer":            {valid, root.Intermediate(t, "next").Issue(t, 2, soon()), true},
		"after an expired certificate": {lapsed, issuer.Issue(t, 2, soon()), true},
		"of the root":                  {valid, root.Issue(t, 2, soon()), false},
		"after another bare leaf":      {issuer.Issue(t, 1, soon()), issuer.Issue(t, 2, soon()), false},
	} {
		r := &rig{dir: t.TempDir()}
		tt.inUse.Write(t, r.dir)
		r.open(t, r.config().Source())
		tt.next.Write(t, r.dir)
		r.Reload()
		if r.served(t) != 2 || len(r.Doubts()) > 0 != tt.isDoubtful {
			t.Errorf("%s: certificate %d with the doubts %v; want 2, doubtful: %t", name, r.served(t), r.Doubts(), tt.isDoubtful)
		}
	}
}
