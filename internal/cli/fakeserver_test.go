package cli

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/rollcall-registry/rollcall/servertest"
)

// newFakeServer is [httptest.NewServer] on a loopback address of its own. Commands also try the
// port of a server plus 1000, which on 127.0.0.1 may belong to the server of another test.
func newFakeServer(t *testing.T, handler http.Handler) *httptest.Server {
	t.Helper()
	return newFakeServerAt(t, servertest.OwnHost(), handler)
}

// newFakeServerAt is [httptest.NewServer] on a free port of host.
func newFakeServerAt(t *testing.T, host string, handler http.Handler) *httptest.Server {
	t.Helper()
	ln, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Fatal(err)
	}
	s := &httptest.Server{Listener: ln, Config: &http.Server{Handler: handler}}
	s.Start()
	return s
}
