//go:build unix

package socket

import (
	"errors"
	"io"
	"math"
	"net"
	"syscall"
)

// Raw returns the socket of nc for readNow and writeNow, or nil if nc is not a plain
// socket, such as a TLS connection. nc must not hold buffered data, because readNow would
// skip it.
func Raw(nc net.Conn) syscall.RawConn {
	sc, ok := nc.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return nil
	}
	return raw
}

// Descriptor returns the number of the file descriptor below nc, or 0 if there is none. The system
// gives out the lowest free number, so that many files were open when nc was accepted.
func Descriptor(nc net.Conn) (number uint64) {
	if wrapper, ok := nc.(interface{ NetConn() net.Conn }); ok {
		return Descriptor(wrapper.NetConn())
	}
	if raw := Raw(nc); raw != nil {
		_ = raw.Control(func(fd uintptr) { number = uint64(fd) }) // fails only if nc is closed
	}
	return number
}

// MaxDescriptors returns how many files the process may have open.
func MaxDescriptors() uint64 {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return math.MaxUint64
	}
	return uint64(limit.Cur) //nolint:unconvert // it is signed on some systems
}

// readNow reads from fd without blocking. It returns [errWouldBlock] if no data has arrived,
// and [io.EOF] at the end.
func readNow(fd int, p []byte) (int, error) {
	for {
		n, err := receive(fd, p)
		switch {
		case errors.Is(err, syscall.EINTR):
		case errors.Is(err, syscall.EAGAIN):
			return 0, errWouldBlock
		case err != nil:
			return 0, err
		case n == 0 && len(p) > 0:
			return 0, io.EOF
		default:
			return n, nil
		}
	}
}

// writeNow writes to fd without blocking. If the socket accepts only a part of p, it returns
// the length of that part and no error.
func writeNow(fd int, p []byte) (n int, err error) {
	for n < len(p) {
		written, err := send(fd, p[n:])
		switch {
		case errors.Is(err, syscall.EINTR):
		case errors.Is(err, syscall.EAGAIN):
			return n, nil
		case err != nil:
			return n, err
		default:
			n += written
		}
	}
	return n, nil
}
