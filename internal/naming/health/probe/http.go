package probe

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// maxHead bounds the head of an HTTP answer that is read, in bytes. The body is
// of no interest.
const maxHead = 64 << 10

// http sends one GET on a connection of its own: no redirects, no proxies, and
// nothing that outlives the check.
func (p *Prober) http(ctx context.Context, t *Target) Result {
	req, err := newRequest(t)
	if err != nil {
		return Result{Down, phrase.Of(err)}
	}
	conn, err := p.dial(ctx, t)
	if err != nil {
		return failed(err)
	}
	defer func() { _ = conn.Close() }() // the answer is known by then
	return p.request(ctx, conn, req, cmp.Or(t.Check.ExpectedCode, http.StatusOK))
}

// request sends req and waits for the answer, within Config.AnswerTimeout.
func (p *Prober) request(ctx context.Context, conn net.Conn, req *http.Request, want int) Result {
	ctx, cancel := context.WithTimeout(ctx, p.cfg.AnswerTimeout)
	defer cancel()
	// Ends reading and writing when ctx ends, early or by its deadline.
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	status, err := exchange(conn, req)
	if err != nil {
		return failed(err)
	}
	return resultOf(status, want)
}

// newRequest builds the request that a cluster's settings ask for. Only path and
// query are taken from them, never another host.
func newRequest(t *Target) (*http.Request, error) {
	ref, err := url.Parse(t.Check.Path)
	if err != nil {
		return nil, errors.New("the health check path is not a valid URL path")
	}
	u := &url.URL{
		Scheme: "http", Host: t.Address(), Path: ref.Path, RawPath: ref.RawPath,
		RawQuery: strings.ReplaceAll(ref.RawQuery, " ", "%20"), // which Parse lets through
	}
	if !strings.HasPrefix(u.Path, "/") {
		u.Path = "/" + u.Path
		u.RawPath = ""
	}
	req := &http.Request{
		Method: http.MethodGet, URL: u, Host: u.Host, Close: true,
		Header: http.Header{"User-Agent": {"Rollcall"}},
	}
	for pair := range strings.SplitSeq(t.Check.Headers, "|") {
		key, value, ok := strings.Cut(pair, ":") // the value may hold more colons
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		switch {
		case !ok || !validHeader(key, value): // left out, as in Nacos
		case strings.EqualFold(key, "Host"):
			req.Host = value
		default:
			req.Header.Set(key, value)
		}
	}
	return req, nil
}

// validHeader reports whether a header can be sent: its name is a token, and its
// value is free of control characters. Source: RFC 9110, 5.1 and 5.5.
func validHeader(key, value string) bool {
	control := func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }
	noToken := func(r rune) bool { return r <= ' ' || r >= 0x7f || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, r) }
	return key != "" && strings.IndexFunc(key, noToken) < 0 && strings.IndexFunc(value, control) < 0
}

// exchange sends the request and returns the status of the answer.
func exchange(conn net.Conn, req *http.Request) (int, error) {
	if err := req.Write(conn); err != nil {
		return 0, err
	}
	in := bufio.NewReaderSize(io.LimitReader(conn, maxHead), 1<<10)
	for {
		answer, err := http.ReadResponse(in, req) //nolint:bodyclose // closing would read the body to its end; the connection is closed instead
		if err != nil {
			return 0, err
		}
		if answer.StatusCode >= http.StatusOK || answer.StatusCode == http.StatusSwitchingProtocols {
			return answer.StatusCode, nil
		}
	}
}

// resultOf follows Nacos: after 302 and 503 the instance may recover by itself, so
// several of them in a row are needed; any other unexpected status counts at once.
func resultOf(status, want int) Result {
	detail := phrase.New("probe-status", "status %{status}d, want %{expected}d", "状态码为 {status}，应为 {expected}", status, want)
	switch status {
	case want:
		return Result{Outcome: Up}
	case http.StatusFound, http.StatusServiceUnavailable:
		return Result{Down, detail}
	default:
		return Result{Refused, detail}
	}
}
