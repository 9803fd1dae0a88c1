package server

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
)

// TestMemberChecksPortsFirst starts members that can never join. They must report a port that is in
// use instead of waiting.
func TestMemberChecksPortsFirst(t *testing.T) {
	t.Parallel()
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	for name, take := range map[string]func(*Config){
		"HTTP":     func(c *Config) { c.Listen = append(c.Listen, tcp.Addr().String()) },
		"gRPC":     func(c *Config) { c.GRPCListen = tcp.Addr().String() },
		"UDP push": func(c *Config) { c.UDP.Port = udp.LocalAddr().(*net.UDPAddr).Port },
		"DNS":      func(c *Config) { c.DNS.Listen = tcp.Addr().String() },
	} {
		cfg := DefaultConfig()
		cfg.Listen = []string{"127.0.0.1:0"}
		cfg.GRPCListen = grpcOff
		cfg.DataDir = t.TempDir()
		cfg.Cluster = ClusterConfig{Listen: "self:1", Secret: "none", Join: []string{"absent:1"}}
		take(&cfg)
		s, err := New(cfg, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		s.network = peertest.New().Host(cfg.Cluster.Listen)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		if err := s.Run(ctx); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("%s: Run = %v, want an error about the port", name, err)
		}
		cancel()
	}
}

// boundPort stands for a listener whose port the system has chosen.
type boundPort struct {
	net.Listener
	port     int
	isClosed bool
}

func (b *boundPort) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: b.port} }

func (b *boundPort) Close() error {
	b.isClosed = true
	return nil
}

func TestFreePortLeavesRoomForGRPC(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		listen, grpc string
		bound        int
		wantLower    bool
	}{
		"too high":               {"127.0.0.1:0", "", 64536, true},
		"the highest that fits":  {"127.0.0.1:0", "", 64535, false},
		"the operator's choice":  {"127.0.0.1:65000", "", 65000, false},
		"without a gRPC port":    {"127.0.0.1:0", grpcOff, 65000, false},
		"with another gRPC port": {"127.0.0.1:0", "127.0.0.1:9848", 65000, false},
	} {
		s := &Server{cfg: Config{Listen: []string{tt.listen}, GRPCListen: tt.grpc}}
		first := &boundPort{port: tt.bound}
		ln := s.leaveRoomForGRPC(t.Context(), first)
		if _, port := hostPort(ln.Addr()); (port < tt.bound) != tt.wantLower || first.isClosed != tt.wantLower {
			t.Errorf("%s: port %d became %d, and was closed: %t", name, tt.bound, port, first.isClosed)
		}
		_ = ln.Close()
	}
}
