package registry

import (
	"maps"
	"slices"
	"time"
)

// Override holds the fields of an instance that an operator has set. They replace
// what its client registers, also when the client registers again. Nil fields are
// the client's. An override ends when its instance has been gone for [Config.OverrideMemory].
// With [Generation1] it also ends with a deregistration.
type Override struct {
	Weight  *float64 `json:"weight,omitempty"`
	Enabled *bool    `json:"enabled,omitempty"`
	App     *string  `json:"app,omitempty"`
	// Metadata replaces the client's whole map. Released versions stored overrides
	// in this form; a [ChangeOverride] sets Extra and Hidden instead.
	Metadata *Metadata `json:"metadata,omitempty"`
	// Extra holds entries that are added to the map or replace the client's.
	Extra *Metadata `json:"extra,omitempty"`
	// Hidden are keys of the client's map that are not shown, sorted.
	Hidden []string `json:"hidden,omitempty"`
	// Drain leaves the instance out of look-ups. Weight is kept for the time after it.
	Drain *Drain `json:"drain,omitempty"`
	// DisabledBy is the origin of Enabled if that is false, and ZeroedBy that of Weight if that is 0. They are nil
	// if the origin is unknown.
	DisabledBy *Origin `json:"disabledBy,omitempty"`
	ZeroedBy   *Origin `json:"zeroedBy,omitempty"`
}

// IsZero reports whether nothing is overridden.
func (o Override) IsZero() bool {
	return o.Weight == nil && o.Enabled == nil && o.App == nil && o.Drain == nil && !o.ChangesMetadata()
}

// ChangesMetadata reports whether something of the metadata is overridden.
func (o *Override) ChangesMetadata() bool {
	return o.Metadata != nil || o.Extra != nil || len(o.Hidden) > 0
}

func (o *Override) apply(i *Instance) {
	if o.Weight != nil {
		i.Weight = *o.Weight
	}
	if o.Drain != nil {
		i.Weight = 0
		i.Drained = true
	}
	if o.Enabled != nil {
		i.Enabled = *o.Enabled
	}
	if o.App != nil {
		i.App = *o.App
	}
	if o.ChangesMetadata() {
		i.Metadata = o.Apply(i.Metadata)
		i.Rare = rareOf(i.OwnID(), i.Metadata, i.Rare)
	}
}

// Apply returns the metadata that readers see when a client registered m.
func (o *Override) Apply(m Metadata) Metadata {
	if o.Metadata != nil {
		m = *o.Metadata
	}
	if len(o.Hidden) > 0 {
		m = m.Without(o.Hidden...)
	}
	if o.Extra != nil {
		m = m.With(*o.Extra)
	}
	return m
}

// storedOverride is an override in a shard. goneAt is when its instance was removed, on the lease clock. It has the
// value present while the instance exists.
type storedOverride struct {
	Override
	goneAt time.Duration
}

const present time.Duration = -1

// SetOverride is a durable command: it replaces the whole override of each target, even if
// the instance does not exist. Older versions logged every change in this form; newer ones
// use [ChangeOverride]. The store keeps Service and the overrides, which must not be
// request memory.
type SetOverride struct {
	Meta
	Service ServiceKey       `json:"service"`
	Entries []TargetOverride `json:"entries"`
}

// TargetOverride is the override of one instance.
type TargetOverride struct {
	Target   InstanceKey `json:"target"`
	Override Override    `json:"override"`
}

func (c *SetOverride) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for _, e := range c.Entries {
		s.setOverride(sh, c.Service, e.Target.identity(), e.Override, c.Meta)
	}
	return Result{}, nil
}

// setOverride stores the override of an instance and shows it. The caller holds the
// shard's lock.
func (s *Store) setOverride(sh *shard, key ServiceKey, target InstanceKey, next Override, m Meta) {
	target = target.clone()
	o := &storedOverride{Override: next, goneAt: m.At.Lease}
	s.putOverride(sh, key, target, o)
	if r := sh.services[key].find(target); r != nil {
		o.goneAt = present
		s.refresh(sh, r, m, OverrideSet, r.top.owner())
	} else {
		s.emitAbsent(sh, OverrideSet, key, target, m)
	}
}

// replaceOverride stores the override of an instance, or ends it if next has no field. The caller holds
// the shard's lock.
func (s *Store) replaceOverride(sh *shard, key ServiceKey, target InstanceKey, next Override, m Meta) {
	if next.IsZero() {
		s.dropOverride(sh, key, target, m)
	} else {
		s.setOverride(sh, key, target, next, m)
	}
}

// DropOverride is a durable command: it ends the override of an instance. It does nothing
// when there is none.
type DropOverride struct {
	Meta
	Service ServiceKey  `json:"service"`
	Target  InstanceKey `json:"target"`
	// Age is the time since the request in milliseconds, if a member of a cluster has had to delay the command. An
	// override that was changed after the request stays.
	Age int64 `json:"age,omitempty"`
	// KeepsValues limits the command to what belongs to the process that has deregistered: its drain, and enabled=true.
	// So if the next process registers as disabled, it starts disabled. The other values belong to the address, and
	// stay.
	KeepsValues bool `json:"keepsValues,omitempty"`
}

func (c *DropOverride) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	c.applyLocked(s, sh)
	return Result{}, nil
}

func (c *DropOverride) applyLocked(s *Store, sh *shard) {
	target := c.Target.identity()
	have := sh.override(c.Service, target)
	if have == nil {
		return
	}
	if rest, changed := c.Remainder(have.Override); changed {
		s.replaceOverride(sh, c.Service, target, rest, c.Meta)
	}
}

// Remainder returns what the command leaves of an override, and whether that is a change.
func (c *DropOverride) Remainder(o Override) (rest Override, changed bool) {
	if !c.KeepsValues {
		return Override{}, true
	}
	changed = o.Drain != nil
	o.Drain = nil
	if o.Enabled != nil && *o.Enabled {
		o.Enabled = nil
		changed = true
	}
	return o, changed
}

func (s *Store) dropOverride(sh *shard, key ServiceKey, target InstanceKey, m Meta) {
	if sh.override(key, target) == nil {
		return
	}
	s.deleteOverride(sh, key, target)
	if r := sh.services[key].find(target); r != nil {
		s.refresh(sh, r, m, OverrideDropped, r.top.owner())
	} else {
		s.emitAbsent(sh, OverrideDropped, key, target.clone(), m)
	}
}

// emitAbsent emits an event about an instance that does not exist. target must not be
// made of request memory.
func (s *Store) emitAbsent(sh *shard, kind EventKind, key ServiceKey, target InstanceKey, m Meta) {
	s.emit(sh, Event{
		Kind: kind, At: m.At, Cause: m.Cause, Service: key,
		Instance: &Instance{IP: target.IP, Port: target.Port, Cluster: target.Cluster},
	})
}

func (sh *shard) override(svc ServiceKey, key InstanceKey) *storedOverride {
	if len(sh.overrides) == 0 {
		return nil
	}
	return sh.overrides[svc][key]
}

func (s *Store) putOverride(sh *shard, svc ServiceKey, key InstanceKey, o *storedOverride) {
	if sh.overrides == nil {
		sh.overrides = map[ServiceKey]map[InstanceKey]*storedOverride{}
	}
	if sh.overrides[svc] == nil {
		sh.overrides[svc] = map[InstanceKey]*storedOverride{}
		s.counts.overridden.Add(1)
	}
	sh.overrides[svc][key] = o
}

func (s *Store) deleteOverride(sh *shard, svc ServiceKey, key InstanceKey) {
	delete(sh.overrides[svc], key)
	if len(sh.overrides[svc]) == 0 {
		delete(sh.overrides, svc)
		s.counts.overridden.Add(-1)
	}
}

// dropOverrides ends all overrides of a service.
func (s *Store) dropOverrides(sh *shard, key ServiceKey, m Meta) {
	for _, target := range slices.SortedFunc(maps.Keys(sh.overrides[key]), InstanceKey.compare) {
		s.dropOverride(sh, key, target, m)
	}
}

// Override returns the stored override of an instance; ok is false when there
// is none.
func (s *Store) Override(svc ServiceKey, instance InstanceKey) (o Override, ok bool) {
	sh := s.shard(svc)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	if over := sh.override(svc, instance.identity()); over != nil {
		return over.Override, true
	}
	return Override{}, false
}
