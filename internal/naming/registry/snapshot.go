package registry

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"slices"
)

// snapshotEntry is one line of a snapshot. Exactly one field is set, except that Log accompanies Switches.
type snapshotEntry struct {
	Log       *logCounters   `json:"log,omitempty"`
	Switches  *switchesEntry `json:"switches,omitempty"`
	Namespace *Namespace     `json:"namespace,omitempty"`
	Service   *serviceEntry  `json:"service,omitempty"`
	Instance  *instanceEntry `json:"instance,omitempty"`
	Override  *overrideEntry `json:"override,omitempty"`
	Mark      *Mark          `json:"mark,omitempty"`
	Network   *Mark          `json:"network,omitempty"` // apart from Mark, so that v1.0 refuses a backup that it would misread
	Unhealthy *healthEntry   `json:"unhealthy,omitempty"`
	// Shown is the visible state of a service in a cluster. Ephemeral instances may have
	// created the service, its clusters and its kind.
	Shown *shownEntry `json:"shown,omitempty"`
	// Detached is a connection in a cluster whose instances other connections may take over. Its JSON name stays
	// "away", because stored snapshots use it.
	Detached *detachedEntry `json:"away,omitempty"`
	// Left is a tombstone in a cluster.
	Left *tombstoneEntry `json:"left,omitempty"`
}

// switchesEntry holds the settings that every snapshot has, even that of an empty registry. `rollcall restore` treats
// any other entry of an export as user data, and then asks for a confirmation.
type switchesEntry struct {
	Switches
	// Generation is missing in data of releases before v0.6.0.
	Generation *StoredGeneration `json:"nacosGeneration,omitempty"`
}

// UnmarshalJSON implements [json.Unmarshaler]. The method of the embedded switches would skip the generation.
func (e *switchesEntry) UnmarshalJSON(data []byte) error {
	var rest struct {
		Generation *StoredGeneration `json:"nacosGeneration"`
	}
	if err := json.Unmarshal(data, &rest); err != nil {
		return err
	}
	e.Generation = rest.Generation
	return e.Switches.UnmarshalJSON(data)
}

type serviceEntry struct {
	ServiceKey
	Info     *ServiceInfo `json:"info"`
	Clusters []*Cluster   `json:"clusters,omitempty"`
	Revision int64        `json:"revision"`
	Kept     bool         `json:"kept,omitempty"`
}

type instanceEntry struct {
	ServiceKey
	Owner    Owner     `json:"owner"`
	Healthy  bool      `json:"healthy"` // as this owner reports it
	Changed  Tick      `json:"changed,omitempty"`
	Instance *Instance `json:"instance"`
}

type shownEntry struct {
	ServiceKey
	Kind     Kind     `json:"kind,omitempty"`
	Clusters []string `json:"clusters,omitempty"`
	Revision int64    `json:"revision"`
}

type detachedEntry struct {
	Owner
	LastHeard Tick `json:"lastHeard,omitempty"`
}

// tombstoneEntry is a [tombstone] in a snapshot.
type tombstoneEntry struct {
	ServiceKey
	Instance InstanceKey `json:"instance"`
	// The other fields are those of a [tombstone].
	At      Tick     `json:"at"`
	Expired Tick     `json:"expired,omitempty"` // longTTLStart
	Client  ClientID `json:"client,omitempty"`
	Farewell
}

// healthEntry lists the persistent instances of a service that are unhealthy. Health is
// not in the durable log.
type healthEntry struct {
	ServiceKey
	Instances []InstanceKey `json:"instances"`
}

type overrideEntry struct {
	ServiceKey
	TargetOverride
	// Changed is the time of the last change, in a cluster.
	Changed Tick `json:"changed,omitempty"`
}

// Durable returns a function that writes the state that the durable log defines, as it is
// at the time of the call: the function may run later, while the store changes. The call
// delays changes, so most of the work is left to the function. It writes one JSON object
// per line in a stable order, which also serves as an export.
//
// The health of persistent instances is included although probes decide it, and not the
// log.
func (s *Store) Durable() func(io.Writer) error { return s.captureDurable(s.overrideEntries(), false) }

// Comparable is like [Store.Backup], but all revisions are 0 and all instances unhealthy. Members
// that agree may differ in these values: the first release changed revisions when it loaded a snapshot,
// and a standalone server that becomes a member knows more about health than its log.
func (s *Store) Comparable() func(io.Writer) error {
	return s.captureDurable(s.backupOverrides(), true)
}

// captureDurable implements [Store.Durable] with the given overrides. If blank is true, it resets revisions and health.
func (s *Store) captureDurable(overrides []snapshotEntry, blank bool) func(io.Writer) error {
	var services []snapshotEntry
	registered := s.newRegistrations(s.counts.persistent.Load())
	s.eachService(func(svc *service) {
		registered.begin(svc)
		for _, r := range svc.records {
			if h := r.ownershipOfKind(OwnerDurable); h != nil {
				registered.add(h)
			}
		}
		if registered.end() || svc.configured() {
			services = append(services, snapshotEntry{Service: svc.entry()})
		}
	})
	head := s.headEntries()
	return func(w io.Writer) error {
		sortEntries(services)
		sortEntries(overrides)
		registered.sort()
		if blank {
			blankOut(services, registered)
		}
		return writeSnapshot(w, func(l *lineWriter) {
			l.entries(head)
			l.entries(services)
			l.registrations(registered)
			l.entries(overrides)
		})
	}
}

// headEntries returns the first lines of a snapshot: the switches, the generation, the namespaces and the marks.
func (s *Store) headEntries() []snapshotEntry {
	head := []snapshotEntry{{Switches: &switchesEntry{*s.currentDurableSwitches(), s.generation.Load()}}}
	for _, n := range s.Namespaces() {
		head = append(head, snapshotEntry{Namespace: &n})
	}
	return append(head, s.markEntries()...)
}

// blankOut resets the revisions and the health in captured entries.
func blankOut(services []snapshotEntry, registered *registrations) {
	for _, e := range services {
		e.Service.Revision = 0
	}
	for i := range registered.owners {
		h := &registered.owners[i]
		instance := *h.base
		instance.Healthy = false
		h.base = &instance
		h.healthy = false
	}
}

// Ephemeral returns a function that writes the state that the durable log does not contain,
// as [Store.Durable] does for the durable state: ephemeral instances, and which persistent
// ones are unhealthy.
func (s *Store) Ephemeral() func(io.Writer) error {
	registered := s.newRegistrations(s.counts.ephemeral.Load())
	var unhealthy []snapshotEntry
	s.eachService(func(svc *service) {
		registered.begin(svc)
		for _, r := range svc.records {
			for _, h := range slices.Backward(r.below()) { // oldest first, so that loading restores the order
				if h.kind.ephemeral() {
					registered.add(&h)
				}
			}
			if r.top.kind.ephemeral() {
				registered.add(&r.top)
			}
		}
		registered.end()
		if keys := svc.unhealthyDurable(); len(keys) > 0 {
			unhealthy = append(unhealthy, snapshotEntry{Unhealthy: &healthEntry{svc.key, keys}})
		}
	})
	return func(w io.Writer) error {
		sortEntries(unhealthy)
		registered.sort()
		return writeSnapshot(w, func(l *lineWriter) {
			l.registrations(registered)
			l.entries(unhealthy)
		})
	}
}

// registrations is a copy of many owners at one time. It holds only pointers to immutable
// objects.
type registrations struct {
	services []span
	owners   []ownership
}

// newRegistrations returns registrations with room for a number of instances. Growing to a
// million of them would leave several times their memory as garbage.
func (s *Store) newRegistrations(instances int64) *registrations {
	return &registrations{
		services: make([]span, 0, min(instances, s.counts.services.Load())),
		owners:   make([]ownership, 0, instances),
	}
}

// span is the range of the registrations of one service.
type span struct {
	svc      *service // of which only the key may be read
	from, to int      // in owners
}

// begin and end enclose the registrations of a service. end reports whether there are
// any.
func (r *registrations) begin(svc *service) {
	r.services = append(r.services, span{svc: svc, from: len(r.owners)})
}

func (r *registrations) add(h *ownership) { r.owners = append(r.owners, *h) }

func (r *registrations) end() bool {
	last := &r.services[len(r.services)-1]
	last.to = len(r.owners)
	if last.to > last.from {
		return true
	}
	r.services = r.services[:len(r.services)-1]
	return false
}

func (r *registrations) sort() {
	slices.SortFunc(r.services, func(a, b span) int { return a.svc.key.compare(b.svc.key) })
}

// eachService calls f for every service, with its shard's read lock held.
func (s *Store) eachService(f func(*service)) {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.RLock()
		for _, svc := range sh.services {
			f(svc)
		}
		sh.mu.RUnlock()
	}
}

func (svc *service) entry() *serviceEntry {
	state := svc.durable
	return &serviceEntry{
		ServiceKey: svc.key, Info: state.info, Clusters: state.clusters, Revision: state.revision, Kept: state.configured,
	}
}

// service returns the service that the entry is about.
func (e snapshotEntry) service() ServiceKey {
	switch {
	case e.Service != nil:
		return e.Service.ServiceKey
	case e.Shown != nil:
		return e.Shown.ServiceKey
	case e.Instance != nil:
		return e.Instance.ServiceKey
	case e.Unhealthy != nil:
		return e.Unhealthy.ServiceKey
	default:
		return e.Override.ServiceKey
	}
}

func sortEntries(entries []snapshotEntry) { slices.SortFunc(entries, snapshotEntry.compare) }

// compare orders entries by service, and overrides by their target.
func (e snapshotEntry) compare(o snapshotEntry) int {
	if c := e.service().compare(o.service()); c != 0 || e.Override == nil || o.Override == nil {
		return c
	}
	return e.Override.Target.compare(o.Override.Target)
}

func (s *Store) overrideEntries() []snapshotEntry {
	var entries []snapshotEntry
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.RLock()
		for svc, overs := range sh.overrides {
			for key, o := range overs {
				entries = append(entries, snapshotEntry{Override: &overrideEntry{ServiceKey: svc, TargetOverride: TargetOverride{key, o.Override}}})
			}
		}
		sh.mu.RUnlock()
	}
	return entries
}

// lineWriter writes the lines of a snapshot, until the first error.
type lineWriter struct {
	out *bufio.Writer
	enc *json.Encoder
	err error
}

// writeSnapshot calls write with a line writer over w, and returns the first error.
func writeSnapshot(w io.Writer, write func(*lineWriter)) error {
	l := &lineWriter{out: bufio.NewWriterSize(w, 64<<10)}
	l.enc = json.NewEncoder(l.out)
	l.enc.SetEscapeHTML(false)
	write(l)
	if l.err == nil {
		l.err = l.out.Flush()
	}
	if l.err != nil {
		return fmt.Errorf("write snapshot: %w", l.err)
	}
	return nil
}

func (l *lineWriter) entry(e *snapshotEntry) {
	if l.err == nil {
		l.err = l.enc.Encode(e)
	}
}

func (l *lineWriter) entries(list []snapshotEntry) {
	for i := range list {
		l.entry(&list[i])
	}
}

func (l *lineWriter) registrations(r *registrations) {
	for _, s := range r.services {
		for i := s.from; i < s.to && l.err == nil; i++ {
			l.registration(s.svc.key, &r.owners[i])
		}
	}
}

func (l *lineWriter) registration(key ServiceKey, h *ownership) {
	if h.base.isCommon() {
		_, l.err = l.out.Write(appendInstanceLine(l.out.AvailableBuffer(), key, h))
		return
	}
	l.entry(&snapshotEntry{Instance: &instanceEntry{ServiceKey: key, Owner: h.owner(), Healthy: h.healthy, Changed: h.changed, Instance: h.base}})
}
