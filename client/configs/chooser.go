package configs

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/configwire"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

const (
	// refreshEvery is how long the list of servers is used before it is read again.
	refreshEvery = 30 * time.Second
	// httpFor is how long a client stays with HTTP if gRPC has never worked.
	httpFor = 5 * time.Minute
	// grpcOutage is how long gRPC must fail, after it has worked, before the client listens over
	// HTTP. Gray releases by percentage or label do not reach it there, so a crash of one server or
	// an election must not send it there. It is also how long the client then stays with HTTP.
	grpcOutage = 20 * time.Second
)

// chooser is a transport that uses gRPC if a server can be reached that way, and HTTP otherwise.
type chooser struct {
	setup configwire.Setup

	mu         sync.Mutex
	refreshed  time.Time // when the list of servers was last read
	httpUntil  time.Time // until when HTTP is tried first
	grpcWorked bool      // a server has answered over gRPC
	grpcAlive  time.Time // when one last did, or had a connection
}

// try calls f with the preferred transport, and with the other one if no server was reached. If
// patient is set, it leaves out HTTP while an outage of gRPC may be short.
func (c *chooser) try(ctx context.Context, patient bool, f func(configwire.Transport) error) error {
	preferHTTP, err := c.prepare(ctx)
	switch {
	case err != nil:
		return err
	case c.setup.HTTP == nil:
		return f(c.setup.GRPC)
	case c.setup.GRPC == nil:
		return f(c.setup.HTTP)
	}
	if preferHTTP && !(patient && c.grpcMayReturn()) {
		if err := f(c.setup.HTTP); !unreachable(err) || ctx.Err() != nil {
			return err
		}
		return c.tryGRPC(ctx, f)
	}
	err = c.tryGRPC(ctx, f)
	if !unreachable(err) || ctx.Err() != nil || patient && c.grpcMayReturn() {
		return err
	}
	err = f(c.setup.HTTP)
	if !unreachable(err) {
		c.stayWithHTTP()
	}
	return err
}

// tryGRPC calls f with gRPC, and records whether a server was reached.
func (c *chooser) tryGRPC(ctx context.Context, f func(configwire.Transport) error) error {
	err := f(c.setup.GRPC)
	failure, _ := errors.AsType[*wire.Error](err)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case ctx.Err() != nil:
	case !unreachable(err):
		c.grpcWorked = true
		c.grpcAlive = time.Now()
		c.httpUntil = time.Time{}
	case failure != nil && failure.Kind == wire.NotConnected && !failure.Unsent: // a connection has ended
		c.grpcAlive = time.Now()
	}
	return err
}

// grpcMayReturn reports whether gRPC has worked until a moment ago.
func (c *chooser) grpcMayReturn() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.grpcWorked && time.Since(c.grpcAlive) < grpcOutage
}

func (c *chooser) stayWithHTTP() {
	c.mu.Lock()
	defer c.mu.Unlock()
	stay := httpFor
	if c.grpcWorked {
		stay = grpcOutage
	}
	c.httpUntil = time.Now().Add(stay)
}

func unreachable(err error) bool {
	return err != nil && (wire.KindOf(err) == wire.NotConnected || wire.KindOf(err) == wire.Unsupported)
}

// prepare reads the list of servers if it is due. Only the first reading must succeed.
func (c *chooser) prepare(ctx context.Context) (preferHTTP bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.setup.Refresh != nil && time.Since(c.refreshed) >= refreshEvery {
		if err := c.setup.Refresh(ctx); err != nil && c.refreshed.IsZero() {
			return false, &wire.Error{Kind: wire.NotConnected, Err: err}
		}
		c.refreshed = time.Now()
	}
	return time.Now().Before(c.httpUntil), nil
}

func (c *chooser) Get(ctx context.Context, key configwire.Key) (content configwire.Content, err error) {
	err = c.try(ctx, false, func(t configwire.Transport) (err error) { content, err = t.Get(ctx, key); return err })
	return content, err
}

func (c *chooser) Publish(ctx context.Context, key configwire.Key, p configwire.Publication) error {
	var lost error // of an attempt that may have been stored
	p.Doubt = func(err error) { lost = err }
	err := c.try(ctx, false, func(t configwire.Transport) error { return t.Publish(ctx, key, p) })
	if lost != nil && wire.KindOf(err) == wire.Conflict {
		// The repeated request may have met the content of that attempt.
		return &wire.Error{Kind: wire.NotConnected, Err: fmt.Errorf("the content may or may not have been stored: %w", lost)}
	}
	return err
}

func (c *chooser) Delete(ctx context.Context, key configwire.Key) error {
	return c.try(ctx, false, func(t configwire.Transport) error { return t.Delete(ctx, key) })
}

func (c *chooser) Listen(ctx context.Context, md5s map[configwire.Key]string) (changed []configwire.Key, err error) {
	err = c.try(ctx, true, func(t configwire.Transport) (err error) { changed, err = t.Listen(ctx, md5s); return err })
	return changed, err
}

func (c *chooser) Close() {
	for _, t := range []configwire.Transport{c.setup.GRPC, c.setup.HTTP} {
		if t != nil {
			t.Close()
		}
	}
}
