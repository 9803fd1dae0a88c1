package socket

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"
)

// sourceOf returns the source of one end of a connection. Both ends are closed with the test.
func sourceOf(t *testing.T, near, far net.Conn) *Source {
	t.Helper()
	t.Cleanup(func() { _, _ = near.Close(), far.Close() })
	o := &owner{nc: near}
	o.source.Init(near, nil, o, &Monitor{})
	return &o.source
}

// TestWriter writes more than the buffers of a connection hold: first without a reader, then with one.
func TestWriter(t *testing.T) {
	want := make([]byte, 32<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(want) // never fails
	for name, pair := range pairs() {
		t.Run(name, func(t *testing.T) {
			near, far := pair(t)
			s := sourceOf(t, near, far)
			var w Writer
			rest, err := w.WriteNow(s, want)
			if err != nil || len(rest) == 0 || (len(rest) < len(want)) != (s.Raw() != nil) {
				t.Fatalf("WriteNow left %d of %d bytes, %v", len(rest), len(want), err)
			}
			written := make(chan error, 1)
			go func() { written <- errors.Join(w.Write(s, rest), near.Close()) }()
			got, err := io.ReadAll(far)
			if err = errors.Join(err, <-written); err != nil || !bytes.Equal(got, want) {
				t.Errorf("received %d bytes, want the %d that were written; %v", len(got), len(want), err)
			}
		})
	}
}

func TestWriterErrors(t *testing.T) {
	var w Writer // shared, so that an error of one connection would show on the next
	for _, test := range []struct {
		name  string
		fault func(near, far net.Conn) error
		want  error // nil for any
	}{
		{"closed by the client", func(_, far net.Conn) error { return far.Close() }, nil},
		{"closed by the server", func(near, _ net.Conn) error { return near.Close() }, net.ErrClosed},
		{"not read", func(near, _ net.Conn) error { return near.SetWriteDeadline(time.Now().Add(20 * time.Millisecond)) }, os.ErrDeadlineExceeded},
	} {
		near, far := tcpPair(t)
		s := sourceOf(t, near, far)
		if err := errors.Join(w.Write(s, []byte("first")), test.fault(near, far)); err != nil {
			t.Fatalf("%s: %v", test.name, err)
		}
		if err := w.Write(s, make([]byte, 32<<20)); err == nil || test.want != nil && !errors.Is(err, test.want) {
			t.Errorf("%s: Write = %v, want an error (%v)", test.name, err, test.want)
		}
	}
}
