package registry

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// record is one instance with its owners. Their registrations form a stack: top is the latest, and [record.below]
// returns the earlier ones.
//
// The lock of the service's shard guards everything but lastBeat, which is stored under the read lock. There may be
// millions of records, so the fields that few of them need are behind one pointer.
type record struct {
	svc  *service
	inst *Instance // as readers see it
	// lastBeat is the lease-clock time of the latest beat or registration of
	// the HTTP owner, in nanoseconds.
	lastBeat atomic.Int64
	top      ownership     // the latest registration
	rare     *recordExtras // nil for almost all
	timer    timer         // in the shard's wheel
}

// recordExtras holds the fields that few records need.
type recordExtras struct {
	ip    string      // the canonical address, when it was ever registered in another spelling
	below []ownership // earlier owners, latest first
}

// ownership is one owner's registration.
type ownership struct {
	base    *Instance // as this owner registered it, before any override
	client  *client   // the owner's connection; nil for the other kinds of owner
	kind    OwnerKind
	healthy bool
	agent   agent  // the client library of an HTTP owner
	place   uint32 // the position of the record in client.records; see [recordSet]
	changed Tick   // when an ephemeral owner in a cluster registered; 0 if that is not known
	// isRemoved is set in [record.top] when the record leaves its service. In the record itself, it would take more memory.
	isRemoved bool
}

func (h *ownership) owner() Owner {
	if h.client == nil {
		return Owner{Kind: h.kind}
	}
	return Owner{Kind: h.kind, Fingerprint: Fingerprint(h.client.fingerprint.Load()), Client: h.client.id, Run: h.client.memberRun()}
}

// isCopy is like [Instance.IsCopy], but does not search the metadata, because the store has done that at the registration.
func (h *ownership) isCopy() bool { return h.base.Rare != nil && h.base.Rare.isCopy }

// belongsTo reports whether h is the registration of o.
func (h *ownership) belongsTo(o Owner) bool {
	return h.kind == o.Kind && (h.client == nil || h.client.id == o.Client)
}

// address returns the canonical address.
func (r *record) address() string {
	if r.rare != nil && r.rare.ip != "" {
		return r.rare.ip
	}
	return r.inst.IP
}

// below returns the earlier owners, latest first.
func (r *record) below() []ownership {
	if r.rare == nil {
		return nil
	}
	return r.rare.below
}

// ownerships returns a copy of all registrations, latest first.
func (r *record) ownerships() []ownership { return append([]ownership{r.top}, r.below()...) }

// ownedBy reports whether a connection is one of the owners.
func (r *record) ownedBy(c *client) bool {
	return r.top.client == c || slices.ContainsFunc(r.below(), func(h ownership) bool { return h.client == c })
}

// makeExtras returns r.rare, and creates it when it is nil.
func (r *record) makeExtras() *recordExtras {
	if r.rare == nil {
		r.rare = &recordExtras{}
	}
	return r.rare
}

// noteCanonicalIP stores the canonical address when the registered one is spelled
// differently.
func (r *record) noteCanonicalIP(registered, canonical string) {
	if registered != canonical && r.makeExtras().ip == "" {
		r.rare.ip = strings.Clone(canonical)
	}
}

// compare orders records by address, port and cluster.
func (r *record) compare(k InstanceKey) int {
	if c := strings.Compare(r.address(), k.IP); c != 0 {
		return c
	}
	if c := cmp.Compare(r.inst.Port, k.Port); c != 0 {
		return c
	}
	return strings.Compare(r.inst.Cluster, k.Cluster)
}

// key returns the identity by which the record is sorted.
func (r *record) key() InstanceKey {
	return InstanceKey{IP: r.address(), Port: r.inst.Port, Cluster: r.inst.Cluster}
}

// ownershipOf returns the registration of owner, nil when it has none.
func (r *record) ownershipOf(o Owner) *ownership {
	if r.top.belongsTo(o) {
		return &r.top
	}
	below := r.below()
	for i := range below {
		if below[i].belongsTo(o) {
			return &below[i]
		}
	}
	return nil
}

// ownershipOfKind returns the latest registration of a kind, nil when there is none.
func (r *record) ownershipOfKind(kind OwnerKind) *ownership {
	if r.top.kind == kind {
		return &r.top
	}
	below := r.below()
	for i := range below {
		if below[i].kind == kind {
			return &below[i]
		}
	}
	return nil
}

// setLatest makes h the latest registration.
func (r *record) setLatest(h ownership) {
	if owner := h.owner(); !r.top.belongsTo(owner) {
		rare := r.makeExtras()
		rare.below = slices.DeleteFunc(rare.below, func(have ownership) bool { return have.belongsTo(owner) })
		rare.below = slices.Insert(rare.below, 0, r.top)
	}
	r.top = h
}

// release removes an owner, which must not be the only one.
func (r *record) release(o Owner) {
	below := r.below()
	if r.top.belongsTo(o) {
		r.top = below[0]
		r.rare.below = slices.Delete(below, 0, 1)
	} else {
		r.rare.below = slices.DeleteFunc(below, func(h ownership) bool { return h.belongsTo(o) })
	}
	if len(r.rare.below) == 0 {
		r.rare.below = nil
		if r.rare.ip == "" {
			r.rare = nil
		}
	}
}

// visibleOwnership returns the registration that readers see. That is the latest one that is not a copy, or the latest
// copy if there are only copies. A copy must not hide what the client itself has registered, or whether the client is
// still there.
func (r *record) visibleOwnership() *ownership {
	below := r.below()
	if len(below) == 0 || !r.top.isCopy() {
		return &r.top
	}
	if i := slices.IndexFunc(below, func(h ownership) bool { return !h.isCopy() }); i >= 0 {
		return &below[i]
	}
	return &r.top
}

// healthy reports whether at least one owner reports the instance as healthy. Copies of
// `rollcall mirror` count only if all owners are copies, or if the client uses HTTP. Such a client
// does not say when it leaves, and a healthy copy shows that the other registry gets its heartbeats.
func (r *record) healthy() bool {
	if len(r.below()) == 0 {
		return r.top.healthy
	}
	visible := r.visibleOwnership()
	copiesCount := visible.isCopy() || visible.kind == OwnerHTTP
	reportsHealthy := func(h ownership) bool { return h.healthy && (copiesCount || !h.isCopy()) }
	return reportsHealthy(r.top) || slices.ContainsFunc(r.below(), reportsHealthy)
}

// silence returns the time since the last beat of the HTTP owner.
func (r *record) silence(now time.Duration) time.Duration {
	return now - time.Duration(r.lastBeat.Load())
}

// visibleInstance builds the instance that readers see. It starts from the entries if there are several, and otherwise
// from [record.visibleOwnership]. It then applies the health of the instance and the override o, which may be nil.
func (r *record) visibleInstance(o *Override) *Instance {
	healthy := r.healthy()
	base := r.visibleOwnership().base
	if entries := r.entries(); entries != nil {
		for n := range entries {
			entries[n].Healthy = healthy
			entries[n].Serial = base.Serial
			if o != nil {
				o.apply(&entries[n])
			}
		}
		return new(instanceOf(entries))
	}
	if o == nil && base.Healthy == healthy {
		return base
	}
	inst := *base
	inst.Healthy = healthy
	if o != nil {
		o.apply(&inst)
	}
	return &inst
}

// shareBase makes the registration of a sole owner the same object as the instance that
// readers see, to save memory. The health of the owner is stored separately.
func (r *record) shareBase(o *Override) {
	if o == nil && len(r.below()) == 0 {
		r.top.base = r.inst
	}
}

// anyOwner reports whether f is true for a registration of the instance.
func (r *record) anyOwner(f func(*ownership) bool) bool {
	below := r.below()
	for i := range below {
		if f(&below[i]) {
			return true
		}
	}
	return f(&r.top)
}
