package peer

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"slices"
	"time"
)

// MinSecret is the minimum length of the secret, in bytes. An attacker who intercepts
// a connection can test guesses offline, so the secret must be random and not a
// password.
const MinSecret = 32

// Security configures how members authenticate each other. At least one of Secret and
// Roots is required. If both are set, both are checked.
type Security struct {
	// Secret is shared by all members of the cluster and must be known to nobody else.
	Secret []byte
	// SecondSecret, if not empty, is also accepted from members that connect to this one. This member never dials with it.
	SecondSecret []byte
	// Certificate returns the current certificate of this member. If nil, the member creates one
	// for encryption only, and the secret authenticates it.
	Certificate func() *tls.Certificate
	// Roots returns the current CAs that sign the members' certificates. Anyone with a
	// certificate of these CAs can connect as a member, so use a CA for this cluster
	// only.
	Roots func() *x509.CertPool
}

// Validate returns an error that lists everything wrong with the settings.
func (s *Security) Validate() error {
	var faults []error
	if len(s.Secret) == 0 && s.Roots == nil {
		faults = append(faults, errors.New("members need a shared secret or a CA to authenticate each other"))
	}
	if len(s.Secret) > 0 && len(s.Secret) < MinSecret {
		faults = append(faults, fmt.Errorf("the cluster's secret has %d bytes and needs at least %d", len(s.Secret), MinSecret))
	}
	if len(s.SecondSecret) > 0 {
		faults = append(faults, ValidateSecondSecret(s.Secret, s.SecondSecret))
	}
	if s.Roots != nil && s.Certificate == nil {
		faults = append(faults, errors.New("a cluster with a CA needs a certificate for each member"))
	}
	return errors.Join(faults...)
}

// ValidateSecondSecret returns an error unless second can be the second secret beside main.
func ValidateSecondSecret(main, second []byte) error {
	switch {
	case len(main) == 0:
		return errors.New("a second secret needs a main secret")
	case len(second) < MinSecret:
		return fmt.Errorf("the second secret has %d bytes and needs at least %d", len(second), MinSecret)
	case hmac.Equal(main, second): // half of a swap, after which the member would refuse the overwritten secret
		return errors.New("the second secret equals the main secret; one must be the old secret, and the other the new one")
	}
	return nil
}

// Fingerprints lets members compare their secrets without sending them. A field is empty if there is no such secret.
// Only members may see fingerprints, because they allow testing guesses offline.
type Fingerprints struct {
	Main   string `json:"main,omitempty"`
	Second string `json:"second,omitempty"`
}

// Accepts reports whether a fingerprint is one of the two.
func (f Fingerprints) Accepts(fingerprint string) bool {
	return fingerprint == f.Main || fingerprint == f.Second
}

// Fingerprints returns the fingerprints of the secrets. s may be nil.
func (s *Security) Fingerprints() Fingerprints {
	if s == nil {
		return Fingerprints{}
	}
	return Fingerprints{Main: fingerprint(s.Secret), Second: fingerprint(s.SecondSecret)}
}

func fingerprint(secret []byte) string {
	if len(secret) == 0 {
		return ""
	}
	return hex.EncodeToString(proof(secret, nil, "rollcall fingerprint"))
}

// guard encrypts and authenticates connections according to a [Security].
type guard struct {
	secrets [][]byte // the main one first; empty if only certificates are checked
	config  *tls.Config
}

func newGuard(s *Security) (*guard, error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	certificate := s.Certificate
	if certificate == nil {
		own, err := makeCertificate()
		if err != nil {
			return nil, err
		}
		certificate = func() *tls.Certificate { return own }
	}
	config := &tls.Config{
		MinVersion:             tls.VersionTLS13,
		GetCertificate:         func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return certificate(), nil },
		GetClientCertificate:   func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return certificate(), nil },
		SessionTicketsDisabled: true,
		// Members are authenticated by the secret or the CA and not by host names,
		// which may change. VerifyConnection checks the CA. Without a CA, the proof of
		// the secret is bound to this TLS session, which excludes an attacker in the
		// middle.
		InsecureSkipVerify: true,
	}
	if s.Roots != nil {
		config.ClientAuth = tls.RequireAnyClientCert
		config.VerifyConnection = func(state tls.ConnectionState) error { return verify(state, s.Roots()) }
	}
	secrets := slices.DeleteFunc([][]byte{s.Secret, s.SecondSecret}, func(secret []byte) bool { return len(secret) == 0 })
	return &guard{secrets: secrets, config: config}, nil
}

// verify checks that the other side's certificate was signed by one of the roots.
func verify(state tls.ConnectionState, roots *x509.CertPool) error {
	if len(state.PeerCertificates) == 0 {
		return errors.New("the other member sent no certificate")
	}
	intermediates := x509.NewCertPool()
	for _, c := range state.PeerCertificates[1:] {
		intermediates.AddCert(c)
	}
	_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{
		Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	return err
}

// makeCertificate returns a new self-signed certificate.
func makeCertificate() (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make a key for connections between members: %w", err)
	}
	// The dates are not checked, because the members' clocks may differ.
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Unix(1<<32, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("make a certificate for connections between members: %w", err)
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
}

// ErrSecret is returned when the other side does not know the cluster's secret.
var ErrSecret = errors.New("the other side has a different cluster secret")

// ErrNotMemberPort is returned when the other side speaks another protocol.
var ErrNotMemberPort = errors.New("this is not a cluster port. --join needs the cluster-listen addresses of Rollcall servers (usually port 7848). " +
	"Client addresses (port 8848), as in Nacos's cluster.conf, and Nacos servers do not work")

// secure encrypts a connection and authenticates both sides. It reads no other data
// from the other side. The caller sets a deadline.
func (g *guard) secure(raw net.Conn, dialed bool) (net.Conn, error) {
	conn := tls.Server(raw, g.config)
	if dialed {
		conn = tls.Client(raw, g.config)
	}
	if err := conn.Handshake(); err != nil {
		if _, other := errors.AsType[tls.RecordHeaderError](err); dialed && other {
			return nil, ErrNotMemberPort
		}
		if dialed && isInterruption(err) {
			return nil, fmt.Errorf("TLS handshake: %w. If the error continues, check that the address is the cluster-listen address of a Rollcall server", err)
		}
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}
	if len(g.secrets) == 0 {
		return conn, nil
	}
	if err := prove(conn, dialed, g.secrets); err != nil {
		return nil, err
	}
	return conn, nil
}

// The roles make the two proofs of a session different, so that a proof cannot be sent
// back to its author.
const (
	roleDialer   = "rollcall dialer"
	roleAcceptor = "rollcall acceptor"
)

// prove exchanges proofs of the secret. Each is an HMAC of key material that TLS
// derives from the session (RFC 9266), so it is valid only for this session. The
// dialer proves the first of its secrets. The acceptor answers only if it has that secret, and proves the same one.
func prove(conn *tls.Conn, dialed bool, secrets [][]byte) error {
	state := conn.ConnectionState()
	session, err := state.ExportKeyingMaterial("EXPORTER-rollcall-member", nil, sha256.Size)
	if err != nil {
		return fmt.Errorf("derive key material from the TLS session: %w", err)
	}
	var got [sha256.Size]byte
	if dialed {
		if _, err := conn.Write(proof(secrets[0], session, roleDialer)); err != nil {
			return err
		}
		_, err := io.ReadFull(conn, got[:])
		// An acceptor refuses by closing the connection instead of answering.
		if errors.Is(err, io.EOF) || err == nil && !hmac.Equal(got[:], proof(secrets[0], session, roleAcceptor)) {
			return ErrSecret
		}
		return err
	}
	if _, err := io.ReadFull(conn, got[:]); err != nil {
		return err
	}
	for _, secret := range secrets {
		if hmac.Equal(got[:], proof(secret, session, roleDialer)) {
			_, err := conn.Write(proof(secret, session, roleAcceptor))
			return err
		}
	}
	return ErrSecret
}

func proof(secret, session []byte, role string) []byte {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte(role))
	mac.Write(session)
	return mac.Sum(nil)
}
