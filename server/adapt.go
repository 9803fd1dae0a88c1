package server

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/frontend/grpcapi"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/lookup"
	v1 "github.com/rollcall-registry/rollcall/internal/frontend/httpapi/v1"
	"github.com/rollcall-registry/rollcall/internal/frontend/udppush"
	"github.com/rollcall-registry/rollcall/internal/metrics"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The types in this file implement interfaces that the front-ends declare, so that these
// need not import the packages that do the work.

// admit asks the UDP sender whether pushes may be sent to the address in a look-up. It is a
// method of parts because the UDP sender is created after the front-ends.
func (p *parts) admit(r lookup.PacketRequest) lookup.PacketVerdict {
	return lookup.PacketVerdict(p.udp.Admission().Decide(udppush.Request(r)))
}

// udpCounter provides the push counters of the UDP sender.
type udpCounter struct{ parts *parts }

// PushState implements v1.PushCounter.
func (c udpCounter) PushState(maxUnacked int) v1.PushState {
	return v1.PushState(c.parts.udp.State(maxUnacked))
}

// ResetPushState implements v1.PushCounter.
func (c udpCounter) ResetPushState() { c.parts.udp.Reset() }

// probeTimer provides the response times of health probes.
type probeTimer struct{ checker *health.Checker }

// ProbeTime implements v1.ProbeTimer.
func (t probeTimer) ProbeTime(key registry.ServiceKey, cluster string) v1.ProbeTime {
	rt := t.checker.RT(key, cluster)
	return v1.ProbeTime{Best: rt.BestMillis, Worst: rt.WorstMillis, Normalized: rt.NormalizedMillis}
}

// grpcClients implements cluster.Clients.
type grpcClients struct{ *grpcapi.API }

// HandOver implements cluster.Clients.
func (c grpcClients) HandOver(ctx context.Context, h cluster.Handover) int {
	return c.API.HandOver(ctx, grpcapi.Handover(h))
}

// hostLoad provides the load of the machine.
type hostLoad struct{ reader *metrics.HostLoad }

// Load implements v1.Host.
func (m hostLoad) Load() v1.HostLoad { return v1.HostLoad(m.reader.Load()) }

// load returns the load as plain numbers.
func (p *parts) load() (cpu, average, memory float64) {
	l := p.hostLoad.Load()
	return l.CPU, l.Average, l.Memory
}
