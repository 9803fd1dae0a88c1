package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/grpcapi"
	"github.com/rollcall-registry/rollcall/internal/metrics"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// callDrain is the path of the call that asks another member to hand over its clients
// and the leadership.
const callDrain = "drain"

// roster implements ops.Members: it lists, drains and removes members for operators.
type roster struct{ parts *parts }

// List returns all members; a standalone server is the only one.
func (r roster) List() opsv1.Members {
	p := r.parts
	self := p.members.Self()
	if p.replica == nil {
		return opsv1.Members{Members: []opsv1.Member{{Server: self.Address(), Role: "standalone", State: "up", Self: true, Seen: self.Seen}}}
	}
	list := opsv1.Members{Leader: p.log.Leader(), Provisional: p.replica.Pending(), Members: []opsv1.Member{}}
	applied := p.log.Stats().Applied
	for _, m := range p.log.Members() {
		one := opsv1.Member{ID: m.ID, Address: m.Address, Role: string(m.Role), State: "up", Self: m.Self}
		var info memberInfo
		if json.Unmarshal(m.Info, &info) == nil {
			one.Server = naming.Member{Host: info.Host, Port: info.Port}.Address()
			one.Drained = info.Drained
		}
		if !m.Seen.IsZero() {
			one.Seen = m.Seen.UnixMilli()
		}
		if m.Self {
			one.Seen = time.Now().UnixMilli()
			one.Server = self.Address() // the log may not have it yet after a start
		} else {
			one.Lag = max(applied, m.Applied) - m.Applied
			if time.Since(m.Seen) > memberSilent {
				one.State = "down"
			}
		}
		list.Members = append(list.Members, one)
	}
	return list
}

// Leaderless implements ops.Members.
func (r roster) Leaderless() bool { return r.parts.replica != nil && !r.parts.durable.HasLeader() }

// exposeCluster adds the metrics of a member of a cluster.
func (p *parts) exposeCluster() {
	if p.replica == nil {
		return
	}
	p.exposeMembership(p.metrics, true)
	p.metrics.Gauge("cluster_leads", "1 if this member is the leader, otherwise 0.", func() float64 { return oneIf(p.log.IsLeader()) })
	p.metrics.Gauge("cluster_lag", "Entries of the log that another member has applied and this one has not.", func() float64 {
		applied, most := p.log.Stats().Applied, uint64(0)
		for _, m := range p.log.Members() {
			most = max(most, m.Applied)
		}
		return float64(max(most, applied) - applied)
	})
	p.metrics.Counter("cluster_forwarded_changes_total", "Changes that this member has sent to the leader.",
		func() float64 { return float64(p.log.Stats().Forwarded) })
	p.metrics.Counter("cluster_refused_connections_total", "Connections to the port for members that were refused, for example for a wrong secret.",
		func() float64 { return float64(p.log.Stats().Refused) })
	p.metrics.Counter("cluster_interrupted_handshakes_total", "Handshakes on the port for members that timed out or broke off, for example because of packet loss.",
		func() float64 { return float64(p.log.Stats().Interrupted) })
	p.metrics.Gauge("cluster_clock_offset_seconds", "How far the time of the cluster is ahead of this machine's clock.",
		func() float64 { return p.clock.Offset().Seconds() })
	const help = "Silent instances for which this member, as the leader, asked the others for heartbeats, by outcome: received or silent."
	p.metrics.Counter("cluster_heartbeat_questions_total", help, func() float64 {
		_, renewed := p.leader.Questions()
		return float64(renewed)
	}, label("outcome", "received"))
	p.metrics.Counter("cluster_heartbeat_questions_total", help, func() float64 {
		asked, renewed := p.leader.Questions()
		return float64(asked - renewed)
	}, label("outcome", "silent"))
	p.metrics.Gauge("cluster_members_up", "Members that recently reported to the leader, including this one.", func() float64 {
		up := 0
		for _, m := range (roster{p}).List().Members {
			if m.State == "up" {
				up++
			}
		}
		return float64(up)
	})
	p.metrics.Gauge("cluster_members", "Members of the cluster.", func() float64 { return float64(len(p.log.Members())) })
	p.metrics.Gauge("cluster_provisional_changes", "Changes on this member that are not committed to the log yet.",
		func() float64 { return float64(p.replica.Pending()) })
}

// exposeMembership registers the metrics that a server also has while it joins its cluster.
func (p *parts) exposeMembership(m *metrics.Metrics, ready bool) {
	m.Gauge("cluster_joining", "1 while this server waits to join its cluster and serves no clients, otherwise 0.", func() float64 { return oneIf(!ready) })
	m.Gauge("cluster_leader_known", "1 if this member has contact with a leader, otherwise 0.", func() float64 { return oneIf(p.durable.HasLeader()) })
}

// oneIf returns the value of a gauge for a condition.
func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}

var errStandalone = errors.New("this is a standalone server; it has no other members")

// Remove implements ops.Members.
func (r roster) Remove(ctx context.Context, id string) error {
	if r.parts.replica == nil {
		return errStandalone
	}
	return r.parts.log.RemoveMember(ctx, id)
}

// drainPace is how many clients per second are asked to move to other members.
const drainPace = 500

// Drain implements ops.Members.
func (r roster) Drain(ctx context.Context, id string) (drained opsv1.MemberDrained, err error) {
	p := r.parts
	if p.replica == nil {
		return drained, errStandalone
	}
	for _, m := range p.log.Members() {
		if m.ID != id {
			continue
		}
		if m.Self {
			return p.drain(ctx)
		}
		answer, err := p.log.Call(ctx, id, callDrain, nil)
		if call, ok := errors.AsType[*peer.CallError](err); ok {
			return drained, errors.New(call.Text)
		}
		if err != nil {
			return drained, fmt.Errorf("member %s cannot be reached: %w", id, err)
		}
		return drained, json.Unmarshal(answer, &drained)
	}
	return drained, fmt.Errorf("member %s does not exist", id)
}

// drain hands over the leadership, all gRPC clients and the probes to other members.
func (p *parts) drain(ctx context.Context) (opsv1.MemberDrained, error) {
	servers := p.ledMembers(ctx)
	if len(servers) == 0 {
		return opsv1.MemberDrained{}, errors.New("no other member is available for the clients")
	}
	p.markDrained(true)
	p.log.HandOver()
	asked := p.grpc.HandOver(ctx, grpcapi.Handover{Servers: servers, PerSecond: drainPace, Evict: true})
	return opsv1.MemberDrained{Clients: asked}, nil
}

// answerDrain handles [callDrain].
func (p *parts) answerDrain(ctx context.Context, _ peer.Identity, _ []byte) ([]byte, error) {
	drained, err := p.drain(ctx)
	if err != nil {
		return nil, err
	}
	return json.Marshal(drained)
}

// RecoverMembers makes the members in keep (by ID) the only voters of the cluster to
// which the data directory belongs. It is for clusters that have permanently lost a
// majority of their voters. The server must be stopped. RecoverMembers must be called
// for each remaining member, with the same list.
func RecoverMembers(cfg Config, keep []string, logger *slog.Logger) (err error) {
	dir, err := datadir.Open(cfg.DataDir, logger)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	clock := health.NewClock(cfg.Health, logger)
	state := registry.NewStore(cfg.Expiry, naming.Sinks{})
	log := consensus.DefaultConfig(dir.Path("raft"), dir.ID())
	machine := &stateMachine{
		naming: naming.NewReplica(state, clock, logger), durable: state.Durable,
		accounts: auth.NewDirectory(), emit: func(*registry.Event) {}, clock: clock,
	}
	return consensus.Recover(log, machine, keep, logger)
}
