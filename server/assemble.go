package server

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/frontend/dnsapi"
	"github.com/rollcall-registry/rollcall/internal/frontend/grpcapi"
	"github.com/rollcall-registry/rollcall/internal/frontend/inspect"
	"github.com/rollcall-registry/rollcall/internal/frontend/udppush"
	"github.com/rollcall-registry/rollcall/internal/inforce"
	"github.com/rollcall-registry/rollcall/internal/metrics"
	"github.com/rollcall-registry/rollcall/internal/monitoring"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/naming/push"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/notify"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/detect"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
	"github.com/rollcall-registry/rollcall/internal/storage/recovery"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
	"github.com/rollcall-registry/rollcall/internal/transport/admission"
	"github.com/rollcall-registry/rollcall/internal/transport/certs"
	"github.com/rollcall-registry/rollcall/internal/transport/h2"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
	"github.com/rollcall-registry/rollcall/internal/transport/portmux"
)

// components holds the components of a running server, in layers. A layer uses those before it.
type components struct {
	host
	domains
	storage
	cores
	siteLinks
	frontends
	workers
}

// host has the clock, the budget of requests and the measurements of this process.
type host struct {
	clock    *health.Clock
	budget   *budget.Budget
	hostLoad *metrics.HostLoad
	observer monitoring.Observer
	// problemSources are added with [components.reportProblems].
	problemSources []problem.Source
}

// storage has what is kept in the data directory.
type storage struct {
	dir     *datadir.Dir
	log     *state.Log
	history *history.Log
	pushes  *history.Log // nil if pushes are not recorded
}

// cores has the APIs of the domains, which front-ends call.
type cores struct {
	members *cluster.Membership
	keeper  *inforce.Keeper
	link    *cluster.Link // nil on a standalone server
	core    *naming.Core
	pusher  *push.Pusher
	configs *configs.Store
	users   accounts
}

// frontends has the APIs for clients and operators, and their transports.
type frontends struct {
	rate    *admission.Rate
	encoder *naming.Encoder
	feed    *inspect.Feed
	grpc    *grpcapi.API
	conns   *h2.Server
	udp     *udppush.Sender
	http    *httpd.Server
	dns     *dnsapi.Server // nil if DNS is off
	certs   *certs.Files   // nil without TLS, like tls
	tls     *portmux.TLS
	// pendingRefused counts connections that were closed before their protocol was known.
	pendingRefused atomic.Uint64
}

// workers has the tasks that run without a request.
type workers struct {
	node        *cluster.Node // nil on a standalone server
	checker     *health.Checker
	expirer     *health.Expirer
	snapshotter *recovery.Snapshotter
	problems    *detect.Monitor
	notifier    *notify.Notifier
	backups     *backups.Scheduler
}

// Entries of the data directory.
const (
	raftDir       = "raft"
	historyDir    = "history"
	pushesDir     = "pushes"
	ephemeralFile = "ephemeral"
)

// assemble creates and connects all components for an open data directory. It starts nothing.
//
// Commands flow from the front-ends to the cores, and from there through the log to the state of
// the domains; a standalone server applies ephemeral changes directly. Events flow from the domains
// to [components.openEvents], and through the pusher back to the front-ends.
func (s *Server) assemble(dir *datadir.Dir, first *firstRestore) (_ *components, err error) {
	c := &components{host: s.newHost()}
	if c.certs, c.tls, err = s.cfg.TLS.load(s.log); err != nil {
		return nil, err
	}
	c.domains = newDomains(s.cfg, c.clock, s.cfg.Cluster.Enabled(), s.log)
	if c.storage, err = s.newStorage(dir, first, c.table, c.observer.Metrics); err != nil {
		return nil, err
	}
	if err := s.assembleCores(c); err != nil {
		return nil, err
	}
	if err := s.assembleSite(c); err != nil {
		return nil, err
	}
	s.assembleGRPC(c) // before the workers, which ask it about its clients
	if err := s.assembleWorkers(c); err != nil {
		return nil, err
	}
	// HTTP and the metrics come last, because they show all the rest.
	if err := s.assembleOtherFrontends(c); err != nil {
		return nil, err
	}
	c.registerMetrics()
	return c, nil
}

func (s *Server) newHost() (h host) {
	h.clock = health.NewClock(s.cfg.Health, s.log)
	h.hostLoad = metrics.NewHostLoad()
	h.budget = budget.New(budget.Limits{
		Bodies: s.cfg.HTTP.MaxBodyMemory, Messages: s.cfg.GRPCConn.MaxMessageMemory, Answers: s.cfg.HTTP.MaxAnswerMemory, Work: s.cfg.workMemory(),
	})
	h.observer = monitoring.Observer{Metrics: metrics.New(), Activity: &inspect.Activity{}}
	return h
}

// assembleCores fills c.cores: the APIs of naming, configurations and accounts.
func (s *Server) assembleCores(c *components) (err error) {
	c.members = cluster.NewMembership(c.log, c.clock)
	c.keeper = s.newKeeper(c)
	if c.log.IsClustered() {
		c.link = cluster.NewLink(c.log, c.store, c.clock, s.cfg.Cluster.Expect, s.log)
		others := naming.Cluster{Replica: c.replica, Time: c.link.ClusterTime, AskSubscribers: c.members.AskSubscribers}
		c.core = naming.NewClustered(s.cfg.Limits, c.store, c.log, c.clock, namingHost{c}, others, s.log)
	} else {
		c.core = naming.New(s.cfg.Limits, c.store, c.log, c.clock, namingHost{c}, s.log)
	}
	c.pusher = push.New(s.cfg.Push, c.store, c.clock, c.observer, s.log)
	c.configs = s.newConfigs(c.domains, c.log, c.members, c.host)
	c.users, err = s.newAccounts(c.domains, c.log, c.members, c.clock)
	return err
}

// assembleGRPC creates the gRPC front-end, and what it shares with the others.
func (s *Server) assembleGRPC(c *components) {
	c.rate = admission.NewRate(s.cfg.ClientRate)
	c.encoder = naming.NewEncoder(s.cfg.CacheBytes, c.store.HasSubscribers)
	c.feed = &inspect.Feed{}
	c.grpc = s.newGRPC(c)
	c.conns = h2.New(s.cfg.GRPCConn, c.budget, c.grpc, s.log)
}

// assembleWorkers fills c.workers. In a cluster only the leader decides what has expired, and each
// persistent instance is probed by one member.
func (s *Server) assembleWorkers(c *components) (err error) {
	c.snapshotter = recovery.New(s.cfg.Recovery, c.dir.Path(ephemeralFile), c.store, c.history, c.clock, c.grpc.Away, s.log)
	if c.log.IsClustered() {
		probes := cluster.NewProbeAssignment(c.dir.ID())
		c.checker = health.NewChecker(s.cfg.Health, c.store, c.core, probes.IsOwn, s.log)
		c.node = s.newNode(c, probes)
		c.expirer = health.NewExpirer(c.node.Expire, cluster.ExpireTimeout, s.log)
	} else {
		c.checker = health.NewChecker(s.cfg.Health, c.store, c.core, nil, s.log)
		c.expirer = health.NewExpirer(c.core.Expire, health.ExpireTimeout, s.log)
	}
	if c.backups, err = s.newBackups(c); err != nil {
		return err
	}
	c.problems = s.newProblemMonitor(c)
	c.notifier, err = s.newNotifier(c)
	return err
}

// assembleOtherFrontends creates DNS, UDP and HTTP.
func (s *Server) assembleOtherFrontends(c *components) (err error) {
	if s.cfg.DNS.Enabled() {
		c.dns = dnsapi.New(s.cfg.DNS, dnsRegistry{c.core}, s.log)
	}
	apis := s.newNamingAPIs(c)
	c.udp = apis.udp
	c.http, err = s.newHTTP(c, apis)
	return err
}

func (c *components) registerMetrics() {
	c.metricSources().Register(c.observer.Metrics)
	monitoring.RegisterProblems(c.observer.Metrics, c.problems)
	capacity := monitoring.Capacity{Budget: c.budget, Log: c.log}
	capacity.Register(c.observer.Metrics)
	c.reportProblems(capacity.Problems)
}

// openEvents connects the domains to the receivers of their events. Until then events are dropped,
// because a starting server replays old changes.
func (c *components) openEvents(more ...registry.Sink) {
	sinks := []registry.Sink{c.history, c.pusher, c.grpc, c.expirer, c.checker, c.observer, c.observer.Activity, c.feed, c.problems}
	sinks = append(sinks, c.siteSinks()...)
	if c.dns != nil {
		sinks = append(sinks, c.dns)
	}
	c.events.Open(append(sinks, more...)...)
	c.audit.Open(func(n history.Note) {
		c.history.Note(n)
		c.feed.Wake()
		c.observer.Note(n)
	})
}

func (s *Server) newStorage(dir *datadir.Dir, first *firstRestore, table state.Table, m *metrics.Metrics) (st storage, err error) {
	raft := consensus.DefaultConfig(dir.Path(raftDir), dir.ID())
	raft.OnWrite = func(_ int, took time.Duration) { m.DurableWrite(took) }
	if s.cfg.Cluster.Enabled() {
		if raft.Cluster, err = s.clusterConfig(); err != nil {
			return st, err
		}
		raft.Cluster.Seed = s.cfg.Restore != "" || first.due
		if first.empty != nil {
			raft.Cluster.FirstData = first.empty
		}
	}
	if s.network != nil {
		// Take snapshots often, so that members that were disconnected have to load them.
		raft.Simulated = true
		raft.SnapshotEvery = 64
	}
	raft.DiskFault = s.diskFault
	// A starting server may change its copy of a read-only directory: it needs an administrator.
	readOnly := func() bool { return dir.ReadOnly() != nil && !errors.Is(s.readiness(), errStarting) }
	st.dir = dir
	if st.log, err = state.New(state.Config{Consensus: raft, Domains: table, Dir: dir, ReadOnly: readOnly}, s.log); err != nil {
		return st, err
	}
	changes := s.cfg.History
	changes.Dir = dir.Path(historyDir)
	if st.history, err = history.New(changes, s.log); err != nil {
		return st, err
	}
	if s.cfg.RecordPushes {
		st.pushes, err = history.NewPushes(s.cfg.History, dir.Path(pushesDir), s.log)
	}
	return st, err
}

// newConfigs returns the store of configurations. Its versions get the time of the cluster.
func (s *Server) newConfigs(d domains, log *state.Log, members *cluster.Membership, h host) *configs.Store {
	opts := configs.Options{
		Now:         func() time.Time { return time.UnixMilli(h.clock.Now().Wall) },
		Logger:      s.log,
		CheckSyntax: syntax.Check,
		SyntaxCost:  syntax.Cost,
		CheckMemory: h.budget.CheckGrowth,
		CheckDisk:   log.CheckRoom,
		Fetched:     d.audit.ConfigFetched,
	}
	if log.IsClustered() {
		opts.Members = members
		opts.Cluster = members
	}
	return configs.New(d.configState, log, opts)
}

func (s *Server) newNode(c *components, probes *cluster.ProbeAssignment) *cluster.Node {
	return cluster.NewNode(cluster.Deps{
		ID: c.dir.ID(), Membership: c.members, Link: c.link, Store: c.store, Core: c.core, Replica: c.replica, Clock: c.clock,
		Clients: grpcClients{c.grpc}, Probes: probes, ReassignProbes: c.checker.Reassign,
		ReconnectTime: s.cfg.Recovery.ReconnectTime, Version: s.version, Auth: s.cfg.Auth.Enabled,
		IsBehind: c.configs.IsBehind, IsOverloaded: c.clock.IsOverloaded, Settings: s.settingsOfMember(c),
		HostStats: func() cluster.HostStats { return monitoring.HostStats(c.hostLoad, c.dir) },
	}, s.log)
}

func (c *components) metricSources() *monitoring.Sources {
	return &monitoring.Sources{
		Clock: c.clock, HostLoad: c.hostLoad,
		Dir: c.dir, Log: c.log, History: c.history, Pushes: c.pushes, Audit: c.audit, Snapshotter: c.snapshotter, Backups: c.backups,
		Store: c.store, Encoder: c.encoder, Pusher: c.pusher, Checker: c.checker, Configs: c.configs, Guard: c.users.guard, Site: c.site,
		Node: c.node, Replica: c.replica,
		HTTP: c.http, GRPC: c.grpc, GRPCConns: c.conns, UDP: c.udp, Rate: c.rate, TLS: c.tls, Certs: c.certs,
		PendingRefused: c.pendingRefused.Load,
	}
}

// namingHost implements [naming.Host].
type namingHost struct{ c *components }

func (h namingHost) CheckGrowth() error { return h.c.budget.CheckGrowth() }

func (h namingHost) CheckNamespace(id string) error { return h.c.siteState.CheckNamespace(id) }

func (h namingHost) LookedUp(key registry.ServiceKey, clusters string, view *registry.View) {
	if h.c.copier != nil { // it is made after the core, which it calls
		h.c.copier.LookedUp(key, clusters, view)
	}
}
