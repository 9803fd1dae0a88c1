package server

import (
	"errors"
	"time"

	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/metrics"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/naming/push"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
	"github.com/rollcall-registry/rollcall/internal/storage/recovery"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

// parts holds the components of a running server, in layers. A layer uses those before it.
type parts struct {
	host
	domains
	storage
	cores
	frontends
	workers
}

// host has the clock and the measurements of this process.
type host struct {
	clock    *health.Clock
	metrics  *metrics.Metrics
	hostLoad hostLoad
}

// storage has what is kept in the data directory.
type storage struct {
	dir     *datadir.Dir
	log     *state.Log
	history *history.Log
	pushes  *pushHistory // nil if pushes are not recorded
}

// cores has the APIs of the domains, which front-ends call.
type cores struct {
	members *cluster.Membership
	link    *cluster.Link // nil on a standalone server
	core    *naming.Core
	pusher  *push.Pusher
	checker *health.Checker
	users   *accounts
	configs *configs.Store
}

// workers has the tasks that change instances without a request.
type workers struct {
	node        *cluster.Node // nil on a standalone server
	expirer     *health.Expirer
	snapshotter *recovery.Snapshotter
}

// assemble creates and connects the components for an open data directory. It starts nothing.
//
// Commands flow from the front-ends to the cores, and from there through the log to the state of
// the domains; a standalone server applies ephemeral changes directly. Events flow from the domains
// to [parts.sinks], and through the pusher back to the front-ends.
func (s *Server) assemble(dir *datadir.Dir) (_ *parts, err error) {
	p := &parts{host: host{health.NewClock(s.cfg.Health, s.log), metrics.New(), hostLoad{metrics.NewHostLoad()}}}
	p.domains = newDomains(s.cfg, p.clock, s.cfg.Cluster.Enabled(), s.log)
	if p.storage, err = s.newStorage(dir, p.table, p.metrics); err != nil {
		return nil, err
	}
	p.cores = s.newCores(p.host, p.domains, p.log)
	if p.users, err = s.newAccounts(p.domains, newAccountLog(p.log, p.members), p.clock); err != nil {
		return nil, err
	}
	s.assembleGRPC(p)
	p.dns = s.newDNS(p.core)
	p.workers = s.newWorkers(p)
	if err := errors.Join(s.assembleHTTP(p), s.assembleTLS(p)); err != nil {
		return nil, err
	}
	p.pusher.Deliver(registry.ProtocolGRPC, p.grpc)
	p.pusher.Deliver(registry.ProtocolUDP, p.udp)
	p.expose(dir)
	return p, nil
}

// sinks returns the receivers of events.
func (p *parts) sinks() []registry.Sink {
	sinks := []registry.Sink{p.history, p.pusher, p.grpc, p.expirer, p.checker, eventCounter{p.metrics}, p.activity, p.feed}
	if p.dns != nil {
		sinks = append(sinks, p.dns)
	}
	return sinks
}

// Subdirectories of the data directory.
const (
	raftDir    = "raft"
	historyDir = "history"
	pushesDir  = "pushes"
)

func (s *Server) newStorage(dir *datadir.Dir, table state.Table, m *metrics.Metrics) (st storage, err error) {
	raft := consensus.DefaultConfig(dir.Path(raftDir), dir.ID())
	raft.OnWrite = func(_ int, took time.Duration) { m.DurableWrite(took) }
	if s.cfg.Cluster.Enabled() {
		if raft.Cluster, err = s.clusterConfig(); err != nil {
			return st, err
		}
	}
	if s.network != nil {
		// Take snapshots often, so that members that were disconnected have to load them.
		raft.Simulated, raft.SnapshotEvery = true, 64
	}
	if s.simulation != nil {
		raft.DiskFault = s.simulation.diskFault
	}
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
		st.pushes, err = newPushHistory(s.cfg.History, dir.Path(pushesDir), s.log)
	}
	return st, err
}

func (s *Server) newCores(h host, d domains, log *state.Log) cores {
	c := cores{
		members: cluster.NewMembership(log, h.clock),
		pusher:  push.New(s.cfg.Push, d.store, h.clock, pushObserver{h.metrics}, s.log),
	}
	if log.IsClustered() {
		c.link = cluster.NewLink(log, d.store, h.clock, s.cfg.Cluster.Expect, s.log)
		others := naming.Cluster{Replica: d.replica, Time: c.link.ClusterTime, AskSubscribers: c.members.AskSubscribers}
		c.core = naming.NewClustered(s.cfg.Limits, d.store, log, h.clock, others, s.log)
	} else {
		c.core = naming.New(s.cfg.Limits, d.store, log, h.clock, s.log)
	}
	c.configs = s.newConfigs(d, log, c.members, h.clock)
	c.checker = health.NewChecker(s.cfg.Health, d.store, c.core, s.log)
	return c
}

// newWorkers returns the workers. In a cluster only the leader decides what has expired, and each
// persistent instance is probed by one member.
func (s *Server) newWorkers(p *parts) workers {
	w := workers{snapshotter: recovery.New(s.cfg.Recovery, p.dir.Path("ephemeral"), p.store, p.history, p.clock, p.grpc.Away, s.log)}
	expire := p.core.Expire
	if p.log.IsClustered() {
		w.node = s.newNode(p)
		expire, p.checker.Owns = w.node.Expire, w.node.Probes
	}
	w.expirer = health.NewExpirer(expire, s.log)
	if w.node != nil {
		w.expirer.Timeout = cluster.ExpireTimeout
	}
	return w
}
