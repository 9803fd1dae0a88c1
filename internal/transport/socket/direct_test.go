package socket

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

func TestDirectBehavesLikeItsConnection(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	enabled := func(nc net.Conn, err error) *Direct {
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = nc.Close() })
		d := &Direct{Conn: nc}
		d.Enable()
		return d
	}
	writer := enabled(net.Dial("tcp", listener.Addr().String()))
	reader := enabled(listener.Accept())

	_ = reader.SetReadDeadline(time.Now().Add(time.Millisecond))
	if _, err := reader.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("Read without data = %v, want a timeout", err)
	}
	_ = reader.SetReadDeadline(time.Time{})

	sent := bytes.Repeat([]byte("1234567"), 1<<20) // more than a socket buffers
	go func() {
		_, _ = writer.Write(sent)
		_ = writer.Close()
	}()
	if got, err := io.ReadAll(reader); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("got %d of %d bytes, %v", len(got), len(sent), err)
	}
}
