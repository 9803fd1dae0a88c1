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
	// lapsed is an issuer of the end of path that is not valid, and that the other side may not need. It is usually nil.
	lapsed *x509.Certificate
	at     time.Time // when path was found
}

// newChain finds the path through the certificates of a file. roots are those of the other side, or nil if they are unknown.
func newChain(all []*x509.Certificate, roots *x509.CertPool, now time.Time) chain {
	c := chain{all: all, path: []*x509.Certificate{all[0]}, at: now}
	for !isRoot(c.top()) {
		issuer := c.issuerOf(c.top(), now)
		if issuer == nil || !isValid(issuer, now) && c.verify(roots, now) == nil {
			break
		}
		if roots == nil && !isValid(issuer, now) && c.mayBeRoot(issuer) {
			c.lapsed = issuer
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

// mayBeRoot reports whether clients may have their own, valid copy of an invalid issuer of the end of the path.
// That is so if the file shows it to be a root. An expired issuer above the leaf's own counts too, because
// the cross-certificate of a root looks like any intermediate.
func (c chain) mayBeRoot(issuer *x509.Certificate) bool {
	isRootOfPath := func(other *x509.Certificate) bool { return hasSigned(other, c.top()) && isRoot(other) }
	return slices.ContainsFunc(c.all, isRootOfPath) || len(c.path) > 1 && c.at.After(issuer.NotAfter)
}

// hasLeftover reports whether the lapsed issuer looks like an unused copy of a root, which files often keep.
// Such a copy was not valid when the leaf was issued. If it is cross-signed, it has no path limit, and no valid issuer in the file.
func (c chain) hasLeftover() bool {
	isIntermediate := !isRoot(c.lapsed) && (c.lapsed.MaxPathLen > 0 || c.lapsed.MaxPathLenZero)
	above := c.issuerOf(c.lapsed, c.at)
	return !isIntermediate && !isValid(c.lapsed, c.leaf().NotBefore) && (above == nil || !isValid(above, c.at))
}

// isOutdated reports whether an issuer has expired or become valid since the path was found.
func (c chain) isOutdated(now time.Time) bool {
	return slices.ContainsFunc(c.all[1:], func(issuer *x509.Certificate) bool { return isValid(issuer, now) != isValid(issuer, c.at) })
}

// arrange returns the encoded certificates of the file as the server sends them. The path comes first, and other expired
// certificates are left out, because some clients, such as Python's gRPC, try only the first issuer with a fitting name.
// The rest follows, because a client with another root may need it.
func (c chain) arrange(encoded [][]byte) (sent [][]byte) {
	isDone := map[string]bool{}
	for _, certificate := range c.all {
		isDone[string(certificate.Raw)] = c.at.After(certificate.NotAfter)
	}
	for _, certificate := range c.path {
		sent = append(sent, certificate.Raw)
		isDone[string(certificate.Raw)] = true
	}
	for _, raw := range encoded {
		if !isDone[string(raw)] {
			sent = append(sent, raw)
		}
	}
	return sent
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

// checkAfter returns an error if c lacks the intermediate that has signed its leaf, as the chain in use shows.
func (c chain) checkAfter(inUse chain, now time.Time) error {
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
