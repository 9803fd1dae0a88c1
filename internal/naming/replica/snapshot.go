package replica

import (
	"io"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Snapshot returns a function that writes the committed state.
func (r *State) Snapshot() func(io.Writer) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.committed.Snapshot()
}

// Backup returns a function that writes the durable state. It leaves out ephemeral instances,
// because their clients register them again.
func (r *State) Backup() func(io.Writer) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.committed.Backup()
}

// AdaptBackup is [registry.Store.AdaptBackup].
func (r *State) AdaptBackup(section io.Reader) func(io.Writer) error {
	return r.store.AdaptBackup(section)
}

// Comparable returns a function that writes what must be the same on all members.
func (r *State) Comparable() func(io.Writer) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.committed.Comparable()
}

// Restore decodes a snapshot and returns a function that installs it. Provisional
// changes of this member are kept.
func (r *State) Restore(in io.Reader) (install func(), err error) {
	snap, err := naming.ReadSnapshot(in)
	if err != nil {
		return nil, err
	}
	return func() { r.install(snap) }, nil
}

func (r *State) install(snap *registry.Snapshot) {
	committed := registry.LoadCommitted(snap)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range r.committed.ClientsOf(r.self()) {
		if conn := r.connections[id]; conn != nil {
			conn.isKnownElsewhere = true
		}
	}
	r.committed = committed
	r.isVerified = false
	now := r.clock.Now()
	m := registry.Meta{At: now, Cause: command.Cause{Kind: command.CauseRestore}, Provisional: true}
	listed := r.store.Instances()
	for _, ref := range listed {
		r.reassertIfBeating(ref, m)
		for _, have := range r.store.Registrations(ref) {
			want, _ := committed.Registration(have.Key(ref.Service))
			if have.Instance.Healthy && !want.Instance.Healthy {
				r.noteDetachment(have.Owner.Client)
			}
		}
	}
	r.store.Reconcile(snap, m)
	for _, ref := range committed.Instances() { // before the removals, so that no list is empty in between
		unheard := m
		unheard.At.Lease = 0 // a snapshot is no heartbeat
		r.overlay(ref, unheard)
	}
	for _, ref := range listed {
		r.overlay(ref, m)
	}
	for _, id := range r.store.Clients() {
		r.followConnection(id, m)
	}
	for _, id := range committed.ClientsOf(r.self()) {
		r.reportEnd(id, registry.Meta{At: now, Cause: connectionEnded()})
	}
	r.restoredAt = now
}

// RestoredWallTime is [Replica.RestoredAt] on the wall clock, or 0.
func (r *State) RestoredWallTime() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.restoredAt.Wall
}

// Adopt converts the data of a standalone server. restore must load the ephemeral
// instances and the health of the persistent ones that the server has saved into the store;
// Adopt then proposes them. They are in the log when [Replica.Pending] returns 0.
func (r *Replica) Adopt(restore func() error) error {
	if err := restore(); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.store.AssignRun(registry.MemberRun{Member: r.self().Member})
	m := registry.Meta{At: r.clock.Now(), Cause: command.Cause{Kind: command.CauseRestart}}
	for _, ref := range r.store.Instances() {
		for _, listed := range slices.Backward(r.store.Registrations(ref)) {
			r.adopt(listed.Key(ref.Service), listed, m)
		}
	}
	r.notify()
	return nil
}

// adopt proposes a listed registration, or its health, if the log lacks it. The caller holds mu.
func (r *Replica) adopt(key registry.RegistrationKey, listed registry.Registration, m registry.Meta) {
	committed, isCommitted := r.committed.Registration(key)
	switch {
	case key.Kind != registry.OwnerDurable:
		if !isCommitted && r.provisional.find(key) == nil {
			r.provisional.put(newReassertion(key, listed, m))
		}
	case listed.Instance.Healthy != committed.Instance.Healthy:
		r.enqueue(&registry.SetHealth{Meta: m, Service: key.Service, Instance: key.Instance, Healthy: listed.Instance.Healthy, Kind: key.Kind}, time.Now())
	}
}
