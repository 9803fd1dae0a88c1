package health

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/health/probe"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// KeyProbe is a key of service metadata. If its value is "off", the instances of the
// service are not probed, whatever the settings of their clusters.
const KeyProbe = "preserved.probe.check"

// Source is the part of the store that the checker reads. Its methods must not block.
type Source interface {
	ServiceNamespaces() []string
	Services(namespace, group string, offset, limit int) (page []registry.ServiceKey, total int)
	View(registry.ServiceKey) *registry.View
	InstanceStatuses(registry.ServiceKey, command.Instant) []registry.InstanceStatus
	Switches() *registry.Switches
}

// Reporter receives changes in the health of persistent instances.
type Reporter interface {
	// Probed sets the health of a persistent instance. It must return quickly, because all
	// probes wait for it.
	Probed(key registry.ServiceKey, instance registry.InstanceKey, healthy bool, detail phrase.Phrase) error
}

// Assignment reports whether this server probes an instance, rather than another member of its
// cluster. It must not block. Call [Checker.Reassign] when its results change.
type Assignment func(registry.ServiceKey, registry.InstanceKey) bool

// Prober probes instances.
type Prober interface {
	// Probe checks an instance once. It returns soon after ctx ends. It is called
	// concurrently.
	Probe(ctx context.Context, t probe.Target) probe.Result
}

// Checker probes the persistent instances of the store and reports changes of their health.
// It follows the events of the store, and also reads each service again from time to time
// in case an event was missed.
//
// One goroutine schedules the probes. At most Config.ProbeConcurrency probes run at the
// same time, and at most Config.ProbeRate start per second. If more are due, the longest
// overdue one starts first, and the intervals become longer. Create a Checker with
// [NewChecker] and call Run once.
type Checker struct {
	// Prober makes the probes. Simulations replace it before Run.
	Prober Prober

	cfg       Config
	source    Source
	report    Reporter
	assigned  Assignment
	log       *slog.Logger
	random    func() float64 // at least 0, below 1
	changes   *changes
	reassign  chan struct{} // signals that the assignment has changed; capacity 1
	timings   *timings
	requested chan struct{} // holds a token for each running call of ProbeNow; further calls wait

	targets, inFlight, flips, denied, late, lag atomic.Int64
	tcp, http, mySQL                            atomic.Int64 // probes
}

// NewChecker returns a checker for the persistent instances in source. It reports changes
// of health to report. If assigned is nil, it probes all instances.
func NewChecker(cfg Config, source Source, report Reporter, assigned Assignment, logger *slog.Logger) *Checker {
	return &Checker{
		cfg: cfg, source: source, report: report, assigned: assigned,
		Prober: probe.New(probe.Config{
			Timeout: cfg.ProbeTimeout, AnswerTimeout: cfg.AnswerTimeout, Allow: cfg.ProbeAllow, Deny: cfg.ProbeDeny,
		}),
		log:       logger.With("component", "probes"),
		random:    rand.Float64,
		changes:   newChanges(),
		reassign:  make(chan struct{}, 1),
		timings:   newTimings(),
		requested: make(chan struct{}, maxRequestedProbes),
	}
}

// Emit implements [registry.Sink]. It records services whose persistent instances or
// settings have changed.
func (c *Checker) Emit(e *registry.Event) {
	switch e.Kind {
	case registry.InstanceRegistered, registry.InstanceUpdated, registry.InstanceRenewed, registry.InstanceRemoved,
		registry.InstanceHealthy, registry.InstanceUnhealthy, registry.OwnerAdded, registry.OwnerRemoved:
		if e.Owner.Kind == registry.OwnerDurable && e.Cause.Kind != command.CauseProbe {
			c.changes.add(e.Service)
		}
	case registry.ServiceUpdated, registry.ServiceRemoved, registry.ClusterUpdated:
		c.changes.add(e.Service)
	default: // does not affect probes
	}
}

// Reassign makes the checker ask its [Assignment] again for every instance.
func (c *Checker) Reassign() {
	select {
	case c.reassign <- struct{}{}:
	default: // a signal is already pending
	}
}

// Run probes instances until ctx ends, and returns when all probes have ended.
func (c *Checker) Run(ctx context.Context) error {
	p := newScheduler(c)
	defer p.end()
	p.readAll(ctx)
	launch := time.NewTimer(0)
	gather := time.NewTimer(0)
	defer launch.Stop()
	defer gather.Stop()
	for {
		p.startDue(ctx, time.Now())
		p.arm(launch)
		select {
		case <-ctx.Done():
			return nil
		case <-c.changes.wake:
			gather.Reset(time.Until(p.gatheredAt.Add(gatherFor)))
		case <-gather.C:
			p.readChanged(time.Now())
		case <-c.reassign:
			p.readAll(ctx)
		case f := <-p.finished:
			p.finishProbe(f, time.Now())
		case <-launch.C:
		}
	}
}

// maxRequestedProbes limits the probes of [Checker.ProbeNow] that run at the same time.
const maxRequestedProbes = 16

// ProbeNow probes a persistent instance once, also if it is assigned to another member. It does not change the
// instance's health. isProbed is false if the settings allow no probe of the instance.
func (c *Checker) ProbeNow(ctx context.Context, key registry.ServiceKey, i *registry.Instance) (isUp, isProbed bool) {
	t := target{key: i.Key().Identity(), cluster: c.probedCluster(c.source.View(key), i)}
	if t.cluster == nil || !c.source.Switches().HealthCheckEnabled {
		return false, false
	}
	select {
	case c.requested <- struct{}{}:
		defer func() { <-c.requested }()
	case <-ctx.Done():
		return false, true
	}
	outcome := c.Prober.Probe(ctx, t.probeTarget()).Outcome
	return outcome == probe.Up, outcome != probe.Denied
}

// RT returns the response times of a cluster's probes.
func (c *Checker) RT(key registry.ServiceKey, cluster string) RT { return c.timings.get(key, cluster) }

// Checks returns the number of probes of a kind since the start.
func (c *Checker) Checks(kind registry.CheckType) int64 {
	if n := c.checks(kind); n != nil {
		return n.Load()
	}
	return 0
}

func (c *Checker) checks(kind registry.CheckType) *atomic.Int64 {
	switch kind {
	case registry.CheckTCP:
		return &c.tcp
	case registry.CheckHTTP:
		return &c.http
	case registry.CheckMySQL:
		return &c.mySQL
	default:
		return nil
	}
}

// CheckerStats holds metrics of the checker.
type CheckerStats struct {
	Targets  int64 // instances that are probed
	InFlight int64 // probes that run now
	Flips    int64 // changes of health since the start
	Denied   int64 // probes since the start that the configuration forbade
	Late     int64 // probes since the start that did not count, because this server was slow
	// Lag is the delay of the latest probe compared with its schedule.
	Lag time.Duration
}

// Stats returns the current metrics. They are not read atomically.
func (c *Checker) Stats() CheckerStats {
	return CheckerStats{
		Targets: c.targets.Load(), InFlight: c.inFlight.Load(), Flips: c.flips.Load(),
		Denied: c.denied.Load(), Late: c.late.Load(), Lag: time.Duration(c.lag.Load()),
	}
}
