package certs

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
)

// Loss is what a renewed certificate lacks, compared with the last accepted one. Only the operator knows whether
// clients need it, so the certificate is in use all the same.
type Loss struct {
	// ID is different for each renewal. See [Set.Accept].
	ID string
	// Names has the host names and addresses for which the certificate is no longer valid. AllNames is true if it has kept none.
	Names    []string
	AllNames bool
	// Issuer is the subject of a missing intermediate, or empty.
	Issuer string
}

// lossOf returns what m has lost since the chain accepted, or nil.
func (s Source) lossOf(m *material, accepted chain) *Loss {
	loss := Loss{ID: rand.Text()}
	if s.Usage == x509.ExtKeyUsageServerAuth {
		loss.Names, loss.AllNames = lostNames(m.chain.leaf(), accepted.leaf())
	}
	// Public authorities drop a cross-certificate once systems trust their new root.
	if m.chain.hasLostIssuer(accepted) && m.chain.verify(nil, m.chain.at) != nil {
		loss.Issuer = m.chain.top().Issuer.String()
	}
	if len(loss.Names) == 0 && loss.Issuer == "" {
		return nil
	}
	return &loss
}

// lostNames returns the names for which former is valid and leaf is not, and whether those are all of its names.
func lostNames(leaf, former *x509.Certificate) (lost []string, isAll bool) {
	// A listed name may never have been valid, such as an IP address that is given as a DNS name.
	names := slices.DeleteFunc(alternativeNames(former), func(name string) bool { return former.VerifyHostname(name) != nil })
	// Without alternative names, Java and OpenSSL compare the host with the common name.
	common := former.Subject.CommonName
	isHost := common == "localhost" || strings.Contains(common, ".") && !strings.Contains(common, " ")
	isKept := len(leaf.DNSNames) == 0 && strings.EqualFold(leaf.Subject.CommonName, common)
	if len(alternativeNames(former)) == 0 && isHost && !isKept {
		names = []string{common}
	}
	for _, name := range names {
		if leaf.VerifyHostname(name) != nil {
			lost = append(lost, name)
		}
	}
	return lost, len(lost) > 0 && len(lost) == len(names)
}

// alternativeNames returns the host names and addresses that a certificate lists.
func alternativeNames(c *x509.Certificate) []string {
	names := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}

// hasLostIssuer reports whether the path ends at an issuer that was an intermediate of the former chain, or is a
// bare leaf where the former one had an intermediate. Any other issuer at its end may be a new root.
func (c chain) hasLostIssuer(former chain) bool {
	wanted := c.top().RawIssuer
	if isRoot(c.top()) || bytes.Equal(wanted, former.top().RawIssuer) {
		return false
	}
	return slices.ContainsFunc(former.path[1:], func(issuer *x509.Certificate) bool {
		return !isRoot(issuer) && (!c.hasIssuer() || bytes.Equal(wanted, issuer.RawSubject))
	})
}

// warnings describes the loss for the log and for [Set.Warnings].
func (l *Loss) warnings() (list []string) {
	if len(l.Names) > 0 {
		list = append(list, fmt.Sprintf("the certificate is no longer valid for %s, so clients that verify such a name cannot connect", strings.Join(l.Names, ", ")))
	}
	if l.Issuer != "" {
		list = append(list, fmt.Sprintf("the file lacks the intermediate %q, so clients that trust only the root cannot connect; append it", l.Issuer))
	}
	return list
}
