package server

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/grpcapi"
	"github.com/rollcall-registry/rollcall/internal/frontend/inspect"
	"github.com/rollcall-registry/rollcall/internal/frontend/udppush"
	"github.com/rollcall-registry/rollcall/internal/metrics"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// eventCounter counts registry events.
type eventCounter struct{ metrics *metrics.Metrics }

// Emit implements [registry.Sink].
func (c eventCounter) Emit(e *registry.Event) {
	c.metrics.Event(string(e.Kind), string(e.Cause.Kind))
}

// pushObserver counts the pushes that the pusher passes to its senders.
type pushObserver struct{ metrics *metrics.Metrics }

// Pushed implements push.Observer.
func (o pushObserver) Pushed(changes int, waited time.Duration, empty bool) {
	o.metrics.Merged(changes, waited, empty)
}

// httpLabels returns the metric labels for requests to a route. Routes for unknown paths
// have no method.
func httpLabels(route *httpd.Route) (protocol, method, path string) {
	if len(route.Methods) > 0 {
		method = route.Methods[0]
	}
	return protocolHTTP, method, route.Path
}

// udpObserver counts the results of UDP pushes.
type udpObserver struct {
	metrics  *metrics.Metrics
	activity *inspect.Activity
}

const protocolUDP = string(registry.ProtocolUDP)

// Sent implements udppush.Observer.
func (o udpObserver) Sent(sinceChange time.Duration) { o.metrics.PushSent(protocolUDP, sinceChange) }

// PushEnded implements udppush.Observer.
func (o udpObserver) PushEnded(outcome string, sinceChange time.Duration) {
	o.metrics.Push(protocolUDP, outcome)
	if outcome == "acked" {
		o.metrics.PushAcked(protocolUDP, sinceChange)
		o.activity.PushAcked(sinceChange)
	}
}

// Ignored implements udppush.Observer.
func (o udpObserver) Ignored(reason string) { o.metrics.Ignored(reason) }

// grpcObserver counts gRPC calls and the results of gRPC pushes.
type grpcObserver struct {
	metrics  *metrics.Metrics
	activity *inspect.Activity
	answer   func(requestType string, code int, took time.Duration)
}

func newGRPCObserver(p *parts) grpcObserver {
	return grpcObserver{p.metrics, p.activity, metrics.Requests(p.metrics, func(requestType string) (protocol, method, route string) {
		return protocolGRPC, "", "grpc/" + requestType
	})}
}

const protocolGRPC = string(registry.ProtocolGRPC)

// Answered implements grpcapi.Observer.
func (o grpcObserver) Answered(requestType string, code int, took time.Duration) {
	o.answer(requestType, code, took)
}

// Sent implements grpcapi.Observer.
func (o grpcObserver) Sent(sinceChange time.Duration) { o.metrics.PushSent(protocolGRPC, sinceChange) }

// PushEnded implements grpcapi.Observer.
func (o grpcObserver) PushEnded(outcome string, sinceChange time.Duration) {
	o.metrics.Push(protocolGRPC, outcome)
	if outcome == grpcapi.Acked {
		o.metrics.PushAcked(protocolGRPC, sinceChange)
		o.activity.PushAcked(sinceChange)
	}
}

// declareSeries creates the series that the alerts in docs/monitoring.md use with the value
// 0. Without it, Prometheus would miss the first increase.
func declareSeries(m *metrics.Metrics) {
	m.DeclareProtocol(protocolHTTP)
	m.DeclareProtocol(protocolGRPC)
	m.DeclarePushes(protocolUDP, udppush.Acked, udppush.Failed, udppush.Unsent, udppush.TooLarge, udppush.Superseded,
		udppush.Overflow, udppush.Gone, udppush.Forgotten)
	m.DeclarePushes(protocolGRPC, grpcapi.Acked, grpcapi.Refused, grpcapi.Failed, grpcapi.Superseded, grpcapi.TooLarge, grpcapi.Gone)
	m.DeclareIgnored(udppush.NoAck)
	m.DeclareIgnored(udppush.UnknownAck)
	for _, e := range []struct {
		kind  registry.EventKind
		cause command.CauseKind
	}{
		{registry.ExpiryHeld, command.CauseBrake},
		{registry.ExpiryReleased, command.CauseBrake},
		{registry.InstanceRegistered, command.CauseRequest},
		{registry.InstanceRemoved, command.CauseRequest},
		{registry.InstanceRemoved, command.CauseBeatLost},
		{registry.InstanceRemoved, command.CauseDisconnect},
		{registry.InstanceRemoved, command.CauseRestart},
		{registry.InstanceUnhealthy, command.CauseBeatLost},
		{registry.InstanceUnhealthy, command.CauseProbe},
		{registry.InstanceUnhealthy, command.CauseRestart},
		{registry.InstanceHealthy, command.CauseBeat},
		{registry.InstanceHealthy, command.CauseProbe},
	} {
		m.DeclareEvent(string(e.kind), string(e.cause))
	}
}

// expose registers the metrics whose values the components hold.
func (p *parts) expose(dir *datadir.Dir) {
	m := p.metrics
	declareSeries(m)
	counts := p.store.Counts
	m.Gauge("services", "Services.", func() float64 { return float64(counts().Services) })
	m.Gauge("subscribers", "Subscriptions.", func() float64 { return float64(counts().Subscribers) })

	m.Gauge("instances", "Instances.", func() float64 { return float64(counts().Ephemeral) }, label("kind", "ephemeral"))
	m.Gauge("instances", "Instances.", func() float64 { return float64(counts().Persistent) }, label("kind", "persistent"))
	m.Gauge("healthy_instances", "Instances that are healthy.", func() float64 { return float64(counts().Healthy) })
	m.Gauge("cache_bytes", "Memory used by cached instance lists.", func() float64 { return float64(p.encoder.Used()) })
	m.Gauge("push_pending", "Services with changes that have not been pushed yet.", func() float64 { return float64(p.pusher.Pending()) })
	m.Gauge("udp_unacked", "UDP pushes that have not been acknowledged yet.", func() float64 { return float64(p.udp.Unacked()) })
	m.Counter("udp_refused_total", "UDP subscriptions refused because the push address is not the client's own.",
		func() float64 { return float64(p.udp.Admission().Refusals()) })
	m.Counter("pauses_total", "Pauses of the server process of more than a second.",
		func() float64 { return float64(p.clock.Pauses().Count) })
	m.Gauge("disk_free_bytes", "Free disk space of the data directory; 0 if unknown.", func() float64 {
		space, err := dir.Space()
		if err != nil {
			return 0
		}
		return float64(space.Free)
	})
	p.exposeCluster()
	p.exposeConnections()
	p.exposeAccess()
	p.exposeConfigs()
	p.exposeStorage(dir)
	p.exposeLegacy()
	p.exposeTLS()
}

// exposeTLS registers the metrics of TLS, if it is enabled.
func (p *parts) exposeTLS() {
	if p.tls == nil {
		return
	}
	const name, help = "tls_handshakes_total", "Connections by outcome of the TLS handshake. The outcome none means clear text, which tls.mode may refuse."

	p.metrics.Counter(name, help, func() float64 { done, _, _ := p.tls.Counts(); return float64(done) }, label("outcome", "done"))
	p.metrics.Counter(name, help, func() float64 { _, failed, _ := p.tls.Counts(); return float64(failed) }, label("outcome", "failed"))
	p.metrics.Counter(name, help, func() float64 { _, _, clearText := p.tls.Counts(); return float64(clearText) }, label("outcome", "none"))
	p.metrics.Gauge("tls_certificate_end_seconds", "Expiry of the certificate, in seconds since the epoch.",
		func() float64 { return float64(p.certs.NotAfter().Unix()) })
}

func (p *parts) exposeStorage(dir *datadir.Dir) {
	m := p.metrics
	m.Gauge("history_disk_bytes", "Size of the history files.", func() float64 { return float64(p.history.Stats().DiskBytes) })
	m.Gauge("history_unwritten", "History entries that are not on disk yet.", func() float64 { return float64(p.history.Stats().Unwritten) })
	m.Counter("history_lost_total", "History entries lost because the disk could not be written.", func() float64 { return float64(p.history.Stats().Lost) })
	m.Counter("history_write_errors_total", "Failed writes of the history.", func() float64 { return float64(p.history.Stats().WriteErrors) })
	if p.pushes != nil {
		m.Gauge("push_history_disk_bytes", "Size of the files of the history of pushes.", func() float64 { return float64(p.pushes.Stats().DiskBytes) })
		m.Counter("push_history_lost_total", "Entries of the push history lost because the disk could not be written.", func() float64 { return float64(p.pushes.Stats().Lost) })
	}
	m.Gauge("durable_log_bytes", "Size of the durable log file.", func() float64 { return float64(p.log.Stats().LogBytes) })
	m.Gauge("durable_log_entries", "Entries in the durable log.", func() float64 { return float64(p.log.Stats().LogEntries) })
	m.Gauge("durable_snapshot_bytes", "Size of the newest snapshot of durable data.", func() float64 { return float64(p.log.Stats().SnapshotBytes) })
	m.Counter("durable_writes_total", "Writes to the durable log.", func() float64 { return float64(p.log.Stats().Writes) })
	m.Gauge("durable_healthy", "1 if durable data can be written to disk, else 0.", func() float64 {
		return oneIf(p.log.Health() == nil && dir.ReadOnly() == nil)
	})
	m.Gauge("ephemeral_snapshot_seconds", "Time of the last snapshot of ephemeral instances, in seconds since the epoch; 0 before the first.",
		func() float64 { return float64(p.snapshotter.SavedAt()) / 1000 })
}

// exposeLegacy registers the metrics that Nacos dashboards use for naming.
func (p *parts) exposeLegacy() {
	m := p.metrics
	counts := p.store.Counts
	m.System(p.hostLoad.reader.Load)
	services := func() float64 { return float64(counts().Services) }
	naming := func(name string, read func() float64) { m.Legacy("naming", name, read) }
	naming("serviceCount", services)
	naming("domCount", services) // name in early releases of 1.x
	naming("ipCount", func() float64 { return float64(counts().Ephemeral + counts().Persistent) })
	naming("subscriberCount", func() float64 { return float64(counts().Subscribers) })
	naming("tcpHealthCheck", func() float64 { return float64(p.checker.Checks(registry.CheckTCP)) })
	naming("httpHealthCheck", func() float64 { return float64(p.checker.Checks(registry.CheckHTTP)) })
	naming("mysqlHealthCheck", func() float64 { return float64(p.checker.Checks(registry.CheckMySQL)) })
	naming("leaderStatus", func() float64 { return oneIf(p.log.Stats().Leader) })
	naming("totalPush", func() float64 { return float64(p.udp.State(0).Total) })
	naming("failedPush", func() float64 { st := p.udp.State(0); return float64(st.Total - st.Succeed) })
	naming("pushPendingTaskCount", func() float64 { return float64(p.pusher.Pending()) })
	m.Legacy("core", "longConnection", func() float64 { served, _ := p.conns.Connections(); return float64(served) })
}
