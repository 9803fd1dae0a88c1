// Package configstest has configurations in memory, for the tests of programs that use package
// configs. It opens no socket, so it also works with testing/synctest.
package configstest

import (
	"cmp"
	"context"
	"sync"
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/client/internal/configwire"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// Server holds configurations in memory. The zero value is an empty server. It is safe for
// concurrent use.
type Server struct {
	mu       sync.Mutex
	contents map[configwire.Key]configwire.Content
	down     bool
	changed  chan struct{} // closed at the next change; nil if nobody waits
}

// NewClient returns a client of s. It ignores options for connections. The caller closes it.
func (s *Server) NewClient(options ...rollcall.Option) (*configs.Client, error) {
	//nolint:staticcheck // deprecated only for callers outside the SDK
	setup, err := rollcall.ConfigSetup(append([]rollcall.Option{rollcall.WithServers("memory")}, options...))
	if err != nil {
		return nil, err
	}
	setup.GRPC = transport{s}
	setup.HTTP = nil
	setup.Refresh = nil
	return configs.NewFromSetup(setup), nil //nolint:staticcheck // deprecated only for callers outside the SDK
}

// Client is [Server.NewClient] for a test, at whose end the client is closed.
func (s *Server) Client(t testing.TB, options ...rollcall.Option) *configs.Client {
	t.Helper()
	c, err := s.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// SetDown makes all requests fail with rollcall.ErrNotConnected, or work again.
func (s *Server) SetDown(down bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.down = down
	s.notify()
}

func (s *Server) notify() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// serve calls f with the lock held, unless the server is down.
func (s *Server) serve(f func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down {
		return &wire.Error{Kind: wire.NotConnected, Server: "memory", Message: "the server is down"}
	}
	if s.contents == nil {
		s.contents = map[configwire.Key]configwire.Content{}
	}
	return f()
}

type transport struct{ *Server }

func (t transport) Get(_ context.Context, key configwire.Key) (content configwire.Content, err error) {
	err = t.serve(func() error { content = t.contents[key]; return nil })
	return content, err
}

func (t transport) Publish(_ context.Context, key configwire.Key, p configwire.Publication) error {
	return t.serve(func() error {
		before, exists := t.contents[key]
		if exists && p.IfMD5 != "" && p.IfMD5 != before.MD5 {
			return configwire.Conflict("memory")
		}
		t.contents[key] = configwire.Content{Text: p.Text, Type: cmp.Or(p.Type, before.Type, "text"), MD5: configwire.MD5(p.Text)}
		t.notify()
		return nil
	})
}

func (t transport) Delete(_ context.Context, key configwire.Key) error {
	return t.serve(func() error {
		delete(t.contents, key)
		t.notify()
		return nil
	})
}

func (t transport) Listen(ctx context.Context, known map[configwire.Key]string) (changed []configwire.Key, err error) {
	var next chan struct{}
	err = t.serve(func() error {
		for key, md5 := range known {
			if t.contents[key].MD5 != md5 {
				changed = append(changed, key)
			}
		}
		if t.changed == nil {
			t.changed = make(chan struct{})
		}
		next = t.changed
		return nil
	})
	if err != nil || len(changed) > 0 {
		return changed, err
	}
	select {
	case <-next:
		return nil, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (transport) Close() {}
