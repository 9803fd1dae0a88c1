package socket

import (
	"bufio"
	"errors"
	"net"
	"syscall"
)

// Buffered is a connection that reads through a buffer from a pool. The reader below the
// buffer must call [Source.Early] first, and read the connection only if Early returns false.
type Buffered interface {
	// TakeBuffer takes an empty buffer from the pool.
	TakeBuffer() *bufio.Reader
	// ReleaseBuffer gives the buffer back.
	ReleaseBuffer()
}

// Source waits for data on an idle connection, which holds no buffer meanwhile. Call
// [Source.Init] first. Only the goroutine that reads the connection may call its methods; others
// may pass it to a [Writer].
type Source struct {
	nc      net.Conn
	raw     syscall.RawConn // nil if nc is not a plain socket
	owner   Buffered
	monitor *Monitor
	prefix  []byte // already read from nc; Early returns it first
	first   [1]byte

	// Used while the runtime's poller calls fill.
	try     func(fd uintptr) (done bool)
	filling bool
	fd      int
	err     error
}

// Init sets the connection, the bytes that were already read from it, the owner of its
// buffer and the monitor of its server. If monitor is nil, the owner calls [Monitor.Arm] itself.
func (s *Source) Init(nc net.Conn, prefix []byte, owner Buffered, monitor *Monitor) {
	s.nc = nc
	s.raw = Raw(nc)
	s.prefix = prefix
	s.owner = owner
	s.monitor = monitor
	if s.raw != nil {
		s.try = s.fill
	}
}

// Raw returns the socket, or nil if the connection is not a plain socket.
func (s *Source) Raw() syscall.RawConn { return s.raw }

// Await waits until data has arrived. Then it makes the owner take a buffer and reads the
// data into it. The read deadline of the connection applies.
func (s *Source) Await() error {
	switch {
	case len(s.prefix) > 0:
	case s.raw != nil:
		if err := s.raw.Read(s.try); err != nil {
			return err
		}
		if s.monitor != nil {
			s.monitor.Arm()
		}
		return s.err
	default:
		n, err := s.nc.Read(s.first[:])
		if err != nil {
			return err
		}
		s.prefix = s.first[:n]
	}
	_, err := s.owner.TakeBuffer().Peek(1)
	return err
}

// fill is called by the runtime's poller. It reads into a new buffer. If there is no data, it
// releases the buffer and returns false, so that the poller continues to wait.
func (s *Source) fill(fd uintptr) (done bool) {
	s.fd = int(fd)
	s.filling = true
	_, s.err = s.owner.TakeBuffer().Peek(1)
	s.filling = false
	if errors.Is(s.err, errWouldBlock) {
		s.owner.ReleaseBuffer()
		return false
	}
	return true
}

// Early reads without blocking: first the bytes that were passed to [Source.Init], and during
// [Source.Await] those that have arrived at the socket. ok is false if the caller must read the
// connection itself.
func (s *Source) Early(p []byte) (n int, ok bool, err error) {
	if len(s.prefix) > 0 {
		n = copy(p, s.prefix)
		s.prefix = s.prefix[n:]
		return n, true, nil
	}
	if s.filling {
		n, err = readNow(s.fd, p)
		return n, true, err
	}
	return 0, false, nil
}
