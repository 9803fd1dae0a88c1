package mirror

import (
	"context"
	"maps"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// syncPersistent makes the persistent instances of a service the same on both sides, by the rules
// of [record]. The lists were requested at the time now. Only one goroutine calls it for a service.
func (m *Mirror) syncPersistent(ctx context.Context, p *pair, lists [2]listing, now time.Time) (obstacles []Obstacle) {
	p.mu.Lock()
	before := maps.Clone(p.records)
	allKnown := p.allKnown
	added := maps.Clone(p.added)
	p.mu.Unlock()
	loading := !m.sides[0].hasLoaded(m.cfg.Grace)
	records := make(map[address]*record)
	var copies [2]int
	for a, listed := range persistentIn(lists) {
		r := before[a]
		switch {
		case r != nil:
		case (allKnown || added[a]) && (listed[0] == nil || listed[1] == nil):
			r = &record{leader: noLeader} // it is new, which observe finds
		default:
			r = foundRecord(listed)
		}
		records[a] = r
		r.observe(now, listed, loading)
		if text, side := m.advance(ctx, p.service, r, now); text != "" {
			obstacles = append(obstacles, Obstacle{p.service.String(), a.String(), m.sides[side].Name, text})
		}
		for side, i := range listed {
			if i != nil && admin.IsCopy(i) {
				copies[side]++
			}
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.records = records
	p.allKnown = true
	p.added = nil
	p.storedCopies = copies
	return obstacles
}

// persistentIn returns each persistent instance as the two sides list it; nil for a side that does
// not.
func persistentIn(lists [2]listing) map[address][2]*rollcall.Instance {
	all := make(map[address][2]*rollcall.Instance)
	for side, list := range lists {
		for a, i := range list {
			if !i.Ephemeral {
				listed := all[a]
				listed[side] = i.main()
				all[a] = listed
			}
		}
	}
	return all
}

// advance takes the next step with a persistent instance. It returns an obstacle and its side.
func (m *Mirror) advance(ctx context.Context, service rollcall.Service, r *record, now time.Time) (obstacle string, side int) {
	if side, err := m.leadIfNew(ctx, service, r, now); err != nil {
		m.reads.addAfter(service, hiddenPeriod)
		return "cannot read the history of this persistent instance: " + err.Error(), side
	}
	next := r.next(m, now)
	if next.undecided {
		return r.describeDifference(m)
	}
	if w := next.write; w != nil {
		r.markDrain(m, w)
		w.err = w.send(ctx, m.sides[w.side].Admin, service)
		w.at = time.Now()
		if r.pending != nil {
			w.repeats = r.pending.repeats + 1
		}
		r.pending = w
		next.wait = movePeriod
	}
	if next.wait > 0 {
		m.reads.addAfter(service, next.wait)
	}
	switch w := r.pending; {
	case w != nil && w.err != nil:
		return w.err.Error(), w.side
	case w != nil && w.repeats >= 2 && next.wait > 0: // neither a registration nor an override has helped
		return "the registry accepted a change to this persistent instance, but does not show the change", w.side
	default:
		return "", 0
	}
}

// leadIfNew makes the only side with an instance the leader, if the other side can show that it has
// never had the instance. A copy then undoes nothing. With an error it returns the side that failed.
func (m *Mirror) leadIfNew(ctx context.Context, service rollcall.Service, r *record, now time.Time) (side int, err error) {
	for side, s := range m.sides {
		other := r.sides[1-side].instance
		if r.leader != noLeader || r.asked || !s.receives || r.sides[side].instance != nil || !isOriginal(other) {
			continue
		}
		never, err := s.Admin.NeverHad(ctx, service, *other)
		if err != nil {
			return side, err
		}
		r.asked = true
		if never {
			r.leader = 1 - side
			r.changed = now
			r.sides[r.leader].claimed = now
		}
	}
	return 0, nil
}

// describeDifference returns the obstacle of an instance whose sides differ for an unknown reason.
func (r *record) describeDifference(m *Mirror) (obstacle string, side int) {
	for side, s := range r.sides {
		if s.instance == nil {
			return "only " + m.sides[1-side].Name + " has this persistent instance. It may have been removed here while the mirror was disconnected. " +
				"Register it here, or deregister it there", side
		}
	}
	difference := admin.DescribeDifference(r.sides[0].instance, r.sides[1].instance)
	return "this persistent instance was changed on one side while the mirror was not connected (" + difference + "); correct the values on the outdated side", 1
}

func (w *write) send(ctx context.Context, api Writer, service rollcall.Service) error {
	switch w.kind {
	case deregister:
		return api.Deregister(ctx, service, w.instance)
	case override:
		return api.Update(ctx, service, w.instance)
	default:
		return api.Register(ctx, service, w.instance)
	}
}
