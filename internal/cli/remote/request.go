package remote

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/base/errno"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
)

// MaxErrorText limits how much of an error answer is read, in bytes.
const MaxErrorText = 4 << 10

// dialTime limits the time to connect, even if --timeout allows more for the answer.
const dialTime = 5 * time.Second

// newTransport returns a transport with time limits for the connection and for the head of
// the answer. The body has no limit, because a backup may take long.
func newTransport(timeout time.Duration, trust *tls.Config, proxy proxyFunc, dial program.DialFunc) *http.Transport {
	if dial == nil {
		dial = (&net.Dialer{Timeout: min(timeout, dialTime)}).DialContext
	}
	return &http.Transport{
		TLSClientConfig:       trust,
		Proxy:                 proxy,
		DialContext:           dial,
		TLSHandshakeTimeout:   timeout,
		ResponseHeaderTimeout: timeout,
	}
}

// Do sends a request without a body to the first server that answers. It returns the body
// of a successful answer, which the caller closes. Another answer is returned as a
// [*StatusError]. If no server answers, the error has the reason for each of them.
func (c *Client) Do(ctx context.Context, method, path string, query url.Values) (io.ReadCloser, error) {
	if err := c.Authenticate(ctx); err != nil {
		return nil, err
	}
	body, err := c.tryServers(ctx, func(server *url.URL) (io.ReadCloser, error) {
		return c.Send(ctx, server, method, path, query, http.NoBody, 0)
	})
	if refused, ok := errors.AsType[*StatusError](err); ok && c.Login.HasPassword() && refused.Denied() {
		c.Login.Token = "" // the token may have expired; the next request logs in again
	}
	return body, err
}

// Read is like do but returns the complete body. It is for short answers.
func (c *Client) Read(ctx context.Context, method, path string, query url.Values) ([]byte, error) {
	body, err := c.Do(ctx, method, path, query)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	text, err := io.ReadAll(body)
	if err != nil {
		return nil, c.ReadError(ctx, err)
	}
	return text, nil
}

// ReadError returns the error for an answer that could not be read.
func (c *Client) ReadError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return fmt.Errorf("read the response of %s: %w", c.Server(), err)
}

// tryServers tries one server after another until one answers, and prefers that server from then
// on.
func (c *Client) tryServers(ctx context.Context, ask func(server *url.URL) (io.ReadCloser, error)) (io.ReadCloser, error) {
	var failures []error
	for _, server := range c.Servers {
		body, err := ask(server)
		switch {
		case err == nil:
			c.prefer(server)
			return body, nil
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case isFinalAnswer(err):
			c.prefer(server)
			return nil, err
		}
		failures = append(failures, err)
	}
	return nil, joinFailures(failures)
}

// joinFailures combines the errors of all servers.
func joinFailures(failures []error) error {
	if len(failures) == 1 {
		return failures[0]
	}
	return &unreachableError{failures}
}

// unreachableError reports why none of several servers has served a request.
type unreachableError struct{ failures []error }

func (e *unreachableError) Error() string {
	answered := 0
	answers := map[string]bool{}
	for _, err := range e.failures {
		if refused, ok := errors.AsType[*StatusError](err); ok {
			answered++
			answers[strings.TrimPrefix(refused.Error(), refused.server)] = true
		}
	}
	switch {
	case answered == 0:
		return fmt.Sprintf("none of %d servers can be reached:\n%v", len(e.failures), errors.Join(e.failures...))
	case answered == len(e.failures) && len(answers) == 1:
		return fmt.Sprintf("all %d servers returned the same error:\n%v", answered, e.failures[0])
	}
	return fmt.Sprintf("none of %d servers can serve the request:\n%v", len(e.failures), errors.Join(e.failures...))
}

func (e *unreachableError) Unwrap() []error { return e.failures }

// IsRefusal reports whether a server has refused a request, and would do so again.
func IsRefusal(err error) bool {
	refused, ok := errors.AsType[*StatusError](err)
	return ok && refused.Status/100 == 4 && refused.Status != http.StatusTooManyRequests
}

// isFinalAnswer reports whether an error is an answer that other servers would give as well.
// Answers of a starting server, or of a proxy whose server is down, do not count.
func isFinalAnswer(err error) bool {
	refused, ok := errors.AsType[*StatusError](err)
	if !ok {
		return false
	}
	switch refused.Status {
	case http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return false
	default:
		return true
	}
}

// Send sends a request to a server, with the parameters in the query. size is the size of
// the body, -1 if unknown.
func (c *Client) Send(ctx context.Context, server *url.URL, method, path string, query url.Values, content io.Reader, size int64) (io.ReadCloser, error) {
	if size != 0 && strings.HasPrefix(path, OperatorAPI) {
		c.findPrefix(ctx, server, rollcallAPI, "/livez") // the content can be sent only once
	}
	u := server.JoinPath(path)
	u.RawQuery = query.Encode()
	req, err := http.NewRequestWithContext(ctx, method, u.String(), content)
	if err != nil {
		return nil, err
	}
	req.ContentLength = size
	return c.exchange(server, req, path)
}

// exchange sends a prepared request; see [client.do].
func (c *Client) exchange(server *url.URL, req *http.Request, path string) (io.ReadCloser, error) {
	req.Header.Set("User-Agent", AppName)
	if c.Login != nil && c.Login.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.Login.Token)
	}
	resp, err := c.HTTP.Do(req)
	if err != nil {
		unanswered := strings.Contains(err.Error(), "awaiting response headers") // net/http has no type for it
		if err = c.ExplainHTTPError(req.Context(), server, err); unanswered && req.Method != http.MethodGet && strings.HasPrefix(path, OperatorAPI) {
			err = fmt.Errorf("%w. The server may still apply the change", err)
		}
		return nil, err
	}
	if resp.StatusCode/100 == 2 {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	limit := int64(MaxErrorText)
	if resp.StatusCode == http.StatusConflict {
		limit = maxObjections
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, limit))
	if err != nil {
		return nil, fmt.Errorf("%s answered %s and closed the connection: %w", server, resp.Status, err)
	}
	return nil, c.statusError(server, path, resp, text)
}

func (c *Client) statusError(server *url.URL, path string, resp *http.Response, body []byte) *StatusError {
	e := &StatusError{
		server: server.String(), path: path, Status: resp.StatusCode, text: string(body),
		why: resp.Header.Get(reasonHeader), Anonymous: c.Login == nil, client: c,
	}
	// With TLS, a proxy only forwards bytes. The state is a header of Rollcall.
	if server.Scheme == "http" && resp.Header.Get(opsv1.StateHeader) == "" {
		e.proxy = c.proxyOf(server)
		e.bypass = bypassAdvice(server)
	}
	return e
}

// ExplainNetError explains a connection error and says what to do.
func (c *Client) ExplainNetError(ctx context.Context, server *url.URL, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if errno.IsRefused(err) {
		if len(c.Servers) > 1 {
			return fmt.Errorf("nothing listens at %s", server)
		}
		if c.source {
			return fmt.Errorf("nothing listens at %s; check --from", server)
		}
		return fmt.Errorf("nothing listens at %s; start a server with `rollcall serve`, or specify another address with --server", server)
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err
	}
	if failed, ok := errors.AsType[*rollcall.OpError](err); ok {
		err = failed.Err
	}
	if reason := explainTLSError(err); reason != "" {
		return fmt.Errorf("%s: %s (%w)", server, reason, err)
	}
	if isNoHTTP1(err) && c.SpeaksHTTP2(ctx, server) {
		return fmt.Errorf("%s is a gRPC port; set --server to the HTTP port, which is usually the gRPC port minus 1000", server.Host)
	}
	if ConnectionLost(err) {
		return fmt.Errorf("%s closed the connection (%w); check the server's log", server, err)
	}
	if unknown, ok := errors.AsType[*net.DNSError](err); ok && unknown.IsNotFound {
		return fmt.Errorf("cannot resolve the host name %s", unknown.Name)
	}
	var slow net.Error
	if errors.As(err, &slow) && slow.Timeout() {
		return fmt.Errorf("%s did not respond in time (%w); check the server, or raise --timeout", server, err)
	}
	return fmt.Errorf("request to %s failed: %w; check --server, or raise --timeout", server, err)
}

// isNoHTTP1 reports whether an error is typical of a port that does not support HTTP/1.1.
func isNoHTTP1(err error) bool {
	if ConnectionLost(err) {
		return true
	}
	for _, text := range []string{"malformed HTTP", "no application protocol"} {
		if strings.Contains(err.Error(), text) {
			return true
		}
	}
	return false
}

// SpeaksHTTP2 reports whether a server answers a request over HTTP/2, as gRPC ports do.
func (c *Client) SpeaksHTTP2(ctx context.Context, server *url.URL) bool {
	transport := newTransport(min(c.timeout, dialTime), c.trust.Clone(), c.paths.next.Proxy, c.dial)
	transport.Protocols = new(http.Protocols)
	transport.Protocols.SetHTTP2(server.Scheme == "https")
	transport.Protocols.SetUnencryptedHTTP2(server.Scheme != "https")
	defer transport.CloseIdleConnections()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, server.JoinPath("/").String(), http.NoBody)
	if err != nil {
		return false
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return false
	}
	_ = resp.Body.Close()
	return resp.ProtoMajor == 2
}

// ConnectionLost reports whether an established connection was closed too early.
func ConnectionLost(err error) bool {
	if err == nil || strings.Contains(err.Error(), "malformed HTTP response") {
		return false // the server does not speak HTTP
	}
	// When the reader of net/http sees the end first, it closes the connection, and the writer
	// of the request's body gets net.ErrClosed.
	for _, end := range []error{syscall.ECONNRESET, syscall.EPIPE, io.EOF, io.ErrUnexpectedEOF, net.ErrClosed} {
		if errors.Is(err, end) {
			return true
		}
	}
	return strings.Contains(err.Error(), "server closed idle connection") // net/http has no type for it
}
