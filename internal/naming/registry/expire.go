package registry

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Brake delays mass expiry. When many instances of one service stop sending beats at the same time, the network or the
// registry is more likely at fault than the instances. The brake then holds: their removal waits for one more delete
// timeout. Explicit deregistrations and ordinary removals are never delayed.
type Brake struct {
	Enabled bool `config:"expiry.brake" scope:"cluster" help:"Delay removal when many instances of a service stop sending heartbeats at once, which suggests a network failure. The delay is one extra delete timeout, usually 30 s."`
	// The brake holds when at least MinInstances, and at least the share MinShare of the
	// instances with beats, are silent.
	MinInstances int     `config:"expiry.brake-min-instances" scope:"cluster" help:"Minimum number of a service's instances that must miss their heartbeats to trigger expiry.brake."`
	MinShare     float64 `config:"expiry.brake-min-share" scope:"cluster" help:"Minimum fraction of a service's instances that must miss their heartbeats to trigger expiry.brake. Only instances that use heartbeats are counted."`
}

// DefaultBrake holds when ten instances and half of a service are silent.
func DefaultBrake() Brake { return Brake{Enabled: true, MinInstances: 10, MinShare: 0.5} }

// brakeState is the brake of one service. Its times are on the lease clock. The brake is
// released at until and does not hold again before rearm, so that the same silence is not
// extended twice.
type brakeState struct {
	held         bool
	until, rearm time.Duration
	passed       time.Duration // when a check last found too few silent instances
}

// Due holds durable commands that became due with time. The caller sends them through the
// durable log.
type Due []DropOverride

// Expire applies everything that is due at a time: silent instances become unhealthy,
// those that stay silent are removed, and so are empty services. Calling it twice with
// the same time has no further effect, except that Due are returned until they are
// applied. It locks one shard at a time.
func (s *Store) Expire(at command.Instant) Due {
	var due Due
	var sh *shard
	check := func(r *record) { s.checkLease(sh, r, at) }
	checks := s.Switches().HealthCheckEnabled
	for i := range s.shards {
		sh = &s.shards[i]
		sh.mu.Lock()
		s.releaseBrakes(sh, at)
		if checks {
			sh.wheel.advance(at.Lease, check)
		}
		s.cleanEmptied(sh, at)
		sh.prune(at, s.cfg.OverrideMemory)
		due = sh.expiredOverrides(due, at, s.cfg.OverrideMemory)
		sh.mu.Unlock()
	}
	return due
}

// due returns when the HTTP owner of r becomes unhealthy or is removed if it sends no
// further beat. ok is false when neither will happen.
func (s *Store) due(r *record) (due time.Duration, ok bool) {
	h := r.ownershipOfKind(OwnerHTTP)
	if h == nil || r.inst.Marked {
		return 0, false
	}
	timeout, wait := r.inst.Lease()
	switch {
	case h.healthy && s.cfg.Expire:
		wait = min(wait, timeout)
	case h.healthy:
		wait = timeout
	case !s.cfg.Expire:
		return 0, false
	}
	return time.Duration(r.lastBeat.Load()) + wait, true
}

// scheduleCheck schedules the next check of the lease of r.
func (s *Store) scheduleCheck(sh *shard, r *record) {
	if due, ok := s.due(r); ok {
		sh.wheel.schedule(r, due)
	}
}

// checkLease marks the HTTP owner of r unhealthy, or removes it, if it is silent for too
// long. Otherwise it schedules the next check.
func (s *Store) checkLease(sh *shard, r *record, at command.Instant) {
	h := r.ownershipOfKind(OwnerHTTP)
	if h == nil || r.inst.Marked {
		return
	}
	timeout, remove := r.inst.Lease()
	silence := r.silence(at.Lease)
	m := Meta{At: at}
	if silence > timeout && h.healthy {
		h.healthy = false
		m.Cause = beatLost(timeout)
		s.refresh(sh, r, m, "", h.owner())
	}
	switch {
	case silence <= remove || !s.cfg.Expire:
		s.scheduleCheck(sh, r)
	case s.isBraking(sh, r.svc, at):
		due := r.svc.brake.until
		if h.healthy { // the brake delays only the removal, not the change of health
			due = min(due, at.Lease-silence+timeout)
		}
		sh.wheel.schedule(r, due)
	default:
		m.Cause = beatLost(remove)
		if len(r.below()) == 0 {
			sh.rememberExpired(r, at.Lease)
		}
		s.release(sh, r, m, h.owner())
	}
}

// beatLost returns the cause of a change after a time without heartbeats.
func beatLost(silence time.Duration) command.Cause {
	return command.Cause{Kind: command.CauseBeatLost}.Because(phrase.New("no-beat", "%{duration}s without a beat", "已 {duration} 没有心跳", silence))
}

// isBraking reports whether the removal of silent instances of svc must wait. It waits
// for the shortest of their delete timeouts, so that none waits for longer than its own.
func (s *Store) isBraking(sh *shard, svc *service, at command.Instant) bool {
	if svc.brake == nil {
		svc.brake = &brakeState{}
	}
	b := svc.brake
	if b.held {
		return true
	}
	if !s.cfg.Brake.Enabled || at.Lease < b.rearm || at.Lease == b.passed {
		return false
	}
	silent, beating, timeout := svc.silent(at.Lease)
	if silent < s.cfg.Brake.MinInstances || float64(silent) < s.cfg.Brake.MinShare*float64(beating) {
		b.passed = at.Lease // removals cannot raise the share, so one count is enough for this time
		return false
	}
	*b = brakeState{held: true, until: at.Lease + timeout, rearm: at.Lease + 2*timeout}
	sh.held = append(sh.held, svc)
	s.emit(sh, Event{
		Kind: ExpiryHeld, At: at, Service: svc.key,
		Cause: command.Cause{Kind: command.CauseBrake}.Because(brakeDetail(silent, beating)),
	})
	return true
}

// releaseBrakes releases the brakes that have held for long enough.
func (s *Store) releaseBrakes(sh *shard, at command.Instant) {
	if len(sh.held) == 0 {
		return
	}
	sh.held = slices.DeleteFunc(sh.held, func(svc *service) bool {
		if at.Lease < svc.brake.until {
			return false
		}
		svc.brake.held = false
		if sh.services[svc.key] == svc {
			s.emit(sh, Event{
				Kind: ExpiryReleased, At: at, Service: svc.key,
				Cause: command.Cause{Kind: command.CauseBrake}.Because(
					phrase.New("brake-released", "removal was delayed by one delete timeout; instances that still send no heartbeats are removed now",
						"移除已推迟一个删除超时；仍无心跳的实例现在将被移除")),
			})
		}
		return true
	})
}

// silent returns how many instances have missed their beat timeout, how many depend on beats at all, and the shortest
// delete timeout of the silent ones.
func (svc *service) silent(now time.Duration) (silent, beating int, shortest time.Duration) {
	shortest = maxBeatTime
	for _, r := range svc.records {
		if r.ownershipOfKind(OwnerHTTP) == nil || r.inst.Marked {
			continue
		}
		beating++
		if timeout, remove := r.inst.Lease(); r.silence(now) > timeout {
			silent++
			shortest = min(shortest, remove)
		}
	}
	return silent, beating, shortest
}

// Held reports whether the [Brake] delays the expiry of a service.
func (s *Store) Held(key ServiceKey) bool {
	sh := s.shard(key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	svc := sh.services[key]
	return svc != nil && svc.brake != nil && svc.brake.held
}

// noteIfEmpty schedules the removal of a service that has become empty.
func (sh *shard) noteIfEmpty(svc *service, at command.Instant, memory time.Duration) {
	if len(svc.records) > 0 || svc.configured() {
		return
	}
	svc.emptiedAt = at.Lease
	if svc.queued {
		return
	}
	svc.queued = true
	if len(sh.emptied) == 0 {
		sh.cleanAt = at.Lease + memory
	}
	sh.emptied = append(sh.emptied, svc)
}

// cleanEmptied removes the services that are empty for long enough and that nobody
// created or configured. Their subscribers stay.
func (s *Store) cleanEmptied(sh *shard, at command.Instant) {
	if len(sh.emptied) == 0 || at.Lease < sh.cleanAt {
		return
	}
	memory := s.cfg.EmptyServiceMemory
	sh.cleanAt = at.Lease + memory
	sh.emptied = slices.DeleteFunc(sh.emptied, func(svc *service) bool {
		due := svc.emptiedAt + memory
		empty := sh.services[svc.key] == svc && len(svc.records) == 0 && !svc.configured()
		if empty && at.Lease < due {
			sh.cleanAt = min(sh.cleanAt, due)
			return false
		}
		svc.queued = false
		if empty {
			s.dropService(sh, svc, Meta{At: at, Cause: command.Cause{Kind: command.CauseExpiry}.Because(
				phrase.New("service-empty", "empty for %{duration}s", "已 {duration} 没有实例", memory))})
		}
		return true
	})
	if len(sh.emptied) == 0 {
		sh.emptied = nil // it may have been long
	}
}

// expiredOverrides appends commands that end the overrides whose instance is gone for
// longer than memory.
func (sh *shard) expiredOverrides(due Due, at command.Instant, memory time.Duration) Due {
	for svc, overs := range sh.overrides {
		for key, o := range overs {
			if o.goneAt == present || at.Lease-o.goneAt < memory {
				continue
			}
			due = append(due, DropOverride{Service: svc, Target: key, Meta: Meta{At: at, Cause: command.Cause{Kind: command.CauseExpiry}.Because(
				phrase.New("instance-gone", "its instance has been gone for %{duration}s", "实例已消失 {duration}", memory))}})
		}
	}
	return due
}

func brakeDetail(silent, beating int) phrase.Phrase {
	return phrase.New("brake-held", "%{n}d of %{all}d instances stopped sending heartbeats at once",
		"{all} 个实例中有 {n} 个同时停止了心跳", silent, beating)
}
