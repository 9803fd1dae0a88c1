package httpd

import (
	"cmp"
	"net/netip"
	"net/url"
	"slices"
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/transport/socket"
)

// IsDirectClearText reports whether a browser on another machine has sent the request without TLS to the server's own port,
// so that the same host and port would reach the server with TLS. It is false at any sign of a proxy, whose port may not speak TLS.
// A proxy that ends TLS and forwards the bytes unchanged leaves no sign, so only the browser knows for sure that it uses clear text.
func (x *Exchange) IsDirectClearText() bool {
	from := x.sender()
	peer := socket.Via(x.conn.nc).Addr()
	if !from.isDirect || socket.IsTLS(x.conn.nc) || peer.IsLoopback() || x.conn.server.trusted(peer) {
		return false
	}
	forwarding := []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-IP"}
	if slices.ContainsFunc(forwarding, func(name string) bool { return x.head.get(name) != nil }) {
		return false
	}
	local := socket.AddrPort(x.conn.nc.LocalAddr())
	address, _ := netip.ParseAddr(from.hostName())
	switch {
	case address.IsLoopback(), isLocalhost(from.hostName()): // a container's port that is published there has another peer
		return false
	case address == peer && address != local.Addr(): // the browser has addressed the machine that forwards its request
		return false
	}
	port := cmp.Or((&url.URL{Host: from.host}).Port(), "80")
	return port == strconv.Itoa(int(local.Port()))
}
