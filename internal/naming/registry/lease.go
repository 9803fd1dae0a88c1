package registry

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// ExpireLease is a command of a cluster: the lease of an HTTP client has expired on all members.
// It has no effect if the client has registered the instance again since.
type ExpireLease struct {
	Meta
	Service  ServiceKey  `json:"service"`
	Instance InstanceKey `json:"instance"`
	// Changed identifies the registration that the leader checked.
	Changed Tick `json:"changed"`
	// Remove removes the registration; otherwise it becomes unhealthy.
	Remove bool `json:"remove,omitempty"`
	// After is the timeout that has passed.
	After time.Duration `json:"-"`
}

func (c *ExpireLease) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	r := sh.services[c.Service].find(c.Instance.identity())
	if r == nil {
		return Result{}, nil
	}
	h := r.ownershipOf(OwnerHTTP)
	switch {
	case h == nil || h.changed() != c.Changed:
	case c.Remove:
		if len(r.below()) == 0 {
			sh.rememberExpired(r, c.At.Lease)
		}
		s.release(sh, r, c.Meta, h.owner())
	case h.healthy:
		h.healthy = false
		s.refresh(sh, r, c.Meta, "", h.owner())
	}
	return Result{}, nil
}

// CleanService is a command of a cluster: it removes a service that was not created or
// configured explicitly and has been empty for long enough. It has no effect if the service
// has instances again.
type CleanService struct {
	Meta
	Service ServiceKey `json:"service"`
}

func (c *CleanService) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if svc := sh.services[c.Service]; svc != nil && len(svc.records) == 0 && !svc.configured() {
		s.dropService(sh, svc, c.Meta)
	}
	return Result{}, nil
}

// Overdue contains the commands that are due according to the leader of a cluster.
type Overdue struct {
	// Leases have expired on the leader. Other members may have received heartbeats; see
	// [Store.Heard].
	Leases []*ExpireLease
	// Others can be proposed without asking other members.
	Others []Command
}

// overdueAgain is the pause after which a lease that has run out is reported again,
// in case its [ExpireLease] was not applied.
const overdueAgain = time.Second

// Overdue is the counterpart of [Store.Expire] for the leader of a cluster: it returns
// commands instead of changing instances and services. Leases count from floor at the
// earliest, because the leader does not know about heartbeats before that time.
func (s *Store) Overdue(at command.Instant, floor time.Duration) Overdue {
	var due Overdue
	var sh *shard
	check := func(r *record) { s.checkOverdue(sh, r, at, floor, &due) }
	checks := s.Switches().HealthCheckEnabled
	for i := range s.shards {
		sh = &s.shards[i]
		sh.mu.Lock()
		s.releaseBrakes(sh, at)
		if checks {
			sh.wheel.advance(at.Lease, check)
		}
		s.overdueServices(sh, at, &due)
		sh.prune(at, s.cfg.OverrideMemory)
		for _, c := range sh.lapsedOverrides(nil, at, s.cfg.OverrideMemory) {
			due.Others = append(due.Others, &c)
		}
		sh.mu.Unlock()
	}
	return due
}

// checkOverdue reports a record whose lease has run out.
func (s *Store) checkOverdue(sh *shard, r *record, at command.Instant, floor time.Duration, due *Overdue) {
	h := r.ownershipOf(OwnerHTTP)
	if h == nil || r.inst.Marked {
		return
	}
	timeout, remove := r.inst.Lease()
	silence := min(r.silence(at.Lease), at.Lease-floor)
	c := &ExpireLease{
		Meta:    Meta{At: at, Cause: command.Cause{Kind: command.CauseBeatLost, Detail: timeout.String() + " without a beat"}},
		Service: r.svc.key, Instance: r.key(), Changed: h.changed(), After: timeout,
	}
	next := at.Lease + overdueAgain
	switch {
	case silence > remove && s.cfg.Expire && !s.brakeHolds(sh, r.svc, at):
		c.Remove, c.After, c.Cause.Detail = true, remove, remove.String()+" without a beat"
		due.Leases = append(due.Leases, c)
	case silence > timeout && h.healthy:
		due.Leases = append(due.Leases, c)
	case silence > remove && s.cfg.Expire: // the brake holds the removal
	case silence > remove:
		return // removal is turned off; nothing changes until the next heartbeat or registration
	case h.healthy:
		next = at.Lease - silence + min(timeout, remove)
	default:
		next = at.Lease - silence + remove
	}
	sh.wheel.schedule(r, next)
}

// Prune deletes expired entries that are kept for a limited time. Members that are not the
// leader call it.
func (s *Store) Prune(at command.Instant) {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		sh.prune(at, s.cfg.OverrideMemory)
		sh.mu.Unlock()
	}
}

func (sh *shard) prune(at command.Instant, memory time.Duration) {
	sh.deregistered.prune(at.Lease, DeregisteredMemory)
	sh.expired.prune(at.Lease, memory)
}

// overdueServices finds services that have been empty for long enough.
func (s *Store) overdueServices(sh *shard, at command.Instant, due *Overdue) {
	if len(sh.emptied) == 0 || at.Lease < sh.cleanAt {
		return
	}
	memory := s.cfg.EmptyServiceMemory
	kept := sh.emptied[:0]
	for _, svc := range sh.emptied {
		if sh.services[svc.key] != svc || len(svc.records) > 0 || svc.configured() {
			svc.queued = false
			continue
		}
		kept = append(kept, svc)
		if at.Lease >= svc.emptiedAt+memory {
			due.Others = append(due.Others, &CleanService{Service: svc.key, Meta: Meta{At: at, Cause: command.Cause{
				Kind: command.CauseExpiry, Detail: "empty for " + memory.String(),
			}}})
		}
	}
	clear(sh.emptied[len(kept):])
	sh.emptied = kept
	sh.cleanAt = at.Lease + overdueAgain
}

// Heard records that another member received a heartbeat of an instance, at a time of the
// lease clock.
func (s *Store) Heard(service ServiceKey, instance InstanceKey, at time.Duration) {
	sh := s.shard(service)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	if r := sh.services[service].find(instance.identity()); r != nil && at > time.Duration(r.lastBeat.Load()) {
		r.lastBeat.Store(int64(at)) // may overwrite a newer heartbeat that arrives just now; the next one corrects it
	}
}

// LastHeard returns when this member last received a heartbeat or registration from the
// HTTP client of an instance, on the lease clock. ok is false if there is no such client.
func (s *Store) LastHeard(service ServiceKey, instance InstanceKey) (at time.Duration, ok bool) {
	sh := s.shard(service)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	r := sh.services[service].find(instance.identity())
	if r == nil || r.ownershipOf(OwnerHTTP) == nil {
		return 0, false
	}
	return time.Duration(r.lastBeat.Load()), true
}
