// Package mirror keeps the services and configurations of two registries the same while clients
// move from one to the other.
//
// It follows one rule: the mirror never overwrites a change that somebody else has made.
//
//   - An ephemeral instance belongs to its client. The other registry gets a copy, which names its
//     origin in the metadata entry [rollcall.MirroredFrom] and is never copied again. A copy is the
//     mirror's as long as it is listed with this mark. It is removed with its original, but not when
//     the origin cannot be reached, restarts, or loses many services at once. It outlasts a restart
//     of the mirror; see [Mirror.HandOver].
//   - What an operator has set in the old registry becomes an override in the new one when the client
//     moves; see outage and echo. On the way back, a disabled instance stays disabled; see disabling.
//   - A persistent instance is the same instance on both sides. A change that the mirror sees on
//     either side is repeated on the other one. A difference that it only finds is reported; see record.
//   - A configuration is copied in one direction, so a change on the receiving side is a conflict;
//     see [Configs].
//
// # Drains
//
// Nacos can express a drain only as weight 0, which Dubbo ignores. So the copy of an ephemeral instance with
// weight 0 is disabled. A removal would look like a restarting server, and would be delayed. The last copy of
// a service waits 5 s only if its side has no available instance of its own.
//
// A drain of a copy is not carried to the original. Nacos 2.x would apply it, with weight and metadata, to
// the next process at that address, and a mirror that dies would leave the instance disabled.
//
// A list that a server has not sent counts as pending, so a mirror that copies nothing never looks ready.
package mirror

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// Resync is the value of [rollcall.WithResync] for clients of a mirror. Both registries
// push changes. Asking them again for thousands of services every minute, the default of
// the SDK, would cost more than everything else that an idle mirror does.
const Resync = 10 * time.Minute

const (
	// workers is how many services are compared at once. They do not wait for servers.
	workers = 4
	// massLoss is how many services must lose all instances at the same time for that to count as a
	// fault of the registry. They must also be at least half of the services with copies.
	massLoss = 3
	// emptyGrace is how long the copies of a service stay if their removal would leave callers without
	// an instance. Registries show empty lists for a moment while they restart or synchronize.
	emptyGrace = 5 * time.Second
	// countPeriod is how often a registry that does not push new services is asked how many it
	// has. Changes are to follow within a second.
	countPeriod = 500 * time.Millisecond
)

// Side is one of the two registries.
type Side struct {
	// Name is shown in the metadata of copies, such as the address of the registry.
	Name   string
	Client *rollcall.Client
	// Admin may be nil. Then only enabled ephemeral instances are mirrored.
	Admin Admin
	// Support reports what the registry does for copies. The mirror asks after each new connection;
	// after an error it assumes what it knew before. nil means that the registry does nothing.
	Support func(ctx context.Context) (Support, error)
}

// Support is what Rollcall does for the copies that a mirror registers over gRPC.
type Support struct {
	// HidesCopies is true if a copy is listed only while no client has registered the instance.
	HidesCopies bool
	// KeepsCopies is true if copies stay for a while after the mirror's connection has closed.
	KeepsCopies bool
}

// Config says what is mirrored.
type Config struct {
	// BothWays also copies instances from To to From.
	BothWays bool
	// Patterns select the services.
	Patterns []rollcall.Pattern
	// AllNamespaces applies the groups of Patterns to all namespaces, including later ones.
	AllNamespaces bool
	// Grace is how long the clients of a registry may take to register again after it has
	// started or was away. Copies are not removed meanwhile.
	Grace time.Duration
	// MoveTime is how long clients that move are registered with both registries. If they
	// leave the old one within that time, they stay listed there without a gap. 0 means two
	// minutes.
	MoveTime time.Duration
}

// namespaces returns the namespaces of the patterns.
func (c *Config) namespaces() (ids []string) {
	for _, pattern := range c.Patterns {
		ids = append(ids, cmp.Or(pattern.Namespace, admin.Public))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// Mirror copies instances between two registries. Create it with [New].
type Mirror struct {
	cfg       Config
	started   time.Time
	sides     [2]*side                 // from, to
	queue     *queue[rollcall.Service] // services to compare
	reads     *queue[rollcall.Service] // services to read from the admin APIs
	beats     *queue[rollcall.Service] // services with instances that move over HTTP
	log       *slog.Logger
	obstacles obstacles
	running   sync.WaitGroup // the goroutines of Run

	mu              sync.Mutex
	pairs           map[rollcall.Service]*pair
	watched         []rollcall.Pattern
	otherNamespaces []string
}

// side is a registry with what is known of its connection.
type side struct {
	Side
	receives bool // copies are registered here
	// overHTTP is true if the mirror uses HTTP. The registry then stores one record for the
	// registrations of a client and of the mirror.
	overHTTP atomic.Bool
	// hidesCopies and keepsCopies are the last answer of Side.Support. They are false over HTTP.
	hidesCopies, keepsCopies atomic.Bool

	mu        sync.Mutex
	connected time.Time                        // zero while it is not
	failed    time.Time                        // when its connection was last lost, or its admin API unreachable
	unlisted  map[rollcall.Pattern]unknownList // patterns whose services are not known yet
	copied    map[rollcall.Service]struct{}    // services whose instances have copies on the other side
	emptied   map[rollcall.Service]time.Time   // the services among them that have no instances here any more, and since when
	since     time.Time                        // when the first of them became empty
}

// New returns a mirror that copies from one side to the other.
func New(from, to Side, cfg Config, logger *slog.Logger) *Mirror {
	cfg.MoveTime = cmp.Or(cfg.MoveTime, 2*time.Minute)
	newSide := func(s Side, receives bool) *side {
		return &side{
			Side: s, receives: receives, unlisted: make(map[rollcall.Pattern]unknownList),
			copied: make(map[rollcall.Service]struct{}), emptied: make(map[rollcall.Service]time.Time),
		}
	}
	log := logger.With("component", "mirror")
	return &Mirror{
		cfg: cfg, started: time.Now(), sides: [2]*side{newSide(from, cfg.BothWays), newSide(to, true)},
		queue: newQueue[rollcall.Service](), reads: newQueue[rollcall.Service](), beats: newQueue[rollcall.Service](),
		log: log, obstacles: obstacles{log: log}, pairs: make(map[rollcall.Service]*pair),
	}
}

// Run mirrors until ctx ends. Ephemeral copies stay until the clients of both sides are
// closed, which the caller does.
func (m *Mirror) Run(ctx context.Context) error {
	group := &m.running
	defer m.queue.close()
	defer m.reads.close()
	defer m.beats.close()
	defer group.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, s := range m.sides {
		group.Go(func() { m.followConnection(ctx, s) })
	}
	for _, pattern := range m.cfg.Patterns {
		if err := m.watchServices(ctx, pattern); err != nil {
			return err
		}
	}
	for range workers {
		group.Go(func() { m.queue.work(ctx, m.compare) })
	}
	for range listWorkers {
		group.Go(func() { m.reads.work(ctx, m.readLists) })
		group.Go(func() { m.beats.work(ctx, m.beatMoving) })
	}
	group.Go(func() { m.reportRefusals(ctx) })
	if m.hasAdmins() {
		group.Go(func() { m.survey(ctx) })
	}
	if m.hasAdmins() && m.cfg.AllNamespaces {
		group.Go(func() { m.followNamespaces(ctx) })
	}
	<-ctx.Done()
	return nil
}

// followConnection notes since when a registry is connected, and what it does for copies.
func (m *Mirror) followConnection(ctx context.Context, s *side) {
	for status := range s.Client.StatusChanges(ctx) {
		s.mu.Lock()
		isNew := !s.connected.Equal(status.Since)
		if isNew && !s.connected.IsZero() {
			s.failed = time.Now()
		}
		s.connected = status.Since
		s.mu.Unlock()
		if status.State == rollcall.Connected {
			s.overHTTP.Store(status.Protocol != rollcall.GRPC)
		}
		if !isNew || status.State != rollcall.Connected {
			continue
		}
		m.readStored()
		if s.Support == nil {
			continue
		}
		support, err := s.Support(ctx)
		if err != nil {
			continue
		}
		if s.overHTTP.Load() {
			support = Support{}
		}
		s.keepsCopies.Store(support.KeepsCopies)
		if s.hidesCopies.Swap(support.HidesCopies) != support.HidesCopies {
			m.compareAll()
		}
	}
}

// pair returns a service, or nil if the mirror does not follow it.
func (m *Mirror) pair(service rollcall.Service) *pair {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.pairs[service]
}

func (m *Mirror) allPairs() []*pair {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.pairs))
}

// readStored reads all services with persistent instances again.
func (m *Mirror) readStored() {
	for _, p := range m.allPairs() {
		p.mu.Lock()
		if len(p.records) > 0 {
			m.reads.add(p.service)
		}
		p.mu.Unlock()
	}
}

// compareAll compares all services again.
func (m *Mirror) compareAll() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for service := range m.pairs {
		m.queue.add(service)
	}
}

// follow watches the services that a side has got, and looks again at those that it has
// lost. areNew is false if the services may have been there before the mirror looked.
func (m *Mirror) follow(ctx context.Context, side int, u rollcall.ServicesUpdate, areNew bool) {
	if u.Err != nil {
		m.log.Warn("cannot refresh the list of services", "registry", m.sides[side].Name, "err", u.Err)
	}
	for _, service := range u.Added {
		m.mu.Lock()
		p := m.pairs[service]
		isNew := p == nil
		if isNew {
			p = &pair{service: service, followed: time.Now(), allKnown: areNew}
			m.pairs[service] = p
		}
		p.listed[side] = true
		m.mu.Unlock()
		if isNew {
			m.watch(ctx, p)
		}
	}
	for _, service := range u.Removed {
		m.mu.Lock()
		if p := m.pairs[service]; p != nil {
			p.listed[side] = false
		}
		m.mu.Unlock()
		m.queue.add(service)
	}
}

// watch follows a service on both sides.
func (m *Mirror) watch(ctx context.Context, p *pair) {
	for i, s := range m.sides {
		watch, err := s.Client.Watch(ctx, p.service, rollcall.WithAsync())
		if err != nil {
			m.obstacles.set(p.topic(topicInvalid), Obstacle{Name: p.service.String(), Registry: s.Name, Text: err.Error()})
			return
		}
		p.mu.Lock()
		p.watches[i] = watch
		p.mu.Unlock()
		watch.OnUpdate(func(u rollcall.Update) { m.noteUpdate(p, i, &u) })
	}
}

// forget ends the work on a service that neither side has any more.
func (m *Mirror) forget(p *pair) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p.listed[0] || p.listed[1] || !p.isEmpty() {
		return false
	}
	delete(m.pairs, p.service)
	m.obstacles.set(p.topic(topicList))
	m.obstacles.set(p.topic(topicInvalid))
	return true
}

// noteFailure records that a request to the admin API has failed.
func (s *side) noteFailure(err error) {
	if !admin.Refused(err) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.failed = time.Now()
	}
}

// upSince reports whether the registry has been reachable without a break since a time.
func (s *side) upSince(t time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.connected.IsZero() && !t.Before(s.failed)
}

// hasLoaded reports whether the registry has been connected for the grace time. Nacos answers before
// it has loaded its data.
func (s *side) hasLoaded(grace time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.connected.IsZero() && time.Since(s.connected) >= grace
}

// track records whether the instances of a service have copies on the other side, and
// whether the service has lost all instances here.
func (s *side) track(service rollcall.Service, copied, empty bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !copied {
		delete(s.copied, service)
	} else {
		s.copied[service] = struct{}{}
	}
	_, before := s.emptied[service]
	switch {
	case !copied || !empty:
		delete(s.emptied, service)
	case !before:
		now := time.Now()
		if len(s.emptied) == 0 {
			s.since = now
		}
		s.emptied[service] = now
	}
}

// removalWaits returns how much longer the copies of a service stay although their originals are
// no longer listed here; 0 or less if they can be removed. served is true if the side with the copies
// has an available instance of its own.
func (s *side) removalWaits(service rollcall.Service, served bool, grace time.Duration) time.Duration {
	now := time.Now()
	rest := s.allRemovalsWait(now, grace)
	s.mu.Lock()
	defer s.mu.Unlock()
	if since, empty := s.emptied[service]; empty && !served {
		rest = max(rest, min(emptyGrace, grace)-now.Sub(since))
	}
	return rest
}

// allRemovalsWait returns how much longer no copies are removed: until the registry has been
// connected for the grace time, or has had it to recover from losing many services.
func (s *side) allRemovalsWait(now time.Time, grace time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.connected.IsZero() {
		return max(grace, time.Second)
	}
	rest := grace - now.Sub(s.connected)
	if n := len(s.emptied); n >= massLoss && 2*n >= len(s.copied) {
		rest = max(rest, grace-now.Sub(s.since))
	}
	return rest
}
