package httpapitest

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// Send sends one request to a URL and returns the answer and its headers. headers are pairs of
// name and value; the last value of a repeated name is sent.
func Send(tb testing.TB, method, url, body string, headers ...string) (WireAnswer, http.Header) {
	tb.Helper()
	req, err := http.NewRequestWithContext(tb.Context(), method, url, strings.NewReader(body))
	if err != nil {
		tb.Fatal(err)
	}
	for n := 0; n+1 < len(headers); n += 2 {
		req.Header.Set(headers[n], headers[n+1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		tb.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		tb.Fatal(err)
	}
	return WireAnswer{resp.StatusCode, resp.Header.Get("Content-Type"), string(text)}, resp.Header
}
