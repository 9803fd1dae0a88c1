package rollcall

import (
	"cmp"
	"slices"
	"strings"
)

// Update is a change of a service. Added, Removed and Changed are the differences from the
// Update that the same reader received before, even if it missed some in between. In the first
// Update, all instances are Added. The slices and the instances must not be changed.
//
// The differences are about addresses. An address with several entries is Removed only with its last entry. If it
// gains or loses one, Changed has all entries that it has now.
type Update struct {
	Snapshot *Snapshot
	Added    []*Instance
	Removed  []*Instance
	Changed  []*Instance // in their new state
}

// newUpdate returns the difference between two snapshots, both sorted. from may be nil.
func newUpdate(from, to *Snapshot) Update {
	u := Update{Snapshot: to}
	var before []*Instance
	if from != nil {
		before = from.instances
	}
	after := to.instances
	for len(before) > 0 && len(after) > 0 {
		was, restBefore := cutAddress(before)
		is, restAfter := cutAddress(after)
		a, b := was[0], is[0]
		order := 0
		if a != b { // unchanged instances are the same pointer
			order = compare(a, b)
		}
		switch {
		case order < 0:
			u.Removed = append(u.Removed, was...)
			before = restBefore
		case order > 0:
			u.Added = append(u.Added, is...)
			after = restAfter
		default:
			if !slices.Equal(was, is) && !slices.EqualFunc(was, is, (*Instance).Equal) {
				u.Changed = append(u.Changed, is...)
			}
			before, after = restBefore, restAfter
		}
	}
	u.Removed = append(u.Removed, before...)
	u.Added = append(u.Added, after...)
	return u
}

// compare orders instances by address, port and cluster.
func compare(a, b *Instance) int {
	return compareKeys(a.IP, b.IP, int32(a.Port), int32(b.Port), a.Cluster, b.Cluster)
}

func compareKeys(aIP, bIP string, aPort, bPort int32, aCluster, bCluster string) int {
	if c := strings.Compare(aIP, bIP); c != 0 {
		return c
	}
	if c := cmp.Compare(aPort, bPort); c != 0 {
		return c
	}
	return strings.Compare(aCluster, bCluster)
}
