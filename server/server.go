package server

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/frontend/grpcapi"
	v1 "github.com/rollcall-registry/rollcall/internal/frontend/httpapi/v1"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
	"github.com/rollcall-registry/rollcall/internal/transport/portmux"
)

// Server is one registry. Create it with [New] and start it with [Server.Run].
type Server struct {
	cfg   Config
	log   *slog.Logger
	ready chan struct{}
	addrs atomic.Pointer[Addrs]
	// state is the reason why the server is not ready; it points to nil if it is.
	state atomic.Pointer[error]
	// levels changes the log level at runtime; nil if the program did not pass a level.
	levels v1.LogLevels
	// showPassword reports the random password of the first administrator; may be nil.
	showPassword func(user, password string)
	version      string // see [WithVersion]
	// network connects members within one process, for simulations; nil for TCP.
	network peer.Network
	// simulation is nil outside of simulations.
	simulation *simulation
	// parts is set once the server is ready.
	parts atomic.Pointer[parts]
}

// simulation replaces the machine of a server that runs in virtual time. Such a server opens no
// sockets for clients, because they would stop that time.
type simulation struct {
	diskFault func() error  // see [consensus.Config]
	sink      registry.Sink // gets all events
	adapt     func(*parts)  // is called before the tasks start
	// listen runs for as long as the sockets for clients would be open.
	listen func(context.Context) error
}

// Option changes a server before it runs.
type Option func(*Server)

// WithLevel lets operators change the level of the log through the API.
func WithLevel(level *slog.LevelVar) Option {
	return func(s *Server) { s.levels = v1.OneLevel{Var: level} }
}

// Addrs are the addresses on which a server can be reached.
type Addrs struct {
	// HTTP has one address for each entry of Config.Listen, in the same order.
	HTTP []net.Addr
	// GRPC is the extra port for gRPC, or nil. The HTTP addresses also serve gRPC.
	GRPC net.Addr
	// DNS is the address for DNS queries over UDP and TCP, or nil.
	DNS net.Addr
	// UDP is the address that sends pushes and receives acknowledgements.
	UDP netip.AddrPort
}

// New returns a server. The error reports all faults of cfg. New does no I/O.
func New(cfg Config, logger *slog.Logger, options ...Option) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, log: logger, ready: make(chan struct{}), version: "unknown"}
	s.setState(errStarting)
	for _, option := range options {
		option(s)
	}
	return s, nil
}

// Ready returns a channel that is closed once the server answers. It stays open if Run
// fails before that.
func (s *Server) Ready() <-chan struct{} { return s.ready }

// Addrs returns the server's addresses, once it is ready.
func (s *Server) Addrs() Addrs {
	if a := s.addrs.Load(); a != nil {
		return *a
	}
	return Addrs{}
}

var errStarting = errors.New("starting")

// setState sets the result of readiness.
func (s *Server) setState(why error) { s.state.Store(&why) }

// readiness returns why the server is not ready for requests, or nil.
func (s *Server) readiness() error {
	return *s.state.Load()
}

// Run serves until ctx ends, writes everything to disk and returns nil. If the server
// cannot start or continue, it returns an error with the reason in one sentence. Call it
// once.
//
// Components start in the order of their dependencies: the durable state, the ephemeral
// instances from the last snapshot, the tasks that measure time, and finally the listeners.
// They stop in reverse order: stop accepting requests, send the last pushes, write the last
// snapshot of ephemeral instances, flush the history, close the durable log, unlock the
// directory.
func (s *Server) Run(ctx context.Context) (err error) {
	dir, err := datadir.Open(s.cfg.DataDir, s.log, historyDir, pushesDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	restore, err := state.PlanRestore(dir, raftDir, s.cfg.Restore, s.log)
	if err != nil {
		return err
	}
	p, err := s.assemble(dir)
	if err != nil {
		return err
	}
	sinks := p.sinks()
	if s.simulation != nil {
		s.simulation.adapt(p)
		sinks = append(sinks, s.simulation.sink)
	} else if p.node != nil {
		if err := s.checkPorts(context.WithoutCancel(ctx)); err != nil {
			return err
		}
	}
	group := newTaskGroup()
	defer func() {
		s.setState(grpcapi.ErrStopping)
		if p.node != nil {
			p.node.Leave()
			p.replica.Stop()
		}
		err = errors.Join(err, group.stop())
	}()
	stopJoinStatus := s.startJoinStatus(ctx, p)
	defer stopJoinStatus()
	if err := s.load(ctx, group, p); err != nil || ctx.Err() != nil {
		return err
	}
	if restore {
		if err := p.log.RestoreAtStart(s.cfg.Restore); err != nil {
			return err
		}
	}
	if err := p.pushes.open(); err != nil {
		return err
	}
	p.events.Open(sinks...)
	p.openNotes()
	if err := s.createAdmin(ctx, p); err != nil {
		return err
	}
	stopJoinStatus()
	if err := s.serve(ctx, group, p); err != nil {
		return err
	}
	return group.wait(ctx)
}

// load starts the log and the lease clock, and returns when the state is complete or ctx
// has ended.
func (s *Server) load(ctx context.Context, group *taskGroup, p *parts) error {
	saved, err := p.snapshotter.Open()
	if err != nil {
		return err
	}
	group.start(task{"durable log", p.log.Run})
	select {
	case <-p.log.Ready():
	case r := <-group.first:
		return r.fault()
	case <-ctx.Done():
		return nil
	}
	group.start(task{"lease clock", p.clock.Run})
	restore := func() error { return saved.Restore(ctx) }
	if p.node == nil {
		return restore()
	}
	p.node.Join(ctx)
	group.start(task{"cluster time", p.link.Time.Run})
	group.start(task{"provisional changes", p.replica.Run})
	return p.node.Open(ctx, restore)
}

// serve opens the listeners and starts all tasks that need the complete state.
func (s *Server) serve(ctx context.Context, group *taskGroup, p *parts) error {
	var addrs Addrs
	var clients []task
	if s.simulation == nil {
		var err error
		if addrs, clients, err = s.openSockets(ctx, group, p); err != nil {
			return err
		}
	} else {
		clients = []task{{"simulated clients", s.simulation.listen}}
	}
	if p.pushes != nil {
		group.start(task{"history of pushes", p.pushes.Run})
	}
	for _, task := range []task{
		{"disk watch", func(ctx context.Context) error { watchDisk(ctx, p.dir); return nil }},
		{"certificate", p.watchCertificate},
		{"history", p.history.Run},
		{"snapshots of ephemeral instances", p.saveEphemeral()},
		{"expiry", p.expirer.Run},
		{"probes", p.checker.Run},
	} {
		group.start(task)
	}
	if s.simulation == nil {
		group.start(task{"UDP push", p.udp.Run})
	}
	for _, task := range append([]task{
		{"configurations", p.configs.Run},
		{"gRPC clients", p.grpc.Run},
		{"gRPC connections", p.conns.Run},
		{"push", p.pusher.Run},
	}, clients...) {
		group.start(task)
	}
	if p.node != nil {
		group.start(task{"cluster", p.node.Run})
	}
	s.addrs.Store(&addrs)
	p.members.SetAddress(s.cfg.advertised(addrs.HTTP))
	s.parts.Store(p)
	s.setState(nil)
	close(s.ready)
	return nil
}

// openSockets opens the sockets for clients, and returns the tasks that accept their requests.
func (s *Server) openSockets(ctx context.Context, group *taskGroup, p *parts) (addrs Addrs, clients []task, err error) {
	ports, err := s.listen(ctx)
	if err != nil {
		return addrs, nil, err
	}
	addrs = ports.addrs()
	if err := p.udp.Listen(clientHosts(addrs.HTTP)); err != nil {
		ports.close()
		return addrs, nil, err
	}
	addrs.UDP = p.udp.Addr()
	clients = []task{{"clients", func(ctx context.Context) error {
		return ports.serve(ctx, portConfig(s.cfg, p), portmux.Backends{HTTP: p.http.ServeConn, GRPC: p.conns.ServeConn}, s.log)
	}}}
	if p.dns != nil {
		if err := p.dns.Listen(ctx); err != nil {
			ports.close()
			group.start(task{"UDP push", p.udp.Run}) // closes its socket when the group is stopped
			return addrs, nil, err
		}
		addrs.DNS, clients = p.dns.Addr(), append(clients, task{"DNS", p.dns.Run})
	}
	return addrs, clients, nil
}

// Reload applies the settings of cfg that can change while the server runs: the
// addresses that UDP pushes may go to, and the connection limits. It also reads the
// certificate again. The caller has validated cfg.
func (s *Server) Reload(cfg Config) {
	p := s.parts.Load()
	if p == nil {
		return
	}
	p.udp.Admission().SetAllowed(cfg.UDP.Allow)
	p.rate.Limit(cfg.ClientRate)
	p.http.Limit(cfg.HTTP.MaxConns, cfg.HTTP.MaxConnsPerIP)
	p.conns.Limit(cfg.GRPCConn.MaxConns, cfg.GRPCConn.MaxConnsPerIP)
	if p.certs != nil {
		p.certs.Reload()
	}
}

// clientHosts returns the IP addresses of the listeners for HTTP.
func clientHosts(listeners []net.Addr) (hosts []netip.Addr) {
	for _, l := range listeners {
		if tcp, ok := l.(*net.TCPAddr); ok {
			hosts = append(hosts, tcp.AddrPort().Addr().Unmap())
		}
	}
	return hosts
}

// advertised returns the address at which clients reach the server. By default it is that of
// the first listener. The configuration has been validated.
func (c Config) advertised(listeners []net.Addr) (string, int) {
	host, text, err := net.SplitHostPort(c.Advertise)
	if err != nil {
		return hostPort(listeners[0])
	}
	port, _ := strconv.Atoi(text)
	return host, port
}

// hostPort returns the address at which clients reach a listener. For a listener on all
// addresses this is the host name of the machine.
func hostPort(addr net.Addr) (string, int) {
	tcp, ok := addr.(*net.TCPAddr)
	if !ok {
		return addr.String(), 0
	}
	if !tcp.IP.IsUnspecified() {
		return tcp.IP.String(), tcp.Port
	}
	name, err := os.Hostname()
	if err != nil {
		name = tcp.IP.String()
	}
	return name, tcp.Port
}

// The free space of the data directory is read every 30 s. Below 256 MiB the log warns,
// because a snapshot of a large registry needs tens of megabytes.
const (
	diskInterval = 30 * time.Second
	diskFloor    = 256 << 20
)

func watchDisk(ctx context.Context, dir *datadir.Dir) {
	dir.WatchSpace(ctx, diskInterval, diskFloor, func(datadir.Space, bool) {})
}
