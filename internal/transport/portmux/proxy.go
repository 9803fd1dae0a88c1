package portmux

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/pires/go-proxyproto"
)

const (
	// maxProxyV1 is the longest header of version 1, in bytes, as defined by the PROXY
	// protocol.
	maxProxyV1 = 107
	// proxyV2Start is the length of the fixed part of a version 2 header, in bytes:
	// signature, command, address family, and the length of the rest.
	proxyV2Start = 16
	// maxProxyV2 is the longest version 2 header that is accepted, in bytes. Addresses
	// need 52; load balancers add certificate names and connection IDs.
	maxProxyV2 = 4 << 10
)

var errProxyHeader = errors.New("invalid PROXY header")

// proxyHeader reads the PROXY header if the connection begins with one. It returns a
// connection whose remote address is the client in the header. Bytes after the header
// stay in s.read.
//
// The parser needs the complete header at once, so it is collected first.
func (s *sniffer) proxyHeader() (net.Conn, error) {
	size, err := s.collectProxyHeader()
	if err != nil || size == 0 {
		return s.Conn, err
	}
	client, err := proxiedClient(s.read[:size])
	if err != nil {
		return nil, fmt.Errorf("%w %.*q: %w", errProxyHeader, maxProxyV1, s.read[:size], err)
	}
	s.read = bytes.Clone(s.read[size:])
	if client == nil {
		return s.Conn, nil
	}
	return &proxiedConn{s.Conn, client}, nil
}

// proxiedClient returns the client in a PROXY header, or nil if the header names none.
func proxiedClient(raw []byte) (*net.TCPAddr, error) {
	raw = withOneFamily(raw)
	header, err := proxyproto.Read(bufio.NewReaderSize(bytes.NewReader(raw), len(raw)))
	if err != nil || !header.Command.IsProxy() {
		return nil, err
	}
	client, _ := header.SourceAddr.(*net.TCPAddr)
	return client, nil
}

// withOneFamily returns a header of version 1 with the family of its source in all fields, and any other header unchanged.
// nginx mixes IPv4 and IPv6 when it passes on the client of another proxy. The server does not use the destination.
func withOneFamily(header []byte) []byte {
	const family, source, destination, count = 1, 2, 3, 6
	fields := strings.Split(string(header), " ")
	if len(fields) != count || fields[0] != "PROXY" || fields[family] != "TCP4" && fields[family] != "TCP6" {
		return header
	}
	if strings.Contains(fields[source], ":") {
		fields[family], fields[destination] = "TCP6", "::"
	} else {
		fields[family], fields[destination] = "TCP4", "0.0.0.0"
	}
	return []byte(strings.Join(fields, " "))
}

// reportProxyHeader counts a refused header, and logs at most one a minute.
func (m *Mux) reportProxyHeader(proxy net.Addr, err error) {
	if m.cfg.ProxyHeaderRefused != nil {
		m.cfg.ProxyHeaderRefused()
	}
	if m.proxyWarnings.Allow(time.Now(), time.Minute) {
		m.log.Warn("connection of a trusted proxy refused; check its PROXY settings", "proxy", proxy.String(), "err", err)
	}
}

// collectProxyHeader reads until s.read holds the whole PROXY header, and returns
// the header's size; 0 if the connection does not begin with one.
func (s *sniffer) collectProxyHeader() (size int, err error) {
	for {
		size, whole, err := proxyHeaderSize(s.read)
		if err != nil || whole {
			return size, err
		}
		if err := s.more(); err != nil {
			return 0, err
		}
	}
}

// proxyHeaderSize returns the size of the PROXY header at the start of b; 0 if there is
// none. known is false while b is too short to decide, or does not hold the whole
// header.
func proxyHeaderSize(b []byte) (size int, known bool, err error) {
	switch {
	case hasSignature(b, proxyproto.SIGV1):
		if end := bytes.IndexByte(b[:min(len(b), maxProxyV1)], '\n'); end >= 0 {
			return end + 1, true, nil
		}
		if len(b) >= maxProxyV1 {
			return 0, false, fmt.Errorf("%w: it has no end within %d bytes", errProxyHeader, maxProxyV1)
		}
		return 0, false, nil
	case hasSignature(b, proxyproto.SIGV2):
		if len(b) < proxyV2Start {
			return 0, false, nil
		}
		size = proxyV2Start + int(binary.BigEndian.Uint16(b[proxyV2Start-2:]))
		if size > maxProxyV2 {
			return 0, false, fmt.Errorf("%w: it has %d bytes, more than %d", errProxyHeader, size, maxProxyV2)
		}
		return size, len(b) >= size, nil
	default:
		return 0, true, nil
	}
}

// hasSignature reports whether b begins with the signature. If b is shorter, it
// compares only the bytes of b.
func hasSignature(b, signature []byte) bool {
	n := min(len(b), len(signature))
	return bytes.Equal(b[:n], signature[:n])
}

// proxiedConn is a connection from a client behind a proxy.
type proxiedConn struct {
	net.Conn
	client *net.TCPAddr
}

func (c *proxiedConn) RemoteAddr() net.Addr { return c.client }

// ProxyAddr returns the address of the proxy.
func (c *proxiedConn) ProxyAddr() net.Addr { return c.Conn.RemoteAddr() }

// SyscallConn returns the socket, if the connection has one. Nothing that was read
// from it is buffered here.
func (c *proxiedConn) SyscallConn() (syscall.RawConn, error) {
	if socket, ok := c.Conn.(syscall.Conn); ok {
		return socket.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}

// CloseWrite closes the writing half, if the connection has halves.
func (c *proxiedConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}
