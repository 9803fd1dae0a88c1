package socket

import (
	"bufio"
	"errors"
	"io"
	"net"
	"testing"
	"time"
)

// owner is a connection that reads through a Source.
type owner struct {
	source Source
	nc     net.Conn
	buffer *bufio.Reader // nil while it has none
	taken  int
}

func (o *owner) TakeBuffer() *bufio.Reader {
	o.taken++
	o.buffer = bufio.NewReader(o)
	return o.buffer
}

func (o *owner) ReleaseBuffer() { o.buffer = nil }

func (o *owner) Read(p []byte) (int, error) {
	if n, ok, err := o.source.Early(p); ok {
		return n, err
	}
	return o.nc.Read(p)
}

func tcpPair(t *testing.T) (near, far net.Conn) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	if near, err = net.Dial("tcp", ln.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if far, err = ln.Accept(); err != nil {
		t.Fatal(err)
	}
	return near, far
}

// pairs returns a constructor for each kind of connection.
func pairs() map[string]func(*testing.T) (near, far net.Conn) {
	return map[string]func(*testing.T) (near, far net.Conn){
		"socket": tcpPair,
		"pipe":   func(*testing.T) (near, far net.Conn) { return net.Pipe() },
	}
}

func TestSource(t *testing.T) {
	for name, pair := range pairs() {
		t.Run(name, func(t *testing.T) {
			near, far := pair(t)
			o := &owner{nc: far}
			t.Cleanup(func() { _, _ = near.Close(), far.Close() })
			if err := far.SetDeadline(time.Now().Add(time.Minute)); err != nil {
				t.Fatal(err)
			}
			o.source.Init(far, []byte("first "), o, &Monitor{})
			go func() { _, _ = io.WriteString(near, "second") }()
			got := ""
			for got != "first second" {
				if err := o.source.Await(); err != nil {
					t.Fatalf("after %q: %v", got, err)
				}
				part, err := o.buffer.Peek(o.buffer.Buffered())
				if err != nil || len(part) == 0 {
					t.Fatalf("after %q: got %q, %v", got, part, err)
				}
				got += string(part)
				o.ReleaseBuffer()
			}
			_ = near.Close()
			if err := o.source.Await(); !errors.Is(err, io.EOF) {
				t.Errorf("after the end: %v, want EOF", err)
			}
		})
	}
}
