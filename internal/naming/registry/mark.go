package registry

import (
	"cmp"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// MaxMarks is the maximum number of marks in one namespace. The marks that cover all namespaces have a separate limit
// of the same size.
const MaxMarks = 1000

// MarkKey identifies a [Mark].
type MarkKey struct {
	// IP is canonical; see [CanonicalIP]. It is empty for a network.
	IP string `json:"ip"`
	// Network is zero for a machine or a process. It has no host bits, and is not IPv4-mapped.
	Network netip.Prefix `json:"network,omitzero"`
	// Port is the port by which the operator named a process; 0 for a machine or a network.
	Port int32 `json:"port,omitempty"`
	// Namespace is empty for all namespaces.
	Namespace string `json:"ns,omitempty"`
}

// IsNetwork reports whether the key is that of a network.
func (k MarkKey) IsNetwork() bool { return k.Network.IsValid() }

// CoversIP reports whether a registered address is the key's IP address, or is in its network.
func (k MarkKey) CoversIP(ip string) bool {
	if k.IsNetwork() {
		return k.Network.Contains(hostAddress(ip))
	}
	return k.IP == CanonicalIP(ip)
}

// Address returns IP, IP:PORT, or a network in CIDR notation.
func (k MarkKey) Address() string {
	switch {
	case k.IsNetwork():
		return k.Network.String()
	case k.Port == 0:
		return k.IP
	case strings.Contains(k.IP, ":"):
		return "[" + k.IP + "]:" + strconv.Itoa(int(k.Port))
	default:
		return k.IP + ":" + strconv.Itoa(int(k.Port))
	}
}

func (k MarkKey) compare(o MarkKey) int {
	return cmp.Or(strings.Compare(k.IP, o.IP), k.Network.Addr().Compare(o.Network.Addr()), cmp.Compare(k.Network.Bits(), o.Network.Bits()),
		cmp.Compare(k.Port, o.Port), strings.Compare(k.Namespace, o.Namespace))
}

// Mark records that a network, a machine or a process is in maintenance. All of its instances are drained, including
// those that register later. A mark is immutable.
type Mark struct {
	MarkKey
	// Ports are the ports of the process, sorted; none for a machine.
	Ports  []int32 `json:"ports,omitempty"`
	Author string  `json:"author,omitempty"`
	Reason string  `json:"reason,omitempty"`
	// Since and Until are wall-clock milliseconds. Until is 0 if the mark has no time limit.
	Since int64 `json:"since"`
	Until int64 `json:"until,omitempty"`
}

// CoversPort reports whether the mark applies to a port of its IP address.
func (m *Mark) CoversPort(port int32) bool { return m.Port == 0 || slices.Contains(m.Ports, port) }

// Covers reports whether the mark applies to an instance. It does not apply to a copy from another
// site, where the same private address is another machine.
func (m *Mark) Covers(service ServiceKey, i *Instance) bool {
	return m.CoversIP(i.IP) && m.CoversPort(i.Port) && m.appliesTo(service, i)
}

// appliesTo is [Mark.Covers] for an instance whose address matches.
func (m *Mark) appliesTo(service ServiceKey, i *Instance) bool {
	return cmp.Or(m.Namespace, service.Namespace) == service.Namespace && i.Site() == ""
}

// describe returns the detail of the events of a mark.
func (m *Mark) describe() string {
	if m.Reason == "" {
		return m.Address()
	}
	return m.Address() + ": " + m.Reason
}

// markSet is an immutable set of marks. Nil is the empty set.
type markSet struct {
	sorted   []*Mark
	byIP     map[string][]*Mark
	networks networkIndex
}

func newMarkSet(marks []*Mark) *markSet {
	if len(marks) == 0 {
		return nil
	}
	set := &markSet{sorted: slices.Clone(marks), byIP: map[string][]*Mark{}}
	slices.SortFunc(set.sorted, func(a, b *Mark) int { return a.compare(b.MarkKey) })
	for _, m := range set.sorted {
		if m.IsNetwork() {
			set.networks.add(m)
		} else {
			set.byIP[m.IP] = append(set.byIP[m.IP], m)
		}
	}
	return set
}

func (set *markSet) all() []*Mark {
	if set == nil {
		return nil
	}
	return set.sorted
}

// find returns the mark with a key, or nil.
func (set *markSet) find(key MarkKey) *Mark {
	marks := set.all()
	i, ok := slices.BinarySearchFunc(marks, key, func(m *Mark, key MarkKey) int { return m.compare(key) })
	if !ok {
		return nil
	}
	return marks[i]
}

// Marks returns all marks, sorted by address, networks first. The caller may change the slice.
func (s *Store) Marks() []*Mark { return slices.Clone(s.marks.Load().all()) }

// MarkOf returns the mark that covers an instance, or nil. A network takes precedence over a machine, and a machine
// over a process. The instance need not be registered. MarkOf takes no lock, so a [Sink] may call it.
func (s *Store) MarkOf(service ServiceKey, i *Instance) *Mark {
	set := s.marks.Load()
	if set == nil {
		return nil
	}
	if m := set.networks.find(service, i); m != nil || len(set.byIP) == 0 {
		return m
	}
	for _, m := range set.byIP[CanonicalIP(i.IP)] {
		if m.Covers(service, i) {
			return m
		}
	}
	return nil
}

// withMark returns the marks of the store with m added. If m replaces a mark, it keeps that mark's start time and adds
// its ports, because the process may be stopped now and have no registered ports.
func (s *Store) withMark(m Mark) []*Mark {
	earlier := s.marks.Load().find(m.MarkKey)
	if earlier != nil {
		m.Since = earlier.Since
		m.Ports = slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.Ports, earlier.Ports))))
	}
	others := slices.DeleteFunc(s.Marks(), func(other *Mark) bool { return other == earlier })
	return append(others, &m)
}

// setMarks replaces all marks, and updates the instances at the addresses whose marks differ. Only the
// goroutine that applies the log calls it.
func (s *Store) setMarks(marks []*Mark, m Meta) {
	next := newMarkSet(marks)
	before := s.marks.Swap(next) // first, so that a concurrent registration sees it or is updated below
	var addresses []string
	hasNetwork := false
	note := func(kind EventKind, mark *Mark) {
		addresses = append(addresses, mark.IP)
		hasNetwork = hasNetwork || mark.IsNetwork()
		s.sink.Emit(&Event{Kind: kind, At: m.At, Cause: m.Cause, Service: ServiceKey{Namespace: mark.Namespace}, Detail: mark.describe()})
	}
	for _, mark := range before.all() {
		if next.find(mark.MarkKey) == nil {
			note(MaintenanceEnded, mark)
		}
	}
	for _, mark := range next.all() {
		if !reflect.DeepEqual(mark, before.find(mark.MarkKey)) {
			note(MaintenanceBegan, mark)
		}
	}
	if len(addresses) == 0 {
		return
	}
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for _, svc := range sh.services {
			if hasNetwork { // records are sorted as text, so those of a network are not adjacent
				s.refreshDrains(sh, svc.records, m)
				continue
			}
			for _, ip := range addresses {
				s.refreshDrains(sh, svc.recordsAtIP(ip), m)
			}
		}
		sh.mu.Unlock()
	}
}

// recordsAtIP returns the records with a canonical IP address. The caller holds the shard's lock.
func (svc *service) recordsAtIP(ip string) []*record {
	from, _ := svc.index(InstanceKey{IP: ip})
	to := from
	for to < len(svc.records) && svc.records[to].address() == ip {
		to++
	}
	return svc.records[from:to]
}

// refreshDrains updates instances after the marks have changed. The caller holds the shard's lock.
func (s *Store) refreshDrains(sh *shard, records []*record, m Meta) {
	for _, r := range records {
		o := s.effectiveOverride(sh, r)
		switch isDrained := o != nil && o.Drain != nil; {
		case isDrained == r.inst.Drained:
		case isDrained:
			s.refresh(sh, r, m, OverrideSet, r.top.owner())
		default:
			s.refresh(sh, r, m, OverrideDropped, r.top.owner())
		}
	}
}

// effectiveOverride returns the override of an instance, with a drain if a mark covers the instance; nil if
// there is neither. The caller holds the shard's lock.
func (s *Store) effectiveOverride(sh *shard, r *record) *Override {
	var stored *Override
	if o := sh.override(r.svc.key, r.key()); o != nil {
		stored = &o.Override
	}
	mark := s.MarkOf(r.svc.key, r.visibleOwnership().base)
	if mark == nil {
		return stored
	}
	var o Override
	if stored != nil {
		o = *stored
	}
	o.Drain = &Drain{Since: mark.Since, Until: mark.Until}
	return &o
}

// markEntries returns the marks as lines of a snapshot.
func (s *Store) markEntries() (entries []snapshotEntry) {
	for _, m := range s.marks.Load().all() {
		if m.IsNetwork() {
			entries = append(entries, snapshotEntry{Network: m})
		} else {
			entries = append(entries, snapshotEntry{Mark: m})
		}
	}
	return entries
}

// marks returns the marks in a snapshot.
func (snap *Snapshot) marks() (marks []*Mark) {
	for i := range snap.entries {
		if m := cmp.Or(snap.entries[i].Mark, snap.entries[i].Network); m != nil {
			marks = append(marks, m)
		}
	}
	return marks
}
