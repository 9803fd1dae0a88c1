package sdk

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/servertest"
)

// answerLoser is a connection that ends instead of delivering the answer to the first conditional
// publish of any connection.
type answerLoser struct {
	net.Conn
	used   *atomic.Bool
	stored <-chan struct{} // closed when the server has stored the publish
	losing atomic.Bool
}

func (c *answerLoser) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte("casMd5")) && c.used.CompareAndSwap(false, true) {
		c.losing.Store(true)
	}
	return c.Conn.Write(p)
}

func (c *answerLoser) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.losing.Load() {
		<-c.stored
		_ = c.Close()
		return 0, io.ErrUnexpectedEOF
	}
	return n, err
}

func TestStoredPublishIsNoConflict(t *testing.T) {
	eachConfigProtocol(t, func(t *testing.T, protocol []rollcall.Option) {
		s := servertest.New(t)
		key := configs.Key{DataID: "counter"}
		direct := configClient(t, protocol, rollcall.WithServers(s.Addr()))
		publishConfig(t, direct, key, "1")
		watch, err := direct.Watch(t.Context(), key)
		if err != nil {
			t.Fatal(err)
		}
		first := watch.Value().MD5

		var used atomic.Bool
		stored := make(chan struct{})
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return &answerLoser{Conn: conn, used: &used, stored: stored}, nil
		}
		// With a second address, HTTP repeats the request too.
		_, port, _ := net.SplitHostPort(s.Addr())
		c := configClient(t, protocol, rollcall.WithServers(s.Addr(), net.JoinHostPort("localhost", port)), rollcall.WithDialer(dial))
		result := make(chan error, 1)
		go func() { result <- c.Publish(t.Context(), key, "2", configs.IfMD5(first)) }()
		awaitContent(t, watch, "2")
		close(stored)
		if err := <-result; errors.Is(err, rollcall.ErrConflict) || !errors.Is(err, rollcall.ErrNotConnected) {
			t.Errorf("a publish whose answer was lost returned %v, want an unknown outcome", err)
		}
		if err := c.Publish(t.Context(), key, "3", configs.IfMD5(first)); !errors.Is(err, rollcall.ErrConflict) {
			t.Errorf("a later publish returned %v, want a conflict", err)
		}
	})
}
