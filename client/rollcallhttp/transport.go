package rollcallhttp

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/balance"
)

const (
	// scheme and suffix mark URLs that name a service.
	scheme = "rollcall"
	suffix = ".rollcall"
	// secureKey is the metadata key that selects https, as in Spring Cloud Alibaba.
	secureKey = "secure"
	// attempts is how many instances are tried for one request.
	attempts = 3
	// draws limits how often the balancer is asked for an instance that was not tried yet.
	// After that, a new picker is built for the remaining instances, which may take longer.
	draws = 16
)

// Option configures a transport.
type Option func(*Transport)

// WithBase sets the transport that sends the requests. The default is [http.DefaultTransport].
func WithBase(base http.RoundTripper) Option {
	return func(t *Transport) {
		t.base = base
		if base == nil {
			t.base = http.DefaultTransport
		}
	}
}

// WithBalancer sets the balancer. The default is [balance.WeightedRandom].
func WithBalancer(b rollcall.Balancer) Option {
	return func(t *Transport) {
		t.balancer = b
		if b == nil {
			t.balancer = balance.WeightedRandom()
		}
	}
}

// WithNames sets a function that returns the service for a request. If it returns false, the
// request is sent as usual. By default the host names the service, as described for the
// package. The function may be called concurrently.
func WithNames(named func(*http.Request) (rollcall.Service, bool)) Option {
	return func(t *Transport) {
		t.named = named
		if named == nil {
			t.named = byHost
		}
	}
}

// WithKeys sets a function that returns the key of a request, for balancers that pick by key.
// It may be called concurrently.
func WithKeys(key func(*http.Request) uint64) Option { return func(t *Transport) { t.key = key } }

// WithWatch adds options for watching the services, such as [rollcall.WithClusters].
func WithWatch(options ...rollcall.WatchOption) Option {
	return func(t *Transport) { t.targets.options = append(t.targets.options, options...) }
}

// Transport is an [http.RoundTripper] that is safe for concurrent use.
type Transport struct {
	base     http.RoundTripper
	balancer rollcall.Balancer
	named    func(*http.Request) (rollcall.Service, bool)
	key      func(*http.Request) uint64 // may be nil
	targets  targets
}

// NewTransport returns a transport. Close it before the client.
func NewTransport(c *rollcall.Client, options ...Option) *Transport {
	t := &Transport{
		base: http.DefaultTransport, balancer: balance.WeightedRandom(), named: byHost,
		targets: targets{client: c, open: make(map[rollcall.Service]*target)},
	}
	for _, option := range options {
		option(t)
	}
	return t
}

// byHost returns the service that the host of the URL names.
func byHost(r *http.Request) (rollcall.Service, bool) {
	host := r.URL.Hostname()
	name, suffixed := strings.CutSuffix(host, suffix)
	return rollcall.Service{Name: name}, suffixed || r.URL.Scheme == scheme
}

// RoundTrip sends a request. If the service cannot be watched or has no usable instance, it
// returns an error of package rollcall, such as [rollcall.ErrNoInstances].
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	s, ok := t.named(r)
	if !ok {
		return t.base.RoundTrip(r)
	}
	to, err := t.targets.get(r.Context(), s, t.balancer)
	if err != nil {
		closeBody(r)
		return nil, err
	}
	p := to.picker
	in, err := t.draw(r, p, 0)
	if err != nil {
		closeBody(r)
		return nil, err
	}
	for tried := []*rollcall.Instance{in}; ; tried = append(tried, in) {
		resp, sent, err := t.send(r, p, in)
		if err == nil || sent || len(tried) == attempts || r.Context().Err() != nil {
			return resp, err
		}
		again, ok := rewound(r)
		if !ok {
			return nil, err
		}
		r = again
		in, p = t.other(r, to, tried)
		if in == nil {
			closeBody(r)
			return nil, err
		}
	}
}

// other picks an instance that was not tried yet, and returns it with its picker; nil if there
// is none.
func (t *Transport) other(r *http.Request, to *target, tried []*rollcall.Instance) (*rollcall.Instance, rollcall.Picker) {
	for n := range draws {
		in, err := t.draw(r, to.picker, len(tried)+n)
		switch {
		case err != nil:
			return nil, nil
		case !contains(tried, in):
			return in, to.picker
		}
		to.picker.Done(in, nil)
	}
	var left []*rollcall.Instance
	s := to.watch.Snapshot()
	for in := range s.All() {
		if !contains(tried, in) {
			left = append(left, in)
		}
	}
	p := t.balancer.Build(rollcall.NewSnapshot(s.Info(), left...), nil)
	in, err := t.draw(r, p, 0)
	if err != nil {
		return nil, nil
	}
	return in, p
}

// draw picks an instance. nth changes the key, if there is one, so that further attempts get
// other instances.
func (t *Transport) draw(r *http.Request, p rollcall.Picker, nth int) (*rollcall.Instance, error) {
	if t.key == nil {
		return p.Pick()
	}
	return p.PickKey(t.key(r) + uint64(nth))
}

func contains(list []*rollcall.Instance, in *rollcall.Instance) bool {
	for _, other := range list {
		if other.Addr() == in.Addr() {
			return true
		}
	}
	return false
}

// errNotServed is passed to the picker after a failed request.
var errNotServed = errors.New("the request was not answered")

// send sends a request to an instance. sent is false if no connection could be made.
func (t *Transport) send(r *http.Request, p rollcall.Picker, in *rollcall.Instance) (resp *http.Response, sent bool, err error) {
	var connected atomic.Bool
	ctx := httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	out := r.Clone(ctx)
	out.URL.Host = in.Addr()
	if out.Host == "" {
		out.Host = r.URL.Host
	}
	switch {
	case in.Metadata[secureKey] == "true":
		out.URL.Scheme = "https"
	case out.URL.Scheme == scheme:
		out.URL.Scheme = "http"
	}
	resp, err = t.base.RoundTrip(out)
	if err != nil {
		p.Done(in, errNotServed)
		return nil, connected.Load(), err
	}
	resp.Request = r
	resp.Body = watchBody(resp.Body, func() { p.Done(in, nil) })
	return resp, true, nil
}

// rewound returns the request with a body that can be read again.
func rewound(r *http.Request) (*http.Request, bool) {
	switch {
	case r.Body == nil || r.Body == http.NoBody:
		return r, true
	case r.GetBody == nil:
		return nil, false
	}
	body, err := r.GetBody()
	if err != nil {
		return nil, false
	}
	again := *r
	again.Body = body
	return &again, true
}

// closeBody closes the body of a request that is not sent, as RoundTrip must.
func closeBody(r *http.Request) {
	if r.Body != nil {
		_ = r.Body.Close() // there is nothing to do about an error
	}
}

// CloseIdleConnections implements [http.Client.CloseIdleConnections].
func (t *Transport) CloseIdleConnections() {
	if base, ok := t.base.(interface{ CloseIdleConnections() }); ok {
		base.CloseIdleConnections()
	}
}

// Close ends the watches. Later requests to services fail.
func (t *Transport) Close() error { return t.targets.close() }

// Ready starts to watch a service and waits until its instances are known, so that the
// first request does not have to wait.
func (t *Transport) Ready(ctx context.Context, s rollcall.Service) error {
	_, err := t.targets.get(ctx, s, t.balancer)
	return err
}
