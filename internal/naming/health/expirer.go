package health

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// expireTick is the tick of the registry's timer wheel.
	expireTick = 250 * time.Millisecond
	// ExpireTimeout is the timeout for a standalone server. It limits how long a slow disk can delay
	// expiry. Changes that could not be stored are retried at the next tick.
	ExpireTimeout = time.Second
	// maxBrakeNotes limits the log messages about the brake per tick. Further ones are only
	// counted.
	maxBrakeNotes = 32
)

// ErrNoLeader is returned by the expiry of a cluster that has no leader to decide what has
// expired. Nothing expires until there is one.
var ErrNoLeader = errors.New("the cluster has no leader")

// Expirer calls the expiry of the registry four times a second. As a sink of the store it
// also counts expired instances and logs actions of the brake.
type Expirer struct {
	// BeforeTick, if set before Run, is called before each tick. Simulations block it for a pause.
	BeforeTick func()

	expire  func(context.Context) error
	timeout time.Duration
	log     *slog.Logger

	ticks, unhealthy, expired, brakings, releases, failures atomic.Int64

	// failure is the error of the last call; nil if there was none. Only the goroutine of Run
	// uses it.
	failure error

	mu    sync.Mutex
	notes []brakeNote // logged later, because Emit runs under locks of the store
	lost  int         // notes dropped beyond maxBrakeNotes
}

// brakeNote records that the brake held or released a service.
type brakeNote struct {
	service registry.ServiceKey
	held    bool
	detail  string
}

// NewExpirer returns an expirer that calls expire, which is naming.Core.Expire, and cancels each
// call after timeout.
func NewExpirer(expire func(context.Context) error, timeout time.Duration, logger *slog.Logger) *Expirer {
	return &Expirer{expire: expire, timeout: timeout, log: logger.With("component", "expiry")}
}

// Run removes expired instances until ctx ends.
func (e *Expirer) Run(ctx context.Context) error {
	ticker := time.NewTicker(expireTick)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			if e.BeforeTick != nil {
				e.BeforeTick()
			}
			e.tick(ctx)
		}
	}
}

func (e *Expirer) tick(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, e.timeout)
	err := e.expire(limited)
	cancel()
	e.ticks.Add(1)
	e.logBrake()
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		e.failures.Add(1)
	}
	e.logOutcome(err)
	e.failure = err
}

// logOutcome logs when calls begin to fail, and when they succeed again.
func (e *Expirer) logOutcome(err error) {
	waited := errors.Is(e.failure, ErrNoLeader)
	waits := errors.Is(err, ErrNoLeader)
	switch {
	case waits && !waited:
		e.log.Info("instances without heartbeats stay listed until the cluster has a leader")
	case err == nil && waited:
		e.log.Info("the cluster has a leader again, so instances without heartbeats expire again")
	case err != nil && !waits && (e.failure == nil || waited):
		e.log.Error("cannot store the removal of expired instances; trying again", "err", err)
	case err == nil && e.failure != nil:
		e.log.Info("expired instances are being removed again")
	}
}

// Emit implements [registry.Sink].
func (e *Expirer) Emit(ev *registry.Event) {
	switch ev.Kind {
	case registry.InstanceUnhealthy:
		if ev.Cause.Kind == command.CauseBeatLost {
			e.unhealthy.Add(1)
		}
	case registry.InstanceRemoved, registry.OwnerRemoved:
		if ev.Cause.Kind == command.CauseBeatLost {
			e.expired.Add(1)
		}
	case registry.ExpiryHeld:
		e.brakings.Add(1)
		e.noteBrake(ev)
	case registry.ExpiryReleased:
		e.releases.Add(1)
		e.noteBrake(ev)
	default: // not about expiry
	}
}

func (e *Expirer) noteBrake(ev *registry.Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.notes) == maxBrakeNotes {
		e.lost++
		return
	}
	e.notes = append(e.notes, brakeNote{
		service: ev.Service, held: ev.Kind == registry.ExpiryHeld, detail: ev.Cause.Detail,
	})
}

func (e *Expirer) logBrake() {
	e.mu.Lock()
	notes := e.notes
	lost := e.lost
	e.notes = nil
	e.lost = 0
	e.mu.Unlock()
	for _, n := range notes {
		log := e.log.With("namespace", n.service.Namespace, "group", n.service.Group, "service", n.service.Name)
		if n.held {
			log.Warn("many instances stopped sending heartbeats at once, so their removal is delayed (expiry.brake)", "why", n.detail)
		} else {
			log.Warn("the removal delay has ended; removing instances that still send no heartbeats (expiry.brake)", "why", n.detail)
		}
	}
	if lost > 0 {
		e.log.Warn("some expiry.brake messages were not logged, because too many services were affected at once", "services", lost)
	}
}

// ExpirerStats holds counters since the start.
type ExpirerStats struct {
	Ticks     int64 // rounds of expiry
	Unhealthy int64 // instances that became unhealthy for want of beats
	Expired   int64 // leases that ran out
	Brakings  int64 // times that the brake held a service
	Releases  int64 // times that it let one go on
	Failures  int64 // rounds in which a change could not be stored
}

// Stats returns the counters. They are not read atomically.
func (e *Expirer) Stats() ExpirerStats {
	return ExpirerStats{
		Ticks: e.ticks.Load(), Unhealthy: e.unhealthy.Load(), Expired: e.expired.Load(),
		Brakings: e.brakings.Load(), Releases: e.releases.Load(), Failures: e.failures.Load(),
	}
}
