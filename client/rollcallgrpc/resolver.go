package rollcallgrpc

import (
	"context"
	"errors"
	"net"
	"net/url"
	"sync"
	"time"

	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/resolver"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/balance"
)

// Option configures a resolver.
type Option func(*builder)

// PortFromMetadata sets a metadata key that holds the gRPC port of an instance, if it differs
// from the registered one. Spring applications usually use gRPC_port.
func PortFromMetadata(key string) Option { return func(b *builder) { b.port = key } }

// AllowUnhealthy uses unhealthy instances if no instance is healthy.
func AllowUnhealthy() Option {
	return func(b *builder) { b.eligible = append(b.eligible, balance.AllowUnhealthy()) }
}

// WithFilters limits the instances, in addition to the clusters in the target.
func WithFilters(filters ...rollcall.FilterOption) Option {
	return func(b *builder) { b.filters = append(b.filters, filters...) }
}

// NewResolver returns a resolver for grpc.WithResolvers. It watches the service of each gRPC
// connection until the connection is closed. Close the connections before the client.
func NewResolver(c *rollcall.Client, options ...Option) resolver.Builder {
	b := &builder{client: c}
	for _, option := range options {
		option(b)
	}
	return b
}

type builder struct {
	client   *rollcall.Client
	port     string // metadata key of the port, or empty
	eligible []balance.Option
	filters  []rollcall.FilterOption
}

func (b *builder) Scheme() string { return Scheme }

// OverrideAuthority sends the name of the service as the authority of requests.
func (b *builder) OverrideAuthority(t resolver.Target) string {
	s, _, err := parse(&t.URL)
	if err != nil {
		return t.Endpoint()
	}
	return url.PathEscape(s.Name)
}

// Build starts to watch the service of a target without waiting for it.
func (b *builder) Build(t resolver.Target, cc resolver.ClientConn, opts resolver.BuildOptions) (resolver.Resolver, error) {
	s, filters, err := parse(&t.URL)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	r := &watcher{builder: b, cc: cc, service: s, stop: stop, again: make(chan struct{}, 1)}
	for _, f := range append(filters, b.filters...) {
		r.options = append(r.options, f)
	}
	if !opts.DisableServiceConfig {
		r.config = `{"loadBalancingConfig":[{"` + Policy + `":{}},{"round_robin":{}}]}`
	}
	r.running.Go(func() { r.run(ctx) })
	return r, nil
}

// watcher is the resolver of one gRPC connection.
type watcher struct {
	*builder
	cc      resolver.ClientConn
	service rollcall.Service
	options []rollcall.WatchOption
	config  string // service configuration as JSON, or empty
	stop    context.CancelFunc
	running sync.WaitGroup
	again   chan struct{} // capacity 1: gRPC asks for another attempt
}

const (
	// watchTimeout is how long calls wait for the first list of instances before they fail.
	// Calls with WaitForReady go on waiting.
	watchTimeout = 3 * time.Second
	// retryPause is the time between attempts to watch a service, unless gRPC asks sooner.
	retryPause = 5 * time.Second
)

// run watches the service until ctx ends. It only reports errors before the first list: after
// that, the last known state stays in use.
func (r *watcher) run(ctx context.Context) {
	for ctx.Err() == nil {
		waiting, cancel := context.WithTimeout(ctx, watchTimeout)
		w, err := r.client.Watch(waiting, r.service, r.options...)
		cancel()
		if err == nil {
			r.follow(ctx, w)
			return
		}
		if ctx.Err() != nil {
			return
		}
		r.cc.ReportError(err)
		if !errors.Is(err, context.DeadlineExceeded) {
			r.pause(ctx)
		}
	}
}

// pause waits for the next attempt.
func (r *watcher) pause(ctx context.Context) {
	timer := time.NewTimer(retryPause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-r.again:
	case <-ctx.Done():
	}
}

// follow passes each change to gRPC until ctx or the watch ends.
func (r *watcher) follow(ctx context.Context, w *rollcall.Watch) {
	defer w.Close()
	for u, err := range w.All(ctx) {
		if err != nil {
			return
		}
		_ = r.cc.UpdateState(r.state(u.Snapshot)) // the error asks for another resolution, which would return the same state
	}
}

// ResolveNow tries a failed watch again at once. A working one is always up to date.
func (r *watcher) ResolveNow(resolver.ResolveNowOptions) {
	select {
	case r.again <- struct{}{}:
	default: // another attempt is already pending
	}
}

// Close ends the watch and waits for its goroutine.
func (r *watcher) Close() {
	r.stop()
	r.running.Wait()
}

// state converts a snapshot for gRPC, with the instances that may be picked.
func (r *watcher) state(s *rollcall.Snapshot) resolver.State {
	instances, err := balance.Eligible(r.preferringPort(s), r.eligible...)
	state := resolver.State{
		Endpoints:  make([]resolver.Endpoint, 0, len(instances)),
		Attributes: attributes.New(serviceKey{}, &serviceState{s.Info(), err}),
	}
	for _, in := range instances {
		address := resolver.Address{Addr: r.address(in)}
		state.Addresses = append(state.Addresses, address) // for policies that do not support endpoints
		state.Endpoints = append(state.Endpoints, resolver.Endpoint{
			Addresses:  []resolver.Address{address},
			Attributes: attributes.New(instanceKey{}, (*instance)(in)),
		})
	}
	if r.config != "" {
		state.ServiceConfig = r.cc.ParseServiceConfig(r.config)
	}
	return state
}

// preferringPort leaves out the entries whose metadata lacks the port, if another entry of their address has it.
func (r *watcher) preferringPort(s *rollcall.Snapshot) *rollcall.Snapshot {
	if r.port == "" {
		return s
	}
	hasPort := map[string]bool{}
	for in := range s.All() {
		if in.Metadata[r.port] != "" {
			hasPort[in.Addr()] = true
		}
	}
	var kept []*rollcall.Instance
	for in := range s.All() {
		if in.Metadata[r.port] != "" || !hasPort[in.Addr()] {
			kept = append(kept, in)
		}
	}
	return rollcall.NewSnapshot(s.Info(), kept...)
}

func (r *watcher) address(in *rollcall.Instance) string {
	if port := in.Metadata[r.port]; r.port != "" && port != "" {
		return net.JoinHostPort(in.IP, port)
	}
	return in.Addr()
}

// serviceKey is the attribute key of a *serviceState.
type serviceKey struct{}

// serviceState is what the policy needs to know about a service.
type serviceState struct {
	info rollcall.SnapshotInfo
	err  error // why no instance can be picked, or nil
}

// instanceKey is the attribute key of an *instance.
type instanceKey struct{}

// instance is an attribute value. gRPC compares attributes by their Equal method.
type instance rollcall.Instance

// Equal implements the comparison of package attributes.
func (i *instance) Equal(o any) bool {
	other, ok := o.(*instance)
	return ok && (*rollcall.Instance)(i).Equal((*rollcall.Instance)(other))
}

// InstanceOf returns the instance of an endpoint; nil if the endpoint does not come from this
// package. It is for policies other than that of [NewPolicy].
func InstanceOf(e resolver.Endpoint) *rollcall.Instance {
	in, _ := e.Attributes.Value(instanceKey{}).(*instance)
	return (*rollcall.Instance)(in)
}
