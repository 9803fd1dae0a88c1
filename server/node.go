package server

import (
	"cmp"
	"context"
	"math"

	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/ops"
)

// WithVersion sets the version that the server reports in the list of members, where the members of
// a cluster compare it. The default is "unknown".
func WithVersion(version string) Option {
	return func(s *Server) { s.version = cmp.Or(version, s.version) }
}

// newNode returns the node of this member of a cluster.
func (s *Server) newNode(p *parts) *cluster.Node {
	return cluster.NewNode(cluster.Deps{
		ID: p.dir.ID(), Membership: p.members, Link: p.link, Store: p.store, Core: p.core, Replica: p.replica, Clock: p.clock,
		Clients: grpcClients{p.grpc}, ReassignProbes: p.checker.Reassign, ReconnectTime: s.cfg.Recovery.ReconnectTime,
		Version: s.version, Auth: s.cfg.Auth.Enabled, Machine: p.machine,
	}, s.log)
}

// machine describes this machine to other members.
func (p *parts) machine() (m cluster.Machine) {
	if cpu, average, _ := p.load(); !math.IsNaN(cpu+average) && !math.IsInf(cpu+average, 0) { // JSON has neither
		m.CPU, m.Load = cpu, average
	}
	if space, err := p.dir.Space(); err == nil {
		m.DiskFree, m.DiskLow = space.Free, space.Free < diskFloor
	}
	return m
}

// operatorMembers returns the members for the operator API.
func (s *Server) operatorMembers(p *parts) ops.Members {
	if p.node != nil {
		return p.node
	}
	return cluster.Standalone{Membership: p.members, Version: s.version, Auth: s.cfg.Auth.Enabled, Clients: p.grpc.Count}
}

// balancer returns the balancer of connections; nil on a standalone server.
func (p *parts) balancer() modern.Balancer {
	if p.node == nil {
		return nil
	}
	return nodeBalancer{p.node}
}

// nodeBalancer implements [modern.Balancer].
type nodeBalancer struct{ *cluster.Node }

// Loads implements [modern.Balancer].
func (b nodeBalancer) Loads(ctx context.Context) (list []modern.ServerLoad) {
	for _, l := range b.Node.Loads(ctx) {
		list = append(list, modern.ServerLoad{Address: l.Server, Connections: l.Clients, CPU: l.CPU, Average: l.Load})
	}
	return list
}
