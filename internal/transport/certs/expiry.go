package certs

import (
	"crypto/x509"
	"slices"
	"time"
)

// maxNotice is how long before its expiry the renewal of a long-lived certificate is overdue.
const maxNotice = 14 * 24 * time.Hour

// Expiry says when a certificate expires, and when people should hear of that.
type Expiry struct {
	Setting string
	// Overdue is when the certificate should have been renewed. Urgent is halfway from there to At.
	Overdue, Urgent, At time.Time
}

// ExpiryOf returns the expiry of the certificate of a setting. Tools usually renew a certificate after half or
// two thirds of its lifetime, so the renewal is overdue in the last quarter, but at most 14 days before the end.
func ExpiryOf(setting string, c *x509.Certificate) Expiry {
	notice := min(c.NotAfter.Sub(c.NotBefore)/4, maxNotice)
	return Expiry{Setting: setting, Overdue: c.NotAfter.Add(-notice), Urgent: c.NotAfter.Add(-notice / 2), At: c.NotAfter}
}

// Expiries returns an entry for each certificate that connections depend on, the earliest first. It does no I/O.
func (s *Set) Expiries() (list []Expiry) {
	for _, f := range s.all() {
		list = append(list, f.current.Load().expiries...)
	}
	slices.SortStableFunc(list, func(a, b Expiry) int { return a.At.Compare(b.At) })
	return list
}

// expiriesOfChain ignores the certificates that had expired before the leaf was issued: files often keep an old
// cross-signed root, and clients verify the leaf without that root.
func (s Source) expiriesOfChain(chain []*x509.Certificate) []Expiry {
	leaf := chain[0]
	list := []Expiry{ExpiryOf(s.Cert.Setting, leaf)}
	for _, issuer := range chain[1:] {
		if issuer.NotAfter.After(leaf.NotBefore) {
			list = append(list, ExpiryOf(s.Cert.Setting, issuer))
		}
	}
	return list
}

// expiryOfTrust returns the expiry of the last useful authority, because bundles often keep authorities that nobody uses.
// With SharedCA, only the issuers of the own chain are useful.
func (s Source) expiryOfTrust(authorities, chain []*x509.Certificate) Expiry {
	var issuers []*x509.Certificate
	for _, authority := range authorities {
		if slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return c.CheckSignatureFrom(authority) == nil }) {
			issuers = append(issuers, authority)
		}
	}
	if s.SharedCA && len(issuers) > 0 {
		authorities = issuers
	}
	last := slices.MaxFunc(authorities, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	return ExpiryOf(s.CA.Setting, last)
}
