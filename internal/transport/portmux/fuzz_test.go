package portmux

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"testing"
	"time"
)

// received is a connection from loopback whose client has sent all its data.
type received struct{ *bytes.Reader }

func (received) Write(p []byte) (int, error) { return len(p), nil }
func (received) Close() error                { return nil }
func (received) LocalAddr() net.Addr         { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8848} }

func (received) RemoteAddr() net.Addr             { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 4711} }
func (received) SetDeadline(time.Time) error      { return nil }
func (received) SetReadDeadline(time.Time) error  { return nil }
func (received) SetWriteDeadline(time.Time) error { return nil }

// FuzzFirstBytes sends arbitrary data. A backend must receive all of it, except a PROXY header
// from a trusted proxy.
func FuzzFirstBytes(f *testing.F) {
	for _, data := range []string{
		"GET / HTTP/1.1\r\n\r\n", http2Start, "PRI * HTTP/1.1\r\n", "\x16\x03\x01\x00\x05\x02\x00\x00\x01\x00", "",
		"PROXY TCP4 192.0.2.7 192.0.2.1 4711 8848\r\nGET / HTTP/1.1\r\n", "PROXY UNKNOWN\r\n" + http2Start, "PROXY TCP4 nonsense\r\n",
		"\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x0c\xc0\x00\x02\x07\xc0\x00\x02\x01\x12\x67\x22\x90\x16\x03\x01",
	} {
		f.Add([]byte(data), true)
		f.Add([]byte(data), false)
	}
	secure, _ := secured(f, nil)
	nobody := func(context.Context, net.Conn, []byte) {}
	muxOf := func(proxies ...netip.Prefix) *Mux {
		cfg := Config{Timeout: patience, Idle: patience, MaxPending: 1, Proxies: proxies, TLS: secure}
		return New(cfg, Backends{HTTP: nobody, GRPC: nobody}, slog.New(slog.DiscardHandler))
	}
	trusting := muxOf(netip.MustParsePrefix("127.0.0.0/8"))
	plain := muxOf()
	f.Fuzz(func(t *testing.T, data []byte, trusted bool) {
		m := plain
		if trusted {
			m = trusting
		}
		_, nc, prefix, err := m.findBackend(t.Context(), received{bytes.NewReader(data)})
		if err != nil {
			return
		}
		rest, err := io.ReadAll(nc)
		if err != nil {
			t.Fatal(err)
		}
		got := append(bytes.Clone(prefix), rest...)
		if !trusted && !bytes.Equal(got, data) || !bytes.HasSuffix(data, got) {
			t.Errorf("sent %q, the backend got %q", data, got)
		}
	})
}
