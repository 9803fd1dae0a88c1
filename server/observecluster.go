package server

import (
	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/metrics"
)

// exposeCluster adds the metrics of a member of a cluster.
func (p *parts) exposeCluster() {
	if p.node == nil {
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
	p.metrics.Counter("cluster_digest_mismatches_total", "Comparisons in which the persistent data of this member differed from that of the others.",
		func() float64 { return float64(p.log.Stats().DigestMismatches) })
	p.metrics.Counter("cluster_refused_connections_total", "Connections to the port for members that were refused, for example for a wrong secret.",
		func() float64 { return float64(p.log.Stats().Refused) })
	p.metrics.Counter("cluster_interrupted_handshakes_total", "Handshakes on the port for members that timed out or broke off, for example because of packet loss.",
		func() float64 { return float64(p.log.Stats().Interrupted) })
	p.metrics.Gauge("cluster_clock_offset_seconds", "How far the time of the cluster is ahead of this machine's clock.",
		func() float64 { return p.clock.Offset().Seconds() })
	const help = "Silent instances for which this member, as the leader, asked the others for heartbeats, by outcome: received or silent."
	p.metrics.Counter("cluster_heartbeat_questions_total", help, func() float64 {
		_, renewed := p.node.Tasks.Questions()
		return float64(renewed)
	}, label("outcome", "received"))
	p.metrics.Counter("cluster_heartbeat_questions_total", help, func() float64 {
		asked, renewed := p.node.Tasks.Questions()
		return float64(asked - renewed)
	}, label("outcome", "silent"))
	p.metrics.Gauge("cluster_members_up", "Members that report to the leader or answer this one, including this one.", func() float64 {
		up := 0
		for _, m := range p.node.Known().Members {
			if m.State == "up" {
				up++
			}
		}
		return float64(up)
	})
	p.metrics.Gauge("cluster_tolerated_failures", "Further voters that may fail before the cluster loses its majority.",
		func() float64 { return float64(p.node.Known().Tolerates) })
	p.metrics.Gauges("cluster_member_problem", "1 for each problem that this member knows of, by the member that has it and its kind.",
		[]string{"member", "kind"}, p.memberProblems)
	p.metrics.Gauge("cluster_members", "Members of the cluster.", func() float64 { return float64(len(p.log.Members())) })
	p.metrics.Gauge("cluster_provisional_changes", "Changes on this member that are not committed to the log yet.",
		func() float64 { return float64(p.replica.Pending()) })
}

// memberProblems returns a sample for each problem of a member. One kind of each alert is always
// there, so that its series exists when all is well.
func (p *parts) memberProblems() (samples []metrics.Sample) {
	for _, m := range p.node.Known().Members {
		has := map[string]bool{opsv1.ProblemDown: m.State != "up", opsv1.ProblemAuth: false, opsv1.ProblemVersion: false}
		for _, problem := range m.Problems {
			has[problem.Kind] = true
		}
		for kind, is := range has {
			samples = append(samples, metrics.Sample{Labels: []string{m.Address, kind}, Value: oneIf(is)})
		}
	}
	return samples
}

// exposeMembership registers the metrics that a server also has while it joins its cluster.
func (p *parts) exposeMembership(m *metrics.Metrics, ready bool) {
	m.Gauge("cluster_joining", "1 while this server waits to join its cluster and serves no clients, otherwise 0.", func() float64 { return oneIf(!ready) })
	m.Gauge("cluster_leader_known", "1 if this member has contact with a leader, otherwise 0.", func() float64 { return oneIf(p.log.HasLeader()) })
}

// oneIf returns the value of a gauge for a condition.
func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}
