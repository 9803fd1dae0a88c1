package mirror

import (
	"context"
	"maps"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/tools/admin"
)

// syncPersistent makes the persistent instances of a service the same on both sides, by the rules
// of [record]. The lists were requested at the time now. Only one goroutine calls it for a service.
func (m *Mirror) syncPersistent(ctx context.Context, p *pair, lists [2]listing, now time.Time) (problems []Problem) {
	p.mu.Lock()
	before := maps.Clone(p.records)
	p.mu.Unlock()
	records := make(map[address]*record)
	var copies [2]int
	for a, listed := range persistentIn(lists) {
		r := before[a]
		if r == nil {
			r = newRecord(now, listed)
		}
		records[a] = r
		r.observe(now, listed)
		if text, side := m.advance(ctx, p.service, r, now); text != "" {
			problems = append(problems, Problem{p.service.String(), a.String(), m.sides[side].Name, text})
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
	p.storedCopies = copies
	return problems
}

// persistentIn returns each persistent instance as the two sides list it; nil for a side that does
// not.
func persistentIn(lists [2]listing) map[address][2]*rollcall.Instance {
	all := make(map[address][2]*rollcall.Instance)
	for side, list := range lists {
		for a, i := range list {
			if !i.Ephemeral {
				listed := all[a]
				listed[side] = i
				all[a] = listed
			}
		}
	}
	return all
}

// advance takes the next step with a persistent instance. It returns a problem and its side.
func (m *Mirror) advance(ctx context.Context, service rollcall.Service, r *record, now time.Time) (problem string, side int) {
	next := r.next(m, now)
	if next.lost {
		if r.sides[1].instance == nil {
			side = 1
		}
		return "this persistent instance disappeared while the mirror was not connected; register it here again, or deregister it from the other registry", side
	}
	if w := next.write; w != nil {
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
		return "the registry accepts the change of this persistent instance, but does not list it", w.side
	default:
		return "", 0
	}
}

func (w *write) send(ctx context.Context, api Admin, service rollcall.Service) error {
	switch w.kind {
	case deregister:
		return api.Deregister(ctx, service, w.instance)
	case override:
		return api.Update(ctx, service, w.instance)
	default:
		return api.Register(ctx, service, w.instance)
	}
}
