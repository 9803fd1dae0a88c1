package registry

import (
	"cmp"
	"io"
	"slices"
)

// logCounters holds the counters of a [Committed] in the first line of a snapshot. Time is [Committed.now], and Floor
// is [Store.Floor].
type logCounters struct {
	Time  int64 `json:"time"`
	Floor int64 `json:"floor"`
}

// Snapshot captures the whole state, and returns a function that writes it in the format of [Store.Durable]. The
// function may run later, while c changes.
func (c *Committed) Snapshot() func(io.Writer) error {
	s := c.store
	var services, shown []snapshotEntry
	counts := s.Counts()
	registered := s.newRegistrations(counts.Ephemeral + counts.Persistent)
	s.eachService(func(svc *service) {
		if svc.durable != nil {
			services = append(services, snapshotEntry{Service: svc.entry()})
		}
		shown = append(shown, snapshotEntry{Shown: svc.shown()})
		registered.begin(svc)
		for _, r := range svc.records {
			for _, h := range slices.Backward(r.below()) { // oldest first, so that loading restores the order
				registered.add(&h)
			}
			registered.add(&r.top)
		}
		registered.end()
	})
	head := s.headEntries()
	head[0].Log = &logCounters{Time: c.now, Floor: s.Floor()}
	head = append(head, c.detachedEntries()...)
	overrides := s.overrideEntries()
	for _, e := range overrides {
		e.Override.Changed = c.overrideChanged[InstanceRef{e.Override.ServiceKey, e.Override.Target}]
	}
	tombstones := c.tombstoneEntries()
	return func(w io.Writer) error {
		sortEntries(services)
		sortEntries(shown)
		sortEntries(overrides)
		slices.SortStableFunc(tombstones, func(a, b snapshotEntry) int {
			return cmp.Or(a.Left.compare(b.Left.ServiceKey), a.Left.Instance.compare(b.Left.Instance))
		})
		registered.sort()
		return writeSnapshot(w, func(l *lineWriter) {
			l.entries(head)
			l.entries(services)
			l.entries(shown)
			l.registrations(registered)
			l.entries(overrides)
			l.entries(tombstones)
		})
	}
}

// shown returns the snapshot entry for the kind, clusters and revision that readers see of a service.
func (svc *service) shown() *shownEntry {
	e := &shownEntry{ServiceKey: svc.key, Kind: svc.info.Kind, Revision: svc.revision}
	for _, c := range svc.clusters {
		e.Clusters = append(e.Clusters, c.Name)
	}
	return e
}

// detachedEntries returns the detached connections that have instances, sorted.
func (c *Committed) detachedEntries() (entries []snapshotEntry) {
	for id, owner := range c.store.clients.byID {
		if owner.detached.Load() && owner.records.len() > 0 {
			connection := Owner{Kind: OwnerConnection, Client: id, Run: owner.memberRun()}
			entries = append(entries, snapshotEntry{Detached: &detachedEntry{connection, owner.lastHeard}})
		}
	}
	slices.SortFunc(entries, func(a, b snapshotEntry) int { return cmp.Compare(a.Detached.Client, b.Detached.Client) })
	return entries
}

// tombstoneEntries returns the unexpired tombstones. Those of one instance keep their order, but the instances are not
// sorted.
func (c *Committed) tombstoneEntries() (entries []snapshotEntry) {
	for ref := range c.tombstones {
		for t := range c.tombstonesOf(ref) {
			entries = append(entries, snapshotEntry{Left: &tombstoneEntry{
				ServiceKey: ref.Service, Instance: ref.Instance, At: t.changed, Expired: t.longTTLStart, Client: t.client, Farewell: t.scope,
			}})
		}
	}
	return entries
}

// LoadCommitted returns the committed state that a snapshot or a backup contains.
func LoadCommitted(snap *Snapshot) *Committed {
	c := NewCommitted()
	c.store.Install(snap, Meta{})
	c.store.restoreRevisions(snap)
	for i := range snap.entries {
		e := &snap.entries[i]
		switch {
		case e.Log != nil:
			c.now = e.Log.Time
			c.store.floor.Store(e.Log.Floor)
		case e.Shown != nil:
			c.service(e.Shown.ServiceKey).revision = e.Shown.Revision // loading its instances has raised it
		case e.Override != nil:
			c.overrideChanged[InstanceRef{e.Override.ServiceKey, e.Override.Target.identity()}] = e.Override.Changed
		case e.Left != nil:
			ref := InstanceRef{e.Left.ServiceKey, e.Left.Instance}
			t := tombstone{changed: e.Left.At, longTTLStart: e.Left.Expired, client: e.Left.Client, scope: e.Left.Farewell}
			c.tombstones[ref] = append(c.tombstones[ref], t)
		}
	}
	return c
}
