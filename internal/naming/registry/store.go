package registry

import (
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// Config holds the settings of a [Store].
type Config struct {
	// OverrideMemory is how long an operator's override is kept after its instance
	// disconnected or expired, for a client that comes back.
	OverrideMemory time.Duration `config:"expiry.override-memory" scope:"cluster" help:"How long the server remembers an operator's override after the instance has disappeared. If the instance is registered again within this time, the override applies again."`
	// EmptyServiceMemory is how long an empty service is kept that nobody created or
	// configured.
	EmptyServiceMemory time.Duration `config:"expiry.empty-service-memory" scope:"cluster" help:"How long an empty service is kept. Services that were created or configured by hand are never removed."`
	// Expire removes instances that send no beats. Without it they only become unhealthy.
	Expire bool `config:"expiry.remove" scope:"cluster" help:"Whether instances without heartbeats are removed. If off, they only become unhealthy."`
	// Brake limits mass expiry; see [Brake].
	Brake Brake
}

// Validate returns all errors of the configuration.
func (c Config) Validate() error {
	var errs []error
	if c.OverrideMemory < 0 {
		errs = append(errs, fmt.Errorf("expiry.override-memory: %v is negative", c.OverrideMemory))
	}
	if c.EmptyServiceMemory < time.Second {
		errs = append(errs, fmt.Errorf("expiry.empty-service-memory: %v is below 1s", c.EmptyServiceMemory))
	}
	if c.Brake.MinInstances < 1 {
		errs = append(errs, fmt.Errorf("expiry.brake-min-instances: %d is below 1", c.Brake.MinInstances))
	}
	if !(c.Brake.MinShare > 0 && c.Brake.MinShare <= 1) {
		errs = append(errs, fmt.Errorf("expiry.brake-min-share: %v must be greater than 0 and at most 1", c.Brake.MinShare))
	}
	return errors.Join(errs...)
}

// DefaultConfig returns the default settings.
func DefaultConfig() Config {
	return Config{
		OverrideMemory:     60 * time.Second,
		EmptyServiceMemory: 60 * time.Second,
		Brake:              DefaultBrake(),
		Expire:             true,
	}
}

// shardCount is a power of two far above the number of processors, so that two busy
// services rarely share a lock.
const shardCount = 64

// Store is the state of the registry. Create it with [NewStore].
type Store struct {
	mergedAt atomic.Int64 // see [Store.MergedAt]

	cfg    Config
	sink   Sink
	seed   maphash.Seed
	shards [shardCount]shard

	names      directory
	namespaces namespaces
	marks      atomic.Pointer[markSet]          // nil while there are none
	generation atomic.Pointer[StoredGeneration] // nil if the data names none
	switches   atomic.Pointer[Switches]
	// switching is held while a switch is set. It guards durableSwitches, which lacks the switches that
	// were set for this server only.
	switching       sync.Mutex
	durableSwitches *Switches
	clients         clients
	agents          agents
	counts          counts
	// blank holds, by kind, the settings of services that nobody has configured. cluster is the DEFAULT cluster with
	// default settings. Almost all services share these objects.
	blank   [KindPersistent + 1]*ServiceInfo
	cluster *Cluster
	// floor is at least the last revision of every service that was removed, and every
	// revision from before a restart. New services begin above it, so that no revision is
	// used twice.
	floor atomic.Int64
	// listFloor is the least time of a list in this run, and latestList the highest so far; see [Store.List].
	listFloor, latestList atomic.Int64
}

// shard holds the services with the same hash. No two shards are locked together. With a
// shard's lock held, only the locks of the directory and of clients may be taken.
type shard struct {
	mu        sync.RWMutex
	services  map[ServiceKey]*service
	subs      map[ServiceKey]subscriptions
	overrides map[ServiceKey]map[InstanceKey]*storedOverride // nil while there are none
	wheel     wheel
	// emptied lists the services that became empty, each once. None is removed before
	// cleanAt.
	emptied []*service
	cleanAt time.Duration
	held    []*service // services in which the [Brake] delays removals
	// deregistered and expired remember recently removed instances, for beats that arrive afterwards.
	deregistered recent[struct{}]
	expired      recent[unsentFields]
	interner     interner
	event        Event // the one being emitted, so that emitting allocates nothing

	mostServices, mostSubs int // the peak sizes of services and subs; see [remove]
	udpSubs                int // the number of UDP subscribers in subs
	// audiences counts the calls of [Store.Audience]. It needs no lock.
	audiences atomic.Uint32
	changes   atomic.Uint64 // see [Store.Changes]
	// absentTime is the least time of the next list of a service that does not exist. The read lock is enough to raise it.
	absentTime atomic.Int64
}

// service is one service with its instances. Its shard's lock guards it, except used, view and listTime.
type service struct {
	key       ServiceKey
	used      atomic.Bool // it has instances; beside the key, because lists read both
	beating   int32       // how many instances have an HTTP owner
	grouped   string
	info      *ServiceInfo
	clusters  []*Cluster // sorted by name
	records   []*record  // sorted by [record.compare]
	revision  int64
	changedAt int64                // see [View.Changed]
	durable   *durableState        // nil when the durable log has nothing of it
	queued    bool                 // in the shard's list of emptied services
	emptiedAt time.Duration        // when it last became empty
	brake     *brakeState          // nil until an instance is first due for removal
	view      atomic.Pointer[View] // nil when it must be built anew
	listTime  atomic.Int64         // the least time of its next list
}

// NewStore returns an empty store whose events go to sink.
func NewStore(cfg Config, sink Sink) *Store {
	s := &Store{
		cfg: cfg, sink: sink, seed: maphash.MakeSeed(),
		cluster: NewCluster(DefaultCluster),
	}
	for kind := range s.blank {
		s.blank[kind] = blankInfo(Kind(kind))
	}
	for i := range s.shards {
		s.shards[i].services = map[ServiceKey]*service{}
		s.shards[i].subs = map[ServiceKey]subscriptions{}
		s.shards[i].interner.seed = s.seed
	}
	s.resetSwitches(DefaultSwitches())
	return s
}

func (s *Store) shard(key ServiceKey) *shard {
	return &s.shards[maphash.Comparable(s.seed, key)%shardCount]
}

// Meta is the time and the cause of a command.
type Meta struct {
	At    command.Instant `json:"at"`
	Cause command.Cause   `json:"cause"`
	// Provisional is set for a change that a member lists before the log has committed it. It increases the revision of
	// the service by one instead of raising it to the present time, so that the revision stays close to that of the
	// other members.
	Provisional bool `json:"-"`
	// Date is set when a member proposes the command.
	Date Date `json:"-"`
	// withoutEntries is set for a command in the form of v0.6.0; see [EntriesName].
	withoutEntries bool
}

// Command changes the state. The exported command types of this package implement it.
type Command interface {
	apply(s *Store) (Result, error)
}

// Result is what some commands return.
type Result struct {
	// Released are the instances that a connection no longer registers after a [Publish],
	// as it had registered them.
	Released []*Instance
	// Unknown is true if a [Deregister] has found no registration of its owner.
	Unknown bool
	// KeepsOverride is true if a [Deregister] leaves the override to another client: an HTTP client has named an
	// instance that it does not own, or another connection has an entry of its own.
	KeepsOverride bool
	// Outdated is true if the command was ignored, because [Committed] has a later change of the same registration or
	// override, or because the guard of a [TakeOut] has failed.
	Outdated bool
	// Late is true if a registration or deregistration has lost, wholly or in part, against a later request. If the
	// client is still waiting, its member may propose the command again with a new time.
	Late bool
	// HasOthers is true if the effect of a registration or deregistration on [Committed] may depend on other owners.
	HasOthers bool
	// BeginsSharing is true if a registration has made an instance of [Committed] shared: its connections now have
	// different entries. They may belong to several clients, or to one that has reconnected with new metadata.
	BeginsSharing bool
}

// Apply applies a command. An error is an *[command.Error], and the state is then unchanged.
func (s *Store) Apply(c Command) (Result, error) { return c.apply(s) }

// Check returns an error if a durable command must be rejected because of the current
// state, including ephemeral instances. Call it before the command enters the log.
// [Store.Apply] then considers only durable data, so that replaying a log has the same
// result on every server and after every restart.
func (s *Store) Check(c Command) error {
	var key ServiceKey
	var check func(*service) error // its argument may be nil
	switch c := c.(type) {
	case *Register:
		key = c.Service
		check = c.check
	case *CreateService:
		key = c.Service
		check = c.check
	case *DeleteService:
		key = c.Service
		check = c.check
	default:
		return nil
	}
	sh := s.shard(key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	return check(sh.services[key])
}

// RaiseFloor makes all later revisions of new services greater than r.
func (s *Store) RaiseFloor(r int64) { raise(&s.floor, r) }

// Changes returns a number that grows with each change of a service, an instance, an owner or a subscription.
func (s *Store) Changes() (n uint64) {
	for i := range s.shards {
		n += s.shards[i].changes.Load()
	}
	return n
}

// emit sends an event to the sink. The caller holds the shard's lock.
func (s *Store) emit(sh *shard, e Event) {
	sh.changes.Add(1)
	sh.event = e
	s.sink.Emit(&sh.event)
}

// find returns the record of an instance, nil when there is none. svc may be nil.
func (svc *service) find(key InstanceKey) *record {
	if svc == nil {
		return nil
	}
	if i, ok := svc.index(key); ok {
		return svc.records[i]
	}
	return nil
}

func (svc *service) index(key InstanceKey) (int, bool) {
	return slices.BinarySearchFunc(svc.records, key, (*record).compare)
}

// spareClusters is the number of clusters that a service may have without instances before
// unused ones are removed.
const spareClusters = 100

// useCluster creates the cluster if it does not exist, and returns its name. The returned
// string does not share memory with name.
func (s *Store) useCluster(svc *service, name string) string {
	if c := findCluster(svc.clusters, name); c != nil {
		return c.Name
	}
	if len(svc.clusters) > spareClusters+2*len(svc.records) {
		svc.removeUnusedClusters()
	}
	c := s.newCluster(name)
	svc.clusters = withCluster(svc.clusters, c)
	return c.Name
}

// removeUnusedClusters removes the clusters that have no instances and are not in the durable
// log.
func (svc *service) removeUnusedClusters() {
	used := make(map[string]bool)
	for _, r := range svc.records {
		used[r.inst.Cluster] = true
	}
	svc.clusters = slices.DeleteFunc(slices.Clone(svc.clusters), func(c *Cluster) bool {
		return !used[c.Name] && (svc.durable == nil || findCluster(svc.durable.clusters, c.Name) == nil)
	})
}

// newCluster returns a cluster with default settings. It does not keep the memory of name.
func (s *Store) newCluster(name string) *Cluster {
	if name == s.cluster.Name {
		return s.cluster
	}
	return NewCluster(strings.Clone(name))
}

// changed gives the service a new revision and drops its view.
func (svc *service) changed(m *Meta) int64 {
	svc.changedAt = m.At.Wall
	svc.revision++
	if !m.Provisional {
		svc.revision = max(m.At.RevisionTime(), svc.revision)
	}
	svc.dropView()
	return svc.revision
}

// dropView makes the next reader build the view anew.
func (svc *service) dropView() {
	if old := svc.view.Swap(nil); old != nil {
		old.stale.Store(true)
		svc.listTime.Add(1)
	}
}

// newService adds a service. The caller holds the shard's lock and has checked that it
// does not exist.
func (s *Store) newService(sh *shard, key ServiceKey, info *ServiceInfo, m Meta) *service {
	svc := &service{info: info, revision: s.floor.Load()}
	svc.listTime.Store(sh.absentTime.Load() + 1)
	svc.key, svc.grouped = key.clone(sh.interner.intern(key.Namespace))
	sh.services[svc.key] = svc
	s.names.add(svc)
	s.counts.services.Add(1)
	s.emit(sh, Event{Kind: ServiceCreated, At: m.At, Cause: m.Cause, Service: svc.key, Revision: svc.changed(&m)})
	return svc
}

// RemoveEmpty removes a service if it has no instances and nobody created or
// configured it.
func (s *Store) RemoveEmpty(key ServiceKey, m Meta) {
	sh := s.shard(key)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if svc := sh.services[key]; svc != nil && len(svc.records) == 0 && !svc.configured() {
		s.dropService(sh, svc, m)
	}
}

// dropService removes a service that has no instances.
func (s *Store) dropService(sh *shard, svc *service, m Meta) {
	sh.services = remove(sh.services, svc.key, &sh.mostServices)
	s.names.remove(svc)
	s.counts.services.Add(-1)
	rev := svc.changed(&m)
	s.RaiseFloor(rev)
	raise(&sh.absentTime, svc.listTime.Load())
	s.emit(sh, Event{Kind: ServiceRemoved, At: m.At, Cause: m.Cause, Service: svc.key, Revision: rev})
}

// clone copies the strings, so that a key made of request memory may be kept.
func (k InstanceKey) clone() InstanceKey {
	k.IP = strings.Clone(k.IP)
	k.Cluster = strings.Clone(k.Cluster)
	return k
}

// interner lets equal strings share memory. It remembers only the latest ones. The
// shard's lock guards it.
type interner struct {
	seed   maphash.Seed
	recent [64]string
}

// internMax is the longest string that is remembered, in bytes. All interners of a store
// together hold at most 4 MiB.
const internMax = 1 << 10

// intern returns a string equal to s that shares no memory with s.
func (in *interner) intern(s string) string {
	if s == "" {
		return ""
	}
	if len(s) > internMax {
		return strings.Clone(s)
	}
	slot := &in.recent[maphash.String(in.seed, s)%uint64(len(in.recent))]
	if *slot != s {
		*slot = strings.Clone(s)
	}
	return *slot
}

// counts are totals that the store updates with each change.
type counts struct {
	services, ephemeral, persistent, healthy, subscribers, overridden atomic.Int64

	outOfTraffic trafficCounts
}

// Counts are totals over the store.
type Counts struct {
	Services, Ephemeral, Persistent, Healthy, Subscribers int64
	// Overridden is the number of services with an operator's override, also of instances
	// that do not exist.
	Overridden int64
}

// Counts returns the current totals. They are read one after the other.
func (s *Store) Counts() Counts {
	return Counts{
		Services: s.counts.services.Load(), Ephemeral: s.counts.ephemeral.Load(),
		Persistent: s.counts.persistent.Load(), Healthy: s.counts.healthy.Load(),
		Subscribers: s.counts.subscribers.Load(), Overridden: s.counts.overridden.Load(),
	}
}

// count adds n to the totals that i belongs to.
func (s *Store) count(i *Instance, n int64) {
	if i.Ephemeral {
		s.counts.ephemeral.Add(n)
	} else {
		s.counts.persistent.Add(n)
	}
	if i.Healthy {
		s.counts.healthy.Add(n)
	}
	if state, isOut := i.trafficState(); isOut {
		s.counts.outOfTraffic[state].Add(n)
	}
}

// Floor returns a number that is at least the last revision of every removed service. New
// services begin above it.
func (s *Store) Floor() int64 { return s.floor.Load() }

// HighestRevision returns a number that is at least every revision used so far. It scans
// all services.
func (s *Store) HighestRevision() int64 {
	highest := s.floor.Load()
	s.eachService(func(svc *service) { highest = max(highest, svc.revision) })
	return highest
}
