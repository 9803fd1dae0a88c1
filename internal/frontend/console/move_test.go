//go:build integration

package console_test

import (
	"context"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/console"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// remoteConsole is a console with a certificate, whose browsers seem to be on another machine. It has no session for anybody,
// and ends each TLS handshake with a failure, as an untrusted certificate does.
type remoteConsole struct {
	address string
	// port is the one on which it believes to listen.
	port                   atomic.Int64
	sawTLS, sawClearLogins atomic.Bool
}

func startRemoteConsole(t *testing.T) *remoteConsole {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := &remoteConsole{address: listener.Addr().String()}
	self := httpd.Get("/rollcall/v1/self", httpd.Open, func(x *httpd.Exchange) {
		c.sawClearLogins.Store(true)
		x.Empty(403)
	})
	server := httpapitest.Server(t, httpd.DefaultConfig(), httpd.Hooks{}, append(console.New(true, slog.New(slog.DiscardHandler)).Routes(), self)...)
	var running sync.WaitGroup
	t.Cleanup(func() { _ = listener.Close(); running.Wait() })
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { c.serve(t.Context(), server, conn) })
		}
	})
	return c
}

func (c *remoteConsole) serve(ctx context.Context, server *httpd.Server, conn net.Conn) {
	const handshakeRecord = 0x16
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	first := make([]byte, 1)
	if _, err := conn.Read(first); err != nil {
		return
	}
	if first[0] == handshakeRecord {
		c.sawTLS.Store(true)
		return
	}
	local := &net.TCPAddr{IP: net.ParseIP("192.0.2.1"), Port: int(c.port.Load())}
	server.ServeConn(ctx, remoteConn{conn, local, &net.TCPAddr{IP: net.ParseIP("192.0.2.2"), Port: 1}}, first)
}

// testMoveToHTTPS opens the console under a host name and the server's port number, through proxies that are not listed.
func testMoveToHTTPS(v visit) {
	t := v.t
	silentNginx := strings.Replace(nginxForWebSockets, "proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;", "", 1)
	for _, tt := range []struct {
		name      string
		reach     func(server string) string
		speaksTLS bool
	}{
		{"no proxy", func(server string) string { return underName(proxyName, "http://"+server) }, true},
		{"HAProxy in TCP mode", func(server string) string { return startProxy(t, server, haproxy, "mode tcp", "haproxy", "-db", "-f") }, true},
		{"HAProxy in HTTP mode", func(server string) string { return startProxy(t, server, haproxy, "mode http", "haproxy", "-db", "-f") }, false},
		{"nginx", func(server string) string {
			return startProxy(t, server, silentNginx, "", "nginx", "-e", "stderr", "-p", ".", "-c")
		}, false},
	} {
		t.Log(tt.name)
		c := startRemoteConsole(t)
		address := tt.reach(c.address)
		port, err := strconv.ParseInt(address[strings.LastIndexByte(address, ':')+1:], 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		c.port.Store(port)
		// Firefox fails this navigation if that of the previous case reaches its error page meanwhile.
		waittest.Until(t, "the browser opens an empty page", func() bool { return v.navigate("about:blank") == nil })
		v.run(`(setTimeout(() => { location.href = %q }), '')`, address+"/nacos/")
		if !tt.speaksTLS {
			v.see("Log in")
			continue
		}
		waittest.Until(t, "the browser tries TLS, or offers a login", func() bool { return c.sawTLS.Load() || c.sawClearLogins.Load() })
		if c.sawClearLogins.Load() {
			t.Errorf("%s: the console offers a login in clear text", tt.name)
		}
	}
}
