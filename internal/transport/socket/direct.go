package socket

import (
	"cmp"
	"errors"
	"net"
	"syscall"
)

// Direct is a connection that can change to the raw system calls of this package, also below TLS. It has no
// [Monitor], so it is only for messages that cause little work before an ordinary system call.
type Direct struct {
	net.Conn
	raw syscall.RawConn // nil before Enable, and if Conn is not a plain socket
}

// Enable changes to raw system calls. No read or write may be under way.
func (d *Direct) Enable() { d.raw = Raw(d.Conn) }

// Read implements [net.Conn].
func (d *Direct) Read(p []byte) (n int, err error) {
	if d.raw == nil {
		return d.Conn.Read(p)
	}
	waitErr := d.raw.Read(func(fd uintptr) (done bool) {
		n, err = readNow(int(fd), p)
		return !errors.Is(err, errWouldBlock)
	})
	return n, cmp.Or(waitErr, err)
}

// Write implements [net.Conn].
func (d *Direct) Write(p []byte) (n int, err error) {
	if d.raw == nil {
		return d.Conn.Write(p)
	}
	waitErr := d.raw.Write(func(fd uintptr) (done bool) {
		var written int
		written, err = writeNow(int(fd), p[n:])
		n += written
		return err != nil || n == len(p)
	})
	return n, cmp.Or(waitErr, err)
}
