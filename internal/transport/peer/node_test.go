package peer

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestMain(m *testing.M) {
	// After it has refused a body, net/http waits for half a second before it closes the
	// connection, whatever becomes of the server.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("net/http.(*conn).closeWriteAndWait"))
}

var secret = bytes.Repeat([]byte("s"), MinSecret)

// member opens a node on a free port, with the calls "echo" and "fail".
func member(t *testing.T, id Identity, security *Security) *Node {
	t.Helper()
	return changingMember(t, func() Identity { return id }, security)
}

// changingMember is like member for an identity that may change.
func changingMember(t *testing.T, self func() Identity, security *Security) *Node {
	t.Helper()
	id := self()
	n, err := Open(t.Context(), "127.0.0.1:0", Config{
		Network: TCP{}, Security: security, Self: self,
		Admit: func(other Identity) error {
			if other.ID == id.ID {
				return errors.New("two members have the ID " + id.ID)
			}
			return nil
		},
	}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	n.Handle("echo", func(_ context.Context, from Identity, body []byte) ([]byte, error) {
		return append([]byte(from.ID+": "), body...), nil
	})
	n.Handle("fail", func(context.Context, Identity, []byte) ([]byte, error) { return nil, errors.New("the disk is full") })
	n.Start()
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	return n
}

func TestCalls(t *testing.T) {
	a := member(t, Identity{ID: "a"}, &Security{Secret: secret})
	b := member(t, Identity{ID: "b"}, &Security{Secret: secret})
	for range 3 {
		answer, err := a.Call(t.Context(), b.Addr().String(), "echo", []byte("hello"))
		if err != nil || string(answer) != "a: hello" {
			t.Fatalf("Call = %q, %v", answer, err)
		}
	}
	_, err := a.Call(t.Context(), b.Addr().String(), "fail", nil)
	if call, ok := errors.AsType[*CallError](err); !ok || call.Unknown || call.Text != "the disk is full" {
		t.Errorf("Call of a failing handler = %v, want its error", err)
	}
	_, err = a.Call(t.Context(), b.Addr().String(), "dance", nil)
	if call, ok := errors.AsType[*CallError](err); !ok || !call.Unknown || !strings.Contains(call.Text, "unknown call") {
		t.Errorf("Call of an unknown path = %v", err)
	}
	if _, err = a.Call(t.Context(), b.Addr().String(), "echo", make([]byte, MaxBody+1)); err == nil {
		t.Error("a body above the limit was accepted")
	}
}

func TestRefusals(t *testing.T) {
	other := bytes.Repeat([]byte("o"), MinSecret)
	for _, test := range []struct {
		name   string
		id     Identity
		secret []byte
		says   string
	}{
		{"another secret", Identity{ID: "b"}, other, "a different cluster secret"},
		{"another cluster", Identity{ID: "b", Cluster: "blue"}, secret, "members of different clusters: blue and red"},
		{"the same ID", Identity{ID: "a", Cluster: "red"}, secret, "two members have the ID a"},
	} {
		t.Run(test.name, func(t *testing.T) {
			a := member(t, Identity{ID: "a", Cluster: "red"}, &Security{Secret: secret})
			b := member(t, test.id, &Security{Secret: test.secret})
			_, err := b.Call(t.Context(), a.Addr().String(), "echo", nil)
			if err == nil || !strings.Contains(err.Error(), test.says) || strings.Contains(err.Error(), "\n") {
				t.Errorf("Call = %v, want one line with %q", err, test.says)
			}
		})
	}
}

func TestFailedHandshakesAreCountedByCause(t *testing.T) {
	encrypt := func(conn net.Conn) *tls.Conn { return tls.Client(conn, &tls.Config{InsecureSkipVerify: true}) }
	for _, test := range []struct {
		name                 string
		client               func(net.Conn)
		refused, interrupted uint64
	}{
		{"check of the port", func(net.Conn) {}, 0, 1},
		{"end within a TLS record", func(c net.Conn) { _, _ = c.Write([]byte{22, 3, 1, 0, 100, 1}) }, 0, 1},
		{"end before the proof", func(c net.Conn) { _ = encrypt(c).Handshake() }, 0, 1},
		{"timeout", func(c net.Conn) { _, _ = io.ReadAll(c) }, 0, 1},
		{"wrong proof", func(c net.Conn) { _, _ = encrypt(c).Write(make([]byte, 32)) }, 1, 0},
		{"another protocol", func(c net.Conn) { _, _ = io.WriteString(c, "GET / HTTP/1.1\r\n\r\n") }, 1, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			n := member(t, Identity{ID: "a"}, &Security{Secret: secret})
			conn, err := net.Dial("tcp", n.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			test.client(conn)
			conn.Close()
			var refused, interrupted uint64
			waittest.Until(t, "the handshake is counted", func() bool {
				refused, interrupted = n.FailedHandshakes()
				return refused+interrupted > 0
			})
			if refused != test.refused || interrupted != test.interrupted {
				t.Errorf("%d refused and %d interrupted, want %d and %d", refused, interrupted, test.refused, test.interrupted)
			}
		})
	}
}

func TestVersionsMustOverlap(t *testing.T) {
	old := &hello{Oldest: 1, Newest: 1}
	now := &hello{Oldest: 1, Newest: 2}
	next := &hello{Oldest: 2, Newest: 3}
	if err := errors.Join(compatible(old, now), compatible(now, next)); err != nil {
		t.Errorf("consecutive releases are incompatible: %v", err)
	}
	if err := compatible(old, next); err == nil || !strings.Contains(err.Error(), "1 to 1, the other 2 to 3") {
		t.Errorf("compatible = %v, want both ranges", err)
	}
}

// TestUnauthenticatedConnection completes the TLS handshake without the secret. The
// member must close the connection without answering.
func TestUnauthenticatedConnection(t *testing.T) {
	a := member(t, Identity{ID: "a", Cluster: "red"}, &Security{Secret: secret})
	for _, message := range []string{strings.Repeat("x", 32), strings.Repeat("x", 4096), "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n"} {
		conn, err := tls.Dial("tcp", a.Addr().String(), &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(err)
		}
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		_, _ = io.WriteString(conn, message) // fails if the member has already closed the connection
		answer, err := io.ReadAll(conn)
		if len(answer) > 0 || errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("answer to an unauthenticated client = %q, %v", answer, err)
		}
		conn.Close()
	}
}

// TestReflectedProof returns the dialer's own proof to it. The dialer must refuse it.
func TestReflectedProof(t *testing.T) {
	a := member(t, Identity{ID: "a"}, &Security{Secret: secret})
	g, err := newGuard(&Security{Secret: bytes.Repeat([]byte("?"), MinSecret)})
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		raw, err := l.Accept()
		if err != nil {
			return
		}
		defer raw.Close()
		conn := tls.Server(raw, g.config)
		var proof [32]byte
		_, _ = io.ReadFull(conn, proof[:])
		_, _ = conn.Write(proof[:])
		_, _ = io.ReadFull(conn, proof[:1])
	}()
	if _, err := a.Dial(t.Context(), l.Addr().String(), callStream); !errors.Is(err, ErrSecret) {
		t.Errorf("Dial = %v, want ErrSecret", err)
	}
	<-done
}

func TestPrivateCA(t *testing.T) {
	ca, roots := authority(t)
	_, others := authority(t)
	a := member(t, Identity{ID: "a"}, &Security{Certificate: fixed(ca()), Roots: fixed(roots)})
	b := member(t, Identity{ID: "b"}, &Security{Certificate: fixed(ca()), Roots: fixed(roots)})
	if _, err := b.Call(t.Context(), a.Addr().String(), "echo", nil); err != nil {
		t.Errorf("Call with a certificate of the CA: %v", err)
	}
	c := member(t, Identity{ID: "c"}, &Security{Certificate: fixed(ca()), Roots: fixed(others)})
	if _, err := c.Call(t.Context(), a.Addr().String(), "echo", nil); err == nil {
		t.Error("a certificate of another CA was accepted")
	}
	own, err := makeCertificate()
	if err != nil {
		t.Fatal(err)
	}
	d := member(t, Identity{ID: "d"}, &Security{Certificate: fixed(own), Roots: fixed(roots)})
	if _, err := d.Call(t.Context(), a.Addr().String(), "echo", nil); err == nil {
		t.Error("a self-signed certificate was accepted")
	}
}

// authority creates a CA. It returns a function that issues certificates, and the CA's
// own certificate.
func authority(t *testing.T) (issue func() *tls.Certificate, roots *x509.CertPool) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	sign := func(template *x509.Certificate, public any) []byte {
		parent := &x509.Certificate{
			SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour),
			IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
		}
		if template == nil {
			template = parent
		}
		der, err := x509.CreateCertificate(rand.Reader, template, parent, public, key)
		if err != nil {
			t.Fatal(err)
		}
		return der
	}
	root, err := x509.ParseCertificate(sign(nil, key.Public()))
	if err != nil {
		t.Fatal(err)
	}
	roots = x509.NewCertPool()
	roots.AddCert(root)
	return func() *tls.Certificate {
		own, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		der := sign(&x509.Certificate{SerialNumber: big.NewInt(2), NotAfter: time.Now().Add(time.Hour)}, own.Public())
		return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: own}
	}, roots
}

func TestSecurityFaults(t *testing.T) {
	for _, s := range []Security{{}, {Secret: []byte("short")}, {Roots: fixed(x509.NewCertPool())}} {
		if s.Validate() == nil {
			t.Errorf("Validate accepted %+v", s)
		}
	}
}

func FuzzReadHello(f *testing.F) {
	var good bytes.Buffer
	if err := writeHello(&good, &hello{Identity: Identity{ID: "a"}, Oldest: 1, Newest: 2, Stream: "call"}); err != nil {
		f.Fatal(err)
	}
	f.Add(good.Bytes())
	f.Add([]byte{0xff, 0xff, '{'})
	f.Fuzz(func(t *testing.T, data []byte) {
		h, err := readHello(bytes.NewReader(data))
		if err == nil && h.ID == "" {
			t.Error("a hello without an ID was accepted")
		}
	})
}
