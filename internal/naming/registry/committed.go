package registry

import (
	"io"
	"slices"
)

// Committed is the state that the log of a cluster defines.
//
// Invariant: it depends on the log alone. Only [Committed.Apply] changes it, so members that have applied the same log
// entries write the same snapshot. For example, a registration that a member has accepted without a leader is not in it
// until the log has the command.
//
// Clients never read a Committed. They read the listed state, a [Store] that follows it; see follow.go.
//
// A Committed is not safe for concurrent use.
type Committed struct {
	store *Store
	// now is the highest time of any applied log entry, in milliseconds on the log clock. It need not be the time of
	// the last one, because each log entry has the time of its proposal.
	now        int64
	sweptAt    int64 // the value of now at the last sweep
	tombstones map[InstanceRef][]tombstone
	// overrideChanged has the time of the last change of each override, so that an older request does not end it.
	// entryTime is the time of the log entry that is being applied.
	overrideChanged map[InstanceRef]Tick
	entryTime       Tick
}

// NewCommitted returns the state of an empty log.
func NewCommitted() *Committed {
	c := &Committed{tombstones: map[InstanceRef][]tombstone{}, overrideChanged: map[InstanceRef]Tick{}}
	c.store = NewStore(DefaultConfig(), overrideTimes{c})
	return c
}

// overrideTimes is the [Sink] that records when overrides change. It may record instances without an override,
// which the next sweep deletes.
type overrideTimes struct{ *Committed }

// Emit implements [Sink].
func (t overrideTimes) Emit(e *Event) {
	if e.Kind == OverrideSet {
		t.overrideChanged[InstanceRef{e.Service, e.Instance.Key().identity()}] = t.entryTime
	}
}

// Apply applies the command of a log entry. at is the time of that entry, in milliseconds on the log clock.
//
// Apply modifies cmd: it writes its decisions into the command. The command then has the same effect on the listed
// state, although that store compares no times and may have other instances. For example, Apply deletes the changes of
// a [ChangeInstances] whose instances are missing, and clears the requirements of the others.
func (c *Committed) Apply(cmd Command, at int64) (Result, error) {
	c.now = max(c.now, at)
	c.entryTime = TickOf(at)
	c.sweep()
	switch cmd := cmd.(type) {
	case *Register:
		return c.register(cmd, at)
	case *Deregister:
		return c.deregister(cmd, at)
	case *ExpireLease:
		return c.expire(cmd)
	case *DropOverride:
		if c.isOverriddenAfter(InstanceRef{cmd.Service, cmd.Target.identity()}, cmd.Date, at, cmd.Age) {
			return Result{Outdated: true}, nil
		}
	case *DetachClient:
		return c.detach(cmd, cmd.Meta, at, cmd.Client)
	case *MemberLost:
		return c.detach(cmd, cmd.Meta, at, c.ClientsOf(cmd.Run)...)
	case *CloseClient:
		c.addTombstonesOfConnection(cmd)
	case *ChangeInstances:
		return c.changeInstances(cmd, cmd)
	case *TakeOut:
		result, err := c.changeInstances(cmd, &cmd.ChangeInstances)
		cmd.Guarded = nil
		return result, err
	}
	return c.store.Apply(cmd)
}

// expire applies the expiry of a lease, unless the client has registered again or deregistered since the leader checked
// it. A removal leaves a tombstone with the time of the registration, not that of the expiry.
func (c *Committed) expire(cmd *ExpireLease) (Result, error) {
	key := cmd.RegistrationKey()
	h := c.ownership(key)
	if h == nil || h.changed != cmd.Changed {
		return Result{Outdated: true}, nil
	}
	if cmd.Remove {
		c.addTombstone(key.Ref(), tombstone{changed: cmd.Changed, longTTLStart: TickOf(c.now)})
	}
	return c.store.Apply(cmd)
}

// changeInstances applies whole, which is cmd itself or the [TakeOut] that embeds it. It then reduces cmd to the
// changes whose requirements were met, and clears those requirements, so that the listed state makes the same changes.
func (c *Committed) changeInstances(whole Command, cmd *ChangeInstances) (Result, error) {
	result, err := c.store.Apply(whole)
	if err != nil {
		return result, err
	}
	cmd.Changes = slices.DeleteFunc(cmd.Changes, func(e InstanceChange) bool { return e.isMissing(c.store) })
	for i := range cmd.Changes {
		cmd.Changes[i].Requires = ""
	}
	return result, nil
}

// record returns the record of an instance, or nil.
func (c *Committed) record(ref InstanceRef) *record {
	return c.service(ref.Service).find(ref.Instance)
}

// service returns a service, or nil. It needs no lock, because nothing else uses the store.
func (c *Committed) service(key ServiceKey) *service { return c.store.shard(key).services[key] }

// ownership returns the registration with a key, or nil.
func (c *Committed) ownership(key RegistrationKey) *ownership {
	r := c.record(key.Ref())
	if r == nil {
		return nil
	}
	return r.ownershipOf(key.owner())
}

// Registration is like [Store.Registration].
func (c *Committed) Registration(key RegistrationKey) (Registration, bool) {
	return c.store.Registration(key)
}

// Registrations is like [Store.Registrations].
func (c *Committed) Registrations(ref InstanceRef) []Registration { return c.store.Registrations(ref) }

// AppendRegistrations is like [Store.AppendRegistrations].
func (c *Committed) AppendRegistrations(list []Registration, ref InstanceRef) []Registration {
	return c.store.AppendRegistrations(list, ref)
}

// Instances is like [Store.Instances].
func (c *Committed) Instances() []InstanceRef { return c.store.Instances() }

// InstancesOfClient returns the instances of a connection, sorted by service.
func (c *Committed) InstancesOfClient(id ClientID) []InstanceRef {
	return c.instancesOfClient(id, func(*record) bool { return true })
}

// ContestedInstances returns those of [Committed.InstancesOfClient] that have another owner or a tombstone. The
// detachment of the connection changes no other instance, unless it marks them as unhealthy.
func (c *Committed) ContestedInstances(id ClientID) []InstanceRef {
	return c.instancesOfClient(id, func(r *record) bool {
		return len(r.below()) > 0 || len(c.tombstones) > 0 && len(c.tombstones[InstanceRef{r.svc.key, r.key()}]) > 0
	})
}

func (c *Committed) instancesOfClient(id ClientID, matches func(*record) bool) (refs []InstanceRef) {
	owner := c.store.clients.get(id)
	if owner == nil {
		return nil
	}
	for _, r := range owner.allRecords() {
		if matches(r) {
			refs = append(refs, InstanceRef{r.svc.key, r.key()})
		}
	}
	return refs
}

// AddStored adds the objects in which the registrations of a connection are stored to a set; see [Registration.Stored].
// Each object is immutable and belongs to one instance. So a caller that finds its own object in the set knows that the
// log has that registration, without a search in the service.
func (c *Committed) AddStored(set map[*Instance]bool, id ClientID) {
	owner := c.store.clients.get(id)
	if owner == nil {
		return
	}
	for r := range owner.records.all() {
		if h := r.ownershipOf(Owner{Kind: OwnerConnection, Client: owner.id}); h != nil {
			set[h.base] = true
		}
	}
}

// CountInstances returns the number of instances of a connection.
func (c *Committed) CountInstances(id ClientID) int {
	owner := c.store.clients.get(id)
	if owner == nil {
		return 0
	}
	return owner.records.len()
}

// ClientsOf is like [Store.ClientsOf].
func (c *Committed) ClientsOf(run MemberRun) []ClientID { return c.store.ClientsOf(run) }

// HasClient reports whether the log has a registration of a connection, and has not closed the connection since.
func (c *Committed) HasClient(id ClientID) bool { return c.store.HasClient(id) }

// IsDetached reports whether the log has detached a connection, so that other connections may take over its instances.
func (c *Committed) IsDetached(id ClientID) bool { return c.store.IsDetached(id) }

// WaitOf returns the wait of a detached connection. It returns nil if the connection was loaded from a snapshot.
func (c *Committed) WaitOf(id ClientID) *Wait { return c.store.WaitOf(id) }

// HasOverride reports whether an instance has an override.
func (c *Committed) HasOverride(ref InstanceRef) bool {
	return c.store.shard(ref.Service).override(ref.Service, ref.Instance) != nil
}

// Backup is like [Store.Backup].
func (c *Committed) Backup() func(io.Writer) error { return c.store.Backup() }

// Comparable is like [Store.Comparable].
func (c *Committed) Comparable() func(io.Writer) error { return c.store.Comparable() }
