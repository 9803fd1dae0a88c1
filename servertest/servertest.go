// Package servertest runs real servers and clusters for tests: on port 0, with a data
// directory of their own, stopped when the test ends. They probe persistent
// instances on this machine only; others keep their health.
package servertest

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"runtime"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/server"
)

// Server is a running server.
type Server struct {
	*server.Server
	dir  string
	stop context.CancelFunc
	done chan error // gets the result of Run; nil after that was received
}

// Option changes the configuration of a server before it is made.
type Option func(*server.Config)

// WithDataDir gives the server a directory that outlives it.
func WithDataDir(dir string) Option { return func(c *server.Config) { c.DataDir = dir } }

// WithOwnHost gives the server a loopback address that no other test uses, see [OwnHost].
func WithOwnHost() Option {
	return func(c *server.Config) { c.Listen = []string{net.JoinHostPort(OwnHost(), "0")} }
}

// OwnHost returns a loopback address at random. A port on it stays free while no server has
// it, since other sockets are on 127.0.0.1. So a server can stop and start again there. Only
// Linux has more than one loopback address; elsewhere it is 127.0.0.1.
func OwnHost() string {
	if runtime.GOOS != "linux" {
		return "127.0.0.1"
	}
	return fmt.Sprintf("127.%d.%d.%d", 1+rand.N(254), rand.N(256), 1+rand.N(254))
}

// New starts a server without logins on loopback, and waits until it is ready. The test fails
// when it cannot start, or does not stop in order.
func New(t testing.TB, options ...Option) *Server {
	t.Helper()
	s := start(context.Background(), t, func() {}, options)
	s.WaitReady(t)
	return s
}

// Logged returns a test whose servers write their logs to w, with all levels. w must be safe for concurrent use.
func Logged(t testing.TB, w io.Writer) testing.TB { return logged{t, w} }

type logged struct {
	testing.TB
	log io.Writer
}

// start runs a server until ctx or the test ends. It calls onFailure if the server ends with an error.
func start(ctx context.Context, t testing.TB, onFailure func(), options []Option) *Server {
	t.Helper()
	cfg := server.DefaultConfig()
	cfg.Listen = []string{"127.0.0.1:0"}
	cfg.UDP.Host = "127.0.0.1"
	cfg.DataDir = t.TempDir()
	cfg.Auth.Enabled = false
	cfg.Auth.Chosen = true // an option may turn logins on
	cfg.Health.ProbeAllow = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}
	// Clients in a test may get little processor time.
	cfg.HTTP.HeaderTimeout = 2 * time.Minute
	cfg.HTTP.BodyTimeout = 2 * time.Minute
	cfg.HTTP.WriteTimeout = 2 * time.Minute
	for _, option := range options {
		option(&cfg)
	}
	handler := slog.DiscardHandler
	if l, ok := t.(logged); ok {
		handler = slog.NewTextHandler(l.log, &slog.HandlerOptions{Level: slog.LevelDebug})
	}
	srv, err := server.New(cfg, slog.New(handler))
	if err != nil {
		t.Fatalf("make a server: %v", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	s := &Server{Server: srv, dir: cfg.DataDir, stop: cancel, done: done}
	go func() {
		err := srv.Run(ctx)
		if err != nil {
			onFailure()
		}
		done <- err
	}()
	t.Cleanup(func() { s.Stop(t) })
	return s
}

// WaitReady waits until the server is ready. The test fails if the server ends first.
func (s *Server) WaitReady(t testing.TB) {
	t.Helper()
	select {
	case <-s.Ready():
	case err := <-s.done:
		s.done = nil
		t.Fatalf("start a server: %v", err)
	}
}

// Stop ends the server and waits for it. Stopping it again does nothing.
func (s *Server) Stop(t testing.TB) {
	t.Helper()
	s.stop()
	if s.done == nil {
		return
	}
	err := <-s.done
	s.done = nil
	if err != nil {
		t.Errorf("stop the server: %v", err)
	}
}

// URL returns the base URL of the HTTP APIs, without a trailing slash.
func (s *Server) URL() string { return "http://" + s.Addr() }

// Addr returns host:port of the HTTP listener.
func (s *Server) Addr() string { return s.Addrs().HTTP[0].String() }

// DataDir returns the server's data directory.
func (s *Server) DataDir() string { return s.dir }
