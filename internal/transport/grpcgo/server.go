package grpcgo

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/admission"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
)

// Server serves connections. Create it with [New].
type Server struct {
	handler   grpcconn.Handler
	log       *slog.Logger
	admission *admission.Limiter
	health    *health.Server
	queue     *queue
	stopping  atomic.Bool

	mu    sync.Mutex
	conns map[*conn]struct{}

	incoming sync.Pool // *incoming
	outgoing sync.Pool // *outgoing
	options  []grpc.ServerOption
}

// New returns a server that passes messages to handler. It starts nothing; cfg must be
// valid.
func New(cfg Config, handler grpcconn.Handler, logger *slog.Logger) *Server {
	s := &Server{
		handler:   handler,
		log:       logger.With("component", "grpc"),
		admission: admission.New(cfg.MaxConns, cfg.MaxConnsPerIP),
		health:    health.NewServer(),
		queue:     newQueue(),
		conns:     map[*conn]struct{}{},
		options: []grpc.ServerOption{
			grpc.ForceServerCodecV2(codec{}),
			grpc.MaxRecvMsgSize(cfg.MaxMessageBytes),
			grpc.MaxConcurrentStreams(uint32(cfg.MaxStreams)),
			grpc.MaxHeaderListSize(maxHeaders),
			grpc.ReadBufferSize(readBuffer),
			grpc.WriteBufferSize(writeBuffer),
			grpc.StaticStreamWindowSize(window),
			grpc.StaticConnWindowSize(window),
			grpc.ConnectionTimeout(handshakeTime),
			grpc.KeepaliveParams(keepalive.ServerParameters{Time: silence, Timeout: pingAnswer}),
			grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: minPing, PermitWithoutStream: true}),
			grpc.WaitForHandlers(true),
		},
	}
	s.incoming.New = func() any { return new(incoming) }
	s.outgoing.New = func() any { return &outgoing{server: s} }
	return s
}

// SetServing sets the answer of the health service (grpc.health.v1). The initial state
// is serving.
func (s *Server) SetServing(serving bool) {
	status := healthpb.HealthCheckResponse_NOT_SERVING
	if serving {
		status = healthpb.HealthCheckResponse_SERVING
	}
	for _, service := range []string{"", grpcv2.UnaryService, grpcv2.StreamService} {
		s.health.SetServingStatus(service, status)
	}
}

// Connections returns how many connections are open, and how many were refused because
// of a limit.
func (s *Server) Connections() (served int, refused uint64) {
	total, perAddress := s.admission.Refused()
	return s.admission.Connections(), total + perAddress
}

// Refused returns how many connections were refused because of the total limit and
// because of the limit per address.
func (s *Server) Refused() (total, perAddress uint64) { return s.admission.Refused() }

// ServeConn serves a connection in the background. Only if a limit is exceeded, it
// refuses the connection before it returns, which takes up to a second. prefix holds
// bytes that have been read from it already. The caller handles TLS.
func (s *Server) ServeConn(_ context.Context, nc net.Conn, prefix []byte) {
	c := newConn(s, nc, prefix)
	if r := s.admission.Admit(c.peer.Addr()); r != nil {
		s.log.Debug("connection refused", "reason", r, "client_id", c.peer)
		s.refuse(nc, prefix, r)
		return
	}
	s.mu.Lock()
	s.conns[c] = struct{}{}
	s.mu.Unlock()
	c.session = s.handler.Accept(closer{c})
	if !s.queue.put(c) {
		_ = c.Conn.Close()
		c.closed()
	}
}

// Run serves until ctx ends. Then it ends every stream with UNAVAILABLE, waits up to a
// second for clients to disconnect, closes the remaining connections and returns nil.
// It may be called once.
func (s *Server) Run(ctx context.Context) error {
	g := grpc.NewServer(s.options...)
	s.register(g)
	s.SetServing(true)
	failed := make(chan error, 1)
	go func() { failed <- g.Serve(s.queue) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	s.stopping.Store(true)
	s.health.Shutdown()
	s.endAll(grpcconn.Status{Code: grpcconn.Unavailable, Message: "the server is stopping"})
	s.queue.close()
	stopped := make(chan struct{})
	go func() { g.GracefulStop(); close(stopped) }()
	timer := time.NewTimer(stopTime)
	defer timer.Stop()
	select {
	case <-stopped:
	case <-timer.C:
		g.Stop()
		<-stopped
	}
	if err := <-failed; err != nil && !errors.Is(err, net.ErrClosed) && !errors.Is(err, grpc.ErrServerStopped) {
		return err
	}
	return nil
}

func (s *Server) endAll(status grpcconn.Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		c.endStreams(status)
	}
}

// message returns an empty message.
func (s *Server) message() *outgoing {
	m := s.outgoing.Get().(*outgoing)
	if m.Buf == nil {
		m.Buf = make([]byte, grpcconn.Headroom, messageMemory)
	}
	return m
}

// recycle returns a message to the pool.
func (s *Server) recycle(m *outgoing) {
	if cap(m.Buf) > messageKept {
		return
	}
	*m = outgoing{server: s, Message: grpcconn.Message{Buf: m.Buf[:grpcconn.Headroom]}}
	s.outgoing.Put(m)
}
