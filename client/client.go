package rollcall

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/auth"
	"github.com/rollcall-registry/rollcall/client/internal/httpmode"
	"github.com/rollcall-registry/rollcall/client/internal/quiet"
	"github.com/rollcall-registry/rollcall/client/internal/schedule"
	"github.com/rollcall-registry/rollcall/client/internal/servers"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// Client is a connection to the registry. [New] creates it; the zero value is not usable. One
// client serves all services and namespaces, so a program usually needs one. Several clients in
// a process share nothing.
type Client struct {
	cfg     config
	logger  *slog.Logger
	journal *slog.Logger // like logger, but without merging repeated messages
	servers *servers.List
	auth    *auth.Provider
	queue   *schedule.Queue
	plain   wire.Transport // for calls that need no session; its Run is never called
	// newGRPC and newHTTP create transports. Each transport runs once.
	newGRPC, newHTTP func() wire.Transport
	disk             *diskCache
	counts           counts

	stop      context.CancelCauseFunc
	running   sync.WaitGroup
	closeOnce sync.Once
	closing   chan struct{} // closed by Close
	ended     chan struct{} // closed when everything has stopped, after Close

	link      atomic.Pointer[link]  // nil while not connected
	lostLinks atomic.Uint64         // how many links have ended
	lastError atomic.Pointer[error] // never nil
	started   time.Time             // set by start
	changes   broadcast             // signals changes of the status
	signal    chan struct{}         // capacity 1: a transport connected or lost its server
	// moving is set while instances are published over both protocols, and closed when that ends.
	moving atomic.Pointer[chan struct{}]

	mu           sync.Mutex
	publications map[wire.Service]*publication
	persistent   map[instanceID]*Registration
	entries      map[wire.Service]*entry
	queries      map[wire.Service]*sharedQuery
	patterns     map[wire.Pattern]*pattern
}

// errNotTried is the last error of a client that has not tried to connect yet.
var errNotTried = fmt.Errorf("%w: no server has been tried", ErrNotConnected)

// workers is how many registrations, subscriptions and look-ups run at once.
const workers = 16

// New checks the options and starts a client, which connects in the background. The error names
// everything that is wrong with the options. Whether a server can be reached is reported by
// [Client.Ready] and by the operations.
func New(options ...Option) (*Client, error) {
	c, err := build(options)
	if err != nil {
		return nil, err
	}
	c.start()
	return c, nil
}

// build creates a client without starting it.
func build(options []Option) (*Client, error) {
	cfg, err := configOf(options)
	if err != nil {
		return nil, err
	}
	handler := quiet.Guard(cfg.logger.Handler()).WithAttrs([]slog.Attr{slog.String("component", "rollcall")})
	c := &Client{
		cfg:          cfg,
		logger:       slog.New(quiet.New(handler)),
		journal:      slog.New(handler),
		queue:        schedule.New(workers),
		closing:      make(chan struct{}),
		ended:        make(chan struct{}),
		signal:       make(chan struct{}, 1),
		publications: make(map[wire.Service]*publication),
		persistent:   make(map[instanceID]*Registration),
		entries:      make(map[wire.Service]*entry),
		queries:      make(map[wire.Service]*sharedQuery),
		patterns:     make(map[wire.Pattern]*pattern),
	}
	c.lastError.Store(new(errNotTried))
	c.newGRPC = c.overGRPC
	c.newHTTP = c.overHTTP
	c.guardAll()
	if cfg.transport != nil {
		c.plain = cfg.transport
	} else {
		c.servers = servers.New(c.cfg.source, cfg.ports)
		c.auth = auth.New(c.cfg.credentials, httpmode.NewLogin(c.callerConfig()))
		c.plain = c.overHTTP()
	}
	c.disk = newDiskCache(c)
	return c, nil
}

// start starts the goroutines that run until Close.
func (c *Client) start() {
	ctx, stop := context.WithCancelCause(context.Background())
	c.stop = stop
	c.started = time.Now()
	c.running.Go(func() { c.queue.Run(ctx) })
	c.running.Go(func() { c.connect(ctx) })
	if c.servers != nil && !c.cfg.static {
		c.queue.Job(schedule.High, c.refreshServers).Within(endpointRefresh)
	}
	c.disk.start()
}

// refresh reads the list of servers.
func (c *Client) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.timeout)
	defer cancel()
	return c.servers.Refresh(ctx)
}

// refreshServers is the job that reads the list of servers periodically.
func (c *Client) refreshServers(ctx context.Context) time.Duration {
	if err := c.refresh(ctx); err != nil {
		c.logger.Warn("the list of servers stays as it was", "err", err)
	}
	return endpointRefresh
}

// Ready waits until the client is connected and has tried all registrations, watches and
// logins that were requested so far. If ctx ends first, the error includes the last reason
// why the client was not ready.
func (c *Client) Ready(ctx context.Context) error {
	for {
		changed := c.changes.next()
		switch {
		case c.isClosed():
			return opError("ready", Service{}, ErrClosed)
		case c.link.Load() != nil && c.tried():
			if _, err := c.auth.Fields(ctx, ""); err != nil {
				return opError("ready", Service{}, err)
			}
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return opError("ready", Service{}, contextError(ctx, *c.lastError.Load()))
		}
	}
}

// tried reports whether everything that is wanted has been tried on the current session.
// Persistent instances need no session: for them it is enough that they were tried at all.
func (c *Client) tried() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.link.Load()
	if l == nil {
		return false
	}
	for _, p := range c.publications {
		if p.answered != l.session.ID {
			return false
		}
	}
	for _, e := range c.entries {
		if e.tried != l.session.ID {
			return false
		}
	}
	for _, p := range c.patterns {
		if p.tried != l.session.ID {
			return false
		}
	}
	for _, r := range c.persistent {
		if !r.removed && r.goodVersion == 0 && r.failures == 0 && !r.refused {
			return false
		}
	}
	return true
}

// isClosed reports whether Close was called. Close ends everything that is added under mu
// while this is false.
func (c *Client) isClosed() bool { return isClosed(c.closing) }

func isClosed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

// Shutdown deregisters all ephemeral instances of the client, as [Registration.Deregister]
// does, and closes it. If ctx ends first, it closes the client anyway, and the error matches
// [ErrMayRemain].
func (c *Client) Shutdown(ctx context.Context) error {
	c.mu.Lock()
	var all []*Registration
	for _, p := range c.publications {
		all = slices.AppendSeq(all, maps.Values(p.wanted))
		all = append(all, p.leaving...)
	}
	c.mu.Unlock()
	c.remove(all...) // together, to save requests
	errs := make([]error, len(all))
	var wg sync.WaitGroup
	for n, r := range all {
		wg.Go(func() { errs[n] = r.Deregister(ctx) })
	}
	wg.Wait()
	return errors.Join(append(errs, c.Close())...)
}

// closeTime is how long Close waits for the goroutines of the client.
const closeTime = time.Second

// Close ends the client within a second, whatever it is doing. It writes the last changes to
// the disk cache and waits for all goroutines of the client, but not for functions of the user
// that are still running. Over gRPC, ephemeral instances are removed with the connection. Over
// HTTP they stay until the server misses their heartbeats; use [Client.Shutdown] to deregister
// them. Closing again does nothing.
func (c *Client) Close() error {
	timer := time.NewTimer(closeTime)
	defer timer.Stop()
	c.closeOnce.Do(func() {
		close(c.closing)
		c.stop(ErrClosed)
		go c.end()
	})
	select {
	case <-c.ended:
		return nil
	case <-timer.C:
		return fmt.Errorf("close: timed out after %v waiting for a callback to return or for the disk cache to be written", closeTime)
	}
}

// end ends everything that the client has started and waits for it. It runs on a goroutine of
// its own, because a function of the user that hangs may hold locks that it needs.
func (c *Client) end() {
	c.mu.Lock()
	var watches []*Watch
	for _, e := range c.entries {
		watches = append(watches, e.list()...)
	}
	var patterns []*ServiceWatch
	for _, p := range c.patterns {
		patterns = append(patterns, p.all()...)
	}
	for _, f := range c.queries {
		f.cancel()
	}
	c.mu.Unlock()
	for _, w := range watches {
		w.end()
	}
	for _, w := range patterns {
		w.end()
	}
	c.endRegistrations()
	c.changes.send()
	c.disk.flush()
	c.running.Wait() // nothing is started any more
	if h, ok := c.plain.(*httpmode.Transport); ok {
		h.Release()
	}
	close(c.ended)
}

// complete fills in the default namespace and group of a service and returns what is wrong with
// its name.
func (c *Client) complete(s Service) (Service, error) {
	s.Namespace = cmp.Or(s.Namespace, c.cfg.namespace)
	s.Group = cmp.Or(s.Group, c.cfg.group)
	return s, s.check()
}

// broadcast wakes all goroutines that wait for a change.
type broadcast struct {
	mu sync.Mutex
	ch chan struct{}
}

// next returns a channel that is closed by the next send.
func (b *broadcast) next() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ch == nil {
		b.ch = make(chan struct{})
	}
	return b.ch
}

func (b *broadcast) send() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ch != nil {
		close(b.ch)
		b.ch = nil
	}
}
