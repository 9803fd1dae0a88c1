package rollcall

import (
	"context"
	"errors"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// lookupTime limits a look-up whose context has no deadline.
const lookupTime = 5 * time.Second

var errNoAnswer = errors.New("no answer so far")

// sharedQuery is a request that several callers of Lookup wait for.
type sharedQuery struct {
	waiting int // guarded by Client.mu
	cancel  context.CancelFunc
	done    chan struct{}
	list    wire.List
	err     error
}

// Lookup asks a server for the current state of a service. Concurrent look-ups of a service
// share one request. Without a deadline in ctx, it gives up after 5 s. A program that sends
// requests to a service all the time should use [Client.Watch] instead, whose state is in
// memory.
//
// While the failover switch is on, Lookup returns the failover data. If no server can be
// reached, it returns the state from the disk cache, if there is one.
func (c *Client) Lookup(ctx context.Context, s Service, options ...QueryOption) (*Snapshot, error) {
	var f filter
	faults := applyEach(options, func(o QueryOption) { o.applyQuery(&f) })
	s, named := c.complete(s)
	if err := errors.Join(append(f.faults, faults, named)...); err != nil {
		return nil, opError("lookup", s, err)
	}
	whole, err := c.lookup(ctx, s.wire())
	if err != nil {
		return nil, opError("lookup", s, err)
	}
	return f.apply(c, whole), nil
}

func (c *Client) lookup(ctx context.Context, s wire.Service) (*Snapshot, error) {
	if over := c.disk.failover(s); over != nil {
		return over, nil
	}
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, lookupTime)
		defer cancel()
	}
	list, err := c.query(ctx, s)
	v := new(view)
	switch {
	case err == nil:
		v, _, err = v.take(&list, request{own: true}, 0)
	case errors.Is(err, ErrClosed):
	case wire.KindOf(err) == wire.NotConnected:
		if raw, at, ok := c.disk.load(s); ok {
			v, err = v.fromDisk(raw, at)
		}
	}
	if err != nil {
		return nil, err
	}
	return &Snapshot{SnapshotInfo{Service: Service(s), Source: v.source(), Time: v.at, Protected: v.protected}, v.instances}, nil
}

// query requests the state of a service, or joins a request that is already running.
func (c *Client) query(ctx context.Context, s wire.Service) (wire.List, error) {
	c.mu.Lock()
	if c.isClosed() {
		c.mu.Unlock()
		return wire.List{}, ErrClosed
	}
	f := c.queries[s]
	if f == nil {
		flying, cancel := context.WithTimeout(context.WithoutCancel(ctx), operation)
		f = &sharedQuery{cancel: cancel, done: make(chan struct{})}
		c.queries[s] = f
		c.running.Go(func() { c.runQuery(flying, s, f) })
	}
	f.waiting++
	c.mu.Unlock()
	defer c.leaveQuery(s, f)
	for {
		changed := c.changes.next()
		if err := c.unreached(); err != nil && c.disk.has(s) {
			return wire.List{}, err
		}
		select {
		case <-f.done:
			return f.list, f.err
		case <-changed:
		case <-ctx.Done():
			last := errNoAnswer
			if c.link.Load() == nil {
				last = *c.lastError.Load()
			}
			return wire.List{}, contextError(ctx, &wire.Error{Kind: wire.NotConnected, Err: last})
		}
	}
}

// unreached returns why the client is not connected. It returns nil if it is connected or
// has not tried yet.
func (c *Client) unreached() error {
	last := *c.lastError.Load()
	if c.link.Load() != nil || c.isClosed() || errors.Is(last, errNotTried) {
		return nil
	}
	return &wire.Error{Kind: wire.NotConnected, Err: last}
}

// leaveQuery ends one caller's wait for a request. The last caller cancels it.
func (c *Client) leaveQuery(s wire.Service, f *sharedQuery) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f.waiting--
	if f.waiting == 0 {
		f.cancel()
		if c.queries[s] == f {
			delete(c.queries, s)
		}
	}
}

// runQuery waits for a connection and makes the request.
func (c *Client) runQuery(ctx context.Context, s wire.Service, f *sharedQuery) {
	defer close(f.done)
	l, err := c.linked(ctx)
	if err == nil {
		started := time.Now()
		f.list, err = l.transport.Query(ctx, s)
		c.done("lookup", s, started, err)
	}
	f.err = err
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed() && f.err != nil {
		f.err = ErrClosed
	}
	if c.queries[s] == f {
		delete(c.queries, s)
	}
}

// linked waits for a connection.
func (c *Client) linked(ctx context.Context) (*link, error) {
	for {
		changed := c.changes.next()
		if l := c.link.Load(); l != nil {
			return l, nil
		}
		if c.isClosed() {
			return nil, ErrClosed
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
