package mirror

import (
	"context"
	"maps"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/tools/admin"
)

// record is a persistent instance. It has no running owner, so it is one instance that is stored
// on both sides, and the side on which somebody has changed it last is right.
//
// One of the two has the mark of a copy. Registering removes the mark, which is the only sign that
// a client has moved: its deregistration from the other side then does not remove the instance.
type record struct {
	seen    [2]*rollcall.Instance // nil if the side does not have it
	seenAt  [2]time.Time          // when the side had it last
	claimed [2]time.Time          // when somebody else registered it there while the mirror ran
	leader  int                   // the side that is right
	changed time.Time             // since when
	moved   bool                  // the change was the arrival of a client
	written *write                // a change of the mirror that is not listed yet
}

// write is a change that the mirror makes to a persistent instance.
type write struct {
	side     int
	instance rollcall.Instance
	remove   bool
	// override is set if registering had no effect, because values of an operator take precedence.
	override bool
	repeats  int // earlier writes of this change
	at       time.Time
	err      error
}

// isListed reports whether a side shows the result of the write.
func (w *write) isListed(i *rollcall.Instance) bool {
	if w.remove || i == nil {
		return w.remove && i == nil
	}
	return admin.SameValues(i, &w.instance) && (admin.IsCopy(i) || !admin.IsCopy(&w.instance))
}

// newRecord returns the record of an instance that the mirror sees for the first time. If the sides
// disagree, one that has it out of service is right, or else the one with the original.
func newRecord(now time.Time, listed [2]*rollcall.Instance, running bool) *record {
	r := &record{seen: listed, changed: now}
	switch old, moved := listed[0], listed[1]; {
	case moved == nil:
	case old == nil:
		r.leader = 1
	case admin.InService(old) != admin.InService(moved):
		if admin.InService(old) {
			r.leader = 1
		}
	case admin.IsCopy(old) && !admin.IsCopy(moved):
		r.leader = 1
	}
	if running {
		r.claimed[r.leader] = now
	}
	return r
}

// observe takes note of what the sides list.
func (r *record) observe(now time.Time, listed [2]*rollcall.Instance) {
	if w := r.written; w != nil && w.isListed(listed[w.side]) {
		r.seen[w.side], r.written = listed[w.side], nil
	}
	var changed, arrived [2]bool
	for side, i := range listed {
		before := r.seen[side]
		claimed := i != nil && !admin.IsCopy(i) && (before == nil || admin.IsCopy(before))
		if claimed {
			r.claimed[side], arrived[side] = now, before != nil
		}
		changed[side] = claimed || (i == nil) != (before == nil) || i != nil && !admin.SameValues(i, before)
		if i != nil {
			r.seenAt[side] = now
		}
	}
	side := 0
	if !changed[0] || changed[1] && listed[0] == nil {
		side = 1
	}
	if changed[side] {
		other := 1 - side
		left := listed[side] == nil && listed[other] != nil && !admin.IsCopy(r.seen[side])
		if left && !admin.IsCopy(listed[other]) && !r.claimed[other].IsZero() { // its client has moved
			side = other
		}
		r.leader, r.changed, r.written, r.moved = side, now, nil, arrived[side]
	}
	r.seen = listed
}

// next returns the change that makes the sides agree, or else how long to wait; 0 if they agree.
// lost is true if the leader lacks the instance, and may have lost it in a restart.
func (r *record) next(m *Mirror, now time.Time) (w *write, wait time.Duration, lost bool) {
	from, to := r.leader, 1-r.leader
	right, other := r.seen[from], r.seen[to]
	if r.written != nil && now.Sub(r.written.at) < settleTime {
		return nil, movePeriod, false
	}
	hidden := r.written != nil && r.written.err == nil // by an override, since the write had no effect
	switch {
	case right != nil && other != nil && (admin.SameValues(right, other) || !m.sides[to].receives):
		return r.mark(m, now)
	case !m.sides[to].receives:
		return nil, 0, false
	case right != nil && other != nil && r.moved && hidden: // the client takes the operator's values along
		w = &write{side: from, instance: admin.Unmarked(*other), override: true}
		w.instance.Healthy = right.Healthy
		return w, 0, false
	case right != nil && other != nil:
		w = &write{side: to, instance: admin.Unmarked(*right), override: hidden}
		if admin.IsCopy(other) {
			w.instance = copyOf(right, m.sides[from].Name)
		}
		w.instance.Healthy = other.Healthy
		return w, 0, false
	case now.Sub(r.changed) < settleTime: // a client that moves may just be registering there
		return nil, settleTime - now.Sub(r.changed), false
	case right == nil && !m.sides[from].upSince(r.seenAt[from]):
		return nil, 0, true
	case right == nil:
		return &write{side: to, instance: *other, remove: true}, 0, false
	case admin.IsCopy(right) && r.seenAt[to].IsZero(): // its original left while no mirror ran
		return nil, 0, true
	default:
		w = &write{side: to, instance: copyOf(right, m.sides[from].Name)}
		w.instance.Healthy = right.Healthy
		return w, 0, false
	}
}

// mark makes one of two originals the copy: after a move the older one, and after an import the
// one in the new registry.
func (r *record) mark(m *Mirror, now time.Time) (w *write, wait time.Duration, lost bool) {
	side := 1
	if r.claimed[1].After(r.claimed[0]) {
		side = 0
	}
	if admin.IsCopy(r.seen[0]) || admin.IsCopy(r.seen[1]) || !m.sides[side].receives || !admin.SameValues(r.seen[0], r.seen[1]) {
		return nil, 0, false
	}
	if rest := m.cfg.MoveTime - now.Sub(r.claimed[1-side]); rest > 0 {
		return nil, rest, false
	}
	if r.written != nil && r.written.err == nil { // an operator's metadata hides the mark
		r.claimed = [2]time.Time{}
		return nil, 0, false
	}
	w = &write{side: side, instance: copyOf(r.seen[side], m.sides[1-side].Name)}
	w.instance.Healthy = r.seen[side].Healthy
	return w, 0, false
}

// syncPersistent makes the persistent instances of a service the same on both sides. The lists were
// requested at the time now. Only one goroutine calls it for a service.
func (m *Mirror) syncPersistent(ctx context.Context, p *pair, lists [2]listing, now time.Time) (problems []Problem) {
	p.mu.Lock()
	records := maps.Clone(p.records)
	p.mu.Unlock()
	stored := func(a address) (listed [2]*rollcall.Instance) {
		for side, list := range lists {
			if i := list[a]; i != nil && !i.Ephemeral {
				listed[side] = i
			}
		}
		return listed
	}
	kept := make(map[address]*record)
	var copies [2]int
	for _, list := range lists {
		for a, i := range list {
			if i.Ephemeral || kept[a] != nil {
				continue
			}
			r, listed := records[a], stored(a)
			if r == nil {
				r = newRecord(now, listed, listed[0] == nil || listed[1] == nil)
			}
			kept[a] = r
			r.observe(now, listed)
			if text, side := m.advance(ctx, p.service, r, now); text != "" {
				problems = append(problems, Problem{p.service.String(), i.Addr(), m.sides[side].Name, text})
			}
			for side, i := range listed {
				if i != nil && admin.IsCopy(i) {
					copies[side]++
				}
			}
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.records, p.storedCopies = kept, copies
	return problems
}

// advance makes the next change of a persistent instance. It returns a problem and its side.
func (m *Mirror) advance(ctx context.Context, service rollcall.Service, r *record, now time.Time) (problem string, side int) {
	w, wait, lost := r.next(m, now)
	if lost {
		if r.seen[0] != nil {
			side = 1
		}
		return "this persistent instance disappeared while the mirror was not connected; register it here again, or deregister it from the other registry", side
	}
	if w != nil {
		catalog := m.sides[w.side].Catalog
		switch {
		case w.remove:
			w.err = catalog.Deregister(ctx, service, w.instance)
		case w.override:
			w.err = catalog.Update(ctx, service, w.instance)
		default:
			w.err = catalog.Register(ctx, service, w.instance)
		}
		if r.written != nil {
			w.repeats = r.written.repeats + 1
		}
		w.at, r.written, wait = time.Now(), w, movePeriod
	}
	if wait > 0 {
		m.reads.addAfter(service, wait)
	}
	switch w := r.written; {
	case w != nil && w.err != nil:
		return w.err.Error(), w.side
	case w != nil && w.repeats >= 2 && wait > 0:
		return "the registry accepts the change of this persistent instance, but does not list it", w.side
	default:
		return "", 0
	}
}
