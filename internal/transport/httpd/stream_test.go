package httpd_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// The limits for request bodies in these tests, in bytes: that of the server, and that of
// the route POST /up.
const (
	serverLimit = 1 << 10
	routeLimit  = 4 << 10
)

// upload answers with the length of a streamed body, or with the reason why it cannot be
// read.
func upload(x *httpd.Exchange) {
	body, err := io.ReadAll(x.BodyReader())
	if status, text, ok := httpd.BodyFault(err); ok {
		x.Text(status, text)
		return
	}
	x.Text(200, fmt.Sprintf("%d bytes, %d kept", len(body), len(x.Body())))
}

// startUploads serves POST /up, whose bodies are streamed, and POST /echo.
func startUploads(t *testing.T, handler httpd.Handler) (address string) {
	t.Helper()
	return httpapitest.Start(t, uploads(t, handler))
}

func uploads(t *testing.T, handler httpd.Handler) *httpd.Server {
	t.Helper()
	cfg := httpd.DefaultConfig()
	cfg.MaxBodyBytes = serverLimit
	up := route("POST", "/up", handler)
	up.MaxBodyBytes = routeLimit
	return httpapitest.Server(t, cfg, httpd.Hooks{}, up, route("POST", "/echo", echo))
}

func chunks(sizes ...int) string {
	var b strings.Builder
	for _, n := range sizes {
		fmt.Fprintf(&b, "%x\r\n%s\r\n", n, strings.Repeat("c", n))
	}
	return b.String() + "0\r\nTrailer: dropped\r\n\r\n"
}

func TestStreamedBody(t *testing.T) {
	t.Parallel()
	address := startUploads(t, upload)
	chunked := func(body string) string {
		return request("POST", "/up", "Transfer-Encoding: chunked") + body
	}
	for _, tt := range []struct {
		name, request string
		status        int
		body          string
	}{
		{"above the server's limit", withBody("POST", "/up", strings.Repeat("b", routeLimit)), 200, "4096 bytes, 0 kept"},
		{"no body", request("POST", "/up"), 200, "0 bytes, 0 kept"},
		{"chunked", chunked(chunks(1, 3000, 1095)), 200, "4096 bytes, 0 kept"},
		{"too large as announced", request("POST", "/up", "Content-Length: 4097"), 413, ""},
		{"too large in chunks", chunked(chunks(4096, 1)), 413, "the request body is larger than the server accepts"},
		{"bad chunk", chunked("xyz\r\n"), 400, "the chunked body is malformed"},
		{"bad expectation", request("POST", "/up", "Content-Length: 1", "Expect: miracles"), 417, ""},
		{"other routes keep the server's limit", withBody("POST", "/echo", strings.Repeat("b", serverLimit+1)), 413, ""},
		{"a form is not parsed", withBody("POST", "/up?a=1", "b=2", "Content-Type: application/x-www-form-urlencoded"), 200, "3 bytes, 0 kept"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			got := dial(t, address).ask(tt.request)
			if got.StatusCode != tt.status || tt.body != "" && got.body != tt.body {
				t.Errorf("got %d %q, want %d %q", got.StatusCode, got.body, tt.status, tt.body)
			}
		})
	}
}

// TestRequestAfterStreamedBody checks that a connection stays usable after a streamed body
// that was read completely.
func TestRequestAfterStreamedBody(t *testing.T) {
	t.Parallel()
	address := startUploads(t, upload)
	c := dial(t, address)
	c.send(withBody("POST", "/up", "abc") +
		request("POST", "/up", "Transfer-Encoding: chunked") + chunks(5) +
		withBody("POST", "/echo?a=1", ""))
	for _, want := range []string{"3 bytes, 0 kept", "5 bytes, 0 kept", "a=1\n"} {
		if got := c.receive("POST"); got.body != want {
			t.Errorf("got %q, want %q", got.body, want)
		}
	}
}

// TestStreamedBodyLeftUnread checks that a client can read the answer of a handler that
// ignores the body, although it is still sending. Then the connection is closed.
func TestStreamedBodyLeftUnread(t *testing.T) {
	t.Parallel()
	address := startUploads(t, func(x *httpd.Exchange) { x.Text(403, "no") })
	c := dial(t, address)
	got := c.ask(request("POST", "/up", "Content-Length: 4096") + strings.Repeat("b", 2000))
	if got.StatusCode != 403 || got.body != "no" || !got.Close {
		t.Errorf("got %d %q, close %v; want 403 %q and close", got.StatusCode, got.body, got.Close, "no")
	}
	c.send(strings.Repeat("b", 2096))
	_ = c.Close()
}

func TestStreamedBodyEndsEarly(t *testing.T) {
	t.Parallel()
	faults := make(chan int, 1)
	address := startUploads(t, func(x *httpd.Exchange) {
		_, err := io.ReadAll(x.BodyReader())
		status, _, _ := httpd.BodyFault(fmt.Errorf("wrapped: %w", err))
		faults <- status
	})
	c := dial(t, address)
	c.send(request("POST", "/up", "Content-Length: 100") + "half")
	_ = c.Close()
	if got := <-faults; got != 400 {
		t.Errorf("status %d, want 400", got)
	}
	if _, _, ok := httpd.BodyFault(errors.New("something else")); ok {
		t.Error("BodyFault accepts an unrelated error")
	}
}

func TestStreamedBodyTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		got := piped(t, uploads(t, upload)).ask(request("POST", "/up", "Content-Length: 100") + "half")
		if got.StatusCode != 408 || got.body != "the request took too long to arrive" {
			t.Errorf("got %d %q, want 408", got.StatusCode, got.body)
		}
	})
}

// TestStreamedBodyExpectContinue checks that 100 Continue is sent when the handler reads the
// body, and not before.
func TestStreamedBodyExpectContinue(t *testing.T) {
	t.Parallel()
	address := startUploads(t, func(x *httpd.Exchange) {
		if x.Query() == "refuse" {
			x.Text(403, "no")
			return
		}
		upload(x)
	})
	headers := []string{"Content-Length: 3", "Expect: 100-continue"}
	c := dial(t, address)
	c.send(request("POST", "/up", headers...))
	if line, err := c.r.ReadString('\n'); err != nil || line != "HTTP/1.1 100 Continue\r\n" {
		t.Fatalf("got %q, %v", line, err)
	}
	if line, err := c.r.ReadString('\n'); err != nil || line != "\r\n" {
		t.Fatalf("got %q, %v", line, err)
	}
	c.send("abc")
	if got := c.receive("POST"); got.body != "3 bytes, 0 kept" {
		t.Errorf("got %q", got.body)
	}
	if got := dial(t, address).ask(request("POST", "/up?refuse", headers...)); got.StatusCode != 403 || !got.Close {
		t.Errorf("got %d, close %v; want 403 without 100 Continue, and close", got.StatusCode, got.Close)
	}
}

// startDownload serves GET /down, which streams n bytes, 1000 at a time, and then returns
// the error of end. If result is not nil, it receives the error of Stream; otherwise the
// handler answers that error with 503.
func startDownload(t *testing.T, n int, end func() error, result chan<- error) (address string) {
	t.Helper()
	cfg := httpd.DefaultConfig()
	cfg.GzipMinBytes = 1 // streams are not compressed
	down := func(x *httpd.Exchange) {
		err := x.Stream("text/x-bytes", func(w io.Writer) error {
			for left := n; left > 0; left -= 1000 {
				if _, err := w.Write(bytes.Repeat([]byte{'d'}, min(left, 1000))); err != nil {
					return err
				}
			}
			return end()
		})
		if err != nil && result == nil {
			x.Text(503, err.Error())
		}
		if result != nil {
			result <- err
		}
	}
	return start(t, cfg, route("GET", "/down", down), route("POST", "/echo", echo))
}

func succeed() error { return nil }

func TestStreamedAnswer(t *testing.T) {
	t.Parallel()
	for _, n := range []int{0, 1, 64<<10 - 1, 64 << 10, 64<<10 + 1, 1 << 20} {
		c := dial(t, startDownload(t, n, succeed, nil))
		c.send(request("GET", "/down") + withBody("POST", "/echo?a=1", ""))
		got := c.receive("GET")
		chunked := len(got.TransferEncoding) > 0
		if len(got.body) != n || got.Header.Get("Content-Type") != "text/x-bytes" || got.Close || chunked != (n >= 64<<10) {
			t.Errorf("%d bytes: got %d, %v, chunked %v", n, len(got.body), got.Header, chunked)
		}
		if next := c.receive("POST"); next.body != "a=1\n" {
			t.Errorf("%d bytes: the next answer is %q", n, next.body)
		}
	}
}

func TestStreamedAnswerToOldClients(t *testing.T) {
	t.Parallel()
	const n = 200_000
	c := dial(t, startDownload(t, n, succeed, nil))
	got := c.ask("GET /down HTTP/1.0\r\n\r\n")
	if len(got.body) != n || got.Header.Get("Transfer-Encoding") != "" || !got.Close {
		t.Errorf("got %d bytes, %v", len(got.body), got.Header)
	}
	c.closed()
}

func TestStreamedAnswerToHead(t *testing.T) {
	t.Parallel()
	c := dial(t, startDownload(t, 200_000, succeed, nil))
	if got := c.ask(request("HEAD", "/down")); got.StatusCode != 200 || got.body != "" || got.Header.Get("Content-Length") != "" {
		t.Errorf("got %d with %d bytes and %v; want no Content-Length, because the length is unknown", got.StatusCode, len(got.body), got.Header)
	}
	if got := c.ask(withBody("POST", "/echo?a=1", "")); got.body != "a=1\n" {
		t.Errorf("the next answer is %q", got.body)
	}
}

// TestStreamedAnswerFlushes checks that a client receives flushed data while the handler is
// still writing.
func TestStreamedAnswerFlushes(t *testing.T) {
	t.Parallel()
	read := make(chan struct{}) // the client has read a part
	address := startUploads(t, func(x *httpd.Exchange) {
		err := x.Stream("text/plain", func(w io.Writer) error {
			for _, part := range []string{"one", "", "two"} {
				if _, err := io.WriteString(w, part); err != nil {
					return err
				}
				if err := w.(httpd.Flusher).Flush(); err != nil {
					return err
				}
				if part != "" {
					<-read
				}
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	})
	c := dial(t, address)
	c.send(request("POST", "/up", "Content-Length: 0"))
	resp, err := http.ReadResponse(c.r, &http.Request{Method: "POST"})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"one", "two"} {
		part := make([]byte, len(want))
		if _, err := io.ReadFull(resp.Body, part); err != nil || string(part) != want {
			t.Fatalf("got %q, %v; want %q", part, err, want)
		}
		read <- struct{}{}
	}
	if rest, err := io.ReadAll(resp.Body); err != nil || len(rest) > 0 {
		t.Errorf("then %q, %v; want the end", rest, err)
	}
}

func TestStreamedAnswerFails(t *testing.T) {
	t.Parallel()
	broken := func() error { return errors.New("broken") }
	got := dial(t, startDownload(t, 1000, broken, nil)).ask(request("GET", "/down"))
	if got.StatusCode != 503 || got.body != "broken" {
		t.Errorf("an error before data was sent: got %d %q, want 503", got.StatusCode, got.body)
	}
	for name, end := range map[string]func() error{"error": broken, "panic": func() error { panic("broken") }} {
		c := dial(t, startDownload(t, 200_000, end, nil))
		c.send(request("GET", "/down"))
		resp, err := http.ReadResponse(c.r, &http.Request{Method: "GET"})
		if err != nil {
			t.Fatal(err)
		}
		if n, err := io.Copy(io.Discard, resp.Body); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%s after data was sent: the body ends after %d bytes with %v, want an unexpected end", name, n, err)
		}
	}
}

func TestStreamedAnswerAfterDisconnect(t *testing.T) {
	t.Parallel()
	result := make(chan error, 1)
	c := dial(t, startDownload(t, 64<<20, succeed, result))
	c.send(request("GET", "/down"))
	if _, err := c.r.Peek(1); err != nil {
		t.Fatal(err)
	}
	_ = c.Close()
	if err := <-result; err == nil {
		t.Error("Stream returned nil although the client has disconnected")
	}
}
