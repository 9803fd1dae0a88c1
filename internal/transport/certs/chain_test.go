package certs

import (
	"crypto/x509"
	"slices"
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

func justExpired(c *x509.Certificate) {
	c.NotBefore = time.Now().Add(-48 * time.Hour)
	c.NotAfter = time.Now().Add(-time.Minute)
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
		"complete":                       {pair: leaf.With(lower, upper)},
		"unordered, with copies":         {pair: leaf.With(root, upper, lower, upper, root)},
		"old cross-signed root":          {pair: leaf.With(lower, upper, crossSigned)},
		"old copy of the root":           {pair: leaf.With(lower, upper, root.Reissue(t, root, expiredYesterday))},
		"old and new intermediate":       {pair: leaf.With(oldLower, lower, upper, oldUpper)},
		"signed by the root":             {pair: root.Issue(t, 2, soon()).With(oldLower, lower)},
		"expired intermediate":           {pair: leaf.With(oldLower, upper), want: `"CN=lower" has expired`},
		"directly under an old root":     {pair: root.Issue(t, 2, soon()).With(root.Reissue(t, root, expiredYesterday))},
		"root that has just expired":     {pair: leaf.With(lower, upper, root.Reissue(t, root, justExpired))},
		"just expired cross-certificate": {pair: leaf.With(lower, upper, oldRoot.Reissue(t, root, justExpired), oldRoot)},
		"early leaf":                     {pair: lower.IssueFor(t, 2, soon(), soon().Add(time.Hour)).With(lower, upper), want: `"CN=a test" is not valid before`},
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
			if losses := r.Losses(); len(losses) > 0 {
				t.Errorf("got the losses %+v, want none", losses)
			}

			r.open(t, r.config().Source())
			client := r.ClientTLS("localhost")
			client.RootCAs = root.Pool()
			if _, err := handshake(t, r.ServerTLS(), client); (err == nil) != isGood {
				t.Errorf("a client got %v, want %q", err, tt.want)
			}
			if first := r.Expiries()[0]; isGood && first.At.Before(time.Now()) && !first.MayBeUnused {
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
		if r.served(t) != 2 || len(r.Losses()) > 0 != tt.isDoubtful {
			t.Errorf("%s: certificate %d with the losses %v; want 2, doubtful: %t", name, r.served(t), r.Losses(), tt.isDoubtful)
		}
	}
}

func TestSentChainHasThePathFirstAndNothingExpired(t *testing.T) {
	root := certstest.NewAuthority(t)
	issuer := root.Intermediate(t, "issuer")
	other := root.Intermediate(t, "other")
	leaf := issuer.Issue(t, 1, soon())
	r := startWith(t, leaf.With(other, root.Reissue(t, issuer, expiredYesterday), issuer, root.Reissue(t, root, justExpired)))
	settings, err := r.ServerTLS().GetConfigForClient(nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := settings.Certificates[0].Certificate; !slices.EqualFunc(got, leaf.With(issuer, other).Certificate(t).Certificate, slices.Equal) {
		t.Errorf("sent %d certificates, want the leaf, its valid issuer and the other one, in this order", len(got))
	}
}

func TestReversedChainIsNamed(t *testing.T) {
	r := newRig(t)
	pair := r.authority.Issue(t, 2, soon())
	pair.Cert = slices.Concat(r.authority.PEM(), pair.Cert)
	r.renew(t, pair)
	if got := r.Faults()["tls.cert"]; !strings.Contains(got, "wrong order") {
		t.Errorf("got the fault %q, want the order", got)
	}
}

func TestKnownRootsRefuseABrokenPath(t *testing.T) {
	root := certstest.NewAuthority(t)
	upper := root.Intermediate(t, "upper")
	lower := upper.Intermediate(t, "lower")
	r := startWith(t, lower.Issue(t, 1, soon()).With(lower, upper))
	source := r.config().Source()
	source.CA = File{"cluster-ca", certstest.WriteFile(t, source.Cert.Path+".ca", root.PEM())}
	source.SharedCA = true
	r.open(t, source)
	next := lower.Issue(t, 2, soon()).With(lower)
	for want, pair := range map[string]certstest.Pair{"no authority": next, "has expired": next.With(root.Reissue(t, upper, justExpired))} {
		r.renew(t, pair)
		if got := r.Faults()["tls.cert"]; r.served(t) != 1 || !strings.Contains(got, want) {
			t.Errorf("certificate %d and the fault %q, want 1 and %q", r.served(t), got, want)
		}
	}
}
