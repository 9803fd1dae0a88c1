package mirror

import (
	"maps"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// record is what the mirror knows about one persistent instance. Such an instance has no running
// owner. It is one instance that is stored on both sides, and the mirror keeps it the same:
//
//  1. The side on which the mirror has seen the last change is the leader; see [record.observe].
//     Without such a change there is no leader, and a difference is only reported.
//  2. The other side gets the leader's values, or loses the instance with it; see [record.next].
//  3. When both agree, one side gets the mark of a copy; see [record.markCopy].
//
// The mark exists to notice that a client moves. A client that registers the instance removes the
// mark, even if all values stay the same. Its deregistration from the other side is then a part of
// its move, and does not remove the instance.
//
// A drain can end while no mirror runs. So a weight of 0 that the mirror gives to the old registry
// has a mark too, by which the next mirror tells it from an operator's; see [record.markDrain].
type record struct {
	sides   [2]sighting
	leader  int       // a side, or noLeader
	changed time.Time // when the leader's change was seen
	moved   bool      // that change was the arrival of a client
	pending *write    // a write of the mirror that is not listed yet
	asked   bool      // see [Mirror.leadIfNew]
}

const noLeader = -1

// sighting is the instance on one side.
type sighting struct {
	instance *rollcall.Instance // nil if the side does not list it
	lastSeen time.Time          // when the side listed it last
	claimed  time.Time          // when somebody else registered it there while the mirror ran
}

// write is a change that the mirror makes to a persistent instance.
type write struct {
	kind     writeKind
	side     int
	instance rollcall.Instance

	repeats int // earlier writes of this change
	at      time.Time
	err     error
}

type writeKind uint8

const (
	register writeKind = iota
	// override sets the values as an operator does. It follows a registration that had no effect,
	// because the values of an operator took precedence.
	override
	deregister
)

// step is what to do next with a record. The zero value means nothing.
type step struct {
	write *write
	// wait is the time until the record must be looked at again.
	wait time.Duration
	// undecided is true if the sides differ, and the mirror cannot tell which one is right.
	undecided bool
}

// foundRecord returns the record of an instance that may have been there before the mirror looked.
func foundRecord(listed [2]*rollcall.Instance) *record {
	return &record{leader: noLeader, sides: [2]sighting{{instance: listed[0]}, {instance: listed[1]}}}
}

// change is what somebody else has done to the instance on one side.
type change uint8

const (
	unchanged change = iota
	created          // the side did not have the instance
	arrived          // a client has registered it in place of a copy
	edited
	removed
)

func changeOf(before, now *rollcall.Instance) change {
	switch {
	case before == nil && now == nil:
		return unchanged
	case before == nil:
		return created
	case now == nil:
		return removed
	case admin.IsCopy(before) && !admin.IsCopy(now):
		return arrived
	case !admin.SameValues(before, now):
		return edited
	default:
		return unchanged
	}
}

// observe compares what the sides list with what they listed before. A side that has changed
// becomes the leader. While the old registry is loading, what appears there is its stored data and no
// change.
func (r *record) observe(now time.Time, listed [2]*rollcall.Instance, loading bool) {
	if w := r.pending; w != nil && w.isListed(listed[w.side]) { // the mirror's own write is no change
		r.sides[w.side].instance = listed[w.side]
		r.pending = nil
	}
	var changes [2]change
	var wasOriginal [2]bool
	for side, instance := range listed {
		s := &r.sides[side]
		if side == 0 && loading && s.instance == nil {
			s.instance = instance
		}
		changes[side] = changeOf(s.instance, instance)
		wasOriginal[side] = isOriginal(s.instance)
		if isOriginal(instance) && !wasOriginal[side] {
			s.claimed = now
		}
		if instance != nil {
			s.lastSeen = now
		}
		s.instance = instance
	}
	leader, found := changedSide(changes)
	if !found {
		return
	}
	other := r.sides[1-leader]
	clientHasMoved := changes[leader] == removed && wasOriginal[leader] && isOriginal(other.instance) && !other.claimed.IsZero()
	if clientHasMoved {
		leader = 1 - leader
	}
	r.leader = leader
	r.changed = now
	r.moved = changes[leader] == arrived
	r.pending = nil
}

// changedSide returns the side that has changed. If both have, the old registry wins, unless the
// instance was removed there.
func changedSide(changes [2]change) (side int, found bool) {
	switch {
	case changes[1] == unchanged:
		return 0, changes[0] != unchanged
	case changes[0] == unchanged || changes[0] == removed:
		return 1, true
	default:
		return 0, true
	}
}

// isOriginal reports whether a side lists the instance without the mark of a copy.
func isOriginal(i *rollcall.Instance) bool { return i != nil && !admin.IsCopy(i) }

// isListed reports whether a side shows the result of the write.
func (w *write) isListed(i *rollcall.Instance) bool {
	switch {
	case w.kind == deregister:
		return i == nil
	case i == nil:
		return false
	case admin.IsCopy(&w.instance) && !admin.IsCopy(i), admin.HasDrainMark(i) && w.side == 0 && !admin.HasDrainMark(&w.instance):
		return false
	default:
		return admin.SameValues(i, &w.instance)
	}
}

// lastWriteIsHidden reports whether the registry has accepted a write but does not list it. That
// happens if an operator's values take precedence.
func (r *record) lastWriteIsHidden() bool { return r.pending != nil && r.pending.err == nil }

// next returns the step that makes the sides agree.
func (r *record) next(m *Mirror, now time.Time) step {
	old := r.sides[0].instance
	fresh := r.sides[1].instance
	onBothSides := old != nil && fresh != nil
	hasDrainMark := onBothSides && admin.HasDrainMark(old) && m.sides[0].receives
	switch {
	case r.pending != nil && now.Sub(r.pending.at) < settleTime:
		return step{wait: movePeriod}
	case hasDrainMark && old.Weight > 0 && admin.SameValues(old, fresh), // an operator has ended the drain there, and left the mark
		hasDrainMark && r.leader == noLeader && isDrained(old, fresh):
		r.leader, r.moved = 1, false
		return step{write: r.copyValues(m)}
	case onBothSides && admin.SameValues(old, fresh):
		return r.markCopy(m, now)
	case r.leader == noLeader:
		return step{undecided: old != nil || m.sides[0].receives || admin.IsCopy(fresh)}
	case !m.sides[1-r.leader].receives:
		return step{}
	case onBothSides:
		return step{write: r.copyValues(m)}
	case now.Sub(r.changed) < settleTime: // a client that moves may just be registering
		return step{wait: settleTime - now.Sub(r.changed)}
	case r.sides[r.leader].instance == nil:
		return r.copyRemoval(m)
	default:
		return r.copyCreation(m)
	}
}

// isDrained reports whether i differs from serving only by a weight of 0.
func isDrained(i, serving *rollcall.Instance) bool {
	drained := *serving
	drained.Weight = 0
	return serving.Weight > 0 && admin.SameValues(i, &drained)
}

// markDrain gives a write the mark of a drain, if the weight 0 in the old registry is the mirror's. Otherwise it removes
// the mark. It also does so after a refusal, because the mark may not fit into the metadata, and the drain matters more.
func (r *record) markDrain(m *Mirror, w *write) {
	old := r.sides[0].instance
	isOwn := old == nil || old.Weight > 0 || admin.HasDrainMark(old)
	wasRefused := r.pending != nil && admin.Refused(r.pending.err)
	w.instance.Metadata = maps.Collect(maps.All(w.instance.Metadata))
	delete(w.instance.Metadata, admin.DrainedIn)
	if w.side == 0 && w.instance.Weight == 0 && isOwn && !wasRefused {
		w.instance.Metadata[admin.DrainedIn] = m.sides[1].Name
	}
}

// copyValues returns the write that ends a difference between two listed instances. Each side keeps
// its health, which its own probes decide.
func (r *record) copyValues(m *Mirror) *write {
	leading := r.sides[r.leader].instance
	following := r.sides[1-r.leader].instance
	if r.moved && r.lastWriteIsHidden() { // the client takes the operator's values along
		instance := admin.Unmarked(*following)
		instance.Healthy = leading.Healthy
		return &write{kind: override, side: r.leader, instance: instance}
	}
	w := &write{kind: register, side: 1 - r.leader, instance: admin.Unmarked(*leading)}
	if r.lastWriteIsHidden() {
		w.kind = override
	}
	if admin.IsCopy(following) {
		w.instance = copyOf(leading, m.sides[r.leader].Name)
	}
	w.instance.Healthy = following.Healthy
	return w
}

// copyRemoval removes the instance that the leader no longer has, unless the leader was away since
// it listed the instance.
func (r *record) copyRemoval(m *Mirror) step {
	if !m.sides[r.leader].upSince(r.sides[r.leader].lastSeen) {
		return step{undecided: true}
	}
	follower := 1 - r.leader
	return step{write: &write{kind: deregister, side: follower, instance: *r.sides[follower].instance}}
}

// copyCreation registers the instance that only the leader has, unless it is a copy whose original
// the mirror has never seen.
func (r *record) copyCreation(m *Mirror) step {
	leading := r.sides[r.leader].instance
	follower := 1 - r.leader
	if admin.IsCopy(leading) && r.sides[follower].lastSeen.IsZero() {
		return step{undecided: true}
	}
	instance := copyOf(leading, m.sides[r.leader].Name)
	instance.Healthy = leading.Healthy
	return step{write: &write{kind: register, side: follower, instance: instance}}
}

// markCopy makes one of two equal originals the copy: after a move the older one, and after an
// import the one in the new registry.
func (r *record) markCopy(m *Mirror, now time.Time) step {
	side := 1
	if r.sides[1].claimed.After(r.sides[0].claimed) {
		side = 0
	}
	if admin.IsCopy(r.sides[0].instance) || admin.IsCopy(r.sides[1].instance) || !m.sides[side].receives {
		return step{}
	}
	if rest := m.cfg.MoveTime - now.Sub(r.sides[1-side].claimed); rest > 0 { // the client may still leave
		return step{wait: rest}
	}
	if r.lastWriteIsHidden() { // an operator's metadata hides the mark
		r.sides[0].claimed = time.Time{}
		r.sides[1].claimed = time.Time{}
		return step{}
	}
	original := r.sides[side].instance
	instance := copyOf(original, m.sides[1-side].Name)
	instance.Healthy = original.Healthy
	return step{write: &write{kind: register, side: side, instance: instance}}
}
