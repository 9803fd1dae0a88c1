package health

import (
	"context"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/health/probe"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// scheduler decides which probe starts when, during one Run of a [Checker]. Only the
// goroutine of Run uses it. A worker writes to its own runningProbe, and sends it to
// finished.
type scheduler struct {
	*Checker
	services map[registry.ServiceKey]*watched
	queue    queue
	running  int
	finished chan *runningProbe // has room for all running probes, so that workers never block
	workers  sync.WaitGroup
	// nextStart is the earliest time at which the rate limit allows another probe.
	nextStart  time.Time
	gatheredAt time.Time // when changed services were last read
}

// startSlack limits how many probes start at once when Run is late: as many as the rate
// allows in this time.
const startSlack = 50 * time.Millisecond

func newScheduler(c *Checker) *scheduler {
	return &scheduler{
		Checker:  c,
		services: map[registry.ServiceKey]*watched{},
		finished: make(chan *runningProbe, c.cfg.ProbeConcurrency),
	}
}

// end waits for the workers, whose contexts have ended.
func (p *scheduler) end() {
	p.changes.close()
	p.workers.Wait()
	p.targets.Store(0)
	p.inFlight.Store(0)
}

// arm sets the timer to the next probe that could start. When all workers are
// busy, the next finished probe wakes Run instead.
func (p *scheduler) arm(timer *time.Timer) {
	t := p.queue.next()
	if t == nil || p.running >= p.cfg.ProbeConcurrency {
		timer.Stop()
		return
	}
	timer.Reset(time.Until(later(t.due, p.nextStart)))
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// startDue starts the probes that are due, within the limits of workers and rate.
func (p *scheduler) startDue(ctx context.Context, now time.Time) {
	switches := p.source.Switches()
	for p.running < p.cfg.ProbeConcurrency && !p.nextStart.After(now) {
		t := p.queue.next()
		if t == nil || t.due.After(now) {
			return
		}
		switch {
		case now.Sub(t.service.readAt) > rereadAfter:
			p.read(t.service.key, now) // t may have been replaced or removed
		case !switches.HealthCheckEnabled:
			p.schedule(t, now)
		default:
			p.lag.Store(int64(now.Sub(t.due)))
			p.nextStart = later(p.nextStart, now.Add(-startSlack)).Add(time.Second / time.Duration(p.cfg.ProbeRate))
			p.startProbe(ctx, t)
		}
	}
}

func (p *scheduler) startProbe(ctx context.Context, t *target) {
	p.queue.remove(t)
	ctx, cancel := context.WithCancel(ctx)
	f := &runningProbe{target: t, cancel: cancel, probe: t.probeTarget()}
	t.running = f
	p.running++
	p.inFlight.Store(int64(p.running))
	p.workers.Go(func() {
		defer cancel()
		start := time.Now()
		f.result = p.Prober.Probe(ctx, f.probe)
		f.took = time.Since(start)
		p.finished <- f
	})
}

// finishProbe records the result of a probe and schedules the next one.
func (p *scheduler) finishProbe(f *runningProbe, now time.Time) {
	p.running--
	p.inFlight.Store(int64(p.running))
	t := f.target
	if t.running != f {
		return // the probe was cancelled
	}
	t.running = nil
	p.recordResult(t, f)
	p.schedule(t, now)
}

// recordResult counts a result, adapts the period to the response time, and reports the
// target's health if it changed.
func (p *scheduler) recordResult(t *target, f *runningProbe) {
	switches := p.source.Switches()
	kind := f.probe.Check.Type
	p.checks(kind).Add(1)
	pace := params(switches, kind)
	spent := cost(f.result.Outcome, f.took, t.period, pace)
	t.period = smooth(t.period, spent, pace)
	p.timings.record(t.service.key, t.cluster.Name, spent, pace)
	switch {
	case f.result.Outcome == probe.Denied:
		p.denied.Add(1)
	case f.result.Outcome != probe.Up && f.took > p.longestProbe(kind):
		p.late.Add(1)
	case switches.HealthCheckEnabled && t.healthChanges(f.result.Outcome, switches.CheckTimes):
		p.reportHealth(t, f)
	}
}

// longestProbe returns the maximum duration of a failed probe that counts: twice the sum of
// its timeouts. A longer probe was delayed by this server and says nothing about the
// instance.
func (p *scheduler) longestProbe(kind registry.CheckType) time.Duration {
	sum := p.cfg.ProbeTimeout
	switch kind {
	case registry.CheckHTTP:
		sum += p.cfg.AnswerTimeout
	case registry.CheckMySQL: // login and command
		sum += 2 * p.cfg.AnswerTimeout
	default:
	}
	return 2 * sum
}

// reportHealth reports that the target's health changed. If that fails, the target keeps
// its old health here, so that the next result reports it again.
func (p *scheduler) reportHealth(t *target, f *runningProbe) {
	healthy := !t.healthy
	log := p.log.With("namespace", t.service.key.Namespace, "group", t.service.key.Group,
		"service", t.service.key.Name, "cluster", t.cluster.Name, "instance", f.probe.Address())
	if err := p.report.Probed(t.service.key, t.key, healthy, verdict(t, f)); err != nil {
		log.Warn("cannot store the result of a health check", "healthy", healthy, "err", err)
		return
	}
	t.healthy = healthy
	t.streak = 0
	p.flips.Add(1)
	log.Info("the health status of a persistent instance has changed", "healthy", healthy, "why", f.result.Detail.Text)
}

// verdict returns the reason that the history gives for a change of health.
func verdict(t *target, f *runningProbe) phrase.Phrase {
	what := string(f.probe.Check.Type) + " " + f.probe.Address()
	switch f.result.Outcome {
	case probe.Up:
		return phrase.New("probe-answered", "%{probe}s answered %{n}d times in a row", "{probe} 连续 {n} 次响应正常", what, t.streak)
	case probe.Refused:
		return phrase.New("probe-failed", "%{probe}s: %{cause}v", "{probe}：{cause}", what, f.result.Detail)
	default:
		return phrase.New("probe-failed-repeatedly", "%{probe}s: %{cause}s, %{n}d times in a row",
			"{probe}：{cause}，连续 {n} 次", what, f.result.Detail, t.streak)
	}
}

// schedule puts t into the queue for its next regular probe.
func (p *scheduler) schedule(t *target, now time.Time) {
	t.due = now.Add(spread(t.period, p.cfg.ProbeMinInterval, p.random()))
	p.queue.put(t)
}
