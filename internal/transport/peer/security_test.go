package peer

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
)

func TestShortSecretIsRefused(t *testing.T) {
	if err := (&Security{Secret: secret[:MinSecret-1]}).Validate(); err == nil {
		t.Error("a secret below the minimum length is accepted")
	}
}

func TestSecretAndCertificateAreBothChecked(t *testing.T) {
	issue, roots := authority(t)
	foreign, _ := authority(t)
	a := member(t, Identity{ID: "a"}, &Security{Secret: secret, Certificate: fixed(issue()), Roots: fixed(roots)})
	for name, tt := range map[string]struct {
		other    Security
		accepted bool
	}{
		"both":            {Security{Secret: secret, Certificate: fixed(issue()), Roots: fixed(roots)}, true},
		"another secret":  {Security{Secret: bytes.Repeat([]byte("o"), MinSecret), Certificate: fixed(issue()), Roots: fixed(roots)}, false},
		"another CA":      {Security{Secret: secret, Certificate: fixed(foreign()), Roots: fixed(roots)}, false},
		"only the secret": {Security{Secret: secret}, false},
	} {
		b := member(t, Identity{ID: "b"}, &tt.other)
		for _, pair := range [][2]*Node{{a, b}, {b, a}} {
			if _, err := pair[0].Call(t.Context(), pair[1].Addr().String(), "echo", nil); (err == nil) != tt.accepted {
				t.Errorf("%s: Call = %v, want success: %v", name, err, tt.accepted)
			}
		}
	}
}

func TestRoundsOfARotation(t *testing.T) {
	next := bytes.Repeat([]byte("n"), MinSecret)
	rounds := []*Security{{Secret: secret}, {Secret: secret, SecondSecret: next}, {Secret: next, SecondSecret: secret}, {Secret: next}}
	connects := [4][4]bool{ // by the rounds of the dialer and the acceptor
		{true, true, true, false},
		{true, true, true, false},
		{false, true, true, true},
		{false, true, true, true},
	}
	for i, dialer := range rounds {
		for j, acceptor := range rounds {
			a, b := member(t, Identity{ID: "a"}, dialer), member(t, Identity{ID: "b"}, acceptor)
			want := connects[i][j]
			if _, err := a.Call(t.Context(), b.Addr().String(), "echo", nil); want && err != nil || !want && !errors.Is(err, ErrSecret) {
				t.Errorf("round %d calls round %d: got %v, want success: %v", i, j, err, want)
			}
			if got := acceptor.Fingerprints().Accepts(dialer.Fingerprints().Main); got != want {
				t.Errorf("round %d calls round %d: the fingerprints say %v, want %v", i, j, got, want)
			}
		}
	}
}

// proofOfNewSession returns what a dialer with the secret sends after the TLS handshake.
func proofOfNewSession(t *testing.T, g *guard) (sent [32]byte, session tls.ConnectionState) {
	t.Helper()
	near, far := net.Pipe()
	var dialing sync.WaitGroup
	defer dialing.Wait()
	defer far.Close()
	dialing.Go(func() { _, _ = g.secure(near, true) }) // fails without an answer
	conn := tls.Server(far, g.config)
	if _, err := io.ReadFull(conn, sent[:]); err != nil {
		t.Fatal(err)
	}
	return sent, conn.ConnectionState()
}

// Otherwise a server between two members could pass their proofs on. Released members compute the same.
func TestProofIsBoundToItsSession(t *testing.T) {
	g, err := newGuard(&Security{Secret: secret})
	if err != nil {
		t.Fatal(err)
	}
	sent, session := proofOfNewSession(t, g)
	material, err := session.ExportKeyingMaterial("EXPORTER-rollcall-member", nil, sha256.Size)
	if err != nil {
		t.Fatal(err)
	}
	want := hmac.New(sha256.New, secret)
	want.Write(append([]byte("rollcall dialer"), material...))
	if !bytes.Equal(sent[:], want.Sum(nil)) {
		t.Errorf("the proof is %x, want the HMAC of the role and the session", sent)
	}
}

func fixed[T any](value T) func() T { return func() T { return value } }
