package httpapitest

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Ask sends one request over an in-memory connection and returns the answer. The target
// is sent unchanged after the context path of the server.
func Ask(tb testing.TB, server *httpd.Server, r WireRequest) WireAnswer {
	tb.Helper()
	answer, _ := AskForHeaders(tb, server, r)
	return answer
}

// AskForHeaders is like [Ask], but also returns the headers of the answer.
func AskForHeaders(tb testing.TB, server *httpd.Server, r WireRequest) (WireAnswer, http.Header) {
	tb.Helper()
	raw := Replay(server, r.bytes(), 1)
	return r.readAnswer(tb, bytes.NewReader(raw))
}

// AskAndWait is like [Ask], but keeps the connection open until the answer has arrived. Otherwise a
// handler that has much to do takes the client for gone.
func AskAndWait(tb testing.TB, server *httpd.Server, r WireRequest) WireAnswer {
	tb.Helper()
	near, far := net.Pipe()
	var running sync.WaitGroup
	defer running.Wait()
	defer func() { _ = far.Close() }()
	running.Go(func() { server.ServeConn(tb.Context(), near, nil) })
	running.Go(func() { _, _ = far.Write(r.bytes()) }) // the server may answer before it has read all
	answer, _ := r.readAnswer(tb, far)
	return answer
}

func (r WireRequest) bytes() []byte {
	var request bytes.Buffer
	fmt.Fprintf(&request, "%s /nacos%s HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n", r.Method, r.Target, len(r.Body))
	for n := 0; n+1 < len(r.Headers); n += 2 {
		fmt.Fprintf(&request, "%s: %s\r\n", r.Headers[n], r.Headers[n+1])
	}
	request.WriteString("\r\n" + r.Body)
	return request.Bytes()
}

func (r WireRequest) readAnswer(tb testing.TB, from io.Reader) (WireAnswer, http.Header) {
	tb.Helper()
	var raw bytes.Buffer
	resp, err := http.ReadResponse(bufio.NewReader(io.TeeReader(from, &raw)), nil)
	if err != nil {
		tb.Fatalf("%s %q %q: %v in %q", r.Method, r.Target, r.Body, err, &raw)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		tb.Fatalf("%s %q %q: %v in %q", r.Method, r.Target, r.Body, err, &raw)
	}
	return WireAnswer{resp.StatusCode, resp.Header.Get("Content-Type"), string(body)}, resp.Header
}

// EscapeTarget escapes the characters that the server does not accept in a request
// target.
func EscapeTarget(target string) string {
	var b strings.Builder
	for _, c := range []byte(target) {
		if c <= ' ' || c >= 0x7f || strings.IndexByte("\"#<>\\^`{|}", c) >= 0 {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}
