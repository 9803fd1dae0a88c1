package portmux

import (
	"strings"
	"testing"
)

func TestRequestPath(t *testing.T) {
	for request, want := range map[string]string{
		"POST /login HTTP/1.1\r\nHost: a\r\n":           "/login",
		"POST /login?password=a HTTP/1.1\r\n":           "/login",
		"POST /login?a=" + strings.Repeat("a", 100_000): "/login",
		"hello\nsecret words":                           "",
		"":                                              "",
	} {
		if got := requestPath(strings.NewReader(request)); got != want {
			t.Errorf("%.40q: got %q, want %q", request, got, want)
		}
	}
}

func FuzzRequestPath(f *testing.F) {
	f.Add("POST /login?password=a HTTP/1.1\r\n")
	f.Fuzz(func(t *testing.T, request string) {
		if got := requestPath(strings.NewReader(request)); len(got) > maxRequestLine || strings.ContainsAny(got, "? ") {
			t.Errorf("got %q, want a short path without a query", got)
		}
	})
}
