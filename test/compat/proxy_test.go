//go:build unix

package compat

import (
	"net"
	"strconv"
	"testing"

	"github.com/rollcall-registry/rollcall/test/faulttest"
)

// proxy forwards the HTTP and gRPC connections of an SDK to a server.
type proxy struct {
	addr  string // the address for the SDK
	ports []*faulttest.Proxy
}

// between starts a proxy to a server that runs until the test ends.
func between(t *testing.T, s *server) *proxy {
	t.Helper()
	p := &proxy{addr: freeAddr(t)}
	for _, offset := range []int{0, grpcOffset} {
		p.ports = append(p.ports, faulttest.NewProxyAt(t, shifted(t, p.addr, offset), shifted(t, s.addr, offset)))
	}
	return p
}

// shifted returns an address whose port is higher by offset.
func shifted(t *testing.T, addr string, offset int) string {
	t.Helper()
	host, port := split(t, addr)
	return net.JoinHostPort(host, strconv.Itoa(port+offset))
}

func (p *proxy) grpcPort() *faulttest.Proxy { return p.ports[1] }

// target sends new connections to another server.
func (p *proxy) target(t *testing.T, s *server) {
	t.Helper()
	p.ports[0].Target(s.addr)
	p.grpcPort().Target(shifted(t, s.addr, grpcOffset))
}

// each calls do for both ports.
func (p *proxy) each(do func(*faulttest.Proxy)) {
	for _, port := range p.ports {
		do(port)
	}
}

// proxies calls do for the ports of both proxies of a stage.
func (st *stage) proxies(do func(*faulttest.Proxy)) {
	st.toProvider.each(do)
	st.toSub.each(do)
}

// split returns the parts of ip:port.
func split(t *testing.T, addr string) (host string, port int) {
	t.Helper()
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	if port, err = strconv.Atoi(text); err != nil {
		t.Fatal(err)
	}
	return host, port
}
