package registry

import (
	"reflect"
	"slices"
)

// loadShown gives a service the clusters of e and at least its revision, and its kind if the service has none. It
// creates the service if it does not exist.
func (s *Store) loadShown(e *shownEntry, m Meta) {
	sh := s.shard(e.ServiceKey)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	svc := sh.services[e.ServiceKey]
	if svc == nil {
		s.RaiseFloor(e.Revision)
		svc = s.newService(sh, e.ServiceKey, s.blank[e.Kind], m)
		sh.noteIfEmpty(svc, m.At, s.cfg.EmptyServiceMemory)
	}
	svc.revision = max(svc.revision, e.Revision)
	if svc.info.Kind == KindAny && e.Kind != KindAny {
		svc.info = s.withKind(svc.info, e.Kind)
	}
	for _, name := range e.Clusters {
		if findCluster(svc.clusters, name) == nil {
			svc.clusters = withCluster(svc.clusters, s.newCluster(name))
		}
	}
}

// reconciler changes a store to match a snapshot of a cluster. It first loads the snapshot entries that differ from the
// store, and collects in its maps what the snapshot contains. It then removes what is not in those maps.
type reconciler struct {
	store *Store
	meta  Meta

	persistent map[InstanceRef]bool
	durable    map[ServiceKey]bool // services with durable data
	shown      map[ServiceKey]bool
	overrides  map[ServiceKey]map[InstanceKey]bool
	names      map[string]Namespace
}

// Reconcile changes the store to match a snapshot of a cluster. It leaves the ephemeral registrations alone; the caller
// updates those with [Store.SetRegistrations]. It changes only what differs, so readers never see an empty registry and
// subscribers are notified only of real changes.
func (s *Store) Reconcile(snap *Snapshot, m Meta) {
	r := &reconciler{
		store: s, meta: m, persistent: map[InstanceRef]bool{}, durable: map[ServiceKey]bool{}, shown: map[ServiceKey]bool{},
		overrides: map[ServiceKey]map[InstanceKey]bool{}, names: map[string]Namespace{},
	}
	s.generation.Store(snap.generation())
	s.setMarks(snap.marks(), m)
	for i := range snap.entries {
		r.entry(&snap.entries[i])
	}
	s.namespaces.mu.Lock()
	s.namespaces.byID = r.names
	s.namespaces.mu.Unlock()
	for i := range s.shards {
		r.removeOthers(&s.shards[i])
	}
	s.restoreRevisions(snap)
}

// restoreRevisions resets the durable revisions to those in a snapshot. Loading the snapshot's instances has raised
// them to this member's own time, but they must depend on the log alone.
func (s *Store) restoreRevisions(snap *Snapshot) {
	for _, e := range snap.entries {
		if e.Service == nil {
			continue
		}
		sh := s.shard(e.Service.ServiceKey)
		sh.mu.Lock()
		if svc := sh.services[e.Service.ServiceKey]; svc != nil && svc.durable != nil {
			svc.durable.revision = e.Service.Revision
		}
		sh.mu.Unlock()
	}
}

// entry reconciles the store with one snapshot entry.
func (r *reconciler) entry(e *snapshotEntry) {
	switch {
	case e.Namespace != nil:
		r.names[e.Namespace.ID] = *e.Namespace
	case e.Service != nil:
		r.durable[e.Service.ServiceKey] = true
		r.shown[e.Service.ServiceKey] = true
		r.service(e)
	case e.Instance != nil && e.Instance.Owner.Kind == OwnerDurable:
		r.registration(e)
	case e.Instance != nil, e.Detached != nil:
	case e.Override != nil:
		r.override(e)
	case e.Shown != nil:
		r.shown[e.Shown.ServiceKey] = true
		r.store.load(e, r.meta)
	default:
		r.store.load(e, r.meta)
	}
}

// service loads the durable settings of a service if they differ.
func (r *reconciler) service(e *snapshotEntry) {
	sh := r.store.shard(e.Service.ServiceKey)
	instances := 0
	sh.mu.Lock()
	if svc := sh.services[e.Service.ServiceKey]; svc != nil && svc.durable != nil {
		if svc.durable.equals(e.Service) {
			sh.mu.Unlock()
			return
		}
		instances = svc.durable.instances
	}
	sh.mu.Unlock()
	r.store.load(e, r.meta)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.services[e.Service.ServiceKey].durable.instances = instances
}

func (d *durableState) equals(e *serviceEntry) bool {
	return d.configured == e.Kept && reflect.DeepEqual(d.info, e.Info) && len(d.clusters) == len(e.Clusters) &&
		(len(d.clusters) == 0 || reflect.DeepEqual(d.clusters, e.Clusters))
}

// registration loads a persistent registration if it differs.
func (r *reconciler) registration(e *snapshotEntry) {
	i := e.Instance
	key := registrationKey(i.ServiceKey, i.Instance.Key(), i.Owner)
	r.persistent[key.Ref()] = true
	have, ok := r.store.Registration(key)
	if !ok || have.Instance.Healthy != i.Healthy || !sameRegistration(&have.Instance, i.Instance) {
		r.store.load(e, r.meta)
	}
}

// override loads an override if it differs.
func (r *reconciler) override(e *snapshotEntry) {
	o := e.Override
	if r.overrides[o.ServiceKey] == nil {
		r.overrides[o.ServiceKey] = map[InstanceKey]bool{}
	}
	r.overrides[o.ServiceKey][o.Target.identity()] = true
	if have, ok := r.store.Override(o.ServiceKey, o.Target); !ok || !reflect.DeepEqual(have, o.Override) {
		r.store.load(e, r.meta)
	}
}

// removeOthers removes from a shard everything that is not in the snapshot.
func (r *reconciler) removeOthers(sh *shard) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for key, targets := range sh.overrides {
		for target := range targets {
			if !r.overrides[key][target] {
				r.store.dropOverride(sh, key, target, r.meta)
			}
		}
	}
	for _, svc := range sh.services {
		if svc.durable != nil && !r.durable[svc.key] {
			r.store.removeDurable(sh, svc, r.meta)
		}
		for _, rec := range slices.Clone(svc.records) {
			if rec.ownershipOfKind(OwnerDurable) != nil && !r.persistent[InstanceRef{svc.key, rec.key()}] {
				r.store.release(sh, rec, r.meta, Owner{Kind: OwnerDurable})
			}
		}
		if sh.services[svc.key] == svc && !r.shown[svc.key] && len(svc.records) == 0 {
			r.store.dropService(sh, svc, r.meta)
		}
	}
}
