package httpd_test

import (
	"bytes"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func TestHeadersHaveNoControlCharacters(t *testing.T) {
	server := httpapitest.Server(t, httpd.DefaultConfig(), httpd.Hooks{}, httpd.Get("/x", httpd.Open, func(x *httpd.Exchange) {
		x.SetHeader("X-Text", "a\x1b\r\n\x00\x7fb\tc")
		x.Text(200, "")
	}))
	answer := httpapitest.Replay(server, []byte("GET /x HTTP/1.1\r\nHost: x\r\n\r\n"), 1)
	if !bytes.Contains(answer, []byte("X-Text: a     b\tc\r\n")) {
		t.Errorf("%q", answer)
	}
}
