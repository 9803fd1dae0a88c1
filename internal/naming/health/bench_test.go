package health

import (
	"context"
	"fmt"
	"log/slog"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/health/probe"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// BenchmarkRound measures what one probe costs the checker beside the probe
// itself: finding it due, a worker, the verdict, the next time; 10,000 instances.
func BenchmarkRound(b *testing.B) {
	store := registry.NewStore(registry.DefaultConfig(), &sinks{})
	for n := range 10_000 {
		apply(b, store, persistent(fmt.Sprint("svc-", n/10), n))
	}
	c := NewChecker(DefaultConfig(), store, nil, nil, slog.New(slog.DiscardHandler))
	c.Prober = ready{}
	c.cfg.ProbeRate = 1_000_000
	p := newScheduler(c)
	p.readAll(b.Context())
	b.ReportAllocs()
	for b.Loop() {
		now := p.queue.next().due
		p.startDue(b.Context(), now)
		for p.running > 0 {
			p.finishProbe(<-p.finished, now)
		}
	}
	p.end()
}

// BenchmarkReadAll measures the start of a checker over 100,000 ephemeral
// instances, which it has to look through.
func BenchmarkReadAll(b *testing.B) {
	store := registry.NewStore(registry.DefaultConfig(), &sinks{})
	for n := range 100_000 {
		apply(b, store, ephemeral(command.Instant{}, fmt.Sprint("svc-", n/10), n, ""))
	}
	c := NewChecker(DefaultConfig(), store, nil, nil, slog.New(slog.DiscardHandler))
	b.ReportAllocs()
	for b.Loop() {
		newScheduler(c).readAll(b.Context())
	}
}

// ready answers every probe at once.
type ready struct{}

func (ready) Probe(context.Context, probe.Target) probe.Result {
	return probe.Result{Outcome: probe.Up}
}
