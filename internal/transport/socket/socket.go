// Package socket reads and writes sockets without blocking, so that a server can keep
// thousands of idle connections without a buffer for each. [Source] waits until a socket is
// readable and takes a buffer only then.
package socket

import (
	"errors"
	"net"
	"net/netip"
)

// errWouldBlock is returned by readNow if no data has arrived.
var errWouldBlock = errors.New("socket: nothing to read")

// AddrPort returns a TCP address, with an IPv4 address in its plain form. It is invalid
// for other addresses, such as those of in-memory connections.
func AddrPort(a net.Addr) netip.AddrPort {
	tcp, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	ap := tcp.AddrPort()
	return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
}
