package naming

import (
	"io"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Snapshot returns a function that writes the committed state, without provisional
// changes.
func (r *ReplicaState) Snapshot() func(io.Writer) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	committed := make(map[registry.RegistrationKey]*registry.Registration, len(r.provisional))
	for key, p := range r.provisional {
		committed[key] = p.committed
	}
	var tombstones []registry.Left
	for key, at := range r.tombstones {
		tombstones = append(tombstones, registry.Left{Service: key.service, Instance: key.instance, At: at})
	}
	return r.store.Replicated(committed, tombstones)
}

// Backup returns a function that writes the durable state. It leaves out ephemeral instances,
// because their clients register them again.
func (r *ReplicaState) Backup() func(io.Writer) error { return r.store.Durable() }

// Comparable returns a function that writes what must be the same on all members.
func (r *ReplicaState) Comparable() func(io.Writer) error { return r.store.Comparable() }

// Restore decodes a snapshot and returns a function that installs it. Provisional
// changes of this member are kept.
func (r *ReplicaState) Restore(in io.Reader) (install func(), err error) {
	snap, err := ReadSnapshot(in)
	if err != nil {
		return nil, err
	}
	return func() { r.install(snap) }, nil
}

func (r *ReplicaState) install(snap *registry.Snapshot) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.clock.Now()
	inSnapshot := snap.Registrations()
	for key, p := range r.provisional {
		p.committed = inSnapshot[key]
	}
	clear(r.tombstones)
	for _, l := range snap.Left() {
		r.tombstones[tombstoneKey{l.Service, l.Instance}] = l.At
	}
	m := registry.Meta{At: now, Cause: command.Cause{Kind: command.CauseRestore}, Provisional: true}
	r.keepActive(inSnapshot, m)
	r.store.Reconcile(snap, func(key registry.RegistrationKey) bool { return r.provisional[key] != nil }, m)
	r.restoredAt = now.Lease
}

// keepActive keeps registrations that have expired in a snapshot, if their clients are connected to
// this member or send heartbeats to it. The caller holds mu and has replaced the tombstones.
func (r *ReplicaState) keepActive(inSnapshot map[registry.RegistrationKey]*registry.Registration, m registry.Meta) {
	for _, key := range r.ephemeralKeys() {
		local := r.localRegistration(key)
		committed := inSnapshot[key]
		if r.provisional[key] != nil || local == nil || committed != nil && (committed.Instance.Healthy || !local.Instance.Healthy) {
			continue
		}
		connected := r.connections[key.Client].registered && r.hasClient(key.Client)
		if connected || key.Kind == registry.OwnerHTTP && r.isLatest(key, local, committed) && r.hasRecentBeat(key, &local.Instance) {
			p := newKeptChange(key, local, m)
			p.committed = committed
			r.provisional[key] = p
		}
	}
	r.notify()
}

// isLatest reports whether the log knows no later registration of an HTTP client than local. Heartbeats
// do not show that: the client may have registered again at another member. committed is nil if the
// registration has ended in the log.
func (r *ReplicaState) isLatest(key registry.RegistrationKey, local, committed *registry.Registration) bool {
	if committed != nil {
		return committed.Changed == local.Changed
	}
	return r.tombstones[tombstoneKey{key.Service, key.Instance}] == local.Changed
}

// Adopt converts the data of a standalone server. restore must load the ephemeral
// instances and the health of the persistent ones that the server has saved into the store;
// Adopt then proposes them. They are in the log when [Replica.Pending] returns 0.
func (r *Replica) Adopt(restore func() error) error {
	before := map[registry.RegistrationKey]bool{}
	for _, key := range r.ephemeralKeys() {
		before[key] = true
	}
	logged := r.durableHealth()
	if err := restore(); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.store.AssignRun(registry.MemberRun{Member: r.self().Member})
	m := registry.Meta{At: r.clock.Now(), Cause: command.Cause{Kind: command.CauseRestart}}
	for _, key := range r.ephemeralKeys() {
		if local := r.localRegistration(key); local != nil && !before[key] {
			r.provisional[key] = newKeptChange(key, local, m)
		}
	}
	for key, healthy := range r.durableHealth() {
		if healthy != logged[key] {
			r.queued = append(r.queued, &registry.SetHealth{
				Meta: m, Service: key.Service, Instance: key.Instance, Healthy: healthy, Kind: registry.OwnerDurable,
			})
		}
	}
	r.notify()
	return nil
}

// durableHealth returns the health of all persistent registrations in the store.
func (r *Replica) durableHealth() map[registry.RegistrationKey]bool {
	health := map[registry.RegistrationKey]bool{}
	r.store.EachOwnership(func(h registry.Ownership) {
		if h.Owner.Kind == registry.OwnerDurable {
			health[registry.RegistrationKey{Service: h.Service, Instance: h.Instance.Key().Identity(), Kind: h.Owner.Kind}] = false
		}
	})
	for key := range health {
		local := r.localRegistration(key)
		health[key] = local != nil && local.Instance.Healthy
	}
	return health
}

// ephemeralKeys returns the keys of all ephemeral registrations in the store.
func (r *ReplicaState) ephemeralKeys() (list []registry.RegistrationKey) {
	r.store.EachOwnership(func(h registry.Ownership) {
		if h.Owner.Kind != registry.OwnerDurable {
			list = append(list, registry.RegistrationKey{
				Service: h.Service, Instance: h.Instance.Key().Identity(), Kind: h.Owner.Kind, Client: h.Owner.Client,
			})
		}
	})
	return list
}
