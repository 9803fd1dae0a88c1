// Package certstest makes certificates for tests, which nobody else trusts.
package certstest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// Authority signs certificates.
type Authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// NewAuthority returns an authority.
func NewAuthority(t testing.TB) *Authority {
	t.Helper()
	key := newKey(t)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "authority of a test"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	return &Authority{parse(t, sign(t, template, template, key, key)), key}
}

// Intermediate returns a new authority that a has signed. Both are valid for the same time.
func (a *Authority) Intermediate(t testing.TB, name string) *Authority {
	t.Helper()
	return a.Reissue(t, &Authority{a.cert, newKey(t)}, func(c *x509.Certificate) { c.Subject = pkix.Name{CommonName: name} })
}

// Reissue returns the authority other with a changed certificate, which a has signed.
func (a *Authority) Reissue(t testing.TB, other *Authority, change func(*x509.Certificate)) *Authority {
	t.Helper()
	template := *other.cert
	template.RawSubject = nil
	template.SubjectKeyId = nil
	change(&template)
	return &Authority{parse(t, sign(t, &template, a.cert, other.key, a.key)), other.key}
}

// Pool returns a pool with the authority in it.
func (a *Authority) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	return pool
}

// PEM returns the authority's certificate.
func (a *Authority) PEM() []byte { return encode("CERTIFICATE", a.cert.Raw) }

// Pair is a certificate with its key, in PEM.
type Pair struct{ Cert, Key []byte }

// Issue returns a certificate for loopback with a serial number, for servers and
// clients, that ends at some time.
func (a *Authority) Issue(t testing.TB, serial int64, notAfter time.Time) Pair {
	t.Helper()
	return a.IssueFor(t, serial, time.Now().Add(-2*time.Hour), notAfter)
}

// IssueFor is like [Authority.Issue], but the certificate begins at notBefore.
func (a *Authority) IssueFor(t testing.TB, serial int64, notBefore, notAfter time.Time) Pair {
	t.Helper()
	return a.IssueWith(t, serial, func(c *x509.Certificate) { c.NotBefore, c.NotAfter = notBefore, notAfter })
}

// IssueWith is like [Authority.Issue] for the next hour, but lets change edit the certificate.
func (a *Authority) IssueWith(t testing.TB, serial int64, change func(*x509.Certificate)) Pair {
	t.Helper()
	key := newKey(t)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(serial), Subject: pkix.Name{CommonName: "a test"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	change(template)
	der := sign(t, template, a.cert, key, a.key)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return Pair{encode("CERTIFICATE", der), encode("PRIVATE KEY", keyDER)}
}

// With returns the pair with the certificates of authorities after its own.
func (p Pair) With(authorities ...*Authority) Pair {
	for _, a := range authorities {
		p.Cert = slices.Concat(p.Cert, a.PEM())
	}
	return p
}

// Certificate returns the pair for use in a tls.Config.
func (p Pair) Certificate(t testing.TB) tls.Certificate {
	t.Helper()
	c, err := tls.X509KeyPair(p.Cert, p.Key)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Write writes the pair to cert.pem and key.pem in a directory and returns their
// paths.
func (p Pair) Write(t testing.TB, dir string) (certFile, keyFile string) {
	t.Helper()
	return WriteFile(t, filepath.Join(dir, "cert.pem"), p.Cert), WriteFile(t, filepath.Join(dir, "key.pem"), p.Key)
}

// WriteFile writes a file and returns its path.
func WriteFile(t testing.TB, path string, content []byte) string {
	t.Helper()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func newKey(t testing.TB) *ecdsa.PrivateKey {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func sign(t testing.TB, template, parent *x509.Certificate, key, by *ecdsa.PrivateKey) []byte {
	t.Helper()
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, by)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

func parse(t testing.TB, der []byte) *x509.Certificate {
	t.Helper()
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return cert
}

func encode(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}
