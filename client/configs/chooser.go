package configs

import (
	"context"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/configwire"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

const (
	// refreshEvery is how long the list of servers is used before it is read again.
	refreshEvery = 30 * time.Second
	// httpFor is how long a client stays with HTTP after only that has worked.
	httpFor = 5 * time.Minute
)

// chooser is a transport that uses gRPC if a server can be reached that way, and HTTP otherwise.
type chooser struct {
	setup configwire.Setup

	mu        sync.Mutex
	refreshed time.Time // when the list of servers was last read
	httpSince time.Time // when HTTP last worked in place of gRPC
}

// try calls f with the preferred transport, and with the other one if no server was reached.
func (c *chooser) try(ctx context.Context, f func(configwire.Transport) error) error {
	preferHTTP, err := c.prepare(ctx)
	switch {
	case err != nil:
		return err
	case c.setup.HTTP == nil:
		return f(c.setup.GRPC)
	case c.setup.GRPC == nil:
		return f(c.setup.HTTP)
	}
	first, second, httpSince := c.setup.GRPC, c.setup.HTTP, time.Now()
	if preferHTTP {
		first, second, httpSince = second, first, time.Time{}
	}
	if err = f(first); !unreachable(err) || ctx.Err() != nil {
		return err
	}
	if err = f(second); !unreachable(err) {
		c.mu.Lock()
		c.httpSince = httpSince
		c.mu.Unlock()
	}
	return err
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
	return time.Since(c.httpSince) < httpFor, nil
}

func (c *chooser) Get(ctx context.Context, key configwire.Key) (content configwire.Content, err error) {
	err = c.try(ctx, func(t configwire.Transport) (err error) { content, err = t.Get(ctx, key); return err })
	return content, err
}

func (c *chooser) Publish(ctx context.Context, key configwire.Key, p configwire.Publication) error {
	return c.try(ctx, func(t configwire.Transport) error { return t.Publish(ctx, key, p) })
}

func (c *chooser) Delete(ctx context.Context, key configwire.Key) error {
	return c.try(ctx, func(t configwire.Transport) error { return t.Delete(ctx, key) })
}

func (c *chooser) Listen(ctx context.Context, held map[configwire.Key]string) (changed []configwire.Key, err error) {
	err = c.try(ctx, func(t configwire.Transport) (err error) { changed, err = t.Listen(ctx, held); return err })
	return changed, err
}

func (c *chooser) Close() {
	for _, t := range []configwire.Transport{c.setup.GRPC, c.setup.HTTP} {
		if t != nil {
			t.Close()
		}
	}
}
