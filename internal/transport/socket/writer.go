package socket

import "cmp"

// Writer writes to connections without allocating. It can serve any number of them, one at a time.
// The zero value is ready for use; it must not be copied afterwards.
type Writer struct {
	rest []byte
	err  error
	try  func(fd uintptr) (done bool)
}

// Write writes all of b to the connection of s. The write deadline of the connection applies.
func (w *Writer) Write(s *Source, b []byte) error {
	rest, err := w.WriteNow(s, b)
	if err == nil && len(rest) > 0 {
		_, err = s.nc.Write(rest)
	}
	return err
}

// WriteNow writes as much of b as the connection of s accepts without blocking, and returns the
// rest. It writes nothing if the connection is not a plain socket.
func (w *Writer) WriteNow(s *Source, b []byte) (rest []byte, err error) {
	if s.raw == nil {
		return b, nil
	}
	if w.try == nil {
		w.try = w.send
	}
	w.rest = b
	w.err = nil
	err = s.raw.Write(w.try)
	rest = w.rest
	w.rest = nil
	return rest, cmp.Or(err, w.err)
}

// send is called by the runtime's poller.
func (w *Writer) send(fd uintptr) (done bool) {
	n, err := writeNow(int(fd), w.rest)
	w.rest = w.rest[n:]
	w.err = err
	return true
}
