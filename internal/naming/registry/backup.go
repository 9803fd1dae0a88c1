package registry

import (
	"io"
	"slices"
)

// The drain of an ephemeral instance belongs to the running process. A backup therefore does not have it, and a
// restore neither begins nor ends it.

// Backup is like [Store.Durable], without the drains of instances that are not persistent.
func (s *Store) Backup() func(io.Writer) error { return s.captureDurable(s.backupOverrides(), false) }

// backupOverrides returns the overrides that a backup has.
func (s *Store) backupOverrides() []snapshotEntry {
	overrides := s.overrideEntries()
	for _, e := range overrides {
		if s.hasEphemeralDrain(e.Override) {
			e.Override.Override.Drain = nil
		}
	}
	return slices.DeleteFunc(overrides, snapshotEntry.isEmptyOverride)
}

func (s *Store) hasEphemeralDrain(e *overrideEntry) bool {
	return e.Override.Drain != nil && !s.HasOwner(e.ServiceKey, e.Target, OwnerDurable)
}

func (e snapshotEntry) isEmptyOverride() bool {
	return e.Override != nil && e.Override.Override.IsZero()
}

func (e *overrideEntry) ref() InstanceRef { return InstanceRef{e.ServiceKey, e.Target.identity()} }

// AdaptBackup returns a function that rewrites a backup for a restore. The result has the store's current drains of
// ephemeral instances, so that the restore leaves them as they are. They replace any such drains in the backup, which
// backups of v0.5.0 contain.
func (s *Store) AdaptBackup(backup io.Reader) func(io.Writer) error {
	drains := map[InstanceRef]*Drain{}
	for _, e := range s.overrideEntries() {
		if s.hasEphemeralDrain(e.Override) {
			drains[e.Override.ref()] = e.Override.Override.Drain
		}
	}
	return func(w io.Writer) error {
		snap, err := ReadSnapshot(backup)
		if err != nil {
			return err
		}
		snap.replaceEphemeralDrains(drains)
		return writeSnapshot(w, func(l *lineWriter) { l.entries(snap.entries) })
	}
}

// replaceEphemeralDrains replaces the drains of the instances that are not persistent in the snapshot. It changes the map.
func (snap *Snapshot) replaceEphemeralDrains(drains map[InstanceRef]*Drain) {
	isPersistent := map[InstanceRef]bool{}
	for _, e := range snap.entries { // instances precede overrides
		if i := e.Instance; i != nil && i.Owner.Kind == OwnerDurable {
			ref := InstanceRef{i.ServiceKey, i.Instance.Key().identity()}
			isPersistent[ref] = true
			delete(drains, ref)
		}
		if o := e.Override; o != nil && !isPersistent[o.ref()] {
			o.Override.Drain = drains[o.ref()]
			delete(drains, o.ref())
		}
	}
	var added []snapshotEntry
	for ref, drain := range drains {
		added = append(added, snapshotEntry{Override: &overrideEntry{ServiceKey: ref.Service, TargetOverride: TargetOverride{ref.Instance, Override{Drain: drain}}}})
	}
	sortEntries(added)
	snap.entries = append(slices.DeleteFunc(snap.entries, snapshotEntry.isEmptyOverride), added...)
}
