package server

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/frontend/console"
	"github.com/rollcall-registry/rollcall/internal/frontend/grpcapi"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/integration"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/legacy"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/ops"
	v1 "github.com/rollcall-registry/rollcall/internal/frontend/httpapi/v1"
	v2 "github.com/rollcall-registry/rollcall/internal/frontend/httpapi/v2"
	v3 "github.com/rollcall-registry/rollcall/internal/frontend/httpapi/v3"
	"github.com/rollcall-registry/rollcall/internal/frontend/inspect"
	"github.com/rollcall-registry/rollcall/internal/frontend/udppush"
	"github.com/rollcall-registry/rollcall/internal/metrics"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/naming/push"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
	"github.com/rollcall-registry/rollcall/internal/storage/recovery"
	"github.com/rollcall-registry/rollcall/internal/transport/admission"
	"github.com/rollcall-registry/rollcall/internal/transport/certs"
	"github.com/rollcall-registry/rollcall/internal/transport/h2"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
	"github.com/rollcall-registry/rollcall/internal/transport/portmux"
)

// parts holds the components of a running server.
type parts struct {
	metrics     *metrics.Metrics
	host        hostLoad
	clock       *health.Clock
	events      *naming.EventRelay
	store       *registry.Store
	log         *consensus.Log
	durable     *durableLog
	users       *accounts
	rate        *admission.Rate
	history     *history.Log
	pushes      *pushHistory // nil if pushes are not recorded
	dir         *datadir.Dir
	snapshotter *recovery.Snapshotter
	core        *naming.Core
	members     members
	replica     *naming.Replica // nil on a standalone server, as are leader and timeSync
	leader      *cluster.LeaderTasks
	timeSync    *cluster.TimeSync
	// probes says which persistent instances this member of a cluster probes.
	probes    probeAssignment
	drainedAt atomic.Pointer[time.Time] // when this member was drained; nil if it is not
	encoder   *naming.Encoder
	expirer   *health.Expirer
	checker   *health.Checker
	pusher    *push.Pusher
	udp       *udppush.Sender
	http      *httpd.Server
	feed      *inspect.Feed
	activity  *inspect.Activity
	// inspector answers operators and, in a cluster, other members.
	inspector *inspect.Inspector
	grpc      *grpcapi.API
	conns     *h2.Server
	certs     *certs.Files // nil without TLS, like tls
	tls       *portmux.TLS
	crowded   atomic.Uint64 // connections closed before their protocol was known, because too many were pending
}

// members is the list of all servers of the registry, including this one.
type members interface {
	SetAddress(host string, port int)
	Self() naming.Member
	Members() []naming.Member
}

// assemble creates the components for an open data directory. It starts nothing.
//
// Events flow from the store through the gate to the history, the pusher, the health checks
// and the metrics. Commands flow from the front-ends through naming to the store. Commands
// that change durable data pass through the durable log first.
func (s *Server) assemble(dir *datadir.Dir) (*parts, error) {
	p := &parts{metrics: metrics.New(), host: hostLoad{metrics.NewHostLoad()}, events: &naming.EventRelay{}, dir: dir, feed: &inspect.Feed{}, activity: &inspect.Activity{}, encoder: naming.NewEncoder(s.cfg.CacheBytes)}
	p.rate = admission.NewRate(s.cfg.ClientRate)
	p.clock = health.NewClock(s.cfg.Health, s.log)
	p.store = registry.NewStore(s.cfg.Expiry, p.events)
	if err := s.assembleStorage(p, dir); err != nil {
		return nil, err
	}
	p.core = naming.New(s.cfg.Limits, p.store, p.durable, p.clock, s.log)
	s.shareChanges(p)
	p.expirer = health.NewExpirer(p.expire, s.log)
	p.checker = health.NewChecker(s.cfg.Health, p.store, p.core, s.log)
	if p.probes.self = dir.ID(); p.replica != nil {
		p.checker.Owns = p.probes.isOwn
	}
	p.pusher = push.New(s.cfg.Push, p.store, p.clock, pushObserver{p.metrics}, s.log)
	s.assembleGRPC(p)
	apis := s.assembleAPIs(p)
	p.udp = udppush.New(s.cfg.UDP, udppush.Deps{
		Store: p.store, Clock: p.clock, Payload: apis.payload, Later: p.pusher.Schedule,
		Observer: udpObserver{p.metrics, p.activity}, History: p.pushes.sink(),
	}, s.log)
	p.pusher.Deliver(registry.ProtocolUDP, p.udp)
	p.events.Sink = naming.Sinks{p.history, p.pusher, p.grpc, p.expirer, p.checker, eventCounter{p.metrics}, p.activity, p.feed}
	if err := s.assembleHTTP(p, apis); err != nil {
		return nil, err
	}
	if err := s.assembleTLS(p); err != nil {
		return nil, err
	}
	p.expose(dir)
	return p, nil
}

// Subdirectories of the data directory that hold history files.
const (
	historyDir = "history"
	pushesDir  = "pushes"
)

// assembleStorage creates the durable log, the history and the snapshots of ephemeral
// instances.
func (s *Server) assembleStorage(p *parts, dir *datadir.Dir) error {
	cfg := consensus.DefaultConfig(dir.Path("raft"), dir.ID())
	cfg.OnWrite = func(_ int, took time.Duration) { p.metrics.DurableWrite(took) }
	p.durable = &durableLog{store: p.store, dir: dir, slog: s.log.With("component", "server")}
	cfg.BeforeRestore = p.durable.keepReplaced
	p.users = newAccounts(s.cfg.Auth, p.durable, p.clock.Offset)
	if err := s.assembleCluster(p, &cfg); err != nil {
		return err
	}
	var commands consensus.FSM = naming.NewStateMachine(p.store, p.clock)
	if p.replica != nil {
		commands = p.replica
	}
	log, err := consensus.New(cfg, &stateMachine{
		naming: commands, durable: p.store.Durable, accounts: p.users.directory, emit: p.events.Emit, clock: p.clock,
	}, s.log)
	if err != nil {
		return err
	}
	p.log, p.durable.log = log, log
	alone := naming.NewStandalone(p.clock)
	if p.members = alone; p.replica != nil {
		p.members = clusterMembers{alone, log}
	}
	changes := s.cfg.History
	changes.Dir = dir.Path(historyDir)
	if p.history, err = history.New(changes, s.log); err != nil {
		return err
	}
	if s.cfg.RecordPushes {
		if p.pushes, err = newPushHistory(s.cfg.History, dir.Path(pushesDir), s.log); err != nil {
			return err
		}
	}
	p.snapshotter = recovery.New(s.cfg.Recovery, dir.Path("ephemeral"), p.store, p.history, p.clock, s.log)
	return nil
}

// assembleGRPC creates the gRPC front-end and its transport.
func (s *Server) assembleGRPC(p *parts) {
	p.grpc = grpcapi.New(s.cfg.GRPC, grpcapi.Deps{
		Core: p.core, Encoder: p.encoder, Later: p.pusher.Schedule, Observer: newGRPCObserver(p),
		History: p.pushes.sink(), Servers: p.servers(), Ready: s.readiness, ReconnectTime: s.cfg.Recovery.ReconnectTime, Limit: limitGRPC(p.rate), Authorize: s.authorizeGRPC(p), Log: s.log,
	})
	p.snapshotter.SetAway(p.grpc.Away)
	if p.leader != nil {
		p.leader.SetAway(p.grpc.Away)
	}
	p.pusher.Deliver(registry.ProtocolGRPC, p.grpc)
	p.conns = h2.New(s.cfg.GRPCConn, p.grpc, s.log)
}

// apis holds the HTTP front-ends.
type apis struct {
	v1          *v1.API
	ops         *ops.API
	integration *integration.API
	legacy      *legacy.API
	v2          *v2.API
	v3          *v3.API
}

// payload encodes a view for a UDP push, in the format of the subscriber's API.
func (a *apis) payload(view *registry.View, key registry.ServiceKey, sub *registry.Subscriber) []byte {
	if sub.Form == legacy.Form {
		return a.legacy.Payload(view, key, sub)
	}
	return a.v1.Payload(view, key, sub)
}

func (s *Server) assembleAPIs(p *parts) apis {
	p.inspector = inspect.New(inspect.Config{
		Naming: p.core, Roster: naming.NewRoster(p.core, p.grpc, p.waiting),
		Changes: p.history, Pushes: p.pushes.reader(), Feed: p.feed, Activity: p.activity, Agents: p.grpc.Agents, Warnings: p.warnings, Members: func() int { return len(p.members.Members()) },
		Ask: p.askMembers(callInspect), Self: p.selfName,
	})
	a := apis{
		v1: v1.New(v1.Deps{
			Core: p.core, Encoder: p.encoder, Admit: p.admit, Pushes: udpCounter{p},
			Probes: probeTimer{p.checker}, Host: p.host, Members: p.members,
			Connections: p.grpc, Ready: s.readiness, Levels: s.levels, Log: s.log,
		}),
		ops: ops.New(ops.Config{
			Inspector: p.inspector, Naming: p.core, Durable: p.durable, Members: roster{p}, Ready: s.readiness, Metrics: p.metrics.Write, Log: s.log,
		}),
		integration: integration.New(integration.Deps{Core: p.core, Servers: func() []string {
			var addresses []string
			for _, m := range p.members.Members() {
				addresses = append(addresses, m.Address())
			}
			return addresses
		}}),
	}
	a.legacy = s.assembleLegacy(p, a.v1)
	a.v2, a.v3 = s.assembleModern(p)
	return a
}

// assembleModern creates the HTTP APIs of 2.x and 3.x.
func (s *Server) assembleModern(p *parts) (*v2.API, *v3.API) {
	shared := modern.Deps{
		Core: p.core, Encoder: p.encoder, Members: p.members, Connections: p.grpc,
		Admit: p.admit,
		Load:  p.load,
		Ready: s.readiness, Levels: s.levels, Auth: s.cfg.Auth.Enabled, Log: s.log,
	}
	return v2.New(shared), v3.New(shared)
}

// assembleLegacy creates the 0.9 API. Clients that report version 1.0.0 or later get the
// answers of first for the calls that Nacos 1.4.8 still has.
func (s *Server) assembleLegacy(p *parts, first *v1.API) *legacy.API {
	return legacy.New(legacy.Deps{
		Core: p.core, Encoder: p.encoder, Admit: p.admit, Members: p.members, Log: s.log,
		ProbeTime: func(key registry.ServiceKey, cluster string) (best, worst, normalized int64) {
			rt := p.checker.RT(key, cluster)
			return rt.BestMillis, rt.WorstMillis, rt.NormalizedMillis
		},
		Load:   p.load,
		Shared: legacy.Shared{List: first.List, Beat: first.Beat, Target: v1.ServiceTarget, Hello: first.Hello, PushState: first.PushState},
	})
}

// assembleHTTP creates the HTTP server with the routes of all front-ends.
func (s *Server) assembleHTTP(p *parts, a apis) error {
	accounts, authorize := s.authRoutes(p, a.v1, a.v3)
	hooks := httpd.Hooks{Authorize: limitHTTP(p.rate, authorize), Observe: metrics.Requests(p.metrics, httpLabels)}
	pages, err := console.New()
	if err != nil {
		return err
	}
	groups := slices.Concat(a.v1.Groups(), a.v2.Groups(), a.v3.Groups(), a.ops.Groups())
	router, err := httpd.NewRouter(s.cfg.HTTP.ContextPath, hooks, groups, a.v1.Routes(), a.legacy.Routes(),
		a.v2.Routes(), a.v3.Routes(), a.ops.Routes(), a.integration.Routes(), pages.Routes(), accounts)
	if err != nil {
		return err
	}
	p.http, err = httpd.New(s.cfg.HTTP, router, s.log)
	return err
}
