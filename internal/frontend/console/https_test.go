package console_test

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/console"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// remoteConn seems to come from another machine.
type remoteConn struct {
	net.Conn
	local, remote net.Addr
}

func (c remoteConn) LocalAddr() net.Addr  { return c.local }
func (c remoteConn) RemoteAddr() net.Addr { return c.remote }

func TestWhichPagesMoveToHTTPS(t *testing.T) {
	t.Parallel()
	cfg := httpd.DefaultConfig()
	cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("192.0.2.9/32")}
	servers := map[bool]*httpd.Server{}
	for _, offersTLS := range []bool{false, true} {
		servers[offersTLS] = httpapitest.Server(t, cfg, httpd.Hooks{}, console.New(offersTLS, slog.New(slog.DiscardHandler)).Routes()...)
	}
	const direct = "|Connection: keep-alive"
	for _, tt := range []struct {
		name, peer, headers string
		offersTLS, want     bool
	}{
		{"an address", "192.0.2.2", "192.0.2.1:8848" + direct, true, true},
		{"a name", "192.0.2.2", "nacos.example:8848" + direct, true, true},
		{"no certificate", "192.0.2.2", "nacos.example:8848" + direct, false, false},
		{"loopback", "127.0.0.1", "nacos.example:8848" + direct, true, false},
		{"a container at localhost", "192.0.2.2", "localhost:8848" + direct, true, false},
		{"a container at a loopback address", "192.0.2.2", "[::1]:8848" + direct, true, false},
		{"another port", "192.0.2.2", "nacos.example" + direct, true, false},
		{"the server's own machine", "192.0.2.1", "192.0.2.1:8848" + direct, true, true},
		{"the address of a proxy", "192.0.2.2", "192.0.2.2:8848" + direct, true, false},
		{"a listed proxy", "192.0.2.9", "nacos.example:8848" + direct, true, false},
		{"a proxy that drops Connection", "192.0.2.2", "nacos.example:8848", true, false},
		{"a proxy that names its client", "192.0.2.2", "nacos.example:8848" + direct + "|X-Forwarded-For: 192.0.2.3", true, false},
	} {
		near, far := net.Pipe()
		conn := remoteConn{far, &net.TCPAddr{IP: net.ParseIP("192.0.2.1"), Port: 8848}, &net.TCPAddr{IP: net.ParseIP(tt.peer), Port: 1}}
		request := "GET /nacos/ HTTP/1.1|Host: " + tt.headers + "|Priority: u=0|Accept: text/html||"
		var serving sync.WaitGroup
		serving.Go(func() {
			servers[tt.offersTLS].ServeConn(t.Context(), conn, []byte(strings.ReplaceAll(request, "|", "\r\n")))
		})
		resp, err := http.ReadResponse(bufio.NewReader(near), nil)
		if err != nil {
			t.Fatal(err)
		}
		page, err := io.ReadAll(resp.Body)
		if got := strings.Contains(string(page), "data-https"); err != nil || resp.StatusCode != 200 || got != tt.want {
			t.Errorf("%s: status %d, %v, moves: %t, want %t", tt.name, resp.StatusCode, err, got, tt.want)
		}
		_ = resp.Body.Close()
		_ = near.Close()
		serving.Wait()
	}
}
