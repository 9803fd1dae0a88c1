package h2

import (
	"log/slog"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn/grpcconntest"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcgo"
)

// startGRPCGo serves with grpc-go on a free port of loopback.
func startGRPCGo(t *testing.T, h grpcconn.Handler, limits grpcconntest.Limits) grpcconntest.Server {
	t.Helper()
	return grpcconntest.Serve(t, grpcgo.New(grpcgo.Config{
		MaxConns: limits.Conns, MaxConnsPerIP: limits.ConnsPerIP, MaxMessageBytes: limits.Message, MaxStreams: limits.Streams,
	}, h, slog.New(slog.DiscardHandler)))
}

// A client gets the same answers as from grpc-go, except for the differences that are listed
// with a reason.
func TestSameAsGRPCGo(t *testing.T) { grpcconntest.Compare(t, start, startGRPCGo) }
