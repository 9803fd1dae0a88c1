package httpd

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// requestWithoutReading sends GET /ok over a pipe. The server blocks while it writes the
// answer, until the caller reads from client.
func requestWithoutReading(t *testing.T, s *Server, headers string) (client net.Conn) {
	t.Helper()
	client, other := net.Pipe()
	done := make(chan struct{})
	go func() { s.ServeConn(t.Context(), other, nil); close(done) }()
	t.Cleanup(func() { _ = client.Close(); <-done })
	if _, err := io.WriteString(client, "GET /ok HTTP/1.1\r\nHost: h\r\n"+headers+"\r\n"); err != nil {
		t.Fatal(err)
	}
	return client
}

func read(t *testing.T, client net.Conn) (*http.Response, []byte) {
	t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(client), nil)
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp, body
}

// TestLargeAnswersShareMemory checks that a part which several answers share counts once,
// that an answer beyond the limit becomes a 503, and that the memory is released.
func TestLargeAnswersShareMemory(t *testing.T) {
	cfg := DefaultConfig()
	cfg.MaxAnswerMemory = 3 << 20
	shared := bytes.Repeat([]byte("s"), 2<<20)
	private := make(chan bool, 1)
	s := internalServer(t, cfg, func(x *Exchange) {
		if <-private {
			x.JSON(200, bytes.Repeat([]byte("p"), 2<<20))
			return
		}
		x.JSONParts(200, []byte("["), shared, []byte("]"))
	})
	private <- false
	readers := []net.Conn{requestWithoutReading(t, s, "")}
	for range 9 {
		private <- false
		readers = append(readers, requestWithoutReading(t, s, ""))
	}
	for _, client := range readers[1:] { // the answer has begun when its first bytes arrive
		expect(t, client, "HTTP/1.1 200 ")
	}
	if used := s.inUse(budget.Answers); used < int64(cap(shared)) || used > int64(cap(shared))+1000 {
		t.Errorf("ten answers that share 2 MiB count as %d bytes", used)
	}
	private <- true
	if resp, body := read(t, requestWithoutReading(t, s, "")); resp.StatusCode != 503 || resp.Header.Get("Retry-After") == "" || !resp.Close {
		t.Errorf("another answer of 2 MiB: got %d %q, close %v, want 503", resp.StatusCode, body, resp.Close)
	}
	for _, client := range readers[1:] {
		_ = client.Close()
	}
	want := "[" + string(shared) + "]"
	if resp, body := read(t, readers[0]); resp.StatusCode != 200 || string(body) != want {
		t.Errorf("the shared answer: %d, %d bytes", resp.StatusCode, len(body))
	}
	waittest.Until(t, "the release of all memory", func() bool { return s.inUse(budget.Answers) == 0 })
	private <- true
	if resp, body := read(t, requestWithoutReading(t, s, "")); resp.StatusCode != 200 || len(body) != 2<<20 {
		t.Errorf("after the release: got %d with %d bytes, want 200", resp.StatusCode, len(body))
	}
}

// TestLargeAnswersCompressed checks that the parts of an answer are compressed together,
// unless the memory limit does not allow it.
func TestLargeAnswersCompressed(t *testing.T) {
	for _, tt := range []struct {
		most     int64
		encoding string
	}{{64 << 20, "gzip"}, {3 << 20, ""}} {
		cfg := DefaultConfig()
		cfg.MaxAnswerMemory = tt.most
		shared := []byte(strings.Repeat("s", 2<<20))
		s := internalServer(t, cfg, func(x *Exchange) { x.JSONParts(200, []byte("["), shared, []byte("]")) })
		resp, body := read(t, requestWithoutReading(t, s, "Accept-Encoding: gzip\r\n"))
		if got := resp.Header.Get("Content-Encoding"); got != tt.encoding {
			t.Errorf("limit %d: got encoding %q, want %q", tt.most, got, tt.encoding)
		}
		if small := len(body) < 1<<20; small != (tt.encoding != "") {
			t.Errorf("limit %d: got a body of %d bytes", tt.most, len(body))
		}
		waittest.Until(t, "the release of all memory", func() bool { return s.inUse(budget.Answers) == 0 })
	}
}

func (s *Server) inUse(kind budget.Kind) int64 { return s.budget.Usage()[kind].Used }
