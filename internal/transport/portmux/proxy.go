package portmux

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"syscall"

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
	header, err := proxyproto.Read(bufio.NewReaderSize(bytes.NewReader(s.read[:size]), size))
	if err != nil {
		return nil, fmt.Errorf("PROXY header: %w", err)
	}
	s.read = bytes.Clone(s.read[size:])
	if header.Command.IsProxy() {
		if client, ok := header.SourceAddr.(*net.TCPAddr); ok {
			return &proxiedConn{s.Conn, client}, nil
		}
	}
	return s.Conn, nil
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
			return 0, false, fmt.Errorf("the PROXY header has no end within %d bytes", maxProxyV1)
		}
		return 0, false, nil
	case hasSignature(b, proxyproto.SIGV2):
		if len(b) < proxyV2Start {
			return 0, false, nil
		}
		size = proxyV2Start + int(binary.BigEndian.Uint16(b[proxyV2Start-2:]))
		if size > maxProxyV2 {
			return 0, false, fmt.Errorf("the PROXY header has %d bytes, more than %d", size, maxProxyV2)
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
