package rollcall

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/httpmode"
	"github.com/rollcall-registry/rollcall/client/internal/schedule"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// link is the transport in use with its session.
type link struct {
	transport wire.Transport
	session   wire.Session
	since     time.Time // when the session began
}

// transportRunner runs a transport and records the state of its connection.
type transportRunner struct {
	client    *Client
	transport wire.Transport
	stop      context.CancelFunc
	done      chan struct{}

	mu      sync.Mutex
	session *wire.Session // nil while not connected
	cause   error         // why it is not connected
	refused int           // failed attempts to connect since the last session or slow server
	slow    bool          // an attempt since the last session has found a slow server
}

// The times for the choice between gRPC and HTTP.
const (
	// probeHTTP is how long only gRPC is tried.
	probeHTTP = time.Second
	// grpcTimeout is how long gRPC may take to connect before HTTP is used.
	grpcTimeout = 3 * time.Second
	// restartTimeout replaces grpcTimeout while the server seems to restart: the client had
	// a gRPC connection, and HTTP is down as well.
	restartTimeout = 10 * time.Second
	// retryGRPC is how often gRPC is tried while HTTP is used.
	retryGRPC = time.Minute
	// retryLost is when gRPC is first tried again after its connection was lost. The pause
	// doubles up to retryGRPC.
	retryLost = time.Second
	// handover limits the time to publish everything over the new protocol before the old one
	// is stopped.
	handover = 10 * time.Second
	// overlap is how long instances stay published over HTTP after that. A member of a cluster that is
	// cut off accepts them over gRPC without telling the others, and sends the client away within
	// this time.
	overlap = 15 * time.Second
)

// run starts a transport.
func (c *Client) run(ctx context.Context, t wire.Transport) *transportRunner {
	ctx, stop := context.WithCancel(ctx)
	k := &transportRunner{client: c, transport: t, stop: stop, done: make(chan struct{})}
	c.running.Go(func() {
		defer close(k.done)
		_ = t.Run(ctx, k) // returns only when ctx ends
	})
	return k
}

// up returns the session; nil if there is none.
func (k *transportRunner) up() *wire.Session {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.session
}

// failed reports whether the last attempt to connect failed, other than because the server
// is starting.
func (k *transportRunner) failed() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.session == nil && k.cause != nil && wire.KindOf(k.cause) != wire.NotReady
}

// failures returns how many attempts to connect have failed since the last session or slow server.
func (k *transportRunner) failures() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.refused
}

// mayBeSlow reports whether an attempt to connect has found a slow server, or the first one has not ended.
func (k *transportRunner) mayBeSlow() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.slow || k.cause == nil
}

// Connected implements wire.Events.
func (k *transportRunner) Connected(s wire.Session) {
	k.mu.Lock()
	k.session = &s
	k.cause = nil
	k.refused = 0
	k.slow = false
	k.mu.Unlock()
	k.client.wakeChooser()
}

// Disconnected implements wire.Events.
func (k *transportRunner) Disconnected(cause error) {
	k.mu.Lock()
	if k.session == nil && wire.KindOf(cause) != wire.NotReady {
		k.refused++
	}
	if e, ok := errors.AsType[*wire.Error](cause); ok && e.Slow {
		k.refused = 0
		k.slow = true
	}
	k.session = nil
	k.cause = cause
	k.mu.Unlock()
	k.client.failed(cause)
	k.client.wakeChooser()
}

// WaitHandled waits until the client has reacted to the last change of the session, or the transport
// has ended. Package clienttest uses it. It must not be called from a function that the client
// calls.
func (k *transportRunner) WaitHandled() {
	for {
		changed := k.client.changes.next()
		s := k.up()
		l := k.client.link.Load()
		if s == nil && l == nil || s != nil && l != nil && s.ID == l.session.ID {
			return
		}
		select {
		case <-changed:
		case <-k.done:
			return
		}
	}
}

// Pushed implements wire.Events.
func (k *transportRunner) Pushed(l wire.List) { k.client.pushed(l) }

// ServicesChanged implements wire.Events.
func (k *transportRunner) ServicesChanged(s wire.ServicesChange) { k.client.servicesChanged(s) }

// Dropped implements wire.Events.
func (k *transportRunner) Dropped(reason string) { k.client.cfg.metrics.Dropped(reason) }

// wakeChooser wakes the goroutine that chooses the transport.
func (c *Client) wakeChooser() {
	select {
	case c.signal <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// failed records the last error of a connection.
func (c *Client) failed(cause error) {
	if cause != nil {
		err := opError("connect", Service{}, cause)
		c.lastError.Store(&err)
	}
}

// connect keeps the client connected until ctx ends.
func (c *Client) connect(ctx context.Context) {
	defer c.use(nil)
	if c.servers != nil {
		if err := c.firstServers(ctx); err != nil {
			return
		}
	}
	switch {
	case c.cfg.transport != nil:
		c.runOnly(ctx, c.cfg.transport)
	case c.cfg.protocol == HTTP:
		c.runOnly(ctx, c.newHTTP())
	case c.cfg.protocol == GRPC:
		c.runOnly(ctx, c.newGRPC())
	default:
		(&chooser{client: c}).choose(ctx)
	}
}

// firstServers reads the list of servers until that succeeds.
func (c *Client) firstServers(ctx context.Context) error {
	for n := 1; ; n++ {
		err := c.refresh(ctx)
		if err == nil {
			return nil
		}
		c.failed(&wire.Error{Kind: wire.NotConnected, Err: err})
		c.changes.send()
		c.wakeAll()
		if !schedule.Sleep(ctx, c.cfg.backoff.Delay(n)) {
			return ctx.Err()
		}
	}
}

// runOnly uses a single transport until ctx ends.
func (c *Client) runOnly(ctx context.Context, t wire.Transport) {
	k := c.run(ctx, t)
	for {
		c.use(k)
		select {
		case <-c.signal:
		case <-ctx.Done():
			return
		}
	}
}

// use makes a transportRunner the current one; nil means none. If it has a new session, all
// registrations and watches are renewed on it. Only the goroutine of connect calls it.
func (c *Client) use(k *transportRunner) {
	var next *link
	if k != nil {
		if s := k.up(); s != nil {
			next = &link{k.transport, *s, time.Now()}
		}
	}
	before := c.link.Load()
	same := before != nil && next != nil && before.session.ID == next.session.ID && before.transport == next.transport
	if same {
		next.since = before.since
		c.link.Store(next) // the session may have moved to another server
		if before.session != next.session {
			c.changes.send()
		}
		return
	}
	if before != nil {
		c.lostLinks.Add(1)
	}
	c.reportLink(before, next) // before the new session is used, so that metrics report it first
	c.link.Store(next)
	c.wakeAll() // also when disconnected: waiting callers may use the disk cache
	c.changes.send()
}

// reportLink logs and counts the change from one link to the next; nil means none.
func (c *Client) reportLink(before, next *link) {
	cause := *c.lastError.Load()
	switch {
	case next != nil:
		p := publicProtocol(next.session.Protocol)
		c.journal.Info("connected", "server", next.session.Server, "protocol", p.String())
		if before != nil {
			c.cfg.metrics.Disconnected(nil)
		}
		c.cfg.metrics.Connected(next.session.Server, p)
	case before == nil: // still disconnected
	case c.isClosed():
		c.cfg.metrics.Disconnected(ErrClosed)
	default:
		c.journal.Warn("disconnected", "err", cause)
		c.cfg.metrics.Disconnected(cause)
	}
}

// wakeAll wakes the jobs of all registrations and watches.
func (c *Client) wakeAll() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.publications {
		p.job.Wake()
	}
	for _, r := range c.persistent {
		r.job.Wake()
	}
	for _, e := range c.entries {
		e.job.Wake()
	}
	for _, p := range c.patterns {
		p.job.Wake()
	}
}

func publicProtocol(p wire.Protocol) Protocol {
	if p == wire.HTTP {
		return HTTP
	}
	return GRPC
}

func (c *Client) callerConfig() httpmode.CallerConfig {
	return httpmode.CallerConfig{
		Servers: c.servers, Auth: c.auth, Timeout: c.cfg.timeout, ContextPath: c.cfg.contextPath,
		AppName: c.cfg.appName, TLS: c.cfg.tls, Dial: c.cfg.dial,
	}
}

// overHTTP creates an HTTP transport.
func (c *Client) overHTTP() wire.Transport {
	return httpmode.New(httpmode.Config{
		CallerConfig: c.callerConfig(), Backoff: c.cfg.backoff, Logger: c.logger, UDP: c.cfg.udp, LocalIP: c.cfg.localIP,
	})
}
