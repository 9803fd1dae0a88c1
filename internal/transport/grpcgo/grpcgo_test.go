package grpcgo

import (
	"log/slog"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn/grpcconntest"
)

// start serves on a free port of loopback.
func start(t *testing.T, h grpcconn.Handler, limits grpcconntest.Limits) grpcconntest.Server {
	t.Helper()
	return grpcconntest.Serve(t, New(Config{
		MaxConns: limits.Conns, MaxConnsPerIP: limits.ConnsPerIP, MaxMessageBytes: limits.Message, MaxStreams: limits.Streams,
	}, h, slog.New(slog.DiscardHandler)))
}

func TestTransport(t *testing.T) { grpcconntest.Run(t, start) }
