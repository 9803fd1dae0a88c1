package dnsapi

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sync/errgroup"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// ioTimeout bounds reading a query and writing its answer over TCP.
	ioTimeout = 5 * time.Second
	// maxQueries is the maximum number of concurrent queries. Further ones are dropped;
	// resolvers repeat them.
	maxQueries = 256
	// maxConns is the maximum number of open TCP connections. Further ones are closed.
	maxConns = 256
)

// Server answers DNS queries. Create it with [New], then call Listen and Run.
type Server struct {
	cfg     Config
	answers *answers
	busy    chan struct{} // holds a token for each query that is being answered
	log     *slog.Logger

	udp net.PacketConn
	tcp net.Listener
}

// New returns a server that answers from r. It does no I/O. Pass the events of the registry to
// [Server.Emit], at the latest from the call of Run on.
func New(cfg Config, r Registry, logger *slog.Logger) *Server {
	return &Server{
		cfg: cfg, answers: newAnswers(cfg, r),
		busy: make(chan struct{}, maxQueries), log: logger.With("component", "dns"),
	}
}

// Emit implements [registry.Sink]. A new service has its names at once.
func (s *Server) Emit(e *registry.Event) { s.answers.index.apply(e) }

// Listen opens the sockets, UDP and TCP on one port.
func (s *Server) Listen(ctx context.Context) error {
	var lc net.ListenConfig
	tcp, err := lc.Listen(ctx, "tcp", s.cfg.Listen)
	if err != nil {
		return fmt.Errorf("dns.listen: %w", err)
	}
	udp, err := lc.ListenPacket(ctx, "udp", tcp.Addr().String())
	if err != nil {
		return errors.Join(fmt.Errorf("dns.listen: %w", err), tcp.Close())
	}
	s.tcp = &limitedListener{tcp, make(chan struct{}, maxConns)}
	s.udp = udp
	return nil
}

// CheckPort returns the error that [Server.Listen] would return now, or nil if DNS is off.
func (c Config) CheckPort(ctx context.Context) error {
	if !c.Enabled() {
		return nil
	}
	s := Server{cfg: c}
	if err := s.Listen(ctx); err != nil {
		return err
	}
	return errors.Join(s.tcp.Close(), s.udp.Close())
}

// Addr returns the address after Listen.
func (s *Server) Addr() net.Addr { return s.tcp.Addr() }

// Run answers queries until ctx ends. Call Listen first.
func (s *Server) Run(ctx context.Context) error {
	s.answers.index.load(s.answers.registry)
	if self := hostOf(s.Addr()); !self.IsUnspecified() {
		s.answers.self = self
	}
	handler := dns.HandlerFunc(s.serve)
	servers := []*dns.Server{
		{PacketConn: s.udp, Handler: handler, UDPSize: maxQuery},
		{Listener: s.tcp, Handler: handler, ReadTimeout: ioTimeout, WriteTimeout: ioTimeout, MaxTCPQueries: 100},
	}
	s.log.Info("answering DNS queries", "address", s.Addr().String(), "domain", s.cfg.Domain)
	var group errgroup.Group
	for _, server := range servers {
		started := make(chan struct{})
		server.NotifyStartedFunc = func() { close(started) }
		group.Go(func() error {
			if err := server.ActivateAndServe(); err != nil && ctx.Err() == nil {
				return fmt.Errorf("answer DNS queries: %w", err)
			}
			return nil
		})
		group.Go(func() error {
			<-started // a server that has not started cannot be shut down
			<-ctx.Done()
			stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), ioTimeout)
			defer cancel()
			return server.ShutdownContext(stop)
		})
	}
	return group.Wait()
}

func (s *Server) serve(w dns.ResponseWriter, query *dns.Msg) {
	select {
	case s.busy <- struct{}{}:
		defer func() { <-s.busy }()
	default:
		return
	}
	_, overTCP := w.RemoteAddr().(*net.TCPAddr)
	if err := w.WriteMsg(s.answers.to(query, client{hostOf(w.RemoteAddr()), overTCP})); err != nil {
		s.log.Debug("cannot send a DNS response", "client", w.RemoteAddr().String(), "err", err)
	}
}

// hostOf returns the IP address of a TCP or UDP address.
func hostOf(addr net.Addr) netip.Addr {
	if a, ok := addr.(interface{ AddrPort() netip.AddrPort }); ok {
		return a.AddrPort().Addr().Unmap()
	}
	return netip.Addr{}
}

// limitedListener closes new connections while cap(open) connections are open.
type limitedListener struct {
	net.Listener
	open chan struct{} // holds a token for each open connection
}

// Accept implements [net.Listener].
func (l *limitedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		select {
		case l.open <- struct{}{}:
			return &countedConn{Conn: conn, open: l.open}, nil
		default:
			conn.Close()
		}
	}
}

// countedConn removes its token from open when it is closed.
type countedConn struct {
	net.Conn
	open chan struct{}
	once sync.Once
}

// Close implements [net.Conn].
func (c *countedConn) Close() error {
	c.once.Do(func() { <-c.open })
	return c.Conn.Close()
}
