package server_test

import (
	"net/url"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestClearTextIsInTheHistory(t *testing.T) {
	t.Parallel()
	s := newSecured(t, func(c *server.Config) { c.TLS.Mode = "only" })
	for _, path := range []string{"/nacos/v1/auth/users/login", "/nacos/v3/auth/user/login"} {
		if status, body, err := s.web(t, "http").do("POST", path, url.Values{"password": {"swordfish"}}); status != 400 {
			t.Fatalf("%s: got %d %s, %v, want 400", path, status, body, err)
		}
	}
	if _, err := grpctest.Dial(t, s.Addrs().GRPC.String()).Try(grpctest.Message{}); err == nil {
		t.Fatal("gRPC in clear text was accepted")
	}

	operator := s.web(t, "https")
	var history string
	recorded := waittest.Becomes(func() bool {
		_, history, _ = operator.do("GET", "/rollcall/v1/history", url.Values{"kind": {"access refused"}}) // an error has no body
		return strings.Contains(history, "login-without-tls") && strings.Contains(history, "tls-required")
	})
	if !recorded || !strings.Contains(history, "127.0.0.1") || strings.Contains(history, "swordfish") {
		t.Errorf("got %s, want a login and a request with their address, and no password", history)
	}
}
