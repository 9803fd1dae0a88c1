package registry

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// View is the state of one service at one revision. It is immutable and may be kept and
// shared.
type View struct {
	Key     ServiceKey
	Grouped string // group@@service
	Info    *ServiceInfo
	// Clusters are sorted by name, Instances by address, port and cluster.
	Clusters  []*Cluster
	Instances []*Instance
	// Revision increases with every change of the service. It is the revision time
	// (see command.Instant) where possible.
	Revision int64
	// Changed is the wall time of the latest change, in milliseconds.
	Changed int64
	// Encodings belongs to the cache of encoded lists; see naming.Encoder.
	Encodings Encodings
	stale     atomic.Bool
	sharing   atomic.Int32 // 0 until HasSharedAddress has computed it; then 1 for true and -1 for false
	listSize  atomic.Int64 // 0 until ListSize has computed it

	registered map[*Instance]*Instance // see [View.Registered]
}

// HasSharedAddress reports whether an address and port have several entries, in one cluster or in several.
func (v *View) HasSharedAddress() bool {
	if known := v.sharing.Load(); known != 0 {
		return known > 0
	}
	for n := range v.Instances {
		if v.isSharedAddress(n) {
			v.sharing.Store(1)
			return true
		}
	}
	v.sharing.Store(-1)
	return false
}

// ListSize returns about the length of an answer with all instances, in bytes. It can be far
// more than their memory, because instances share equal metadata.
func (v *View) ListSize() int64 {
	size := v.listSize.Load()
	if size == 0 {
		size = int64(len(v.Info.Metadata)) + EncodedSize(EntriesOf(v.Instances), v.Grouped)
		v.listSize.Store(size)
	}
	return size
}

// EncodedSize returns about the length of a list of instances in an answer, in bytes. grouped is
// the name of their service with its group.
func EncodedSize(list []*Instance, grouped string) int64 {
	const perList, perInstance = 100, 280 // names of members, flags and numbers
	size := perList + int64(len(list))*int64(perInstance+2*len(grouped))
	for _, i := range list {
		size += int64(2*len(i.IP) + 2*len(i.Cluster) + len(i.Metadata))
	}
	return size
}

// Stale reports whether the service has changed since.
func (v *View) Stale() bool { return v.stale.Load() }

// Encodings holds encoded forms of one view by name. It is a short list, because few
// forms are used of each view. It is safe for concurrent use and must not be copied.
type Encodings struct {
	head  atomic.Pointer[encoding]
	asked atomic.Uint32 // requested forms, a bit for the hash of each name
}

type encoding struct {
	key   string
	value any
	next  *encoding
}

// Get returns what was stored under key, nil when nothing was.
func (e *Encodings) Get(key string) any {
	for n := e.head.Load(); n != nil; n = n.next {
		if n.key == key {
			return n.value
		}
	}
	return nil
}

// Add stores v under key; the latest of several wins.
func (e *Encodings) Add(key string, v any) {
	n := &encoding{key: key, value: v}
	for {
		n.next = e.head.Load()
		if e.head.CompareAndSwap(n.next, n) {
			return
		}
	}
}

// Again records a request for the form key, and reports whether it was requested before.
// It may return true wrongly, because two names can share a bit.
func (e *Encodings) Again(key string) bool {
	hash := uint32(2166136261) // FNV-1a
	for i := range len(key) {
		hash = (hash ^ uint32(key[i])) * 16777619
	}
	bit := uint32(1) << (hash >> 27)
	return e.asked.Or(bit)&bit != 0
}

// Remove forgets what was stored under key.
func (e *Encodings) Remove(key string) {
	for {
		old := e.head.Load()
		if e.head.CompareAndSwap(old, old.without(key)) {
			return
		}
	}
}

func (n *encoding) without(key string) *encoding {
	if n == nil {
		return nil
	}
	if n.key == key {
		return n.next.without(key)
	}
	return &encoding{key: n.key, value: n.value, next: n.next.without(key)}
}

// Len returns how many forms are stored.
func (e *Encodings) Len() int {
	count := 0
	for n := e.head.Load(); n != nil; n = n.next {
		count++
	}
	return count
}

// View returns the current view of a service, nil when the service does not exist. The
// first call after a change builds the view, which copies one pointer per instance.
func (s *Store) View(key ServiceKey) *View {
	sh := s.shard(key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	svc := sh.services[key]
	if svc == nil {
		return nil
	}
	return svc.currentView()
}

// currentView needs the read lock of the shard.
func (svc *service) currentView() *View {
	if v := svc.view.Load(); v != nil {
		return v
	}
	// Several readers may build the same view at once; one of them is kept. The service
	// cannot change meanwhile, because that needs the write lock.
	v := svc.build()
	if !svc.view.CompareAndSwap(nil, v) {
		return svc.view.Load()
	}
	return v
}

func (svc *service) build() *View {
	v := &View{
		Key: svc.key, Grouped: svc.grouped, Info: svc.info, Clusters: svc.clusters,
		Instances: make([]*Instance, len(svc.records)), Revision: svc.revision, Changed: svc.changedAt,
	}
	for i, r := range svc.records {
		v.Instances[i] = r.inst
	}
	v.noteRegistered(svc.records)
	return v
}

// Cluster returns a cluster of the view, nil when there is none of that name.
func (v *View) Cluster(name string) *Cluster {
	if i, ok := v.clusterIndex(name); ok {
		return v.Clusters[i]
	}
	return nil
}

func (v *View) clusterIndex(name string) (int, bool) {
	return slices.BinarySearchFunc(v.Clusters, name, compareCluster)
}

// OwnerStatus is one owner of an instance, for explanations.
type OwnerStatus struct {
	Owner
	Healthy bool `json:"healthy"`
	// Agent is the client library of an HTTP owner, empty when it is not known.
	Agent string `json:"agent,omitempty"`
	// IsCopy is the result of [Instance.IsCopy] for this owner's registration.
	IsCopy bool `json:"-"`
}

// InstanceStatus is an instance with its owners and its override.
type InstanceStatus struct {
	Instance *Instance
	Owners   []OwnerStatus // latest first
	Entries  []EntryStatus // nil unless there are several
	// SinceBeat is the age of the last beat; negative when no HTTP client owns
	// the instance.
	SinceBeat time.Duration
	Override  *Override // nil when there is none
	Mark      *Mark     // nil when the instance is not in maintenance
	Wait      *Wait     // nil unless the instance is awaited
	// RegisteredWeight is the weight without the override and the mark.
	RegisteredWeight float64
}

// InstanceStatuses returns every instance of a service with its owners, in the order of
// [View.Instances]; nil when there is no such service.
func (s *Store) InstanceStatuses(key ServiceKey, now command.Instant) []InstanceStatus {
	sh := s.shard(key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	svc := sh.services[key]
	if svc == nil {
		return nil
	}
	out := make([]InstanceStatus, len(svc.records))
	for i, r := range svc.records {
		st := InstanceStatus{Instance: r.inst, SinceBeat: -1, Owners: []OwnerStatus{s.ownerStatus(&r.top)}}
		for _, h := range r.below() {
			st.Owners = append(st.Owners, s.ownerStatus(&h))
		}
		if r.ownershipOfKind(OwnerHTTP) != nil {
			st.SinceBeat = r.silence(now.Lease)
		}
		if o := sh.override(key, r.key()); o != nil {
			over := o.Override
			st.Override = &over
		}
		st.Mark = s.MarkOf(key, r.inst)
		st.RegisteredWeight = r.registered().Weight
		st.Entries = r.entryStatuses()
		st.Wait = r.wait()
		out[i] = st
	}
	return out
}

func (s *Store) ownerStatus(h *ownership) OwnerStatus {
	return OwnerStatus{Owner: h.owner(), Healthy: h.healthy, Agent: s.agents.text(h.agent), IsCopy: h.isCopy()}
}

// Presence says what exists of an instance and its surroundings.
type Presence struct{ Service, Cluster, Instance bool }

// Presence looks up an instance without building a view.
func (s *Store) Presence(key ServiceKey, instance InstanceKey) Presence {
	sh := s.shard(key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	svc := sh.services[key]
	if svc == nil {
		return Presence{}
	}
	return Presence{
		Service: true, Cluster: findCluster(svc.clusters, instance.Cluster) != nil, Instance: svc.find(instance.identity()) != nil,
	}
}

// InstancesAt returns the instances with an address and port in all clusters, in the
// order of [View.Instances], without building a view.
func (s *Store) InstancesAt(key ServiceKey, ip string, port int32) []*Instance {
	k := InstanceKey{IP: ip, Port: port}.identity()
	sh := s.shard(key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	svc := sh.services[key]
	if svc == nil {
		return nil
	}
	var list []*Instance
	from, _ := svc.index(k) // no cluster sorts before k's
	for _, r := range svc.records[from:] {
		if at := r.key(); at.IP != k.IP || at.Port != k.Port {
			break
		}
		list = append(list, r.inst)
	}
	return list
}

// Registered returns an instance as readers see it, but without an operator's override; nil
// when it is not there.
func (s *Store) Registered(key ServiceKey, instance InstanceKey) *Instance {
	sh := s.shard(key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	if r := sh.services[key].find(instance.identity()); r != nil {
		return r.registered()
	}
	return nil
}

// Configured reports whether somebody created or configured a service, so that it
// stays when it is empty.
func (s *Store) Configured(key ServiceKey) bool {
	sh := s.shard(key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	svc := sh.services[key]
	return svc != nil && svc.configured()
}

// HasOwner reports whether an instance exists and has an owner of a kind.
func (s *Store) HasOwner(key ServiceKey, instance InstanceKey, kind OwnerKind) bool {
	sh := s.shard(key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	r := sh.services[key].find(instance.identity())
	return r != nil && r.ownershipOfKind(kind) != nil
}

// Find returns an instance, nil when it is not in the view.
func (v *View) Find(key InstanceKey) *Instance {
	i, ok := slices.BinarySearchFunc(v.Instances, key.identity(), func(i *Instance, k InstanceKey) int {
		return i.Key().identity().compare(k)
	})
	if !ok {
		return nil
	}
	return v.Instances[i]
}

// At returns the instances with an address and port in all clusters. The slice shares
// memory with the view.
func (v *View) At(ip string, port int32) []*Instance {
	k := InstanceKey{IP: ip, Port: port}.identity()
	from, _ := slices.BinarySearchFunc(v.Instances, k, func(i *Instance, k InstanceKey) int {
		return i.Key().identity().compare(k)
	})
	to := from
	for to < len(v.Instances) {
		at := v.Instances[to].Key().identity()
		if at.IP != k.IP || at.Port != k.Port {
			break
		}
		to++
	}
	return v.Instances[from:to:to]
}
