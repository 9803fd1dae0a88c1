package server

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/internal/frontend/grpcapi"
	v1 "github.com/rollcall-registry/rollcall/internal/frontend/httpapi/v1"
	"github.com/rollcall-registry/rollcall/internal/naming/push"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/sites"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// Server is one registry. Create it with [New] and start it with [Server.Run].
type Server struct {
	cfg   Config
	log   *slog.Logger
	ready chan struct{}
	addrs atomic.Pointer[Addrs]
	// state is the reason why the server is not ready; it points to nil if it is.
	state atomic.Pointer[error]
	// mayLackData is true while the server waits instead of starting empty.
	mayLackData atomic.Bool
	// hasOldData is true while the server waits because its backups are newer than its data.
	hasOldData atomic.Bool
	// levels changes the log level at runtime; nil if the program did not pass a level.
	levels v1.LogLevels
	// showPassword reports the random password of the first administrator; may be nil.
	showPassword func(user, password string)
	version      string              // see [WithVersion]
	getenv       func(string) string // see [WithEnvironment]
	// network connects members within one process, for simulations; nil for TCP.
	network peer.Network
	// platform is a [machine], except in simulations.
	platform  platform
	diskFault func() error   // see [consensus.Config]; nil if the disk is not simulated
	dialSite  sites.DialFunc // connects to other sites; nil for TCP
	// components is set once the server is ready.
	components atomic.Pointer[components]
}

// Option changes a server before it runs.
type Option func(*Server)

// WithLevel lets operators change the level of the log through the API.
func WithLevel(level *slog.LevelVar) Option {
	return func(s *Server) { s.levels = v1.OneLevel{Var: level} }
}

// WithVersion sets the version that the server reports in the list of members, where the members of
// a cluster compare it. The default is "unknown".
func WithVersion(version string) Option {
	return func(s *Server) { s.version = cmp.Or(version, s.version) }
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
	// Status is the extra port for probes and metrics, or nil.
	Status net.Addr
}

// New returns a server. The error reports all faults of cfg. New does no I/O.
func New(cfg Config, logger *slog.Logger, options ...Option) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	s := &Server{cfg: cfg, log: logger, ready: make(chan struct{}), version: "unknown", getenv: os.Getenv}
	s.platform = machine{s}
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
		return consensus.WithRoleAdvice(err, filepath.Join(s.cfg.DataDir, raftDir))
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	restore, err := s.planRestore(ctx, dir)
	if err != nil {
		return err
	}
	defer restore.close()
	c, err := s.assemble(dir, restore)
	if err != nil {
		return err
	}
	moreSinks, err := s.platform.prepare(ctx, c)
	if err != nil {
		return err
	}
	group := newTaskGroup()
	defer func() { err = errors.Join(err, s.stop(group, c)) }()
	statusAddr, err := s.startStatusPort(ctx, group, c)
	if err != nil {
		return err
	}
	stopJoinStatus := s.platform.startJoinStatus(ctx, c)
	defer stopJoinStatus()
	if err := s.load(ctx, group, c, restore); err != nil || ctx.Err() != nil {
		return err
	}
	if err := s.beginChanges(ctx, c, moreSinks); err != nil {
		return err
	}
	stopJoinStatus()
	c.site.Start()
	if err := s.serve(ctx, group, c, statusAddr); err != nil {
		return err
	}
	return group.wait(ctx)
}

// load starts the log and the lease clock, and returns when the state is complete or ctx
// has ended.
func (s *Server) load(ctx context.Context, group *taskGroup, c *components, first *firstRestore) error {
	saved, err := c.snapshotter.Open()
	if err != nil {
		return err
	}
	if first.empty != nil {
		defer first.empty.watch(ctx)()
		if c.node == nil {
			first.empty.awaitAlone(ctx, c)
		}
	} else if c.node == nil {
		s.awaitCurrentData(ctx, c)
	}
	if ctx.Err() != nil {
		return nil
	}
	group.start(task{"durable log", c.log.Run})
	select {
	case <-c.log.Ready():
	case r := <-group.first:
		return r.fault()
	case <-ctx.Done():
		return nil
	}
	group.start(task{"lease clock", c.clock.Run})
	err = s.restoreFirst(ctx, first, c.log)
	if ctx.Err() != nil {
		return nil // the server was told to stop, and the next start repeats the restore
	}
	if err != nil {
		return err
	}
	if first.loaded {
		c.problems.NoteRestore()
	}
	restore := func() error { return saved.Restore(ctx) }
	if c.node == nil {
		return restore()
	}
	c.link.Time.Start(ctx)
	group.start(task{"cluster time", c.link.Time.Run})
	group.start(task{"provisional changes", func(ctx context.Context) error { return c.replica.Run(ctx, c.grpc.Probe) }})
	if err := c.node.Open(ctx, restore); err != nil {
		return err
	}
	s.awaitCurrentData(ctx, c)
	return nil
}

// beginChanges connects the receivers of events, and then makes the changes that a start calls for: the settings
// in force, the first configurations and the administrator. The state is complete, and no client is served yet.
func (s *Server) beginChanges(ctx context.Context, c *components, moreSinks []registry.Sink) error {
	if c.pushes != nil {
		if err := c.pushes.OpenPushes(); err != nil {
			return err
		}
	}
	c.openEvents(moreSinks...)
	c.keeper.Start(ctx)
	if err := s.importConfigs(ctx, c); err != nil {
		return err
	}
	return s.ensureAdmin(ctx, c.users.service)
}

// stop reports that the server is not ready, and ends the tasks that were started. A member first leaves its
// cluster, because it needs all its tasks to move its clients to the other members.
func (s *Server) stop(group *taskGroup, c *components) error {
	s.setState(grpcapi.ErrStopping)
	if c.node != nil {
		c.node.Leave()
		c.replica.Stop()
	}
	return group.stop()
}

// serve opens the listeners and starts all tasks that need the complete state.
func (s *Server) serve(ctx context.Context, group *taskGroup, c *components, statusAddr net.Addr) error {
	addrs, clients, err := s.platform.openSockets(ctx, group, c)
	if err != nil {
		return err
	}
	for _, t := range s.platform.selectTasks(s.tasks(c, clients)) {
		group.start(t)
	}
	addrs.Status = statusAddr
	s.addrs.Store(&addrs)
	c.members.SetAddress(s.cfg.advertised(addrs.HTTP))
	s.components.Store(c)
	s.setState(nil)
	close(s.ready)
	return nil
}

// These tasks use the operating system, so not every [platform] runs them.
const (
	memoryWatchTask = "memory watch"
	udpPushTask     = "UDP push"
)

// tasks returns the tasks that need the complete state, in the order of their start. clients has the
// tasks that accept requests.
func (s *Server) tasks(c *components, clients []task) (tasks []task) {
	add := func(wanted bool, name string, run func(context.Context) error) {
		if wanted {
			tasks = append(tasks, task{name, run})
		}
	}
	const always = true
	clustered := c.node != nil
	// Writers to the disk stop last, so that they store what the others do while they stop.
	add(c.pushes != nil, "history of pushes", c.pushes.Run)
	add(always, "disk watch", func(ctx context.Context) error {
		c.dir.WatchSpace(ctx, datadir.SpaceInterval, datadir.SpaceFloor)
		return nil
	})
	add(c.users.required != nil, "sessions of company accounts", func(ctx context.Context) error {
		c.users.guard.ShareSessions(ctx)
		return nil
	})
	add(always, memoryWatchTask, c.budget.Run)
	add(c.certs != nil, "certificate", c.certs.Run)
	add(always, "history", c.history.Run)
	add(clustered, "release of history records", c.history.ReleaseRecords) // the log has the ephemeral instances
	add(!clustered, "snapshots of ephemeral instances", c.snapshotter.Run)
	add(always, "settings in force", c.keeper.Run)
	add(always, "backups", c.backups.Run)
	add(always, "expiry", c.expirer.Run)
	add(always, "probes", c.checker.Run)
	// Senders stop after the pusher, so that they deliver its last pushes.
	add(always, udpPushTask, c.udp.Run)
	add(always, "configurations", c.configs.Run)
	add(always, "gRPC clients", c.grpc.Run)
	add(always, "gRPC connections", c.conns.Run)
	add(always, "push", func(ctx context.Context) error {
		return c.pusher.Run(ctx, push.Route{Protocol: registry.ProtocolGRPC, Sender: c.grpc}, push.Route{Protocol: registry.ProtocolUDP, Sender: c.udp})
	})
	add(always, "problems", c.problems.Run)
	add(always, "notifications", c.notifier.Run)
	add(always, "sites", c.site.Run)
	add(c.copier != nil, "instances of other sites", c.copier.Run)
	// Requests stop before everything that they use.
	tasks = append(tasks, clients...)
	add(clustered, "cluster", c.node.Run)
	return tasks
}

// Reload applies the settings of cfg that can change while the server runs: the
// addresses that UDP pushes may go to, and the connection limits. It also reads the
// certificate again. The caller has validated cfg.
func (s *Server) Reload(cfg Config) {
	c := s.components.Load()
	if c == nil {
		return
	}
	c.udp.Admission().SetAllowed(cfg.UDP.Allow)
	c.rate.Limit(cfg.ClientRate)
	c.http.Limit(cfg.HTTP.MaxConns, cfg.HTTP.MaxConnsPerIP)
	c.conns.Limit(cfg.GRPCConn.MaxConns, cfg.GRPCConn.MaxConnsPerIP)
	if c.certs != nil {
		c.certs.Reload()
	}
}
