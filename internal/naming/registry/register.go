package registry

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// Register registers an instance for an owner, and replaces what the same owner
// registered before. It creates the service and the cluster when they do not exist.
//
// The command is durable if the owner is, and local otherwise. Service and Instance may
// be made of request memory: the store copies what it keeps.
type Register struct {
	Meta
	Service  ServiceKey `json:"service"`
	Owner    Owner      `json:"owner"`
	Instance Instance   `json:"instance"`
	// Kind is the kind that the API gives to a new service. An existing service of the other kind refuses the
	// registration. KindAny sets no kind, and is never refused.
	Kind Kind `json:"serviceKind,omitempty"`
	// TakeHealth sets the health of an owner that registers again. Without it the health
	// stays, as in 1.x.
	TakeHealth bool `json:"takeHealth,omitempty"`
	// Agent is the client library of an HTTP owner. It is not stored durably.
	Agent string `json:"-"`
	// FromBeat is true if a beat registers an instance that does not exist. The command does nothing if the instance
	// was deregistered less than [DeregisteredMemory] ago. Fields that a beat does not carry get the values that they
	// had before the instance expired.
	FromBeat bool `json:"-"`
	// Changed is when the client made the registration, in a cluster. A proposal has Age instead, which is the time
	// from the request to the proposal in milliseconds. [Committed.Apply] computes Changed.
	Changed Tick  `json:"changed,omitempty"`
	Age     int64 `json:"age,omitempty"`
	// restored is true if the command recreates a registration from a snapshot or from another store. It then assigns
	// no new serial number, and takes over from no other owner.
	restored bool
	// staysDetached is true if the log knows that the connection ended after this registration. The command then does
	// not mark the connection as open again.
	staysDetached bool
	// stored is the instance as another store has it, or nil. The committed and the listed state share that object if
	// they can, to save memory.
	stored *Instance
	// wasShared is the result of [record.isShared] before the command. If stored is set, it keeps the value that the
	// other store has computed, so that both stores take over the same entries.
	wasShared bool
}

// Register applies a registration without allocating the command: it is the most frequent
// one.
func (s *Store) Register(c *Register) error {
	_, err := c.apply(s)
	return err
}

// Renew applies a registration if the instance exists. Otherwise known is false and
// nothing is changed.
func (s *Store) Renew(c *Register) (known bool, err error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	svc := sh.services[c.Service]
	if svc.find(c.Instance.Key().identity()) == nil {
		return false, nil
	}
	if err := c.check(svc); err != nil {
		return true, err
	}
	return true, c.register(s, sh)
}

func (c *Register) check(svc *service) error {
	if svc == nil {
		return nil
	}
	return c.checkKind(svc, svc.info.Kind)
}

// checkKind returns an error if the instance and its service are of different kinds.
func (c *Register) checkKind(svc *service, kind Kind) error {
	if c.Kind == KindAny || kind == KindAny || kind == c.Kind {
		return nil
	}
	is := "ephemeral"
	not := "persistent"
	if kind == KindPersistent {
		is, not = not, is
	}
	return command.Refuse(command.KindMismatch, "ephemeral", svc.grouped,
		"Current service %s is %s service, can't register %s instance.", svc.grouped, is, not)
}

func (c *Register) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	svc := sh.services[c.Service]
	var err error
	switch {
	case c.Owner.Kind != OwnerDurable:
		err = c.check(svc)
	case svc != nil && svc.durable != nil:
		err = c.checkKind(svc, svc.durable.info.Kind)
	}
	if err != nil {
		return Result{}, err
	}
	if c.FromBeat && !c.completeBeat(s, sh) {
		return Result{}, nil
	}
	return Result{}, c.register(s, sh)
}

// completeBeat adds the fields that a beat does not contain. It returns false if the beat
// must not register the instance.
func (c *Register) completeBeat(s *Store, sh *shard) bool {
	id := InstanceRef{c.Service, c.Instance.Key().identity()}
	if _, left := sh.deregistered.get(id, c.At.Lease, DeregisteredMemory); left {
		return false
	}
	if was, ok := sh.expired.get(id, c.At.Lease, s.cfg.OverrideMemory); ok {
		c.Instance.App = was.app
		c.Instance.Enabled = was.enabled
	}
	return true
}

// CompleteBeat turns a registration from a heartbeat into one that all members of a cluster
// apply in the same way. It returns false if the heartbeat must not register the instance.
func (s *Store) CompleteBeat(c *Register) bool {
	sh := s.shard(c.Service)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	c.FromBeat = false
	return c.completeBeat(s, sh)
}

// register makes the registration. The caller holds the shard's lock and has checked the
// kind of the service.
func (c *Register) register(s *Store, sh *shard) error {
	key := c.Instance.Key().identity()
	h := ownership{kind: c.Owner.Kind, healthy: c.Instance.Healthy, changed: c.Changed}
	if h.kind == OwnerHTTP {
		h.agent = s.agents.number(c.Agent)
	}
	if h.kind == OwnerConnection {
		h.client = s.clients.lockOwner(c.Owner)
		if h.client == nil {
			return clientClosed(c.Owner.Client)
		}
		defer h.client.mu.Unlock()
	}
	svc := sh.services[c.Service]
	if svc == nil {
		svc = s.newService(sh, c.Service, s.blank[KindAny], c.Meta)
	}
	s.declareKind(svc, c)
	i, known := svc.index(key)
	if h.kind == OwnerDurable {
		s.addDurable(svc, c, known && svc.records[i].ownershipOfKind(OwnerDurable) != nil)
	}
	if c.stored == nil {
		c.wasShared = known && !c.withoutEntries && svc.records[i].isShared()
	}
	if known {
		s.renew(sh, svc.records[i], key, h, c)
	} else {
		s.insert(sh, svc, i, key, h, c)
	}
	if h.client == nil {
		return nil
	}
	h.client.addRecord(svc.records[i])
	if c.Provisional || c.restored {
		return nil // a provisional or restored registration takes over from no other owner
	}
	if h.client.memberRun() != (MemberRun{}) && !c.staysDetached {
		h.client.detached.Store(false) // the client is connected after all
		h.client.lastHeard = 0
	}
	if !h.client.detached.Load() && !c.isRepair() {
		s.replaceDetached(sh, svc.records[i], c.Meta, c.wasShared)
	}
	return nil
}

// declareKind sets the kind of an empty service that nobody has configured to the kind of its first instance.
func (s *Store) declareKind(svc *service, c *Register) {
	if c.Kind != KindAny && svc.info.Kind == KindAny && len(svc.records) == 0 && !svc.configured() {
		svc.info = s.withKind(svc.info, c.Kind)
	}
}

// insert adds a new instance at the index at of the service's sorted records.
func (s *Store) insert(sh *shard, svc *service, at int, key InstanceKey, h ownership, c *Register) {
	var serial int32
	if h.kind == OwnerDurable {
		serial = svc.durableSerial(c)
	} else {
		serial = svc.serial(c)
	}
	h.base = s.registered(sh, svc, c, nil, serial)
	r := &record{svc: svc, inst: h.base, top: h}
	r.noteCanonicalIP(h.base.IP, key.IP)
	if over := sh.override(svc.key, key); over != nil {
		over.goneAt = present
	}
	if over := s.effectiveOverride(sh, r); over != nil {
		r.inst = r.visibleInstance(over)
	}
	svc.records = slices.Insert(svc.records, at, r)
	svc.used.Store(true)
	svc.countOwner(h.kind, 1)
	s.count(r.inst, 1)
	r.lastBeat.Store(int64(c.At.Lease))
	s.scheduleCheck(sh, r)
	s.emit(sh, Event{
		Kind: InstanceRegistered, At: c.At, Cause: c.Cause, Service: svc.key,
		Instance: r.inst, Base: h.base, Owner: c.Owner, Wait: r.wait(), Revision: svc.changed(&c.Meta),
	})
}

// renew applies a registration of an existing instance, by one of its owners or by a new one.
func (s *Store) renew(sh *shard, r *record, key InstanceKey, h ownership, c *Register) {
	kind := OwnerAdded
	known := r.top.base
	if before := r.ownershipOf(c.Owner); before != nil {
		kind = InstanceUpdated
		known = before.base
		if !c.TakeHealth {
			h.healthy = before.healthy
		}
		if h.client != nil && h.client == before.client {
			h.place = before.place
		}
	} else {
		r.svc.countOwner(h.kind, 1)
	}
	serial := r.inst.Serial
	if h.kind == OwnerDurable {
		serial = r.svc.durableSerial(c)
	}
	h.base = s.registered(sh, r.svc, c, known, serial)
	r.setLatest(h)
	r.noteCanonicalIP(h.base.IP, key.IP)
	if c.Owner.Kind == OwnerHTTP && int64(c.At.Lease) > r.lastBeat.Load() { // in a cluster, it may be older than a heartbeat
		r.lastBeat.Store(int64(c.At.Lease))
	}
	s.refresh(sh, r, c.Meta, kind, c.Owner)
}

// countOwner adds n to the service's count of instances with an HTTP owner. It does nothing for other kinds of owner.
func (svc *service) countOwner(kind OwnerKind, n int32) {
	if kind == OwnerHTTP {
		svc.beating += n
	}
}

// registered returns a copy of the instance that c registers. It reuses known, or parts of
// it, if they are equal; known may be nil.
func (s *Store) registered(sh *shard, svc *service, c *Register, known *Instance, serial int32) *Instance {
	if stored := c.stored; stored != nil && stored.Healthy == c.Instance.Healthy && stored.Serial == serial {
		known = stored
	}
	if !c.Instance.HasSeveralEntries() || c.Owner.Kind != OwnerConnection {
		return s.registeredEntry(sh, svc, c, c.Instance, known, serial)
	}
	var entries []Instance
	for _, entry := range distinctEntries(c.Instance.several()) {
		entries = append(entries, *s.registeredEntry(sh, svc, c, entry, nil, serial))
	}
	if known != nil && !c.restored {
		changedLast(entries, known)
	}
	whole := new(instanceOf(entries))
	if known != nil && sameRegistration(known, whole) {
		return known
	}
	return whole
}

// registeredEntry is [Store.registered] for one entry.
func (s *Store) registeredEntry(sh *shard, svc *service, c *Register, i Instance, known *Instance, serial int32) *Instance {
	i.Ephemeral = c.Owner.Kind.ephemeral()
	i.Healthy = c.Instance.Healthy
	i.Cluster = s.useCluster(svc, c.Instance.Cluster)
	i.Port = c.Instance.Port
	i.Serial = serial
	var old Instance
	if known != nil {
		if sameFields(known, &i) && !known.HasSeveralEntries() {
			return known
		}
		old = *known
	}
	i.IP = old.IP
	if i.IP != c.Instance.IP {
		i.IP = strings.Clone(c.Instance.IP)
	}
	i.App = sh.interner.intern(i.App)
	id := i.OwnID()
	if i.Metadata != old.Metadata && len(svc.records) > 0 {
		old = *svc.records[0].inst // most instances of a service have the same metadata
	}
	if i.Metadata == old.Metadata && id == old.OwnID() && !old.HasSeveralEntries() {
		i.Metadata = old.Metadata
		i.Rare = old.Rare
	} else {
		i.Metadata = sh.metadata(svc, i.Metadata)
		i.Rare = rareOf(strings.Clone(id), i.Metadata, old.Rare)
	}
	kept := i // a copy, so that i stays on the stack
	return &kept
}

// metadata returns m in memory that is not the request's. Most instances of a service
// have the same metadata and share it.
func (sh *shard) metadata(svc *service, m Metadata) Metadata {
	if len(svc.records) > 0 && svc.records[0].inst.Metadata == m {
		return svc.records[0].inst.Metadata
	}
	return Metadata(sh.interner.intern(string(m)))
}

// Prepare completes the registration of a persistent instance before it enters the log. It makes the decisions that
// depend on ephemeral instances, which a replay may not have: the serial number, and whether the registration gives the
// service its kind.
func (s *Store) Prepare(c *Register) {
	sh := s.shard(c.Service)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	svc := sh.services[c.Service]
	if svc != nil && svc.info.Kind == KindAny && (len(svc.records) > 0 || svc.configured()) {
		c.Kind = KindAny
	}
	switch r := svc.find(c.Instance.Key().identity()); {
	case r != nil:
		c.Instance.Serial = cmp.Or(r.inst.Serial, noSerial)
	case !wantsSerial(c.Instance.Metadata):
	case svc == nil:
		c.Instance.Serial = 1
	default:
		c.Instance.Serial = svc.serial(c)
	}
}

// noSerial in a command means that the instance keeps its computed ID, because it was first
// registered without a serial number. Its metadata now requests one.
const noSerial = -1

// serial returns the serial number of a new instance: the number in the command, or the
// smallest unused one if the metadata requests one.
func (svc *service) serial(c *Register) int32 {
	if c.stored != nil {
		return c.stored.Serial // the other store has decided, although this one may have other instances
	}
	serial := c.Instance.Serial
	if serial == noSerial || serial == 0 && (c.restored || !wantsSerial(c.Instance.Metadata)) {
		return 0
	}
	return svc.freeSerial(serial, func(r *record) int32 { return r.inst.Serial })
}

// durableSerial is serial for a persistent instance, which may exist already. It
// considers only the numbers of other persistent instances, because the log contains no
// others.
func (svc *service) durableSerial(c *Register) int32 {
	key := c.Instance.Key().identity()
	if r := svc.find(key); r != nil {
		if h := r.ownershipOfKind(OwnerDurable); h != nil {
			return h.base.Serial
		}
	}
	serial := c.Instance.Serial
	if serial == noSerial || serial == 0 && (c.restored || !wantsSerial(c.Instance.Metadata)) {
		return 0
	}
	return svc.freeSerial(serial, func(r *record) int32 {
		if h := r.ownershipOfKind(OwnerDurable); h != nil {
			return h.base.Serial
		}
		return 0
	})
}

// freeSerial returns wish if it is above 0 and unused, or else the smallest unused
// number. serialOf returns the number that a record uses, 0 for none.
func (svc *service) freeSerial(wish int32, serialOf func(*record) int32) int32 {
	used := make([]bool, len(svc.records)+2) // the smallest unused one is in it
	taken := wish == 0
	for _, r := range svc.records {
		serial := serialOf(r)
		taken = taken || serial == wish
		if n := int(serial); n < len(used) {
			used[n] = true
		}
	}
	if !taken {
		return wish
	}
	return int32(1 + slices.Index(used[1:], false))
}

// refresh recomputes what readers see of r, schedules its next check and emits events for
// the changes. kind is the event for changes other than of health. Without such a change
// an [InstanceUpdated] is emitted as an [InstanceRenewed]. An empty kind emits events for
// health only.
func (s *Store) refresh(sh *shard, r *record, m Meta, kind EventKind, owner Owner) {
	over := s.effectiveOverride(sh, r)
	e := Event{Kind: kind, At: m.At, Cause: m.Cause, Service: r.svc.key, Owner: owner, Wait: r.wait()}
	if kind == InstanceUpdated || kind == OwnerAdded {
		e.Base = r.ownershipOf(owner).base
	}
	was := r.inst
	now := r.visibleInstance(over)
	same := sameRegistration(was, now) && was.Serial == now.Serial
	flipped := was.Healthy != now.Healthy
	if !same || flipped {
		s.count(was, -1)
		s.count(now, 1)
		r.inst = now
		e.Before = was
		e.Revision = r.svc.changed(&m)
	}
	e.Instance = r.inst
	r.shareBase(over)
	s.scheduleCheck(sh, r)
	if same && kind == InstanceUpdated && m.Cause.Kind != command.CauseRepair { // the history has every repair
		e.Kind = InstanceRenewed
	}
	if e.Kind != "" && !(flipped && e.Kind == InstanceRenewed) {
		s.emit(sh, e)
	}
	if flipped {
		e.Kind = InstanceUnhealthy
		if now.Healthy {
			e.Kind = InstanceHealthy
		}
		s.emit(sh, e)
	}
}
