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
	committed := make(map[registry.RegistrationKey]*registry.Registration, len(r.pending))
	for key, p := range r.pending {
		committed[key] = p.committed
	}
	var left []registry.Left
	for key, at := range r.ended {
		left = append(left, registry.Left{Service: key.service, Instance: key.instance, At: at})
	}
	return r.store.Replicated(committed, left)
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
	for key, p := range r.pending {
		p.committed = inSnapshot[key]
	}
	clear(r.ended)
	for _, l := range snap.Left() {
		r.ended[endedRegistration{l.Service, l.Instance}] = l.At
	}
	m := registry.Meta{At: now, Cause: command.Cause{Kind: command.CauseRestore}, Provisional: true}
	r.keepLive(inSnapshot, m)
	r.store.Reconcile(snap, func(key registry.RegistrationKey) bool { return r.pending[key] != nil }, m)
	r.restored = now.Lease
}

// keepLive keeps registrations that have expired in a snapshot, if their clients are
// connected to this member or send heartbeats to it. The caller holds mu and has replaced ended.
func (r *ReplicaState) keepLive(inSnapshot map[registry.RegistrationKey]*registry.Registration, m registry.Meta) {
	for _, key := range r.ephemeralKeys() {
		have := r.shown(key)
		next := inSnapshot[key]
		if r.pending[key] != nil || have == nil || next != nil && (next.Instance.Healthy || !have.Instance.Healthy) {
			continue
		}
		connected := r.open[key.Client].registered && r.hasClient(key.Client)
		if connected || key.Kind == registry.OwnerHTTP && r.isLatest(key, have, next) && r.isAlive(key, &have.Instance) {
			p := keepRegistration(key, have, m)
			p.committed = next
			r.pending[key] = p
		}
	}
	r.notify()
}

// isLatest reports whether the log knows no later registration of an HTTP client than have.
// Heartbeats do not show that: the client may have registered another one at another member.
// next is the state in the log; nil if the registration has ended.
func (r *ReplicaState) isLatest(key registry.RegistrationKey, have, next *registry.Registration) bool {
	if next != nil {
		return next.Changed == have.Changed
	}
	return r.ended[endedRegistration{key.Service, key.Instance}] == have.Changed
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
		if have := r.shown(key); have != nil && !before[key] {
			r.pending[key] = keepRegistration(key, have, m)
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
		have := r.shown(key)
		health[key] = have != nil && have.Instance.Healthy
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
