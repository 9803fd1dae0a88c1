// Package trusttest finds out whether a running client verifies the certificate of its server. A [Proxy] presents one
// certificate after another, and observes whether the client sends anything after the handshake.
package trusttest

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/tooltest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// patience allows for the start of a JVM on a busy machine, and for the pauses between a client's attempts.
const patience = 3 * time.Minute

// Certificates are what a server can present to a client that trusts Roots.
type Certificates struct {
	// Roots has the certificates Genuine and WrongName, in PEM.
	Roots string
	// Genuine is trusted, and has the addresses of the servers.
	Genuine tls.Certificate
	// Unrelated differs from Genuine only in its key.
	Unrelated tls.Certificate
	// WrongName is trusted, but is for another address.
	WrongName tls.Certificate
}

// NewCertificates returns certificates for servers at some IP addresses. Like those of the manual, they are self-signed by openssl.
func NewCertificates(t testing.TB, ips ...string) Certificates {
	t.Helper()
	genuine, genuinePEM := selfSigned(t, "rollcall", ips...)
	unrelated, _ := selfSigned(t, "rollcall", ips...)
	wrongName, wrongNamePEM := selfSigned(t, "other", "192.0.2.1")
	return Certificates{Roots: genuinePEM + wrongNamePEM, Genuine: genuine, Unrelated: unrelated, WrongName: wrongName}
}

func selfSigned(t testing.TB, name string, ips ...string) (cert tls.Certificate, pem string) {
	t.Helper()
	certFile, keyFile := filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
	out, err := exec.CommandContext(t.Context(), tooltest.Path(t, "openssl"), "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN="+name,
		"-keyout", keyFile, "-out", certFile, "-addext", "subjectAltName=IP:"+strings.Join(ips, ",IP:")).CombinedOutput()
	if err != nil {
		t.Fatalf("openssl: %v\n%s", err, out)
	}
	cert, err = tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(certFile)
	if err != nil {
		t.Fatal(err)
	}
	return cert, string(content)
}

// Proxy terminates TLS until its test ends. Call its methods on the goroutine of the test.
type Proxy struct {
	t       testing.TB
	current atomic.Pointer[trial]
	running sync.WaitGroup
}

// trial is the period in which the proxy presents one certificate.
type trial struct {
	config *tls.Config
	ended  chan struct{}
	// accepted and rejected count the connections on which the client has sent data, and those that it has closed without any.
	accepted, rejected atomic.Int64
}

// NewProxy returns a proxy that presents cert. routes maps each address to listen on to that of a server without TLS.
// If the server's address is empty, the proxy closes a connection after the client's first byte.
func NewProxy(t testing.TB, cert tls.Certificate, routes map[string]string) *Proxy {
	t.Helper()
	p := &Proxy{t: t}
	p.present(cert)
	t.Cleanup(func() {
		close(p.current.Load().ended)
		p.running.Wait()
	})
	for address, server := range routes {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		context.AfterFunc(t.Context(), func() { _ = listener.Close() })
		p.running.Go(func() {
			for {
				conn, err := listener.Accept()
				if err != nil {
					return
				}
				p.running.Go(func() { p.serve(conn, server) })
			}
		})
	}
	return p
}

// present closes all connections, and uses cert for new ones.
func (p *Proxy) present(cert tls.Certificate) *trial {
	next := &trial{
		// A resumed session would skip the certificate.
		config: &tls.Config{Certificates: []tls.Certificate{cert}, NextProtos: []string{"http/1.1", "h2"}, SessionTicketsDisabled: true},
		ended:  make(chan struct{}),
	}
	if previous := p.current.Swap(next); previous != nil {
		close(previous.ended)
	}
	return next
}

func (p *Proxy) serve(conn net.Conn, address string) {
	current := p.current.Load()
	client := tls.Server(conn, current.config)
	defer client.Close()
	p.running.Go(func() {
		<-current.ended
		_ = conn.Close()
	})
	// Some clients check the name only after the handshake, so its success says nothing.
	first := make([]byte, 1)
	if _, err := io.ReadFull(client, first); err != nil {
		if record, ok := errors.AsType[tls.RecordHeaderError](err); ok && record.Conn != nil {
			p.t.Errorf("the client has sent clear text to %s: %q", conn.LocalAddr(), record.RecordHeader)
		}
		current.rejected.Add(1)
		return
	}
	current.accepted.Add(1)
	if address == "" {
		return
	}
	server, err := net.Dial("tcp", address)
	if err != nil {
		return // the client sees a closed connection
	}
	defer server.Close()
	p.running.Go(func() {
		_, _ = io.Copy(client, server)
		_ = client.Close()
	})
	_, _ = io.Copy(server, io.MultiReader(strings.NewReader(string(first)), client))
}

// AwaitAccepted waits until a client has accepted the current certificate.
func (p *Proxy) AwaitAccepted() {
	p.t.Helper()
	waittest.Within(p.t, patience, "a client accepts the certificate", func() bool { return p.current.Load().accepted.Load() > 0 })
}

// CheckVerifies checks whether the clients reject the two wrong certificates; want is false for clients that are known to accept them.
// A certificate counts as rejected after the given number of attempts without data, which must be enough for every
// connection of the clients to take part. request makes the clients try, and may be nil if they do so by themselves.
func (p *Proxy) CheckVerifies(want bool, certs Certificates, attempts int64, request func()) {
	p.t.Helper()
	check := func(name string, cert tls.Certificate) {
		p.t.Helper()
		current := p.present(cert)
		waittest.Within(p.t, patience, "the clients judge "+name, func() bool {
			if request != nil {
				request()
			}
			return current.accepted.Load() > 0 || want && current.rejected.Load() >= attempts
		})
		if want && current.accepted.Load() > 0 {
			p.t.Errorf("a client has accepted %s", name)
		}
	}
	check("an unrelated certificate", certs.Unrelated)
	check("a certificate for another address", certs.WrongName)
}
