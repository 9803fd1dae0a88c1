package server

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/frontend/console"
	"github.com/rollcall-registry/rollcall/internal/frontend/dnsapi"
	"github.com/rollcall-registry/rollcall/internal/frontend/grpcapi"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/configops"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/cs"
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
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/admission"
	"github.com/rollcall-registry/rollcall/internal/transport/certs"
	"github.com/rollcall-registry/rollcall/internal/transport/h2"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
	"github.com/rollcall-registry/rollcall/internal/transport/portmux"
)

// frontends has the APIs for clients and operators, and their transports.
type frontends struct {
	dns      *dnsapi.Server // nil if DNS is off
	rate     *admission.Rate
	encoder  *naming.Encoder
	feed     *inspect.Feed
	activity *inspect.Activity
	grpc     *grpcapi.API
	conns    *h2.Server
	udp      *udppush.Sender
	http     *httpd.Server
	certs    *certs.Files // nil without TLS, like tls
	tls      *portmux.TLS
	crowded  atomic.Uint64 // connections closed before their protocol was known, because too many were pending
}

// assembleGRPC creates the gRPC front-end, its transport, and what it shares with the others.
func (s *Server) assembleGRPC(p *parts) {
	p.rate, p.encoder = admission.NewRate(s.cfg.ClientRate), naming.NewEncoder(s.cfg.CacheBytes)
	p.feed, p.activity = &inspect.Feed{}, &inspect.Activity{}
	var servers func() []string
	if p.log.IsClustered() {
		servers = p.members.Addresses
	}
	p.grpc = grpcapi.New(s.cfg.GRPC, grpcapi.Deps{
		Core: p.core, Configs: p.configs, Encoder: p.encoder, Later: p.pusher.Schedule, Observer: newGRPCObserver(p),
		History: p.pushes.sink(), Servers: servers, Ready: s.readiness, ReconnectTime: s.cfg.Recovery.ReconnectTime, Limit: limitGRPC(p.rate), Authorize: p.users.required, Log: s.log,
	})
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

// callInspect is the path of the call that asks another member what it alone knows.
const callInspect = "inspect"

// newInspector returns the inspector, which answers operators and other members.
func (p *parts) newInspector() *inspect.Inspector {
	cfg := inspect.Config{
		Naming: p.core, ConfigCounts: p.configs.Counts, Roster: naming.NewRoster(p.core, p.grpc, p.waiting),
		Changes: p.history, Pushes: p.pushes.reader(), Feed: p.feed, Activity: p.activity, Agents: p.grpc.Agents, Members: func() int { return len(p.members.Members()) },
		Warnings: func() []opsv1.Warning { return append(p.warnings(), p.users.warnings()...) },
		Self:     func() inspect.PeerName { return inspect.PeerName{ID: p.dir.ID(), Server: p.members.Self().Address()} },
	}
	if !p.log.IsClustered() {
		return inspect.New(cfg)
	}
	cfg.Ask = func(ctx context.Context, question []byte, except []string) (replies []inspect.Reply) {
		for _, r := range p.members.Ask(ctx, callInspect, question, except) {
			replies = append(replies, inspect.Reply{PeerName: inspect.PeerName{ID: r.ID, Server: r.Server}, Answer: r.Answer, Err: r.Err})
		}
		return replies
	}
	inspector := inspect.New(cfg)
	p.members.Handle(callInspect, inspector.Answer)
	return inspector
}

func (s *Server) assembleAPIs(p *parts) apis {
	a := apis{
		v1: v1.New(v1.Deps{
			Core: p.core, ConfigCount: p.configs.Count, Encoder: p.encoder, Admit: p.admit, Pushes: udpCounter{p},
			Probes: probeTimer{p.checker}, Host: p.hostLoad, Members: p.members,
			Connections: p.grpc, Ready: s.readiness, Levels: s.levels, Log: s.log,
		}),
		ops: ops.New(ops.Config{
			Inspector: p.newInspector(), Naming: p.core, Configs: p.configs, Durable: backups{p.log}, KeepRevoked: p.users.service.KeepRevoked, Members: s.operatorMembers(p), Ready: s.readiness, Metrics: p.metrics.Write, Log: s.log,
		}),
		integration: integration.New(integration.Deps{Core: p.core, Servers: p.members.Addresses}),
	}
	a.legacy = s.assembleLegacy(p, a.v1)
	a.v2, a.v3 = s.assembleModern(p)
	return a
}

// assembleModern creates the HTTP APIs of 2.x and 3.x.
func (s *Server) assembleModern(p *parts) (*v2.API, *v3.API) {
	shared := modern.Deps{
		Core: p.core, ConfigCount: p.configs.Count, Encoder: p.encoder, Members: p.members, Connections: p.grpc, Balancer: p.balancer(),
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

// assembleHTTP creates the HTTP server with the routes of all front-ends, and the sender of UDP
// pushes to their subscribers.
func (s *Server) assembleHTTP(p *parts) error {
	a := s.assembleAPIs(p)
	p.udp = udppush.New(s.cfg.UDP, udppush.Deps{
		Store: p.store, Clock: p.clock, Payload: a.payload, Later: p.pusher.Schedule,
		Observer: udpObserver{p.metrics, p.activity}, History: p.pushes.sink(), NeedPermit: s.cfg.Auth.Enabled,
	}, s.log)
	accounts, authorize := s.authRoutes(p, a.v1, a.v3)
	hooks := httpd.Hooks{Authorize: limitHTTP(p.rate, authorize), Observe: metrics.Requests(p.metrics, httpLabels)}
	pages, err := console.New()
	if err != nil {
		return err
	}
	nacosConfigs := cs.New(cs.Deps{Store: p.configs, Log: s.log, HasNamespace: func(id string) bool {
		_, ok := p.store.NamespaceByID(id)
		return ok
	}})
	groups := slices.Concat(a.v1.Groups(), a.v2.Groups(), a.v3.Groups(), a.ops.Groups())
	router, err := httpd.NewRouter(s.cfg.HTTP.ContextPath, hooks, groups, a.v1.Routes(), a.legacy.Routes(),
		a.v2.Routes(), a.v3.Routes(), a.ops.Routes(), a.integration.Routes(), nacosConfigs.Routes(), configops.New(p.configs, s.log).Routes(), pages.Routes(), accounts)
	if err != nil {
		return err
	}
	p.http, err = httpd.New(s.cfg.HTTP, router, s.log)
	return err
}
