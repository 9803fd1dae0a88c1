package h2

import (
	"log/slog"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn/grpcconntest"
)

// start serves on a free port of loopback.
func start(t *testing.T, h grpcconn.Handler, limits grpcconntest.Limits) grpcconntest.Server {
	t.Helper()
	return grpcconntest.Serve(t, New(configOf(limits), h, slog.New(slog.DiscardHandler)))
}

func configOf(l grpcconntest.Limits) Config {
	return Config{
		MaxConns: l.Conns, MaxConnsPerIP: l.ConnsPerIP, MaxMessageBytes: l.Message, MaxMessageMemory: 64 << 20,
		MaxStreams: l.Streams, Keepalive: time.Minute,
	}
}

func TestTransport(t *testing.T) { grpcconntest.Run(t, start) }

func TestFrameScripts(t *testing.T) { grpcconntest.RunScripts(t, start) }
