package certs

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// chain has the certificates of one file, as the other side of a connection uses them. The server does not know
// which roots its clients trust, so it reports only the faults that the file itself shows.
type chain struct {
	all []*x509.Certificate // in the order of the file, which begins with the leaf
	// path leads from the leaf towards a root. It lacks the certificates that the other side does not need.
	path []*x509.Certificate
	// formerRoot is an expired issuer of the end of path, or nil. See [chain.isFormerRoot].
	formerRoot *x509.Certificate
}

// newChain finds the path through the certificates of a file. roots are those of the other side; nil stands for the system's.
func newChain(all []*x509.Certificate, roots *x509.CertPool, now time.Time) chain {
	c := chain{all: all, path: []*x509.Certificate{all[0]}}
	for !isRoot(c.top()) {
		issuer := c.issuerOf(c.top(), now)
		if issuer == nil || !isValid(issuer, now) && c.verify(roots, now) == nil {
			break
		}
		if c.isFormerRoot(issuer, now) {
			c.formerRoot = issuer
			break
		}
		c.path = append(c.path, issuer)
	}
	return c
}

func (c chain) leaf() *x509.Certificate { return c.path[0] }
func (c chain) top() *x509.Certificate  { return c.path[len(c.path)-1] }

// issuerOf returns the best issuer of child that is not on the path yet, or nil. A valid issuer comes first, then a long-lived one.
func (c chain) issuerOf(child *x509.Certificate, now time.Time) (best *x509.Certificate) {
	for _, issuer := range c.all {
		switch {
		case slices.ContainsFunc(c.path, issuer.Equal) || !hasSigned(issuer, child):
		case best == nil, isValid(issuer, now) && !isValid(best, now):
			best = issuer
		case isValid(issuer, now) == isValid(best, now) && issuer.NotAfter.After(best.NotAfter):
			best = issuer
		}
	}
	return best
}

// isFormerRoot reports whether an issuer of the path looks like an old copy of a root, which files often keep.
// Such a copy has not signed the leaf, and had expired when the leaf was issued. If it is cross-signed, it has
// no path limit, and no valid issuer in the file.
func (c chain) isFormerRoot(issuer *x509.Certificate, now time.Time) bool {
	isIntermediate := !isRoot(issuer) && (issuer.MaxPathLen > 0 || issuer.MaxPathLenZero)
	if len(c.path) == 1 || isIntermediate || issuer.NotAfter.After(c.leaf().NotBefore) {
		return false
	}
	above := c.issuerOf(issuer, now)
	return above == nil || !isValid(above, now)
}

// verify returns the error with which a Go program refuses the leaf, whatever its purpose.
func (c chain) verify(roots *x509.CertPool, now time.Time) error {
	_, err := c.leaf().Verify(x509.VerifyOptions{
		Roots: roots, Intermediates: poolOf(c.all[1:]), CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	return err
}

// check returns an error if the other side refuses the chain, although it trusts the root.
func (c chain) check(usage x509.ExtKeyUsage, now time.Time) error {
	for n, certificate := range c.path {
		switch {
		case now.After(certificate.NotAfter):
			return expired(certificate)
		case now.Before(certificate.NotBefore):
			return fmt.Errorf("the certificate %q is not valid before %s; check the clocks", nameOf(certificate), certificate.NotBefore.Format(time.RFC3339))
		case n > 0 && errors.Is(c.path[n-1].CheckSignatureFrom(certificate), x509.ConstraintViolationError{}):
			return fmt.Errorf("the issuer %q may not sign certificates", nameOf(certificate))
		}
	}
	if c.hasOnlyWrongIssuer() {
		return c.lacksIssuer()
	}
	_, err := c.leaf().Verify(x509.VerifyOptions{
		Roots: poolOf(c.path[len(c.path)-1:]), Intermediates: poolOf(c.path[1:]), CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage},
	})
	// Other errors are about algorithms and extensions, which other libraries may support.
	if _, invalid := errors.AsType[x509.CertificateInvalidError](err); invalid {
		return fmt.Errorf("the certificate %q cannot be used: %w", nameOf(c.leaf()), err)
	}
	return nil
}

// hasOnlyWrongIssuer reports whether the file has an intermediate with the name of the leaf's issuer, but none with its key.
func (c chain) hasOnlyWrongIssuer() bool {
	return !c.hasIssuer() && slices.ContainsFunc(c.all[1:], func(other *x509.Certificate) bool {
		return !isRoot(other) && bytes.Equal(other.RawSubject, c.leaf().RawIssuer)
	})
}

// hasIssuer reports whether a certificate of the file, which may be the leaf itself, has signed the leaf.
func (c chain) hasIssuer() bool {
	return slices.ContainsFunc(c.all, func(issuer *x509.Certificate) bool { return hasSigned(issuer, c.leaf()) })
}

// checkAfter returns an error if c lacks an intermediate that clients need, as the chain in use shows.
func (c chain) checkAfter(inUse chain, now time.Time) error {
	if c.formerRoot != nil && inUse.needs(c.formerRoot) {
		return expired(c.formerRoot)
	}
	if c.hasIssuer() || len(inUse.path) == 1 || isRoot(inUse.path[1]) {
		return nil
	}
	intermediate := inUse.path[1]
	isLeftOut := isValid(intermediate, now) && bytes.Equal(c.leaf().RawIssuer, intermediate.RawSubject)
	isOutdated := slices.ContainsFunc(c.all, intermediate.Equal) && !bytes.Equal(c.leaf().RawIssuer, inUse.top().RawIssuer)
	if isLeftOut || isOutdated {
		return c.lacksIssuer()
	}
	return nil
}

// doubtAfter returns why clients that trust only the root may refuse c, as the former chain shows, or "".
func (c chain) doubtAfter(former chain, now time.Time) string {
	if err := c.checkAfter(former, now); err != nil {
		return err.Error()
	}
	hadIntermediate := len(former.path) > 1 && !isRoot(former.path[1])
	if hadIntermediate && !c.hasIssuer() && !bytes.Equal(c.leaf().RawIssuer, former.top().RawIssuer) {
		return c.lacksIssuer().Error()
	}
	return ""
}

// needs reports whether an issuer is on the path, or is an intermediate of the root to which the path leads.
func (c chain) needs(issuer *x509.Certificate) bool {
	return slices.ContainsFunc(c.path, issuer.Equal) || !isRoot(issuer) && bytes.Equal(issuer.RawIssuer, c.top().RawIssuer)
}

func (c chain) lacksIssuer() error {
	return fmt.Errorf("the intermediate %q that has signed the certificate is missing; append the current chain", c.leaf().Issuer)
}

func expired(c *x509.Certificate) error {
	return fmt.Errorf("the certificate %q has expired on %s; replace it", nameOf(c), c.NotAfter.Format(time.RFC3339))
}

func isValid(c *x509.Certificate, now time.Time) bool {
	return !now.Before(c.NotBefore) && !now.After(c.NotAfter)
}

func isRoot(c *x509.Certificate) bool { return hasSigned(c, c) }

func hasSigned(issuer, child *x509.Certificate) bool {
	return bytes.Equal(issuer.RawSubject, child.RawIssuer) &&
		issuer.CheckSignature(child.SignatureAlgorithm, child.RawTBSCertificate, child.Signature) == nil
}

// nameOf returns the subject of a certificate. Automatically issued certificates often have none.
func nameOf(c *x509.Certificate) string {
	switch subject := c.Subject.String(); {
	case subject != "":
		return subject
	case len(c.DNSNames) > 0:
		return c.DNSNames[0]
	default:
		return fmt.Sprintf("serial number %X", c.SerialNumber)
	}
}
