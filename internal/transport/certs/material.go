package certs

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"time"

	"github.com/rollcall-registry/rollcall/internal/textfile"
)

// content is the unparsed content of a [Source].
type content struct{ cert, key, ca []byte }

func (c content) equal(other content) bool {
	return bytes.Equal(c.cert, other.cert) && bytes.Equal(c.key, other.key) && bytes.Equal(c.ca, other.ca)
}

func (s Source) read() (content, error) {
	cert, certErr := s.Cert.read()
	key, keyErr := s.Key.read()
	ca, caErr := s.CA.read()
	return content{cert, key, ca}, cmp.Or(certErr, keyErr, caErr)
}

func (f File) read() ([]byte, error) {
	if f.Path == "" {
		return nil, nil
	}
	text, err := textfile.ReadPEM(f.Path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Setting, err)
	}
	return text, nil
}

// material is the parsed content of a [Source]. It is immutable.
type material struct {
	content content
	server  *tls.Config

	pair     *tls.Certificate // nil without a certificate
	chain    []*x509.Certificate
	roots    *x509.CertPool // nil without authorities
	expiries []Expiry
}

func (s Source) parse(c content) (*material, error) {
	m := &material{content: c, server: &tls.Config{MinVersion: tls.VersionTLS12}}
	if s.Cert.Path != "" {
		pair, err := parsePair(s.Cert.Path, s.Key.Path, c.cert, c.key)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.Cert.Setting, err)
		}
		m.pair = &pair
		m.chain = parseCertificates(c.cert)
		m.expiries = s.expiriesOfChain(m.chain)
		m.server.Certificates = []tls.Certificate{pair}
	}
	if s.CA.Path != "" {
		authorities, err := parseAuthorities(s.CA.Path, c.ca)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.CA.Setting, err)
		}
		m.roots = poolOf(authorities)
		m.expiries = append(m.expiries, s.expiryOfTrust(authorities, m.chain))
		m.server.ClientAuth = tls.RequireAndVerifyClientCert
		m.server.ClientCAs = m.roots
	}
	return m, nil
}

// checkRenewal returns an error if the other side would refuse the certificate of next.
func (s Source) checkRenewal(next *material) error {
	if next.pair == nil {
		return nil
	}
	leaf := next.chain[0]
	if time.Now().After(leaf.NotAfter) {
		return fmt.Errorf("%s: the certificate in %s has expired on %s", s.Cert.Setting, s.Cert.Path, leaf.NotAfter.Format(time.RFC3339))
	}
	if !s.SharedCA || next.roots == nil {
		return nil
	}
	_, err := leaf.Verify(x509.VerifyOptions{Roots: next.roots, Intermediates: poolOf(next.chain[1:]), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	if err != nil {
		return fmt.Errorf("%s: no authority in %s verifies %s, so other members would refuse the certificate; add the missing authority or intermediate: %w",
			s.Cert.Setting, s.CA.Path, s.Cert.Path, err)
	}
	return nil
}

// names returns the host names and addresses for which the certificate is valid.
func (m *material) names() (names []string) {
	if m.pair == nil {
		return nil
	}
	names = append(names, m.pair.Leaf.DNSNames...)
	for _, ip := range m.pair.Leaf.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}
