package h2

import (
	"strings"
	"time"

	"golang.org/x/net/http2"
)

// useHTTP1 is the answer to a request for the HTTP APIs. A client that tries HTTP/2 first cannot be refused earlier:
// until its first request, it looks like a gRPC client.
const useHTTP1 = "This server uses HTTP/2 only for gRPC. Send HTTP requests with HTTP/1.1; in Armeria, begin the address with h1c://\n"

// declinePlain answers a request for the HTTP APIs with status 505, HTTP Version Not Supported. The caller holds c.mu.
func (c *conn) declinePlain(h *head) {
	c.appendBlock(h.id, 0, func(b []byte) []byte {
		b = appendText(append(b, literalStatus), "505")
		return appendField(b, "content-type", "text/plain; charset=utf-8")
	})
	body := useHTTP1
	if h.method == "HEAD" || min(c.window, c.streamWindow) < int64(len(body)) {
		body = ""
	}
	c.window -= int64(len(body))
	out := c.buffer()
	out.b = appendFrame(out.b, http2.FrameData, http2.FlagDataEndStream, h.id, len(body))
	out.b = append(out.b, body...)
}

// warnOfPlain logs a refused request for the HTTP APIs, at most once a minute.
func (c *conn) warnOfPlain(h *head) {
	if !c.server.plainWarnings.Allow(time.Now(), time.Minute) {
		return
	}
	const maxPath = 200
	path, _, _ := strings.Cut(h.path, "?") // the query may have a password
	c.server.log.Warn("HTTP request over HTTP/2 refused; configure the client for HTTP/1.1", "client_id", c.peer, "path", path[:min(len(path), maxPath)])
}
