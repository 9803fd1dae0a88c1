package registry

import (
	"bufio"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"maps"
	"slices"
	"time"
)

// Snapshot is the content of a snapshot; see [Store.Install] and [Store.Merge].
type Snapshot struct{ entries []snapshotEntry }

// ReadSnapshot reads what [Store.Durable] or [Store.Ephemeral] wrote. It changes no
// store, so that it can be used to check a snapshot.
func ReadSnapshot(r io.Reader) (*Snapshot, error) {
	lines := bufio.NewReaderSize(r, 64<<10)
	read := &entryReader{texts: interner{seed: maphash.MakeSeed()}}
	snap := &Snapshot{}
	for {
		line, err := lines.ReadString('\n')
		switch {
		case err != nil && !errors.Is(err, io.EOF):
			return nil, fmt.Errorf("read snapshot: %w", err)
		case line == "":
			return snap, nil
		}
		e, err := read.entry(line)
		if err != nil {
			return nil, fmt.Errorf("read snapshot, entry %d: %w", len(snap.entries)+1, err)
		}
		snap.entries = append(snap.entries, e)
	}
}

// check returns an error if an entry has no content that this version knows.
func (e *snapshotEntry) check() error {
	switch {
	case e.Service != nil && (e.Service.Info == nil || slices.Contains(e.Service.Clusters, nil)):
		return errors.New("a service or cluster entry has no settings")
	case e.Instance != nil && e.Instance.Instance == nil:
		return errors.New("an instance entry has no instance data")
	case e.Switches != nil && e.Switches.Generation != nil && !e.Switches.Generation.Value.IsValid():
		return fmt.Errorf("the unknown Nacos generation %d", e.Switches.Generation.Value)
	case e.Switches != nil, e.Namespace != nil, e.Service != nil, e.Instance != nil, e.Override != nil, e.Mark != nil, e.Network != nil,
		e.Unhealthy != nil, e.Shown != nil, e.Detached != nil, e.Left != nil:
		return nil
	}
	return errors.New("the entry type is unknown; a newer version of Rollcall wrote it")
}

// Install replaces the durable state by the snapshot's. Ephemeral instances stay.
func (s *Store) Install(snap *Snapshot, m Meta) {
	s.forgetDurable(m)
	s.generation.Store(snap.generation())
	s.setMarks(snap.marks(), m)
	s.Merge(snap, m)
}

// Merge adds the content of a snapshot, except its marks and generation. HTTP owners get a new lease, and health is as it
// was. Instances of a connection are added only if the connection is open.
func (s *Store) Merge(snap *Snapshot, m Meta) {
	s.mergedAt.Store(int64(m.At.Lease))
	for i := range snap.entries {
		s.load(&snap.entries[i], m)
	}
}

// MergedAt returns the time of the last [Store.Merge] on the lease clock. A lease that began at that time comes from
// the snapshot, and does not show that its client is alive.
func (s *Store) MergedAt() time.Duration { return time.Duration(s.mergedAt.Load()) }

// Append adds the entries of another part of the same snapshot.
func (snap *Snapshot) Append(part *Snapshot) {
	snap.entries = append(snap.entries, part.entries...)
}

// Clients returns the connections that own instances in the snapshot.
func (snap *Snapshot) Clients() []ClientID {
	seen := map[ClientID]bool{}
	for _, e := range snap.entries {
		if e.Instance != nil && e.Instance.Owner.Client != "" {
			seen[e.Instance.Owner.Client] = true
		}
	}
	return slices.Sorted(maps.Keys(seen))
}

func (s *Store) load(e *snapshotEntry, m Meta) {
	switch {
	case e.Switches != nil:
		s.resetSwitches(&e.Switches.Switches)
	case e.Namespace != nil:
		s.namespaces.set(*e.Namespace)
	case e.Service != nil:
		s.loadService(e.Service, m)
	case e.Instance != nil:
		i := e.Instance
		inst := *i.Instance
		inst.Healthy = i.Healthy
		// Refused only when its connection is not open.
		_ = s.Register(&Register{Meta: m, Service: i.ServiceKey, Owner: i.Owner, Instance: inst, TakeHealth: true, Changed: i.Changed, restored: true})
	case e.Unhealthy != nil:
		s.setDurableHealth(e.Unhealthy, false, m)
	case e.Shown != nil:
		s.loadShown(e.Shown, m)
	case e.Detached != nil:
		c := &client{id: e.Detached.Client, lastHeard: e.Detached.LastHeard}
		c.detached.Store(true)
		s.clients.open(c, e.Detached.Run)
	case e.Override != nil:
		_, _ = s.Apply(&SetOverride{Meta: m, Service: e.Override.ServiceKey, Entries: []TargetOverride{e.Override.TargetOverride}})
	}
}

func (s *Store) loadService(e *serviceEntry, m Meta) {
	sh := s.shard(e.ServiceKey)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	svc := sh.services[e.ServiceKey]
	if svc == nil {
		s.RaiseFloor(e.Revision)
		svc = s.newService(sh, e.ServiceKey, e.Info, m)
	} else {
		svc.revision = max(svc.revision, e.Revision)
		s.setInfo(sh, svc, e.Info, m)
	}
	svc.durable = &durableState{info: e.Info, clusters: e.Clusters, revision: e.Revision, configured: e.Kept}
	for _, c := range e.Clusters {
		svc.clusters = withCluster(svc.clusters, c)
	}
}

// forgetDurable removes the durable state.
func (s *Store) forgetDurable(m Meta) {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for key := range sh.overrides {
			s.dropOverrides(sh, key, m)
		}
		for _, svc := range sh.services {
			if svc.durable != nil {
				s.removeDurable(sh, svc, m)
			}
		}
		sh.mu.Unlock()
	}
	s.namespaces.mu.Lock()
	s.namespaces.byID = nil
	s.namespaces.mu.Unlock()
	s.resetSwitches(DefaultSwitches())
}

// ReviveDurable marks all persistent instances healthy. After a start the snapshot of
// [Store.Ephemeral] then says which ones are not; the health in the durable log is older.
func (s *Store) ReviveDurable(m Meta) {
	var unhealthy []healthEntry
	s.eachService(func(svc *service) {
		if keys := svc.unhealthyDurable(); len(keys) > 0 {
			unhealthy = append(unhealthy, healthEntry{svc.key, keys})
		}
	})
	for i := range unhealthy {
		s.setDurableHealth(&unhealthy[i], true, m)
	}
}

// unhealthyDurable returns the persistent instances that are unhealthy.
func (svc *service) unhealthyDurable() (keys []InstanceKey) {
	for _, r := range svc.records {
		if h := r.ownershipOfKind(OwnerDurable); h != nil && !h.healthy {
			keys = append(keys, r.inst.Key())
		}
	}
	return keys
}

// setDurableHealth sets the health of the persistent instances that still exist.
func (s *Store) setDurableHealth(e *healthEntry, healthy bool, m Meta) {
	for _, key := range e.Instances {
		// Refused only when the service is gone.
		_, _ = s.Apply(&SetHealth{Meta: m, Service: e.ServiceKey, Instance: key, Healthy: healthy, Kind: OwnerDurable})
	}
}
