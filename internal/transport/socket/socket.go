// Package socket reads and writes sockets without blocking, so that a server can keep
// thousands of idle connections without a buffer for each. [Source] waits until a socket is
// readable and takes a buffer only then.
//
// # Raw system calls
//
// An ordinary system call wakes the runtime's monitor thread (sysmon), which then polls every 20 µs and
// competes with the server for a core. perf shows that time; Go's profiler does not. So on linux/amd64 and
// linux/arm64, this package uses syscall.RawSyscall6, except for TLS clients or with the race detector. That is safe
// because the calls never block and copy at most 256 KiB. It saves 6 to 20 % of one amd64 core's time at
// 20,000 requests/s of the workload "mixed".
//
// The monitor thread also preempts long computations, so [Monitor] wakes it every 10 ms while requests other
// than gRPC health checks arrive. This relies on the runtime of Go 1.26. To check another version, pin a
// server to one core and request a compressed list of several megabytes. Request /livez on another open
// connection 2 ms later. Its answer must arrive within about 20 ms.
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

// Via returns the address of the TCP peer of a connection. That is a proxy if the remote address comes from a PROXY header.
func Via(c net.Conn) netip.AddrPort {
	for {
		switch layer := c.(type) {
		case interface{ ProxyAddr() net.Addr }:
			return AddrPort(layer.ProxyAddr())
		case interface{ NetConn() net.Conn }:
			c = layer.NetConn()
		default:
			return AddrPort(c.RemoteAddr())
		}
	}
}
