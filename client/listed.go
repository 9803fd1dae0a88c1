package rollcall

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
)

// listed holds the instances of a list. They are immutable.
type listed struct {
	instances []*Instance // sorted
	// positions[n] is the index in instances of the n-th host of the list as received. It is
	// nil if several hosts have the same key. Servers keep the order of hosts, so most hosts
	// of the next list have the same position.
	positions []int32
}

// readInstances reads the instances of a list. If an instance is equal to the one in the
// previous list, it reuses that one: this saves memory, and changes can be found by comparing
// pointers.
func readInstances(raw []byte, info *grpcv2.ServiceInfo, before listed) (listed, error) {
	r := reading{
		before: before, instances: make([]*Instance, 0, len(before.instances)),
		texts: make(map[string]string), metadata: make(map[string]map[string]string),
	}
	if err := grpcv2.ReadServiceInfo(raw, info, r.host); err != nil {
		return listed{}, err
	}
	if !r.moved && r.at == len(before.positions) {
		return r.inPlace(), nil
	}
	return sorted(r.instances), nil
}

// reading converts the hosts of a list to instances, in the order of the list.
type reading struct {
	before    listed
	at        int         // the position in the previous list at which to look for the next host
	moved     bool        // the order of hosts differs from the previous list
	instances []*Instance // the instances read so far

	// Equal texts and equal metadata of several instances are stored once. The keys of
	// metadata refer to the memory of the list.
	texts    map[string]string
	metadata map[string]map[string]string
}

func (r *reading) host(h *grpcv2.Host) {
	if h.Cluster == "" {
		h.Cluster = DefaultCluster
	}
	in := r.find(h)
	if in == nil || !in.sameFields(h) {
		in = r.newInstance(h, in)
	}
	r.instances = append(r.instances, in)
}

// find returns the previous instance with the key of a host, or nil. It first looks at the
// same position of the previous list and at the next one, in case an instance was removed.
func (r *reading) find(h *grpcv2.Host) *Instance {
	for at := r.at; at < min(r.at+2, len(r.before.positions)); at++ {
		if in := r.before.instances[r.before.positions[at]]; in.sameKey(h) {
			r.moved = r.moved || at != r.at
			r.at = at + 1
			return in
		}
	}
	r.moved = true
	n, ok := slices.BinarySearchFunc(r.before.instances, h, func(in *Instance, h *grpcv2.Host) int {
		return compareKeys(in.IP, h.IP, int32(in.Port), h.Port, in.Cluster, h.Cluster)
	})
	if !ok {
		return nil
	}
	entries, _ := cutAddress(r.before.instances[n:])
	for _, entry := range entries[1:] {
		if entry.hasMetadata(h.Metadata) {
			return entry
		}
	}
	return entries[0]
}

// inPlace returns the instances sorted, for a list with the same order as the previous one.
func (r *reading) inPlace() listed {
	instances := make([]*Instance, len(r.instances))
	for n, in := range r.instances {
		instances[r.before.positions[n]] = in
	}
	return listed{instances, r.before.positions}
}

// sorted sorts instances. Of those with the same key and metadata, it keeps the last one. It leaves out the copies by
// `rollcall mirror` of an address that has an original, because Nacos lists both.
func sorted(came []*Instance) listed {
	order := make([]int32, len(came))
	for n := range order {
		order[n] = int32(n)
	}
	slices.SortFunc(order, func(m, n int32) int {
		if c := compare(came[m], came[n]); c != 0 {
			return c
		}
		return cmp.Or(compareEntries(came[m], came[n]), cmp.Compare(n, m))
	})
	l := listed{make([]*Instance, 0, len(came)), make([]int32, len(came))}
	var previous *Instance
	for _, at := range order {
		in := came[at]
		if previous != nil && compare(previous, in) == 0 {
			l.positions = nil
			if in.isCopy() != previous.isCopy() || maps.Equal(in.Metadata, previous.Metadata) {
				continue
			}
		}
		if l.positions != nil {
			l.positions[at] = int32(len(l.instances))
		}
		l.instances = append(l.instances, in)
		previous = in
	}
	return l
}

func (i *Instance) isCopy() bool { return i.Metadata[MirroredFrom] != "" }

// sameKey reports whether a host has the same key.
func (i *Instance) sameKey(h *grpcv2.Host) bool {
	return int32(i.Port) == h.Port && i.IP == h.IP && i.Cluster == h.Cluster
}

// sameFields reports whether a host with the same key is equal in all other fields.
func (i *Instance) sameFields(h *grpcv2.Host) bool {
	return i.Weight == h.Weight && i.Healthy == h.Healthy && i.Enabled == h.Enabled && i.Ephemeral == h.Ephemeral &&
		i.ID == string(h.ID) && i.hasMetadata(h.Metadata)
}

// hasMetadata reports whether an instance has the metadata of a host.
func (i *Instance) hasMetadata(text string) bool {
	entries := 0
	same := true
	grpcv2.EachMetadata(text, func(k, v string) bool {
		have, ok := i.Metadata[k]
		same = ok && have == v
		entries++
		return same
	})
	return same && entries == len(i.Metadata)
}

// newInstance creates an instance that does not refer to the memory of the list. It shares
// unchanged parts with the previous instance, which may be nil.
func (r *reading) newInstance(h *grpcv2.Host, before *Instance) *Instance {
	in := &Instance{
		ID: string(h.ID), Port: uint16(h.Port), Weight: h.Weight,
		Healthy: h.Healthy, Enabled: h.Enabled, Ephemeral: h.Ephemeral,
	}
	if before != nil {
		in.IP = before.IP
		in.Cluster = before.Cluster
	} else {
		in.IP = strings.Clone(h.IP)
		in.Cluster = r.intern(h.Cluster)
	}
	if before != nil && before.hasMetadata(h.Metadata) {
		in.Metadata = before.Metadata
	} else {
		in.Metadata = r.entries(h.Metadata)
	}
	return in
}

// entries returns metadata as a map; nil if it is empty.
func (r *reading) entries(text string) map[string]string {
	if entries, ok := r.metadata[text]; ok {
		return entries
	}
	var entries map[string]string
	grpcv2.EachMetadata(text, func(k, v string) bool {
		if entries == nil {
			entries = make(map[string]string)
		}
		entries[r.intern(k)] = r.intern(v)
		return true
	})
	r.metadata[text] = entries
	return entries
}

// intern returns a copy of a text, the same one for equal texts.
func (r *reading) intern(s string) string {
	if w, ok := r.texts[s]; ok {
		return w
	}
	w := strings.Clone(s)
	r.texts[w] = w
	return w
}
