package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/net/http/httpproxy"
)

// proxyFunc chooses the proxy for a request, as [http.Transport.Proxy] does.
type proxyFunc func(*http.Request) (*url.URL, error)

// proxyFrom is like [http.ProxyFromEnvironment] for the given environment.
func proxyFrom(getenv func(string) string) proxyFunc {
	get := func(name string) string { return cmp.Or(getenv(name), getenv(strings.ToLower(name))) }
	cfg := httpproxy.Config{HTTPProxy: get("HTTP_PROXY"), HTTPSProxy: get("HTTPS_PROXY"), NoProxy: get("NO_PROXY")}
	choose := cfg.ProxyFunc()
	return func(req *http.Request) (*url.URL, error) { return choose(req.URL) }
}

// proxyOf returns the host and port of the proxy for a server, or "". Its URL may have a password.
func (c *Client) proxyOf(server *url.URL) string {
	if c.paths == nil { // the client has a transport of its own
		return ""
	}
	proxy, err := c.paths.next.Proxy(&http.Request{URL: server})
	if err != nil || proxy == nil {
		return ""
	}
	return proxy.Host
}

// bypassAdvice says how to reach a server without the proxy.
func bypassAdvice(server *url.URL) string {
	return fmt.Sprintf("to bypass the proxy in %s_PROXY, add %s to NO_PROXY", strings.ToUpper(server.Scheme), server.Hostname())
}

// ExplainHTTPError is like [Client.ExplainNetError] for an error of c.HTTP. Unlike the SDK, c.HTTP may use a proxy.
func (c *Client) ExplainHTTPError(ctx context.Context, server *url.URL, err error) error {
	proxy := c.proxyOf(server)
	if proxy == "" || ctx.Err() != nil {
		return c.ExplainNetError(ctx, server, err)
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "proxyconnect" {
		return fmt.Errorf("cannot connect to the proxy %s (%w); %s", proxy, failed.Err, bypassAdvice(server))
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err
	}
	if reason := explainTLSError(err); reason != "" {
		err = fmt.Errorf("%s (%w)", reason, err)
	}
	return fmt.Errorf("request to %s through the proxy %s failed: %w; %s", server, proxy, err, bypassAdvice(server))
}

// ProxyRefusal returns an error if the status of an answer may be a proxy's own, and otherwise nil. body is the
// beginning of the answer.
func (c *Client) ProxyRefusal(server *url.URL, resp *http.Response, body []byte) error {
	if refused := c.statusError(server, "", resp, body); refused.proxyText() != "" {
		return refused
	}
	return nil
}

// proxyText describes an answer that a proxy may have made itself. It returns "" for other answers.
func (e *StatusError) proxyText() string {
	if e.proxy == "" || e.why != "" {
		return ""
	}
	text, known := e.reason()
	isBlocked := e.Status == http.StatusProxyAuthRequired || e.Status == http.StatusForbidden && text == ""
	if known || !isBlocked && e.Status < http.StatusBadGateway {
		return ""
	}
	answer := strings.TrimSuffix(e.statusText()+": "+shorten(text, shownText), ": ")
	return fmt.Sprintf("request to %s through the proxy %s failed: %s; %s", e.server, e.proxy, answer, e.bypass)
}
