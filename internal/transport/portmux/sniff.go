package portmux

import (
	"context"
	"io"
	"net"
	"time"
)

// preface is the first line that every HTTP/2 client sends (RFC 9113, 3.4). No
// HTTP/1.1 request begins with it.
const preface = "PRI * HTTP/2.0\r\n"

// handshakeRecord is the first byte of every TLS connection (RFC 8446, 5.1).
const handshakeRecord = 0x16

// sniffer reads the first bytes of a connection and keeps them.
type sniffer struct {
	net.Conn
	read []byte
}

// more waits for the next bytes and appends them to s.read.
func (s *sniffer) more() error {
	var room [64]byte
	n, err := s.Read(room[:])
	s.read = append(s.read, room[:n]...)
	if n > 0 {
		return nil
	}
	if err == nil {
		err = io.ErrNoProgress
	}
	return err
}

// wait waits up to idle for the first byte. Then it sets the deadline for the following
// ones to timeout.
func (s *sniffer) wait(ctx context.Context, idle, timeout time.Duration) error {
	if err := s.within(ctx, idle); err != nil {
		return err
	}
	if err := s.more(); err != nil {
		return err
	}
	return s.within(ctx, timeout)
}

// within sets the deadline to d from now. When ctx ends, [Mux.findBackend] sets a deadline
// in the past; this check keeps within from replacing that one.
func (s *sniffer) within(ctx context.Context, d time.Duration) error {
	if err := s.SetDeadline(time.Now().Add(d)); err != nil {
		return err
	}
	return ctx.Err()
}

// isTLS reports whether the connection begins with a TLS handshake.
func (s *sniffer) isTLS() (bool, error) {
	for len(s.read) == 0 { // nothing may have arrived after a PROXY header
		if err := s.more(); err != nil {
			return false, err
		}
	}
	return s.read[0] == handshakeRecord, nil
}

// protocol returns HTTP/2 if the connection begins with the preface, otherwise
// HTTP/1.1. It reads only as much as is needed to decide.
func (s *sniffer) protocol() (string, error) {
	for {
		known := min(len(s.read), len(preface))
		if string(s.read[:known]) != preface[:known] {
			return protocolHTTP1, nil
		}
		if known == len(preface) {
			return protocolHTTP2, nil
		}
		if err := s.more(); err != nil {
			return "", err
		}
	}
}

// replay is a connection whose first bytes have been read already; Read returns them
// again.
type replay struct {
	net.Conn
	prefix []byte
	last   tail // of what Read has returned after prefix
}

// NetConn returns the connection below, like that of package tls.
func (c *replay) NetConn() net.Conn { return c.Conn }

func (c *replay) Read(p []byte) (int, error) {
	if len(c.prefix) > 0 {
		n := copy(p, c.prefix)
		c.prefix = c.prefix[n:]
		return n, nil
	}
	n, err := c.Conn.Read(p)
	c.last.add(p[:n])
	return n, err
}
