package registry

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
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
}

func (c *ExpireLease) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	r := sh.services[c.Service].find(c.Instance.identity())
	if r == nil {
		return Result{}, nil
	}
	h := r.ownershipOfKind(OwnerHTTP)
	switch {
	case h == nil || h.changed != c.Changed:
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

// Lease identifies the lease of an instance's HTTP client.
type Lease struct {
	Service  ServiceKey  `json:"service"`
	Instance InstanceKey `json:"instance"`
}

// Overdue contains the commands that are due according to the leader of a cluster.
type Overdue struct {
	// Leases have expired on the leader. Other members may have received heartbeats; see
	// [Store.Heard] and [Store.Expiry].
	Leases []Lease
	// Others can be proposed without asking other members.
	Others []Command
}

// overdueAgain is the pause after which a lease that has run out is reported again,
// in case its [ExpireLease] was not applied.
const overdueAgain = time.Second

// Overdue is the counterpart of [Store.Expire] for the leader of a cluster: it returns
// what is due instead of changing instances and services.
func (s *Store) Overdue(at command.Instant) Overdue {
	var due Overdue
	var sh *shard
	check := func(r *record) { s.checkOverdue(sh, r, at, &due) }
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
		for _, c := range sh.expiredOverrides(nil, at, s.cfg.OverrideMemory) {
			due.Others = append(due.Others, &c)
		}
		sh.mu.Unlock()
	}
	return due
}

// checkOverdue reports a record whose lease has run out.
func (s *Store) checkOverdue(sh *shard, r *record, at command.Instant, due *Overdue) {
	next, ok := s.due(r)
	if !ok {
		return // nothing changes until the next heartbeat or registration
	}
	if at.Lease > next {
		due.Leases = append(due.Leases, Lease{r.svc.key, r.key()})
		next = at.Lease + overdueAgain
	}
	sh.wheel.schedule(r, next)
}

// Expiry returns the command that expires a lease after the given silence, or nil if the silence
// is too short or the [Brake] holds.
func (s *Store) Expiry(l Lease, at command.Instant, silence time.Duration) *ExpireLease {
	sh := s.shard(l.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	r := sh.services[l.Service].find(l.Instance.identity())
	if r == nil || r.inst.Marked {
		return nil
	}
	h := r.ownershipOfKind(OwnerHTTP)
	if h == nil {
		return nil
	}
	timeout, remove := r.inst.Lease()
	removes := silence > remove && s.cfg.Expire && !s.isBraking(sh, r.svc, at)
	if removes {
		timeout = remove
	} else if silence <= timeout || !h.healthy {
		return nil
	}
	return &ExpireLease{
		Meta:    Meta{At: at, Cause: beatLost(timeout)},
		Service: l.Service, Instance: l.Instance, Changed: h.changed, Remove: removes,
	}
}

// Prune deletes the expired records of recent deregistrations and expiries, and updates the lists of empty services.
// Members that are not the leader call it instead of [Store.Overdue].
func (s *Store) Prune(at command.Instant) {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		sh.prune(at, s.cfg.OverrideMemory)
		sh.reviewEmptied(at)
		sh.mu.Unlock()
	}
}

func (sh *shard) prune(at command.Instant, memory time.Duration) {
	sh.deregistered.prune(at.Lease, DeregisteredMemory)
	sh.expired.prune(at.Lease, memory)
}

// overdueServices finds services that have been empty for long enough.
func (s *Store) overdueServices(sh *shard, at command.Instant, due *Overdue) {
	memory := s.cfg.EmptyServiceMemory
	for _, svc := range sh.reviewEmptied(at) {
		if at.Lease >= svc.emptiedAt+memory {
			due.Others = append(due.Others, &CleanService{Service: svc.key, Meta: Meta{At: at, Cause: command.Cause{Kind: command.CauseExpiry}.Because(
				phrase.New("service-empty", "empty for %{duration}s", "已 {duration} 没有实例", memory))}})
		}
	}
}

// reviewEmptied forgets the emptied services that were removed or are in use again, and returns the others. It
// returns nil if it is too early for a review.
func (sh *shard) reviewEmptied(at command.Instant) []*service {
	if len(sh.emptied) == 0 || at.Lease < sh.cleanAt {
		return nil
	}
	sh.cleanAt = at.Lease + overdueAgain
	sh.emptied = slices.DeleteFunc(sh.emptied, func(svc *service) bool {
		svc.queued = sh.services[svc.key] == svc && len(svc.records) == 0 && !svc.configured()
		return !svc.queued
	})
	return sh.emptied
}

// Heard records that another member received a heartbeat of an instance, at a time of the
// lease clock.
func (s *Store) Heard(l Lease, at time.Duration) {
	sh := s.shard(l.Service)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	if r := sh.services[l.Service].find(l.Instance.identity()); r != nil && at > time.Duration(r.lastBeat.Load()) {
		r.lastBeat.Store(int64(at)) // may overwrite a newer heartbeat that arrives just now; the next one corrects it
	}
}

// LeaseState is what a member knows about the HTTP client of an instance.
type LeaseState struct {
	// Heard is the time of its last heartbeat or registration, on the lease clock.
	Heard time.Duration
	// Timeout is the silence after which the instance is first changed.
	Timeout time.Duration
	// Agent is its client library; empty if unknown.
	Agent string
}

// LeaseState returns the state of a lease. ok is false if the instance has no HTTP client.
func (s *Store) LeaseState(l Lease) (state LeaseState, ok bool) {
	sh := s.shard(l.Service)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	r := sh.services[l.Service].find(l.Instance.identity())
	if r == nil {
		return state, false
	}
	h := r.ownershipOfKind(OwnerHTTP)
	if h == nil {
		return state, false
	}
	timeout, remove := r.inst.Lease()
	return LeaseState{Heard: time.Duration(r.lastBeat.Load()), Timeout: min(timeout, remove), Agent: s.agents.text(h.agent)}, true
}
