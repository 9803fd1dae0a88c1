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
	Subject string // of the certificate
	// Overdue is when most tools have renewed the certificate, and Urgent is when all have.
	Overdue, Urgent, At time.Time
	// MayBeUnused is set for an expired issuer of which clients may have a valid copy as their root.
	MayBeUnused bool
}

// expiryOf returns the expiry of the certificate of a setting. Tools usually renew a certificate after half or
// two thirds of its lifetime, so the renewal is overdue in the last quarter, but at most 14 days before the end.
// Vault Agent waits for up to 95 % of the lifetime, so only the last 4 % are urgent, and at most 7 days.
func expiryOf(setting string, c *x509.Certificate) Expiry {
	lifetime := c.NotAfter.Sub(c.NotBefore)
	return Expiry{
		Setting: setting, Subject: nameOf(c), At: c.NotAfter,
		Overdue: c.NotAfter.Add(-min(lifetime/4, maxNotice)),
		Urgent:  c.NotAfter.Add(-min(lifetime/25, maxNotice/2)),
	}
}

// FirstExpiry returns the earliest expiry among the certificates that a client needs of those that a server has sent.
func FirstExpiry(setting string, sent []*x509.Certificate) Expiry {
	return expiryOf(setting, slices.MinFunc(newChain(sent, nil, time.Now()).path, compareEnds))
}

func compareEnds(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// Expiries returns an entry for each certificate that connections may depend on, the earliest first. It does no I/O.
func (s *Set) Expiries() (list []Expiry) {
	for _, f := range s.all() {
		list = append(list, f.current.Load().expiries...)
	}
	slices.SortStableFunc(list, func(a, b Expiry) int { return a.At.Compare(b.At) })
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
	last := slices.MaxFunc(authorities, compareEnds)
	return expiryOf(s.CA.Setting, last)
}
